"""Follows one instrument's recorded book, without a program, and describes each change to it as an event.

Stale orders and crossed books are treated as in docs/reference/importing.md. Events identify an order by a serial
number, which it keeps through replaces.
"""

from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import count, groupby
from typing import Literal

from tests.dataset.queue_model.book import Book, Order, Rank
from tests.dataset.queue_model.source_files import BUY, NO_SIDE, SELL, Row

AUCTION_NS_MAX = 10**6
"""The longest time over which the messages of one auction are spread."""


@dataclass
class Arrival:
    order: int
    side: int
    price: int
    quantity: int


@dataclass
class Reduction:
    order: int
    quantity: int


@dataclass
class Move:
    """A replace or modify that loses priority."""

    order: int
    side: int
    price: int
    quantity: int
    change: int
    """By how much the open lots have risen."""


@dataclass
class End:
    order: int


@dataclass
class Phase:
    """`halted` lasts until the first order of a halt. From then on, and while the book is crossed, it is `call`."""

    name: Literal["continuous", "call", "halted"]


@dataclass
class Trade:
    """A trade with one resting party: a displayed order, or lots of the given rank that the book did not show."""

    side: int
    """The aggressor's."""
    price: int
    quantity: int
    rank: Rank
    order: int | None = None
    ends_order: bool = False
    passed_over: set[int] = field(default_factory=set)
    """The sides on which an order that should have been served first is still there."""
    older: set[int] = field(default_factory=set)
    """The orders that were ahead of `order` at its price."""


class UnpricedTrade:
    """An ITCH execution of an order older than the file, whose price is unknown. It fills nothing."""


@dataclass
class Execution:
    """A displayed order's part in an auction."""

    order: int
    side: int
    price: int
    """The order's limit."""
    quantity: int
    ends_order: bool


@dataclass
class Auction:
    price: int
    volume: int = 0
    executions: list[Execution] = field(default_factory=list)
    best_unfilled: dict[int, int] = field(default_factory=dict)
    """By side: the best limit, better than the auction's price, of an order that is still there."""
    breaks_priority: set[int] = field(default_factory=set)


Event = Arrival | Reduction | Move | End | Phase | Trade | UnpricedTrade | Auction


def cancels_first(rows: list[Row]) -> list[Row]:
    """Move the reductions of orders that no earlier row names to the front. CME reports some of them late."""
    named, first = set(), []
    for row in rows:
        if row.kind == "reduce" and row.order not in named:
            first.append(row)
        else:
            named |= {row.order, row.new_order, *(order for order, _ in row.fills)}
    return first + [row for row in rows if row not in first]


