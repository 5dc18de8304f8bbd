"""The uncross: all executable orders trade at the single price that maximises volume.

Source: London Stock Exchange, Guide to the Trading System (MIT201), and the Xetra market model: the principle of most
executable volume.
"""

from dataclasses import dataclass

from seriatim.engine.events import Uncrossed
from seriatim.engine.reference.cancelling import cancel_expired
from seriatim.engine.reference.matching import emit_refreshed, fill, queue, within
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.order import Order
from seriatim.schemas import Liquidity, Side


@dataclass
class Candidate:
    """A price at which the book could be uncrossed."""

    price: int
    buys: int
    """Lots that would be bought at that price."""
    sells: int

    @property
    def volume(self) -> int:
        """Executable lots."""
        return min(self.buys, self.sells)

    @property
    def surplus(self) -> int:
        """Buy lots minus sell lots."""
        return self.buys - self.sells


def candidates(buys: list[Order], sells: list[Order]) -> list[Candidate]:
    """Return the limit prices between the best ask and the best bid; none if the book is not crossed."""
    bids = [order.price for order in buys if order.price is not None]
    asks = [order.price for order in sells if order.price is not None]
    if not bids or not asks:
        return []
    prices = sorted({price for price in bids + asks if min(asks) <= price <= max(bids)})
    return [Candidate(price, _lots(buys, price), _lots(sells, price)) for price in prices]


def _lots(orders: list[Order], price: int) -> int:
    return sum(order.leaves for order in orders if within(order.side, price, order.price))


def best_candidate(options: list[Candidate], reference: int | None) -> Candidate | None:
    """Choose by maximum volume, then minimum surplus, then market pressure, then distance to the reference price."""
    if not options:
        return None
    volume = max(candidate.volume for candidate in options)
    tied = [candidate for candidate in options if candidate.volume == volume]
    surplus = min(abs(candidate.surplus) for candidate in tied)
    tied = [candidate for candidate in tied if abs(candidate.surplus) == surplus]
    if all(candidate.surplus > 0 for candidate in tied):
        return tied[-1]
    if all(candidate.surplus < 0 for candidate in tied):
        return tied[0]
    target_price = (tied[0].price + tied[-1].price) // 2 if reference is None else reference
    return min(tied, key=lambda candidate: (abs(candidate.price - target_price), -candidate.price))


def indicative(state: EngineState, instrument: int) -> tuple[int, int, int] | None:
    """Return the price, volume and surplus of an uncross at this moment."""
    sides = [queue(state, instrument, side) for side in (Side.BUY, Side.SELL)]
    buys, sells = ([order for order in orders if not state.is_expired(order)] for orders in sides)
    chosen = best_candidate(candidates(buys, sells), state.books[instrument].reference)
    return None if chosen is None else (chosen.price, chosen.volume, chosen.surplus)


def uncross(state: EngineState, instrument: int, session: int) -> None:
    """Uncross the book if it is crossed."""
    _cancel_expired(state, instrument)
    if (result := indicative(state, instrument)) is not None:
        price, volume, _surplus = result
        _trade(state, instrument, session, price, volume)


def uncross_at(state: EngineState, instrument: int, session: int, price: int, volume_max: int) -> None:
    """Trade up to `volume_max` lots of a crossed book at a given price."""
    _cancel_expired(state, instrument)
    if volume := min(volume_max, *(_lots(queue(state, instrument, side), price) for side in (Side.BUY, Side.SELL))):
        _trade(state, instrument, session, price, volume)


def _cancel_expired(state: EngineState, instrument: int) -> None:
    buys, sells = queue(state, instrument, Side.BUY), queue(state, instrument, Side.SELL)
    if not candidates(buys, sells):
        return
    # A buy crosses if its price is within the best sell's limit, and likewise for a sell.
    crossing = [order for order in buys if within(Side.SELL, order.price or 0, sells[0].price)]
    crossing += [order for order in sells if within(Side.BUY, order.price or 0, buys[0].price)]
    affected = crossing if state.logic_version >= 5 else buys + sells
    for order in sorted(affected, key=lambda order: order.order_id):
        if state.is_expired(order):
            cancel_expired(state, order)


def _trade(state: EngineState, instrument: int, session: int, price: int, volume: int) -> None:
    state.emit(Uncrossed(instrument, price, volume, session))
    shown = {order.order_id: order.shown for order in state.resting(instrument)}
    traded = allocate(state, instrument, price, volume)
    for order in sorted(traded, key=lambda order: order.side):
        order.show_slice()
        if order.display is not None and order.leaves and order.shown != shown[order.order_id]:
            emit_refreshed(state, order)


def allocate(state: EngineState, instrument: int, price: int, volume: int) -> list[Order]:
    """Match buys and sells in priority order until `volume` has traded. Return each order that traded, once."""
    traded: dict[int, Order] = {}
    while volume:
        buy, sell = queue(state, instrument, Side.BUY)[0], queue(state, instrument, Side.SELL)[0]
        fill(state, (buy, sell), price, lots := min(buy.leaves, sell.leaves, volume), Liquidity.AUCTION)
        traded |= {buy.order_id: buy, sell.order_id: sell}
        volume -= lots
    return list(traded.values())
