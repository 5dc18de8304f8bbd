"""Checks a new or amended order against its instrument's phase and rules."""

from dataclasses import replace

from seriatim.engine.reference.matching import collar, dry_run, within
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.enum_sets import AUCTION_ONLY, CALL_PHASES, RESTING_TIMES_IN_FORCE
from seriatim.engine.state.order import Order
from seriatim.engine.state.rejection import check
from seriatim.schemas import OrdType, RejectReason, TradingPhase


def check_phase(state: EngineState, order: Order, *, new: bool) -> None:
    """Reject all orders while closed or halted, and new immediate orders outside continuous trading."""
    book = state.listed_book(order.instrument)
    check(book.phase != TradingPhase.HALT or state.logic_version < 5, RejectReason.HALTED)
    immediate = (
        order.ord_type == OrdType.MARKET
        or order.time_in_force not in RESTING_TIMES_IN_FORCE
        or order.minimum is not None
    )
    is_allowed = book.phase == TradingPhase.CONTINUOUS or (book.phase in CALL_PHASES and not (new and immediate))
    check(is_allowed, RejectReason.WRONG_PHASE)
    check(book.phase in AUCTION_ONLY.get(order.time_in_force, {book.phase}), RejectReason.WRONG_PHASE)


def check_rules(state: EngineState, order: Order) -> None:
    """Check the price band, the collar, and the limits of quantity and value."""
    book = state.books[order.instrument]
    rules = book.rules
    for price in prices(order):
        below = rules.band_low is not None and price < rules.band_low
        above = rules.band_high is not None and price > rules.band_high
        check(not below and not above, RejectReason.OUTSIDE_PRICE_BAND)
    if order.price is not None and not order.waiting and book.phase == TradingPhase.CONTINUOUS:
        bound = collar(state, order.instrument, order.side)
        check(within(order.side, order.price, bound), RejectReason.OUTSIDE_COLLAR)
    check_maxima(state, order, rules.order_quantity_max, rules.order_value_max)
    _check_minimums(state, order)


def check_reduction(state: EngineState, order: Order, quantity: int) -> None:
    """Check the order that a reduction leaves, if any, against the minimums."""
    if 0 < quantity < order.leaves:
        _check_minimums(state, replace(order, leaves=order.leaves - quantity))


def _check_minimums(state: EngineState, order: Order) -> None:
    rules = state.books[order.instrument].rules
    if order.display is not None and order.display < total(order):
        order = replace(order, leaves=order.display, filled=0, busted=0)
    check(total(order) >= (rules.order_quantity_min or 0), RejectReason.QUANTITY_BELOW_MINIMUM)
    minimum = rules.order_value_min
    check(minimum is None or not 0 < value(state, order) < minimum, RejectReason.VALUE_BELOW_MINIMUM)


def check_maxima(state: EngineState, order: Order, max_quantity: int | None, max_value: int | None) -> None:
    """Check an order against the maximum quantity and value of an instrument's rules or of risk limits."""
    check(max_quantity is None or total(order) <= max_quantity, RejectReason.QUANTITY_ABOVE_MAXIMUM)
    check(max_value is None or value(state, order) <= max_value, RejectReason.VALUE_ABOVE_MAXIMUM)


def prices(order: Order) -> list[int]:
    """Return the order's limit price and, if it is untriggered, its stop price."""
    stop_price = order.stop_price if order.waiting else None
    return [price for price in (order.price, stop_price) if price is not None]


def total(order: Order) -> int:
    """Return the order's total quantity, including the fills that are not busted."""
    return order.leaves + order.filled - order.busted


def value(state: EngineState, order: Order) -> int:
    """Return the order's value at its price. A market order is valued at the last price or, from logic version 5 on, at
    its simulated execution cost if that is higher.
    """
    if own_prices := prices(order):
        return own_prices[0] * total(order)
    value = (state.books[order.instrument].reference or 0) * total(order)
    if state.logic_version < 5:
        return value
    return max(value, cost(state, order))


def cost(state: EngineState, taker: Order) -> int:
    """Return the notional value of the trades that a market order would make now."""
    trades = dry_run(state, taker, collar(state, taker.instrument, taker.side))
    return sum(trade.price * trade.quantity for trade in trades)
