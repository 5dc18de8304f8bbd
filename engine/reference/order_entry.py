"""Validation and entry of new orders."""

from seriatim.engine.commands import NewOrder
from seriatim.engine.events import Accepted, AcceptedExtended
from seriatim.engine.reference.matching import execute, would_take
from seriatim.engine.reference.order_rules import check_phase, check_rules
from seriatim.engine.reference.ownership import check_assignments, check_capacity
from seriatim.engine.reference.risk_checks import check_risk, has_funds
from seriatim.engine.reference.stops import StopCascadeTask, trigger_if_reached
from seriatim.engine.reference.user_status import check_may_order
from seriatim.engine.reference.wallets import open_wallets, wallets_of
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.enum_sets import (
    AUCTION_ONLY,
    OLD_ORD_TYPES,
    OLD_TIMES_IN_FORCE,
    ORD_TYPES,
    PRICED_TYPES,
    RESTING_TIMES_IN_FORCE,
    TIMES_IN_FORCE,
    is_member,
)
from seriatim.engine.state.limits import ICEBERG_SLICES_MAX, PRICE_MAX, QUANTITY_MAX
from seriatim.engine.state.order import Order, is_stop
from seriatim.engine.state.rejection import check
from seriatim.engine.state.task import start_task
from seriatim.schemas import OrdType, RejectReason, SelfTradePrevention, Side, TimeInForce, TradingPhase


def new_order(state: EngineState, session: int, request: NewOrder, *, extended: bool) -> None:
    """Validate a new order, accept it, and match it or queue it as a stop."""
    state.book(request.instrument)  # rejects an unknown instrument
    check_values(state, request)
    check_cl_ord_id(state, request.cl_ord_id)
    check((session, request.cl_ord_id) not in state.live, RejectReason.DUPLICATE_CL_ORD_ID)
    order = as_order(session, request)
    order.owner = state.user(session)
    check_assignments(state, order)
    check_may_order(state, session)
    check_phase(state, order, new=True)
    check_rules(state, order)
    check_risk(state, order)
    if order.needs_slot:
        check_capacity(state, state.user(session))
    check_passive(state, order)
    check(has_funds(state, order), RejectReason.INSUFFICIENT_FUNDS)
    if order.instrument in state.funds.instruments:
        open_wallets(state, *wallets_of(state, order))
    state.last_order_id += 1
    order.order_id = state.last_order_id
    emit_accepted(state, order, extended=extended)
    if order.waiting:
        state.enqueue(order)
        trigger_if_reached(state, order)
    else:
        match_or_rest(state, order)


def match_or_rest(state: EngineState, order: Order) -> None:
    """Enter an order that is new or has lost its priority. It matches only in continuous trading."""
    if state.books[order.instrument].phase != TradingPhase.CONTINUOUS:
        state.enqueue(order)
    elif execute(state, order):
        start_task(state, StopCascadeTask(order.instrument))


def emit_accepted(state: EngineState, order: Order, *, extended: bool) -> None:
    """Emit the acceptance in the same form, plain or extended, as the order's message."""
    ids = order.order_id, order.cl_ord_id
    terms = order.price, order.leaves, order.session, order.instrument, order.account
    enums = order.side, order.ord_type, order.time_in_force
    if not extended:
        state.emit(Accepted(*ids, *terms, *enums))
        return
    conditions = order.stop_price, order.display, order.minimum
    instructions = order.expire_ns, order.group, order.post_only, order.prevention
    state.emit(AcceptedExtended(*ids, *terms, *enums, *conditions, *instructions))


def check_passive(state: EngineState, order: Order) -> None:
    """Reject a post-only order that would trade on entry."""
    continuous = state.books[order.instrument].phase == TradingPhase.CONTINUOUS
    violates_post_only = order.post_only and continuous and would_take(state, order)
    check(not violates_post_only, RejectReason.WOULD_TRADE)


def check_cl_ord_id(state: EngineState, cl_ord_id: int) -> None:
    """Reject client order id 0 from logic version 2 on: `Rejected` uses 0 to mean "no order"."""
    check(cl_ord_id != 0 or state.logic_version < 2, RejectReason.INVALID_CL_ORD_ID)


