"""The `QUEU` and `STOP` sections: resting orders and untriggered stops."""

from itertools import groupby

from seriatim.engine.commands import NO_PRICE
from seriatim.engine.reference.auction import candidates
from seriatim.engine.reference.matching import queue
from seriatim.engine.reference.nulls import decode_optional, encode_optional
from seriatim.engine.reference.snapshot.packing import ATTRIBUTES, GROUP, ORDER, SectionReader, pack
from seriatim.engine.reference.stops import trigger_priority
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.enum_sets import AUCTION_ONLY, RESTING_TIMES_IN_FORCE, STOP_TYPES
from seriatim.engine.state.limits import ICEBERG_SLICES_MAX, PRICE_MAX, QUANTITY_MAX
from seriatim.engine.state.order import Order
from seriatim.schemas import OrdType, SelfTradePrevention, Side, TimeInForce, TradingPhase

NO_ATTRIBUTES = pack(ATTRIBUTES, TimeInForce.GOOD_TILL_CANCEL, 0, SelfTradePrevention.NONE, 0, NO_PRICE, NO_PRICE)


def groups(state: EngineState) -> list[tuple[int, Side]]:
    """Return the sorted (instrument, side) pairs that have live orders."""
    return sorted({(order.instrument, order.side) for order in state.live.values()})


def write_queues(state: EngineState) -> bytes:
    """Serialise the resting orders level by level, best first."""
    out = b""
    for instrument, side in groups(state):
        by_price = groupby(queue(state, instrument, side), key=lambda order: order.price)
        levels = [(price, list(orders)) for price, orders in by_price]
        out += pack(GROUP, instrument, side, len(levels)) if levels else b""
        for price, orders in levels:
            out += pack("qI", price, len(orders)) + b"".join(map(_resting, orders))
    return out


def _resting(order: Order) -> bytes:
    attributes = _attributes(order)
    has_attributes = attributes != NO_ATTRIBUTES
    return _order(order) + pack("?", has_attributes) + (pack("q", order.shown) + attributes if has_attributes else b"")


def write_stops(state: EngineState) -> bytes:
    """Serialise the stops in trigger order."""
    out = b""
    for instrument, side in groups(state):
        stops = sorted((order for order in state.stops(instrument) if order.side == side), key=trigger_priority)
        out += pack(GROUP, instrument, side, len(stops)) if stops else b""
        for order in stops:
            prices = pack("Bqq", order.ord_type, order.stop_price, order.price or 0)
            out += _order(order) + prices + _attributes(order)
    return out


def _order(order: Order) -> bytes:
    owner = order.session, order.account
    return pack(ORDER, order.order_id, order.cl_ord_id, order.leaves, order.filled, *owner)


def _attributes(order: Order) -> bytes:
    enums = order.time_in_force, order.post_only, order.prevention
    return pack(ATTRIBUTES, *enums, order.group, encode_optional(order.display), encode_optional(order.expire_ns))


def read_queues(reader: SectionReader, state: EngineState) -> None:
    """Read the resting orders, which are stored in priority order."""
    while reader.has_remaining:
        instrument, side, levels = _group(reader, state)
        for _ in range(levels):
            price, count = reader.take("qI")
            reader.check(1 <= price <= PRICE_MAX, "a price out of range")
            for _ in range(count):
                order = _read_order(reader, state, instrument, side)
                order.price, order.arrival = price, state.next_arrival()
                _read_resting(reader, order)
    for instrument in {order.instrument for order in state.live.values()}:
        is_continuous = state.books[instrument].phase == TradingPhase.CONTINUOUS
        crossed = candidates(*(queue(state, instrument, side) for side in Side))
        reader.check(not is_continuous or not crossed, "a crossed book in continuous trading")


