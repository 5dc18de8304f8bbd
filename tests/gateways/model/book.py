"""The model of the venue: limit orders, matched by price and then by time (docs/concepts/matching.md)."""

import math
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from decimal import Decimal
from fractions import Fraction
from typing import NamedTuple

from tests.gateways.model.listings import Listing

ROUNDING_MAX = Fraction(1, 10**6)


def is_rounded(text: str, exact: Fraction) -> bool:
    """Return True if a gateway's average price, cost or profit differs from the exact one only by rounding."""
    return abs(Fraction(text) - exact) <= ROUNDING_MAX


@dataclass(frozen=True)
class Terms:
    """The fields of an order, with the names and values of the HTTP gateway."""

    instrument: str
    side: str
    price: Decimal
    quantity: int
    time_in_force: str
    account: int
    post_only: bool

    def accepts(self, price: Decimal) -> bool:
        """Return True if a trade at this price is within the limit."""
        return price <= self.price if self.side == "buy" else price >= self.price

    def differs_from(self, other: "Terms") -> bool:
        """Return True if the terms differ in a field that a replace cannot change."""
        return replace(self, price=other.price, quantity=other.quantity) != other

    def size_error(self, listing: Listing) -> str | None:
        """Return the reject reason if the price or the quantity does not fit the instrument."""
        if self.price % listing.tick:
            return "invalid_price"
        return "invalid_quantity" if self.quantity < 1 or self.quantity % listing.lot else None


@dataclass(eq=False)
class Order:
    """An order. `order_id` is 0 until its owner has read the acknowledgement."""

    terms: Terms
    listing: Listing
    on_execution: Callable[["Execution"], None]
    cl_ord_id: str = ""
    order_id: int = 0
    status: str = "open"
    filled: int = 0
    filled_value: Decimal = Decimal(0)
    echo: dict[int, str] = field(default_factory=dict)
    """The FIX fields that the order's execution reports must echo."""
    on_venue_cancel: Callable[[str, "Order"], None] = lambda _cause, _order: None

    @property
    def average_price(self) -> Fraction:
        """The average price of the fills; 0 without any."""
        return Fraction(self.filled_value) / (self.filled or 1)

    @property
    def is_live(self) -> bool:
        """True if the order can still trade."""
        return self.status == "open"

    @property
    def leaves(self) -> int:
        """The quantity that may still trade."""
        return self.terms.quantity - self.filled if self.is_live else 0


@dataclass(eq=False)
class Trade:
    """A trade between two orders."""

    id: int
    price: Decimal
    quantity: int
    orders: tuple[Order, Order]
    is_busted: bool = False


class Execution(NamedTuple):
    """One side of a trade, or of its bust."""

    order: Order
    trade: Trade
    is_bust: bool


