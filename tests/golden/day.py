"""Scenario of the golden journal `day`, which `make.py` runs once on a real node: the features of logic version 3, in a
short trading day and then in random steps.
"""

import random
import time
from dataclasses import replace
from typing import Any

from seriatim.client import Client
from seriatim.engine import (
    BustTrade,
    CancelOn,
    ConfigureSession,
    DropCopy,
    MassCancel,
    NewOrder,
    OptionalSide,
    OrdType,
    ReplaceOrder,
    RiskScope,
    SchedulePhase,
    SelfTradePrevention,
    SetInstrumentRules,
    SetKillSwitch,
    SetLimits,
    SetPhase,
    SetPosition,
    Side,
    TimeInForce,
    TradingPhase,
)
from seriatim.schemas import Logoff, SessionEnd
from tests.engine.random_steps import Assign, Epoch, Opened, Step, numbered, step
from tests.engine.soak import SeededChooser

SOON_NS = 300_000_000
TRANSIT_NS = 3_000_000
"""The time allowed for a command to reach the node."""
ACCOUNT = 5


def trading_day(operator: Client, first: Client, second: Client) -> None:
    """Run a trading day of instrument 1, with scheduled phases and a closing auction."""
    operator.call(SetInstrumentRules(instrument=1, band_low=80, band_high=120, collar=15, reference_price=100))
    operator.call(SetLimits(RiskScope.ACCOUNT, ACCOUNT, position_max=10_000, rate_interval_ns=10**9, messages_max=500))
    operator.call(SetPosition(RiskScope.SESSION, first.session, 1, -5))
    operator.call(DropCopy(first.session))
    first.call(ConfigureSession(CancelOn.LOGOFF))
    operator.call(SetPhase(TradingPhase.PRE_OPEN))
    now_ns = time.time_ns()
    operator.call(SchedulePhase(1, TradingPhase.OPENING_AUCTION, now_ns + SOON_NS))
    operator.call(SchedulePhase(1, TradingPhase.CONTINUOUS, now_ns + 2 * SOON_NS))
    good_till_date = {"time_in_force": TimeInForce.GOOD_TILL_DATE, "expire_time_ns": now_ns + 3 * SOON_NS}
    first.call(NewOrder(1, 1, Side.BUY, 30, 102, account=ACCOUNT, display_quantity=7))
    first.call(NewOrder(2, 1, Side.BUY, 9, 95, **good_till_date))
    second.call(NewOrder(1, 1, Side.SELL, 20, 99, time_in_force=TimeInForce.DAY))
    second.call(NewOrder(2, 1, Side.SELL, 4, ord_type=OrdType.STOP, stop_price=99))
    second.call(NewOrder(3, 1, Side.SELL, 4, ord_type=OrdType.MARKET))
    time.sleep(4 * SOON_NS / 1e9)
    prevention = {"account": ACCOUNT, "self_trade_prevention": SelfTradePrevention.DECREMENT}
    second.call(NewOrder(4, 1, Side.SELL, 3, 100, **prevention))
    second.call(NewOrder(5, 1, Side.BUY, 5, 98, post_only=True))
    second.call(ReplaceOrder(5, 5, 97, 8))
    second.call(NewOrder(6, 1, Side.BUY, 50, 110, minimum_quantity=40))
    operator.call(BustTrade(1))
    operator.call(SetKillSwitch(RiskScope.ACCOUNT, ACCOUNT))
    operator.call(SetKillSwitch(RiskScope.ACCOUNT, ACCOUNT, engaged=False))
    first.call(NewOrder(3, 1, Side.BUY, 10, 101, time_in_force=TimeInForce.DAY))
    log_off(first)
    operator.call(SetPhase(TradingPhase.CLOSING_AUCTION))
    first.call(NewOrder(4, 1, Side.BUY, 10, 101, time_in_force=TimeInForce.DAY))
    second.call(NewOrder(7, 1, Side.SELL, 6, 100))
    operator.call(SetPhase(TradingPhase.CLOSED))
    for client in (first, second):
        client.call(MassCancel())
    operator.call(SetInstrumentRules(instrument=1))
    operator.call(SetPhase(TradingPhase.CONTINUOUS))


def fill_books(operator: Client, first: Client, second: Client) -> int:
    """Fill both books with every kind of order, and start a mass cancel that spans frames. Return its first seq."""
    for cl_ord_id in range(1_000, 1_300):
        first.call(NewOrder(cl_ord_id, 2, Side.BUY, 1 + cl_ord_id % 9, 50 + cl_ord_id % 30, account=cl_ord_id % 3))
    good_till_date = {"time_in_force": TimeInForce.GOOD_TILL_DATE, "expire_time_ns": time.time_ns() + 10**15}
    group = {"self_trade_group": 3, "self_trade_prevention": SelfTradePrevention.CANCEL_BOTH}
    for order in (
        NewOrder(20, 1, Side.SELL, 40, 110, display_quantity=6),
        NewOrder(21, 1, Side.SELL, 5, 111, **good_till_date),
        NewOrder(22, 1, Side.SELL, 5, 112, time_in_force=TimeInForce.DAY, post_only=True),
        NewOrder(23, 1, Side.SELL, 5, 113, **group),
        NewOrder(24, 1, Side.BUY, 5, 119, ord_type=OrdType.STOP_LIMIT, stop_price=118),
        NewOrder(25, 1, Side.SELL, 5, ord_type=OrdType.STOP, stop_price=82, time_in_force=TimeInForce.DAY),
    ):
        second.call(order)
    first.call(NewOrder(26, 1, Side.BUY, 4, 110))
    operator.call(SchedulePhase(2, TradingPhase.HALT, time.time_ns() + 10**15, 10**12))
    return int(first.call(MassCancel(2, OptionalSide.SELL))["seq"][-1])


def random_steps(clients: dict[int, Client], seed: int, count: int, admin_ratio: int) -> None:
    """Send the random steps of the differential tests; `clients` is keyed by the steps' session ids. One command in
    `admin_ratio` is an operator command, and auctions alternate with continuous trading.
    """
    chooser = SeededChooser(random.Random(seed))
    for index in range(count):
        send_step(clients, step(chooser, admin_ratio))
        if index % 20 == 0:
            clients[9].call(SetPhase(TradingPhase.CONTINUOUS))
        elif index % 20 == 10:
            clients[9].call(SetPhase(TradingPhase.CLOSING_AUCTION))


def send_step(clients: dict[int, Client], drawn: Step) -> None:
    client = clients[drawn.session]
    match drawn.action:
        case None:
            time.sleep(0.002)
        case SessionEnd():
            log_off(client)
        case bytes():
            client.call(drawn.action)
        case Opened() | Assign() | Epoch():
            pass  # the node manages ownership
        case command:
            for repetition in range(drawn.times):
                client.call(numbered(adapt(clients, command, drawn.due_in_ns), repetition))


def adapt(clients: dict[int, Client], command: Any, due_in_ns: int | None) -> Any:
    """Adapt the command to the node's session ids and the current time."""
    if getattr(command, "scope", None) == RiskScope.SESSION and command.id in clients:
        command = replace(command, id=clients[command.id].session)
    if isinstance(command, DropCopy):
        return replace(command, session=clients[8].session)
    if due_in_ns is None:
        return command
    field = "time_ns" if isinstance(command, SchedulePhase) else "expire_time_ns"
    return replace(command, **{field: time.time_ns() + TRANSIT_NS + due_in_ns})


def log_off(client: Client) -> None:
    """Log off, and log on to the same session again."""
    client.call(Logoff())
    client.close()
    client.connect()