def _read_resting(reader: SectionReader, order: Order) -> None:
    (has_attributes,) = reader.take("?")
    if not has_attributes:
        return
    (shown,) = reader.take("q")
    _read_attributes(reader, order)
    reader.check(order.time_in_force in RESTING_TIMES_IN_FORCE, "a resting order with an immediate time in force")
    maximum = order.leaves if order.display is None else min(order.display, order.leaves)
    reader.check(1 <= shown <= maximum, "a displayed quantity out of range")
    order.slice_left = 0 if order.display is None else shown


def read_stops(reader: SectionReader, state: EngineState) -> None:
    """Read the stops. Their arrival order is that of their order ids."""
    while reader.has_remaining:
        instrument, side, count = _group(reader, state)
        for _ in range(count):
            order = _read_order(reader, state, instrument, side)
            ord_type, stop_price, price = reader.take("Bqq")
            reader.check(ord_type in STOP_TYPES, "a stop whose order type is not a stop type")
            reader.check(1 <= stop_price <= PRICE_MAX, "a stop price out of range")
            priced = ord_type == OrdType.STOP_LIMIT
            reader.check(1 <= price <= PRICE_MAX if priced else price == 0, "a price out of range")
            order.ord_type, order.stop_price, order.price = OrdType(ord_type), stop_price, price or None
            order.waiting = True
            _read_attributes(reader, order)
            reader.check(not order.post_only, "a post-only stop")
            reader.check(order.time_in_force not in AUCTION_ONLY, "an auction-only stop")
            order.show_slice()
    for order in sorted(state.live.values(), key=lambda order: order.order_id):
        if order.waiting:
            order.arrival = state.next_arrival()
    ids = {order.order_id for order in state.live.values()}
    reader.check(len(ids) == len(state.live) <= state.orders_max, "a duplicate order id, or too many orders")


def _group(reader: SectionReader, state: EngineState) -> tuple[int, Side, int]:
    instrument, side, count = reader.take(GROUP)
    reader.check(instrument in state.books, "an undefined instrument")
    return instrument, reader.to_enum(Side, side), count


def _read_order(reader: SectionReader, state: EngineState, instrument: int, side: Side) -> Order:
    """Read the fields common to all orders, and add the order to the live ones."""
    order_id, cl_ord_id, leaves, filled, session, account = reader.take(ORDER)
    reader.check(1 <= order_id <= state.last_order_id, "an order id that was never assigned")
    reader.check(leaves >= 1 and filled >= 0 and leaves + filled <= QUANTITY_MAX, "a quantity out of range")
    reader.check((session, cl_ord_id) not in state.live, "a duplicate client order id in a session")
    ids = order_id, cl_ord_id, session, account, instrument
    order = Order(*ids, side, OrdType.LIMIT, TimeInForce.GOOD_TILL_CANCEL, None, leaves, filled)
    state.live[session, cl_ord_id] = order
    return order


def _read_attributes(reader: SectionReader, order: Order) -> None:
    time_in_force, instructions, prevention, order.group, display, expire_ns = reader.take(ATTRIBUTES)
    order.time_in_force = reader.to_enum(TimeInForce, time_in_force)
    order.prevention = reader.to_enum(SelfTradePrevention, prevention)
    order.display, order.expire_ns = decode_optional(display), decode_optional(expire_ns)
    reader.check(instructions in (0, 1), "unknown instructions")
    order.post_only = bool(instructions)
    reader.check(_is_valid_display(order), "a display quantity out of range")
    is_gtd = order.time_in_force == TimeInForce.GOOD_TILL_DATE
    valid = order.expire_ns is not None and order.expire_ns > 0 if is_gtd else order.expire_ns is None
    reader.check(valid, "an invalid expire time")


def _is_valid_display(order: Order) -> bool:
    """Return True if there is no display quantity, or the order may rest and has at most `ICEBERG_SLICES_MAX`
    slices.
    """
    display = order.display
    total = order.leaves + order.filled
    return display is None or (
        order.may_rest and 1 <= display <= QUANTITY_MAX and total <= ICEBERG_SLICES_MAX * display
    )