class Book:
    """The live orders of all traders and instruments, in time priority."""

    def __init__(self, listings: Iterable[Listing]) -> None:
        self._orders: list[Order] = []
        self.auction = ""
        """The time in force of the running auction, `opg` or `cls`; empty in continuous trading."""
        self.trades: list[Trade] = []
        self.listed: dict[str, Listing] = {}
        self.latest: dict[int, Listing] = {}
        """The latest terms of each instrument, even a delisted one, by identity."""
        self.listings: dict[int, Listing] = {}
        """The terms of each id, even a retired one."""
        self._last_prices: dict[int, Decimal] = {}
        for listing in listings:
            self.define(listing)

    def define(self, listing: Listing) -> None:
        """List a new instrument, or the successor of a retired id."""
        self.listed[listing.symbol] = self.latest[listing.identity] = self.listings[listing.id] = listing
        if last := self._last_prices.get(listing.identity):
            self._last_prices[listing.identity] = math.floor(last / listing.tick + Decimal("0.5")) * listing.tick

    def retire(self, listing: Listing) -> None:
        """End the trading under an id, and cancel its orders."""
        for order in self.queue(listing.symbol, "buy") + self.queue(listing.symbol, "sell"):
            self.remove(order)
            order.on_venue_cancel("instrument retired", order)
        del self.listed[listing.symbol]

    def bust(self, trade: Trade) -> None:
        """Void a trade. Its quantity does not return to the book, so a filled order becomes a cancelled one."""
        trade.is_busted = True
        for order in trade.orders:
            order.filled -= trade.quantity
            order.filled_value -= trade.quantity * trade.price
            if order.is_live:
                order.terms = replace(order.terms, quantity=order.terms.quantity - trade.quantity)
            else:
                order.status = "cancelled"
            order.on_execution(Execution(order, trade, is_bust=True))

    def queue(self, instrument: str, side: str) -> list[Order]:
        """Return one side of a book in priority order."""
        orders = [order for order in self._orders if (order.terms.instrument, order.terms.side) == (instrument, side)]
        return sorted(orders, key=lambda order: -order.terms.price if side == "buy" else order.terms.price)

    def refusal(self, terms: Terms, filled: int = 0) -> str | None:
        """Return the reject reason for a new order or a replace with these terms, or None if they are valid."""
        if terms.instrument not in self.listed:
            return "unknown_instrument"
        if error := terms.size_error(self.listed[terms.instrument]):
            return error
        if terms.quantity <= filled:
            return "quantity_not_above_filled"
        if terms.time_in_force not in ("gtc", "day", self.auction or "ioc"):
            return "wrong_phase"
        return "would_trade" if terms.post_only and self._makers(terms) else None

    def add(self, order: Order) -> None:
        """Append an order to the queue. Call `match` next."""
        self._orders.append(order)

    def amend(self, order: Order, terms: Terms) -> None:
        """Replace an order. It keeps its priority unless the price changes or the quantity grows. Call `match` next."""
        if terms.price != order.terms.price or terms.quantity > order.terms.quantity:
            self._orders.remove(order)
            self._orders.append(order)
        order.terms = terms

    def match(self, taker: Order) -> None:
        """Match an order against the opposite side."""
        for maker in self._makers(taker.terms):
            if not (quantity := min(taker.leaves, maker.leaves)):
                return
            self._trade(taker, maker, maker.terms.price, quantity)

    def end_auction(self) -> None:
        """Uncross each book, and cancel what remains of the orders for this auction."""
        symbols = sorted(self.listed, key=lambda symbol: self.listed[symbol].id)
        for instrument in symbols:
            price = self._auction_price(instrument)
            while price and all(sides := self._executable(instrument, price)):
                buy, sell = (orders[0] for orders in sides)
                self._trade(buy, sell, price, min(buy.leaves, sell.leaves))
        for instrument in symbols:
            for order in sorted(self._orders, key=lambda order: order.order_id):
                if (order.terms.instrument, order.terms.time_in_force) == (instrument, self.auction):
                    self.remove(order)
                    order.on_venue_cancel("auction ended", order)
        self.auction = ""

    def _executable(self, instrument: str, price: Decimal) -> list[list[Order]]:
        queues = self.queue(instrument, "buy"), self.queue(instrument, "sell")
        return [[order for order in queue if order.terms.accepts(price)] for queue in queues]

    def _auction_price(self, instrument: str) -> Decimal | None:
        ranks, surplus = {}, {}
        for price in {order.terms.price for order in self._orders if order.terms.instrument == instrument}:
            buys, sells = (sum(order.leaves for order in side) for side in self._executable(instrument, price))
            if buys and sells:
                ranks[price], surplus[price] = (min(buys, sells), -abs(buys - sells)), buys - sells
        if not (tied := sorted(price for price, rank in ranks.items() if rank == max(ranks.values()))):
            return None
        if surplus[tied[-1]] > 0 or surplus[tied[0]] < 0:
            return tied[-1] if surplus[tied[-1]] > 0 else tied[0]
        identity, tick = self.listed[instrument].identity, self.listed[instrument].tick
        reference = self._last_prices.get(identity, (tied[0] + tied[-1]) // (2 * tick) * tick)
        return min(tied, key=lambda price: (abs(price - reference), -price))

    def _trade(self, taker: Order, maker: Order, price: Decimal, quantity: int) -> None:
        self.trades.append(trade := Trade(len(self.trades) + 1, price, quantity, (taker, maker)))
        self._last_prices[taker.listing.identity] = price
        for order in taker, maker:
            order.filled += quantity
            order.filled_value += quantity * price
            if not order.leaves:
                self.remove(order, "filled")
            order.on_execution(Execution(order, trade, is_bust=False))

    def remove(self, order: Order, status: str = "cancelled") -> None:
        """Close a live order."""
        self._orders.remove(order)
        order.status = status

    def _makers(self, terms: Terms) -> list[Order]:
        other_side = self.queue(terms.instrument, "sell" if terms.side == "buy" else "buy")
        return [order for order in other_side if terms.accepts(order.terms.price) and not self.auction]
