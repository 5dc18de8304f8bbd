"""Finds the order that a cancel or replace refers to, and checks it against the request."""

from typing import NamedTuple

from seriatim.engine.commands import CancelOrder, ReplaceOrder
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.order import Order
from seriatim.engine.state.rejection import check
from seriatim.schemas import OptionalSide, OrdType, RejectReason


class NewTerms(NamedTuple):
    """A replace request with all omitted values filled in. For a stop without a limit, `price` is the stop price."""

    cl_ord_id: int
    orig_cl_ord_id: int
    price: int
    quantity: int


def resolve_order(state: EngineState, session: int, request: CancelOrder | ReplaceOrder) -> Order:
    """Return the session's live order that matches the ids, instrument and side that the request gives."""
    if request.order_id:
        matches = [
            order for order in state.live.values() if (order.session, order.order_id) == (session, request.order_id)
        ]
        check(bool(matches), RejectReason.UNKNOWN_ORDER)
        order = matches[0]
    else:
        order = state.find(session, request.orig_cl_ord_id)
    check(request.orig_cl_ord_id in (0, order.cl_ord_id), RejectReason.CL_ORD_ID_MISMATCH)
    check(request.instrument in (None, order.instrument), RejectReason.INSTRUMENT_MISMATCH)
    check(request.side in (OptionalSide.BOTH, order.side), RejectReason.SIDE_MISMATCH)
    return order


def new_terms(order: Order, request: ReplaceOrder, *, extended: bool) -> NewTerms:
    """Check the order against the request's expected terms, and return the order's new terms."""
    is_stop_market = order.price is None
    expected = [
        (request.ord_type, order.ord_type if order.waiting else OrdType.LIMIT),
        (request.time_in_force, order.time_in_force),
        (request.account, order.account),
        (request.display_quantity, order.display or 0),
        (request.expire_time_ns, order.expire_ns or 0),
        (request.self_trade_group, order.group),
        (request.post_only, order.post_only),
        (request.self_trade_prevention, order.prevention),
        (None if is_stop_market else request.stop_price, order.stop_price if order.waiting else 0),
    ]
    check(all(wanted in (None, actual) for wanted, actual in expected), RejectReason.TERMS_MISMATCH)
    check(not is_stop_market or None in (request.price, request.stop_price), RejectReason.INVALID_PRICE)
    prices = (request.price, request.stop_price, order.stop_price) if is_stop_market else (request.price, order.price)
    price = next(price for price in prices if price is not None)
    quantity = order.filled + order.leaves if request.quantity is None else request.quantity
    cl_ord_id = request.cl_ord_id or (order.cl_ord_id if extended else 0)
    return NewTerms(cl_ord_id, order.cl_ord_id, price, quantity)