class Recording:
    """If `has_all_levels`, a crossed book suspends matching. Otherwise the crossed orders are stale."""

    def __init__(self, *, has_all_levels: bool) -> None:
        self.has_all_levels = has_all_levels
        self.book, self.serials = Book(), count()
        self.live: dict[int, Order] = {}
        """By the file's id."""
        self.stale: dict[int, Order] = {}
        self.unseen_prices: dict[int, int] = {}
        """The limits that replaces gave to orders older than the file."""
        self.is_halted, self.phase = False, "continuous"
        self.time_ns, self.trades = 0, deque[Row]()
        """The trades that are still to come."""

    def play(self, rows: list[Row]) -> Iterator[tuple[int, list[Event]]]:
        """Yield each timestamp with its events."""
        self.trades = deque(row for row in rows if row.kind in ("trade", "cross", "cross_fill"))
        for time_ns, group in groupby(rows, lambda row: row.time_ns):
            pending, events, self.time_ns = list(group), [], time_ns
            if self.has_all_levels:
                pending = cancels_first(pending)
            while pending:
                if self.is_auction(pending[0], pending):
                    parts = [row for row in pending if row.price == pending[0].price and self.is_auction(row, pending)]
                    pending = [row for row in pending if not any(row is part for part in parts)]
                    events += self.auction(parts)
                else:
                    events += self.apply(pending.pop(0), pending)
                while self.trades and self.trades[0].time_ns <= time_ns and self.trades[0] not in pending:
                    self.trades.popleft()
                events += self.resume_if_possible()
            filled = {event.order for event in events if isinstance(event, Trade) and event.ends_order}
            for event in events:
                if isinstance(event, Trade) and event.older - filled:  # An exchange may list the fills in any order.
                    event.passed_over.add(-event.side)
            yield time_ns, events

    def set_phase(self, name: Literal["continuous", "call", "halted"]) -> Iterator[Event]:
        if name != self.phase:
            self.phase = name
            yield Phase(name)

    def resume_if_possible(self) -> Iterator[Event]:
        if not self.is_halted and not self.book.is_crossed() and not self.awaits_auction():
            yield from self.set_phase("continuous")

    def awaits_auction(self) -> bool:
        """True if the next trade is that of an auction, which has in effect begun."""
        if not self.trades:
            return False
        if (row := self.trades[0]).may_be_cross:
            return row.time_ns == self.time_ns and (row.kind == "cross_fill" or row.side == NO_SIDE)
        return row.kind != "trade" and row.time_ns - self.time_ns <= AUCTION_NS_MAX

    def find(self, order_id: int) -> Order | None:
        order = self.live.get(order_id)
        return order if order and order.quantity else None

    def file_id(self, order: Order) -> int:
        return next(order_id for order_id, each in self.live.items() if each is order)

    def apply(self, row: Row, later: list[Row]) -> Iterator[Event]:
        """Apply a message that is no part of an auction. `later` has the remaining ones of its timestamp."""
        if row.kind == "trade":
            yield from self.trade(row, later)
        elif row.kind == "add":
            yield from self.add(row.order, row.side, row.price, row.quantity)
        elif row.kind == "halt" and not self.is_halted:
            self.is_halted = True
            yield from self.set_phase("halted")
        elif row.kind == "resume":
            self.is_halted = False
        elif row.kind != "halt":
            yield from self.change(row)

    def add(self, order_id: int, side: int, price: int, quantity: int) -> Iterator[Event]:
        self.stale.pop(order_id, None)
        if reused := self.find(order_id):
            yield from self.reduce(reused, reused.quantity)
        yield from self.prepare_for(side, price)
        self.live[order_id] = order = Order(next(self.serials), side, price, quantity)
        self.book.add(order)
        yield Arrival(order.id, side, price, quantity)

    def prepare_for(self, side: int, price: int) -> Iterator[Event]:
        """Prepare the book for an order that rests at this price."""
        crossed = self.book.within(-side, price)
        if self.is_halted or (crossed and self.has_all_levels):
            yield from self.set_phase("call")
        else:
            for order in crossed:
                yield from self.reduce(order, order.quantity)

    def reduce(self, order: Order, lots: int) -> Iterator[Event]:
        self.book.reduce(order, lots)
        yield Reduction(order.id, lots) if order.quantity else End(order.id)

    def restore(self, order_id: int) -> Iterator[Event]:
        """Enter an order again that only seemed stale."""
        if order := self.stale.pop(order_id, None):
            yield from self.add(order_id, order.side, order.price, order.quantity)

    def change(self, row: Row) -> Iterator[Event]:
        if (stale := self.stale.get(row.order)) and (
            row.kind == "delete" or (row.kind == "reduce" and row.quantity >= stale.quantity)
        ):
            del self.stale[row.order]
        yield from self.restore(row.order)
        order = self.find(row.order)
        if order is None:
            if row.kind == "modify":  # an iceberg's next slice, or an order older than the file
                yield from self.add(row.order, row.side, row.price, row.quantity)
            elif row.kind == "replace":
                self.unseen_prices[row.new_order] = row.price
        elif row.kind in ("delete", "reduce"):
            yield from self.reduce(order, order.quantity if row.kind == "delete" else row.quantity)
        elif row.price == order.price and row.quantity <= order.quantity:
            if row.kind == "replace":  # It loses priority all the same, so it counts as a cancel and a new order.
                yield from self.reduce(order, order.quantity)
                yield from self.add(row.new_order, order.side, row.price, row.quantity)
            elif row.quantity < order.quantity:
                yield from self.reduce(order, order.quantity - row.quantity)
        else:
            yield from self.prepare_for(order.side, row.price)
            open_lots = order.quantity
            self.book.remove(self.live.pop(row.order))
            order.price, order.quantity, change = row.price, row.quantity, row.quantity - open_lots
            self.live[row.new_order or row.order] = order
            self.book.add(order)
            yield Move(order.id, order.side, order.price, order.quantity, change)

    def remove_stale(self, executed: Order, named: set[int]) -> Iterator[Event]:
        """Remove the orders that cross an executed one or have a better price, up to one that is `named` later."""
        better = [order for order in self.book.within(executed.side, executed.price) if order.price != executed.price]
        for order in self.book.within(-executed.side, executed.price) + better:
            if (order_id := self.file_id(order)) in named:
                return
            if self.has_all_levels:
                self.stale[order_id] = Order(order.id, order.side, order.price, order.quantity)
            yield from self.reduce(order, order.quantity)
        yield from self.resume_if_possible()

    def trade(self, row: Row, later: list[Row]) -> Iterator[Event]:
        """A trade's displayed lots come first. The others were hidden, or in an iceberg's reserve."""
        side, price, hidden = row.side, row.price, row.quantity
        named = {each.order for each in later} | {order for each in (row, *later) for order, _ in each.fills}
        trades: list[tuple[Trade, list[Order]]] = []
        for order_id, lots in row.fills:
            yield from self.restore(order_id)
            if order := self.find(order_id):
                if not self.is_halted:
                    yield from self.remove_stale(order, named)
                side, price, queue = -order.side, order.price, self.book.queues[order.side]
                ahead = [other for other in queue[: queue.index(order)] if other.price != price]
                older = {other.id for other in queue[len(ahead) : queue.index(order)]}
                trade = Trade(side, price, self.book.fill(order, lots), Rank.DISPLAYED, order.id, not order.quantity)
                trade.older = older
            elif price := price or self.unseen_prices.get(order_id):
                trade = Trade(side, price, lots, Rank.OLDER_THAN_FILE)
                ahead = [order for order in self.reached_by(price) if order.price != price]
            else:
                yield UnpricedTrade()
                return
            trades.append((trade, ahead))
            hidden -= trade.quantity
        if hidden:
            trades.append((Trade(side, price, hidden, Rank.HIDDEN), self.reached_by(price)))
        for trade, ahead in trades:
            trade.passed_over = {order.side for order in ahead if order.quantity}
            yield trade

    def reached_by(self, price: int) -> list[Order]:
        return self.book.within(BUY, price) + self.book.within(SELL, price)

    def is_auction(self, row: Row, pending: list[Row]) -> bool:
        if row.kind != "trade" or row.side != NO_SIDE or not row.may_be_cross:
            return row.kind in ("cross", "cross_fill")
        orders = [order for order_id, _ in row.fills if (order := self.find(order_id))]
        return (
            self.phase != "continuous"
            or any(order.price != row.price for order in orders)
            or any(each.kind == "cross_fill" and each.price == row.price for each in pending)
        )

    def auction(self, rows: list[Row]) -> Iterator[Event]:
        auction = Auction(rows[0].price, sum(row.quantity for row in rows if row.kind != "cross_fill"))
        fills = [(row.order, row.quantity) for row in rows if row.kind == "cross_fill"]
        fills += [fill for row in rows for fill in row.fills]
        for order_id, _ in fills:
            yield from self.restore(order_id)
        queues, executed = {side: self.book.within(side, auction.price) for side in (BUY, SELL)}, []
        for order_id, lots in fills:
            if order := self.find(order_id):
                executed.append(order)
                quantity = self.book.fill(order, lots)
                auction.executions.append(Execution(order.id, order.side, order.price, quantity, not order.quantity))
        for side, queue in queues.items():
            if unfilled := [order for order in queue if order.quantity and order.price != auction.price]:
                auction.best_unfilled[side] = unfilled[0].price
            if any(order.quantity and later in executed for at, order in enumerate(queue) for later in queue[at + 1 :]):
                auction.breaks_priority.add(side)
        yield auction
