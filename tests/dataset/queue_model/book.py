"""An order book as two sorted lists."""

from bisect import insort
from dataclasses import dataclass
from enum import IntEnum

from tests.dataset.queue_model.source_files import BUY, SELL


class Rank(IntEnum):
    """Priority within a price, before the time of arrival."""

    OLDER_THAN_FILE = 0
    DISPLAYED = 1
    HIDDEN = 2


@dataclass(eq=False)
class Order:
    id: int
    side: int
    price: int
    quantity: int
    """The open lots."""
    rank: Rank = Rank.DISPLAYED
    is_program: bool = False

    def is_within(self, price: int) -> bool:
        """True if the order's limit allows a trade at this price."""
        return self.side * (self.price - price) >= 0

    def is_better(self, price: int) -> bool:
        return self.side * (self.price - price) > 0


class Book:
    def __init__(self) -> None:
        self.queues: dict[int, list[Order]] = {BUY: [], SELL: []}
        """By side, in priority order."""

    def add(self, order: Order) -> None:
        """Insert an order after all others of its price and rank."""
        insort(self.queues[order.side], order, key=lambda each: (-each.side * each.price, each.rank))

    def reduce(self, order: Order, lots: int) -> None:
        """Take off up to `lots`, and remove the order when that leaves nothing."""
        if 0 < order.quantity <= lots:
            self.queues[order.side].remove(order)
        order.quantity = max(0, order.quantity - lots)

    def remove(self, order: Order) -> None:
        self.reduce(order, order.quantity)

    def fill(self, order: Order, lots: int) -> int:
        """Fill up to `lots`, and return how many."""
        lots = min(lots, order.quantity)
        self.reduce(order, lots)
        return lots

    def within(self, side: int, price: int) -> list[Order]:
        """The orders of a side that can trade at this price, in priority order."""
        orders = []
        for order in self.queues[side]:
            if not order.is_within(price):
                break
            orders.append(order)
        return orders

    def is_crossed(self) -> bool:
        bids, offers = self.queues[BUY], self.queues[SELL]
        return bool(bids and offers and bids[0].price >= offers[0].price)
