"""Read-only queries of the books."""

from seriatim.engine.commands import NO_PRICE
from seriatim.engine.queue import QueuePosition
from seriatim.engine.reference import phases
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.order import Order
from seriatim.schemas import OrdType, Side

UNFINISHED = -(2**63)
"""The due time reported while a task is unfinished: earlier than any real time, so the next tick is due immediately."""


def levels(state: EngineState, instrument: int, side: int, depth: int) -> list[tuple[int, int, int]]:
    """Return the price, displayed quantity and order count of each level, best first."""
    orders = [order for order in state.resting(instrument) if order.side == side]
    prices = sorted({order.price for order in orders if order.price is not None}, reverse=side == Side.BUY)
    queues = [(price, [order.shown for order in orders if order.price == price]) for price in prices[:depth]]
    return [(price, sum(queue), len(queue)) for price, queue in queues]


def resting_at(state: EngineState, instrument: int, side: int, price: int) -> list[Order]:
    """Return the orders at a price, in priority order."""
    at_price = [order for order in state.resting(instrument) if (order.side, order.price) == (side, price)]
    return sorted(at_price, key=lambda order: order.arrival)


def queue_position(state: EngineState, session: int, cl_ord_id: int) -> QueuePosition | None:
    """Return an order's position in its queue, or None if it is not resting."""
    order = state.live.get((session, cl_ord_id))
    if order is None or order.waiting or order.price is None:
        return None
    at_price = resting_at(state, order.instrument, order.side, order.price)
    ahead = [other.shown for other in at_price if other.arrival < order.arrival]
    return QueuePosition(order.instrument, order.side, order.price, order.leaves, len(ahead), sum(ahead))


def orders_of(state: EngineState, session: int) -> list[tuple[int, ...]]:
    """Return the `LIVE_ORDER` fields of each live order of a session, oldest first."""
    orders = [order for order in state.live.values() if order.session == session]
    return [
        (
            *(order.order_id, order.cl_ord_id),
            NO_PRICE if order.price is None else order.price,
            order.stop_price if order.waiting and order.stop_price is not None else NO_PRICE,
            *(order.leaves + order.filled, order.filled, 0, order.instrument, order.account),
            *(order.side, order.ord_type if order.waiting else OrdType.LIMIT, order.time_in_force),
        )
        for order in sorted(orders, key=lambda order: order.order_id)
    ]


def next_due(state: EngineState) -> int | None:
    """Return the earliest time at which a tick has work."""
    if state.tasks:
        return UNFINISHED
    times = [order.expire_ns for order in state.live.values() if order.expire_ns is not None]
    times += [risk.grace_until_ns for risk in state.risks.values() if risk.grace_until_ns is not None]
    scheduled = phases.next_change(state)
    if scheduled is not None:
        times.append(scheduled[0])
    return min(times, default=None)
