"""Scenario of the golden journal `numbered`, which `make.py` runs once on a real node.

Session events under logic version 5, and under 6, which numbers them: trades, a self-trade, busts by a party and by
others, and cancel-on-disconnect with and without a grace period. Then the state that the log keeps for a gateway, and
random steps.
"""

from seriatim.client import Client
from seriatim.engine import (
    BustTrade,
    CancelOn,
    ConfigureSession,
    DropCopy,
    EventKind,
    NewOrder,
    SetNumbers,
    Side,
)
from tests.waiting import TIMEOUT_S

GRACE_NS = 2_500_000_000
"""Longer than the node's maximum interval between ticks."""


def trades(first: Client, second: Client, first_cl_ord_id: int) -> None:
    """Make three trades: one in each direction, and a self-trade."""
    first.call(NewOrder(first_cl_ord_id, 1, Side.SELL, 5, 100))
    second.call(NewOrder(first_cl_ord_id, 1, Side.BUY, 5, 100))
    second.call(NewOrder(first_cl_ord_id + 1, 1, Side.SELL, 5, 101))
    first.call(NewOrder(first_cl_ord_id + 1, 1, Side.BUY, 5, 101))
    first.call(NewOrder(first_cl_ord_id + 2, 1, Side.SELL, 5, 102))
    first.call(NewOrder(first_cl_ord_id + 3, 1, Side.BUY, 5, 102))


def busts(operator: Client, first: Client, second: Client) -> None:
    """Bust trades 4 to 6: by a third party, by the maker, and by the session that traded with itself."""
    first.call(DropCopy(second.session))
    operator.call(BustTrade(4))
    second.call(BustTrade(5))
    first.call(BustTrade(6))


def grace_periods(first: Client, second: Client) -> int:
    """Disconnect `second` briefly, then past its grace period, until `first` gets a drop copy of the cancel.
    Return the seq before the cancel, at which the grace period is running.
    """
    second.call(ConfigureSession(CancelOn.DISCONNECT, GRACE_NS))
    second.call(NewOrder(40, 1, Side.BUY, 5, 50))
    second.close()
    second.connect()
    second.call(NewOrder(41, 1, Side.BUY, 5, 50))
    second.close()
    while True:
        first.wait(TIMEOUT_S)
        delivered = first.poll()
        cancels = delivered[(delivered["kind"] == EventKind.CANCELLED) & (delivered["session"] == second.session)]
        if len(cancels):
            second.connect()
            return int(cancels["seq"][0]) - 1


def through_a_gateway(client: Client) -> None:
    """Resend an order under its key, reuse the key for another order, and restart the sequence. The last key is still
    retained in the snapshot.
    """
    order = NewOrder(70, 1, Side.BUY, 5, 50)
    for life_s in (1e-9, 3600):  # the first key expires at once, but the id is in use
        client.call(order, key="order 70", key_life_s=life_s, next_in=5)
    client.call(order, key="order 70", next_in=6)
    client.call(NewOrder(71, 1, Side.BUY, 5, 50), key="order 70")
    client.call(SetNumbers(2, restarts=True), key=bytes(range(16)))


def cancel_on_disconnect(client: Client) -> None:
    """Disconnect with cancel-on-disconnect, and reconnect."""
    client.call(ConfigureSession(CancelOn.DISCONNECT))
    for cl_ord_id in range(50, 60):
        client.call(NewOrder(cl_ord_id, 1, Side.BUY, 5, 50))
    client.close()
    client.connect()
