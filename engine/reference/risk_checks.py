"""Checks a new or amended order against the risk limits of its session and account, and against its funds."""

from seriatim.engine.reference import wallets
from seriatim.engine.reference.order_rules import check_maxima, cost
from seriatim.engine.state.conversion import convert_maximum, ratios
from seriatim.engine.state.engine_state import Book, EngineState, RiskCounters, RiskEntry
from seriatim.engine.state.limits import VALUE_MAX
from seriatim.engine.state.order import Order
from seriatim.engine.state.rejection import check
from seriatim.engine.state.validation import is_trader_name
from seriatim.schemas import RejectReason, RiskScope, Side


def check_risk(state: EngineState, proposed: Order) -> None:
    """Check the session's limits, then those of its user's account. An amended order replaces the original."""
    if not state.risks.keys() & {(RiskScope.SESSION, proposed.session), (RiskScope.ACCOUNT, proposed.account)}:
        return
    user = state.user(proposed.session)
    others = [order for order in state.live.values() if order.order_id != proposed.order_id]
    owned = [order for order in others if order.session == proposed.session]
    _check(state, state.risks.get((RiskScope.SESSION, proposed.session)), "", owned, proposed)
    owned = [order for order in others if (state.user(order.session), order.account) == (user, proposed.account)]
    _check(state, state.risks.get((RiskScope.ACCOUNT, proposed.account)), user, owned, proposed)


def check_message(state: EngineState, session: int) -> None:
    """Check a message against its session's kill switch, and the rate that it shares with the session's orders."""
    if (risk := state.risks.get((RiskScope.SESSION, session))) is not None:
        check(not risk.killed, RejectReason.KILLED)
        _check_rate(state, risk, risk.counters[""])


def exceeds_value_limit(state: EngineState, taker: Order) -> bool:
    """Return True if, from logic version 5 on, a triggered stop market order would exceed a maximum order value."""
    keys = (RiskScope.SESSION, taker.session), (RiskScope.ACCOUNT, taker.account)
    maxima = [state.books[taker.instrument].rules.order_value_max]
    maxima += [_maxima(state.books[taker.instrument], state.risks[key])[1] for key in keys if key in state.risks]
    return state.logic_version >= 5 and any(maximum is not None and cost(state, taker) > maximum for maximum in maxima)


def has_funds(state: EngineState, order: Order, replaced: Order | None = None) -> bool:
    """Return True if the order needs no funds, or its wallet has what it needs beyond the hold of `replaced`."""
    if order.instrument not in state.funds.instruments:
        return True
    paying, receiving = wallets.wallets_of(state, order)
    if order.side == Side.BUY and order.price is None and not order.waiting:
        amount = wallets.with_highest_fee(state, order.instrument, cost(state, order))
    else:
        amount = wallets.hold(state, order)
    need = amount - (wallets.hold(state, replaced) if replaced else 0)
    return (
        is_trader_name(order.owner)
        and (paying in state.funds.totals or receiving in state.funds.totals)
        and amount <= state.funds.maximum(paying.asset)
        and (need <= 0 or need <= wallets.available(state, paying))
    )


def _check(state: EngineState, risk: RiskEntry | None, user: str, owned: list[Order], proposed: Order) -> None:
    if risk is None:
        return
    check(not risk.killed, RejectReason.KILLED)
    _check_rate(state, risk, risk.counters[user])
    book = state.books[proposed.instrument]
    check_maxima(state, proposed, *_maxima(book, risk))
    adds_open_order = proposed.order_id == 0 and proposed.needs_slot
    fits = risk.open_orders_max is None or not adds_open_order or len(owned) + 1 <= risk.open_orders_max
    check(fits, RejectReason.TOO_MANY_OPEN_ORDERS)
    same_side = [order for order in owned if (order.instrument, order.side) == (proposed.instrument, proposed.side)]
    positions = risk.all_positions(user)
    position = positions.get(proposed.instrument, 0)
    position += sum(positions.get(old.id, 0) * ratios(old, book.terms)[1] for old in book.earlier)
    exposure = position if proposed.side == Side.BUY else -position
    exposure += sum(order.leaves for order in same_side) + proposed.leaves
    if book.earlier:
        exposure *= ratios(book.terms, book.earlier[0])[1]
    check(risk.position_max is None or exposure <= risk.position_max, RejectReason.POSITION_ABOVE_MAXIMUM)


def _maxima(book: Book, risk: RiskEntry) -> tuple[int | None, int | None]:
    """Return the maximum order quantity and value. Limits are stored in the original tick and lot sizes."""
    quantity, value = risk.order_quantity_max, risk.order_value_max
    if not book.earlier:
        return quantity, value
    ticks, lots = ratios(book.earlier[0], book.terms)
    return convert_maximum(quantity, lots, VALUE_MAX), convert_maximum(value, ticks * lots, VALUE_MAX)


def _check_rate(state: EngineState, risk: RiskEntry, counters: RiskCounters) -> None:
    if risk.messages_max is None:
        return
    if counters.window_start_ns is None or state.now_ns >= counters.window_start_ns + risk.rate_interval_ns:
        counters.window_start_ns, counters.messages = state.now_ns, 0
    counters.messages += 1
    check(counters.messages <= risk.messages_max, RejectReason.RATE_EXCEEDED)
