"""Scenario of the golden journal `addressed`, which `make.py` runs once on a real node.

Under logic version 6: two instruments with one symbol, and gateway sessions that share accounts. Under version 7:
orders addressed by order id, unique symbols, tenants, killed, disabled and removed users, sessions that outlast
their expiry, and amended and delisted instruments. Then random steps.
"""

from decimal import Decimal

from seriatim.client import Client
from seriatim.engine import (
    AmendInstrument,
    CancelOrder,
    DelistInstrument,
    Instrument,
    NewOrder,
    OrdType,
    ReplaceOrder,
    RiskScope,
    SetInstrumentRules,
    SetKillSwitch,
    SetLimits,
    SetUserStatus,
    Side,
    TimeInForce,
    UserAction,
)
from tests.golden.owned import TAKING

CENT, ONE = Decimal("0.01"), Decimal(1)


def under_version_6(operator: Client, ann: Client, bob: Client) -> None:
    """Define two instruments with one symbol, and let both clients of a gateway share account 7."""
    for number, symbol in ((1, "OAK"), (2, "ELM"), (4, "OAK")):
        operator.call(Instrument(number, symbol, CENT, ONE))
    operator.call(SetLimits(RiskScope.ACCOUNT, 7, position_max=20))
    operator.call(NewOrder(1, 1, Side.SELL, 15, 100))
    ann.call(NewOrder(1, 1, Side.BUY, 15, 100, account=7))
    ann.call(NewOrder(2, 1, Side.SELL, 5, 110, account=7))
    bob.call(NewOrder(1, 1, Side.BUY, 1, 110, account=7, **TAKING))
    order_id = int(ann.call(NewOrder(3, 1, Side.SELL, 5, 110, account=7), key="before")["order_id"][0])
    ann.call(CancelOrder(order_id=order_id))
    operator.call(SetUserStatus(UserAction.KILL, "desk"))


def tenants(ann: Client, bob: Client) -> None:
    """Give each tenant its own account 7, which starts from the formerly shared position."""
    bob.call(NewOrder(2, 1, Side.BUY, 2, 110, account=7, **TAKING), key="of a tenant")
    bob.call(NewOrder(3, 1, Side.BUY, 4, 90, account=7))
    ann.call(NewOrder(4, 1, Side.BUY, 4, 90, account=7))


def symbols(operator: Client) -> None:
    """A symbol in use is rejected; an instrument that already shares one can be defined again."""
    for number in (5, 4):
        operator.call(Instrument(number, "OAK", CENT, ONE))


def life_cycle(operator: Client, client: Client) -> None:
    """Amend an instrument that has rules, a position and an order, and delist its successor."""
    operator.call(Instrument(900, "FIR", CENT, ONE))
    operator.call(SetInstrumentRules(instrument=900, band_low=91, band_high=119, order_quantity_max=25))
    operator.call(NewOrder(30, 900, Side.SELL, 20, 103))
    client.call(NewOrder(30, 900, Side.BUY, 15, 103, account=7))
    operator.call(AmendInstrument(900, Instrument(901, "FIRS", Decimal("0.05"), Decimal(2))))
    for number, lots, price in ((900, 1, 100), (901, 1, 18), (901, 3, 20), (901, 2, 20)):
        client.call(NewOrder(31, number, Side.BUY, lots, price, account=7))
    operator.call(DelistInstrument(901))
    client.call(NewOrder(32, 901, Side.BUY, 1, 20))


def addressing(client: Client, other: Client) -> None:
    """Cover each way to identify an order, and each mismatch."""
    order_id = int(client.call(NewOrder(10, 2, Side.BUY, 9, 50, account=3, display_quantity=3))["order_id"][0])
    other.call(CancelOrder(order_id=order_id))
    for mismatch in ({"orig_cl_ord_id": 11}, {"instrument": 1}, {"side": Side.SELL}):
        client.call(CancelOrder(order_id=order_id, **mismatch))
        client.call(ReplaceOrder(order_id=order_id, price=51, **mismatch))
    for term in ({"account": 4}, {"time_in_force": TimeInForce.DAY}, {"post_only": True}, {"display_quantity": 0}):
        client.call(ReplaceOrder(order_id=order_id, price=51, **term))
    client.call(ReplaceOrder(order_id=order_id, quantity=8, instrument=2, side=Side.BUY, account=3))
    client.call(ReplaceOrder(11, 10, price=52, ord_type=OrdType.LIMIT, display_quantity=3))
    for _ in range(2):
        client.call(CancelOrder(11, order_id=order_id, instrument=2, side=Side.BUY))
    stop = client.call(NewOrder(12, 2, Side.BUY, 1, None, OrdType.STOP, stop_price=200))
    client.call(ReplaceOrder(order_id=int(stop["order_id"][0]), stop_price=210))


def statuses(operator: Client, desk: Client, ann: Client, bob: Client) -> int:
    """Kill a user and a tenant, and disable a logged-on user. Return the seq of the snapshot to keep."""
    for user in ("desk", ""):
        operator.call(SetUserStatus(UserAction.KILL, user))
    desk.call(NewOrder(20, 1, Side.BUY, 1, 50))
    operator.call(SetUserStatus(UserAction.RELEASE, "desk"))
    operator.call(SetUserStatus(UserAction.KILL, session=ann.session))
    for client in (desk, ann, bob):
        client.call(NewOrder(20, 1, Side.BUY, 1, 50))
    return int(operator.call(SetUserStatus(UserAction.DISABLE, "desk"))["seq"][-1])


def detach_sessions(operator: Client, sessions: list[Client]) -> None:
    """Leave two sessions with a position and one with a kill switch; the fourth has nothing and will expire."""
    seller, buyer, killed, _ = sessions
    seller.call(NewOrder(1, 4, Side.SELL, 2, 100))
    buyer.call(NewOrder(1, 4, Side.BUY, 2, 100))
    operator.call(SetKillSwitch(RiskScope.SESSION, killed.session))