def check_values(state: EngineState, request: NewOrder) -> None:
    """Check each field of a new order, alone and against the others."""
    check(is_member(request.side, Side), RejectReason.INVALID_SIDE)
    is_legacy = state.logic_version < 3
    check(request.ord_type in (OLD_ORD_TYPES if is_legacy else ORD_TYPES), RejectReason.INVALID_ORD_TYPE)
    check(
        request.time_in_force in (OLD_TIMES_IN_FORCE if is_legacy else TIMES_IN_FORCE),
        RejectReason.INVALID_TIME_IN_FORCE,
    )
    if request.time_in_force in AUCTION_ONLY:
        check(state.logic_version >= 7 and request.ord_type == OrdType.LIMIT, RejectReason.INVALID_TIME_IN_FORCE)
    check(is_valid_price(request.price, PRICE_MAX, needed=request.ord_type in PRICED_TYPES), RejectReason.INVALID_PRICE)
    check(1 <= request.quantity <= QUANTITY_MAX, RejectReason.INVALID_QUANTITY)
    check(
        is_valid_price(request.stop_price, PRICE_MAX, needed=is_stop(request.ord_type)), RejectReason.INVALID_STOP_PRICE
    )
    check(is_valid_display(request), RejectReason.INVALID_DISPLAY_QUANTITY)
    check(is_valid_minimum(request), RejectReason.INVALID_MINIMUM_QUANTITY)
    is_gtd = request.time_in_force == TimeInForce.GOOD_TILL_DATE
    expire_ns = request.expire_time_ns
    valid = expire_ns is not None and expire_ns > state.now_ns if is_gtd else expire_ns is None
    check(valid, RejectReason.INVALID_EXPIRE_TIME)
    check(is_valid_instructions(request), RejectReason.INVALID_INSTRUCTIONS)


def is_valid_price(price: int | None, maximum: int, *, needed: bool) -> bool:
    """Return True if the price is present and in range when `needed`, and absent otherwise."""
    return price is not None and 1 <= price <= maximum if needed else price is None


def is_valid_display(request: NewOrder) -> bool:
    """Return True if there is no display quantity, or the order may rest and has at most `ICEBERG_SLICES_MAX`
    slices.
    """
    display = request.display_quantity
    if display is None:
        return True
    may_rest = request.ord_type in PRICED_TYPES and request.time_in_force in RESTING_TIMES_IN_FORCE
    return may_rest and 1 <= display <= request.quantity <= ICEBERG_SLICES_MAX * display


def is_valid_minimum(request: NewOrder) -> bool:
    """Return True if there is no minimum quantity, or it is in range and the order is neither a stop nor FOK."""
    minimum = request.minimum_quantity
    if minimum is None:
        return True
    fok = request.time_in_force == TimeInForce.FILL_OR_KILL
    return 1 <= minimum <= request.quantity and not fok and not is_stop(request.ord_type)


def is_valid_instructions(request: NewOrder) -> bool:
    """Return True if the instructions and the self-trade prevention mode are known and apply to this order."""
    minimum = request.minimum_quantity
    if not is_member(request.self_trade_prevention, SelfTradePrevention) or request.post_only not in (0, 1):
        return False
    passive = request.ord_type == OrdType.LIMIT and request.time_in_force in RESTING_TIMES_IN_FORCE and minimum is None
    has_fill_condition = request.time_in_force == TimeInForce.FILL_OR_KILL or minimum is not None
    decrements = request.self_trade_prevention == SelfTradePrevention.DECREMENT
    return (passive or not request.post_only) and not (decrements and has_fill_condition)


def as_order(session: int, request: NewOrder) -> Order:
    """Convert a validated command to an order that has no id yet."""
    return Order(
        order_id=0,
        cl_ord_id=request.cl_ord_id,
        session=session,
        account=request.account,
        instrument=request.instrument,
        side=Side(request.side),
        ord_type=OrdType(request.ord_type),
        time_in_force=TimeInForce(request.time_in_force),
        price=request.price,
        leaves=request.quantity,
        stop_price=request.stop_price,
        display=request.display_quantity,
        minimum=request.minimum_quantity,
        expire_ns=request.expire_time_ns,
        group=request.self_trade_group,
        post_only=bool(request.post_only),
        prevention=SelfTradePrevention(request.self_trade_prevention),
        waiting=is_stop(request.ord_type),
    )
