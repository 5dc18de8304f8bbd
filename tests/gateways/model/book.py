"""The model of the venue: limit orders, matched by price and then by time (docs/concepts/matching.md)."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from decimal import Decimal

TICK_SIZES = {"OAK": Decimal("0.01"), "ELM": Decimal("0.005")}
"""The tick size of each symbol. They differ, to expose a price that is scaled for the wrong instrument."""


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


@dataclass(eq=False)
class Order:
    """An order. `order_id` is 0 until its owner has read the acknowledgement."""

    terms: Terms
    on_fill: Callable[["Order", Decimal, int], None]
    cl_ord_id: str = ""
    order_id: int = 0
    status: str = "open"
    filled: int = 0

    @property
    def is_live(self) -> bool:
        """True if the order can still trade."""
        return self.status == "open"

    @property
    def leaves(self) -> int:
        """The quantity that may still trade."""
        return self.terms.quantity - self.filled if self.is_live else 0


class Book:
    """The live orders of all traders and instruments, in time priority."""

    def __init__(self) -> None:
        self._orders: list[Order] = []

    def queue(self, instrument: str, side: str) -> list[Order]:
        """Return one side of a book in priority order."""
        orders = [order for order in self._orders if (order.terms.instrument, order.terms.side) == (instrument, side)]
        return sorted(orders, key=lambda order: -order.terms.price if side == "buy" else order.terms.price)

    def refusal(self, terms: Terms, filled: int = 0) -> str | None:
        """The reject reason for an order with these terms, or for a replace to them; None if they are valid."""
        if terms.instrument not in TICK_SIZES:
            return "unknown_instrument"
        if terms.price % TICK_SIZES[terms.instrument]:
            return "invalid_price"
        if terms.quantity < 1:
            return "invalid_quantity"
        if terms.quantity <= filled:
            return "quantity_not_above_filled"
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
            for order in taker, maker:
                order.filled += quantity
                if not order.leaves:
                    self.remove(order, "filled")
                order.on_fill(order, maker.terms.price, quantity)

    def remove(self, order: Order, status: str = "cancelled") -> None:
        """Close a live order."""
        self._orders.remove(order)
        order.status = status

    def _makers(self, terms: Terms) -> list[Order]:
        other_side = self.queue(terms.instrument, "sell" if terms.side == "buy" else "buy")
        return [order for order in other_side if terms.accepts(order.terms.price)]
