"""Continuous matching of an incoming order against the resting orders."""

from copy import copy

from seriatim.engine.events import Filled, Party, Refreshed
from seriatim.engine.reference import risk, wallets
from seriatim.engine.reference.cancelling import cancel, cancel_expired, reduce_by
from seriatim.engine.state.engine_state import EngineState, Trade
from seriatim.engine.state.order import Order
from seriatim.schemas import CancelReason, Liquidity, SelfTradePrevention, Side, TimeInForce


def collar(state: EngineState, instrument: int, side: int) -> int | None:
    """Return the worst price that the collar allows a taker, or None if there is no collar."""
    book = state.books[instrument]
    if book.rules.collar is None or book.reference is None:
        return None
    return book.reference + (book.rules.collar if side == Side.BUY else -book.rules.collar)


def within(side: int, price: int, limit: int | None) -> bool:
    """Return True if the price is at the limit or better for this side."""
    if limit is None:
        return True
    return price <= limit if side == Side.BUY else price >= limit


def queue(state: EngineState, instrument: int, side: int) -> list[Order]:
    """Return the orders of one side of a book in price-time priority."""
    sign = -1 if side == Side.BUY else 1
    orders = [order for order in state.resting(instrument) if order.side == side]
    return sorted(orders, key=lambda order: (sign * (order.price or 0), order.arrival))


def makers(state: EngineState, taker: Order, limit: int | None) -> list[Order]:
    """Return the resting orders that a taker can match, in priority order."""
    opposite = queue(state, taker.instrument, Side.SELL if taker.side == Side.BUY else Side.BUY)
    return [maker for maker in opposite if maker.price is not None and within(taker.side, maker.price, limit)]


def is_self_trade(state: EngineState, taker: Order, maker: Order) -> bool:
    """Return True if both orders have the same user and the same self-trade key. The key is the taker's group if it has
    one, else its account, else its session.
    """
    if state.user(taker.session) != state.user(maker.session):
        return False
    if taker.group:
        return maker.group == taker.group
    if taker.account:
        return maker.account == taker.account
    return maker.session == taker.session


def trade(state: EngineState, taker: Order, limit: int | None) -> None:
    """Match until the taker is done or no maker is left."""
    while taker.leaves and (candidates := makers(state, taker, limit)):
        maker = candidates[0]
        if state.is_expired(maker):
            cancel_expired(state, maker)
        elif taker.prevention != SelfTradePrevention.NONE and is_self_trade(state, taker, maker):
            prevent_self_trade(state, taker, maker)
        else:
            match_displayed(state, taker, maker)


def prevent_self_trade(state: EngineState, taker: Order, maker: Order) -> None:
    """Apply the taker's self-trade prevention mode."""
    if taker.prevention == SelfTradePrevention.DECREMENT:
        quantity = min(taker.leaves, maker.leaves)
        reduce_by(state, maker, quantity, CancelReason.SELF_TRADE)
        reduce_by(state, taker, quantity, CancelReason.SELF_TRADE)
        return
    if taker.prevention in (SelfTradePrevention.CANCEL_OLDEST, SelfTradePrevention.CANCEL_BOTH):
        cancel(state, maker, CancelReason.SELF_TRADE)
    if taker.prevention in (SelfTradePrevention.CANCEL_NEWEST, SelfTradePrevention.CANCEL_BOTH):
        cancel(state, taker, CancelReason.SELF_TRADE)


def match_displayed(state: EngineState, taker: Order, maker: Order) -> None:
    """Trade up to the maker's displayed quantity. An exhausted iceberg is refreshed at the back of its queue."""
    assert maker.price is not None, "only orders with a price rest"
    fill(state, (taker, maker), maker.price, min(taker.leaves, maker.shown), Liquidity.REMOVED)
    if maker.leaves and not maker.shown:
        state.enqueue(maker)
        emit_refreshed(state, maker)


def emit_refreshed(state: EngineState, order: Order) -> None:
    """Emit an iceberg's new displayed quantity."""
    terms = order.order_id, order.cl_ord_id, order.shown, order.leaves, order.session, order.instrument
    state.emit(Refreshed(*terms))


def fill(state: EngineState, parties: tuple[Order, Order], price: int, quantity: int, liquidity: Liquidity) -> None:
    """Execute one trade between taker and maker, or between buyer and seller in an auction."""
    taker, maker = parties
    for order in parties:
        order.consume(quantity)
        order.filled += quantity
        if not order.leaves:
            state.remove(order)
    own, contra = (Party(order.order_id, order.cl_ord_id, order.leaves, order.session) for order in parties)
    state.last_trade_id = trade_id = state.last_trade_id + 1
    executed = Trade(
        trade_id,
        taker.instrument,
        price,
        quantity,
        taker.side,
        order_ids=(taker.order_id, maker.order_id),
        cl_ord_ids=(taker.cl_ord_id, maker.cl_ord_id),
        sessions=(taker.session, maker.session),
        accounts=(taker.account, maker.account),
    )
    wallets.settle(state, executed, parties, liquidity)
    fees = wallets.fees_of(state, executed)
    state.emit(Filled(own, contra, price, quantity, taker.instrument, taker.side, liquidity, trade_id, *fees))
    state.trades.append(executed)
    state.books[taker.instrument].last = price
    risk.update_positions(state, executed, quantity)


def dry_run(state: EngineState, taker: Order, limit: int | None) -> list[Trade]:
    """Return the trades that the taker would make, by matching copies."""
    book = copy(state.books[taker.instrument])
    orders = {(order.session, order.cl_ord_id): copy(order) for order in state.resting(taker.instrument)}
    trial = EngineState(state.logic_version, state.orders_max, state.now_ns, arrivals=state.arrivals)
    trial.books[taker.instrument] = book
    trial.users = state.users
    trial.live = orders
    trial.tasks = [*state.tasks, *state.started]
    trade(trial, copy(taker), limit)
    return trial.trades


def tradable_quantity(state: EngineState, taker: Order, limit: int | None) -> int:
    """Return the number of lots that the taker would trade now."""
    return sum(executed.quantity for executed in dry_run(state, taker, limit))


def execute(state: EngineState, order: Order) -> bool:
    """Match an incoming order, then rest or cancel its remainder. Return True if it traded."""
    trade_count = len(state.trades)
    bound = collar(state, order.instrument, order.side) if order.price is None else None
    limit = bound if order.price is None else order.price
    minimum, order.minimum = order.minimum, None
    if order.time_in_force == TimeInForce.FILL_OR_KILL and tradable_quantity(state, order, limit) < order.leaves:
        cancel(state, order, CancelReason.UNFILLED)
    elif minimum is not None and tradable_quantity(state, order, limit) < minimum:
        cancel(state, order, CancelReason.MINIMUM_NOT_MET)
    else:
        trade(state, order, limit)
    if order.leaves and order.may_rest:
        state.enqueue(order)
    elif order.leaves:
        stopped_by_collar = bound is not None and makers(state, order, None)
        cancel(state, order, CancelReason.COLLAR if stopped_by_collar else CancelReason.UNFILLED)
    return len(state.trades) > trade_count


def would_take(state: EngineState, order: Order) -> bool:
    """Return True if a post-only order would match a resting order that has not expired."""
    return any(not state.is_expired(maker) for maker in makers(state, order, order.price))
