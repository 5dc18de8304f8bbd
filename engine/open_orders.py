"""The totals of live orders by owner."""

from dataclasses import dataclass

from seriatim._core import engine as native


@dataclass(slots=True)
class LiveOrders:
    """Totals of the live orders of one session, account and instrument, including untriggered stops."""

    session: int
    account: int
    instrument: int
    orders: int = 0
    open_buys: int = 0
    """Remaining lots of the buy orders."""
    open_sells: int = 0


def live_orders(snapshot: bytes | memoryview) -> tuple[LiveOrders, ...]:
    """Return the totals of a snapshot's live orders, sorted by session, account and instrument.

    Raises `SnapshotError` as `Engine.load` does.
    """
    return tuple(LiveOrders(*each) for each in native.snapshot_order_totals(snapshot))
