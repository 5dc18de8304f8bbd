"""Amendment of live orders: FIX OrderCancelReplaceRequest (G)."""

from copy import copy

from seriatim.engine.commands import ReplaceOrder
from seriatim.engine.events import Replaced
from seriatim.engine.reference.addressing import NewTerms, new_terms
from seriatim.engine.reference.order_entry import check_cl_ord_id, check_passive, match_or_rest
from seriatim.engine.reference.order_rules import check_phase, check_rules
from seriatim.engine.reference.risk_checks import check_risk, has_funds
from seriatim.engine.reference.stops import trigger_if_reached
from seriatim.engine.reference.user_status import check_may_order
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.limits import ICEBERG_SLICES_MAX, PRICE_MAX, QUANTITY_MAX
from seriatim.engine.state.order import Order
from seriatim.engine.state.rejection import check
from seriatim.schemas import OrdType, RejectReason


def replace(state: EngineState, order: Order, request: ReplaceOrder, *, extended: bool) -> None:
    """Set a new total quantity and price. For a stop without a limit, the price is its stop price."""
    check(not state.is_expired(order), RejectReason.UNKNOWN_ORDER)
    new = new_terms(order, request, extended=extended)
    check_values(state, order, new)
    proposed = copy(order)
    proposed.cl_ord_id, proposed.leaves = new.cl_ord_id, new.quantity - order.filled
    if order.waiting and order.ord_type == OrdType.STOP:
        proposed.stop_price = new.price
    else:
        proposed.price = new.price
    priority_kept = order.waiting or (proposed.price == order.price and proposed.leaves <= order.leaves)
    check_may_order(state, order.session)
    check_phase(state, proposed, new=False)
    check_rules(state, proposed)
    check_risk(state, proposed)
    if not priority_kept:
        check_passive(state, proposed)
    check(has_funds(state, proposed, order), RejectReason.INSUFFICIENT_FUNDS)
    state.remove(order)
    stop_price_changed = proposed.stop_price != order.stop_price
    emit_replaced(state, proposed, new, priority_kept=priority_kept)
    if not priority_kept:
        match_or_rest(state, proposed)
        return
    proposed.reduce(0)  # caps an iceberg's displayed slice at the new leaves quantity
    state.live[proposed.session, proposed.cl_ord_id] = proposed
    if proposed.waiting and stop_price_changed:
        trigger_if_reached(state, proposed)


def check_values(state: EngineState, order: Order, new: NewTerms) -> None:
    """Check each new value, alone and against the order."""
    check(1 <= new.price <= PRICE_MAX, RejectReason.INVALID_PRICE)
    check(1 <= new.quantity <= QUANTITY_MAX, RejectReason.INVALID_QUANTITY)
    slices_fit = order.display is None or new.quantity <= ICEBERG_SLICES_MAX * order.display
    check(slices_fit, RejectReason.INVALID_DISPLAY_QUANTITY)
    check_cl_ord_id(state, new.cl_ord_id)
    is_duplicate = new.cl_ord_id != new.orig_cl_ord_id and (order.session, new.cl_ord_id) in state.live
    check(not is_duplicate, RejectReason.DUPLICATE_CL_ORD_ID)
    check(new.quantity > order.filled, RejectReason.QUANTITY_NOT_ABOVE_FILLED)


def emit_replaced(state: EngineState, order: Order, new: NewTerms, *, priority_kept: bool) -> None:
    """Emit `Replaced`, before the order trades at its new price."""
    ids = order.order_id, new.cl_ord_id, new.orig_cl_ord_id
    terms = new.price, new.quantity, order.leaves, order.session, order.instrument
    state.emit(Replaced(*ids, *terms, priority_kept))
