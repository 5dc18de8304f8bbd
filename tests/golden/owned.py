"""Scenario of the golden journal `owned`, which `make.py` runs once on a real node.

Users share an account under logic version 4 and have one each under 5. Accounts and groups are assigned to one user,
and several scheduled phase changes are missed while the node is down. Then random steps.
"""

import time
from pathlib import Path

from seriatim.client import Client
from seriatim.engine import (
    BustTrade,
    NewOrder,
    RiskScope,
    SchedulePhase,
    SelfTradePrevention,
    SetLimits,
    SetPosition,
    Side,
    TimeInForce,
    TradingPhase,
)

SECOND_NS = 1_000_000_000
USERS = {"desk": b"desk's", "other": b"other's"}
# Terms of an IOC taker order with self-trade prevention.
TAKING = {
    "self_trade_prevention": SelfTradePrevention.CANCEL_OLDEST,
    "time_in_force": TimeInForce.IMMEDIATE_OR_CANCEL,
}


def write_users(folder: Path, owned: dict[str, str]) -> Path:
    """Write the user list; `owned` has each user's assignments."""
    for name, key in USERS.items():
        (folder / f"{name}.key").write_bytes(key)
        (folder / f"{name}.key").chmod(0o600)
    tables = (
        f'[{name}]\nkey-file = "{name}.key"\nroles = ["trade", "administer", "observe"]\n{owned.get(name, "")}\n'
        for name in USERS
    )
    (folder / "users.toml").write_text("".join(tables))
    return folder / "users.toml"


def under_version_4(operator: Client, desk: Client, other: Client) -> None:
    """Give both users orders, trades and messages in account 7, whose limits they share."""
    operator.call(SetLimits(RiskScope.ACCOUNT, 7, open_orders_max=6, position_max=60))
    operator.call(SetPosition(RiskScope.ACCOUNT, 7, 1, 10))
    for number in range(1, 5):
        desk.call(NewOrder(number, 1, Side.SELL, 5, 100 + number, account=7))
        other.call(NewOrder(number, 1, Side.BUY, 5, 90 + number, account=7))
    other.call(NewOrder(9, 1, Side.BUY, 7, 102, account=7, time_in_force=TimeInForce.IMMEDIATE_OR_CANCEL))


def under_version_5(operator: Client, desk: Client, other: Client) -> int:
    """Give each user its own account 7 and group 2; account 8 and group 3 are assigned to "desk". Return the seq of the
    snapshot to keep.
    """
    for client in (desk, other, operator):
        client.call(NewOrder(20, 1, Side.SELL, 3, 110, account=7))
        client.call(NewOrder(21, 1, Side.BUY, 2, 110, account=7, **TAKING))
        client.call(NewOrder(22, 1, Side.SELL, 3, 111, account=8))
        client.call(NewOrder(23, 1, Side.SELL, 3, 111, self_trade_group=3))
        client.call(NewOrder(24, 1, Side.SELL, 3, 111, self_trade_group=2))
        client.call(NewOrder(25, 1, Side.BUY, 40, 120, self_trade_group=2, **TAKING))
    operator.call(BustTrade(1))
    operator.call(SetLimits(RiskScope.ACCOUNT, 7, messages_max=3, rate_interval_ns=3_600 * SECOND_NS))
    for number in range(30, 34):
        other.call(NewOrder(number, 1, Side.BUY, 1, 50, account=7))
    desk.call(NewOrder(30, 1, Side.BUY, 1, 50, account=7))
    return int(operator.call(SetPosition(RiskScope.ACCOUNT, 7, 2, -5))["seq"][-1])


def schedule(operator: Client) -> None:
    """Schedule instrument 1 to close every two seconds and to enter pre-open after the first close; instrument 2 does
    each once.
    """
    now_ns = time.time_ns()
    operator.call(SchedulePhase(1, TradingPhase.CLOSED, now_ns + 3 * SECOND_NS, 2 * SECOND_NS))
    operator.call(SchedulePhase(1, TradingPhase.PRE_OPEN, now_ns + 4 * SECOND_NS, 60 * SECOND_NS))
    operator.call(SchedulePhase(2, TradingPhase.PRE_OPEN, now_ns + 4 * SECOND_NS))
    operator.call(SchedulePhase(2, TradingPhase.CLOSED, now_ns + 3 * SECOND_NS))
