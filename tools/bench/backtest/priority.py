"""The fills that a quote earns by price-time priority, computed from the recorded events without the engine."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from operator import attrgetter
from typing import NamedTuple

import numpy as np

from seriatim.tools.bench.backtest.book_events import TRADES, Action, BookEvent

NEVER_NS = 2**63 - 1


class Slot(NamedTuple):
    """An order's position in the book, which identifies it in the recording and in a backtest's result."""

    is_buy: bool
    price: float
    joined_ns: int

    def lead(self, price: float) -> float:
        """The ticks by which it is better than a price of its side."""
        return self.price - price if self.is_buy else price - self.price

    def is_behind(self, other: "Slot") -> bool:
        """True if a recorded order has priority over this quote."""
        return other.is_buy == self.is_buy and (self.lead(other.price), other.joined_ns) <= (0, self.joined_ns)


class Book:
    """The displayed orders at any moment."""

    def __init__(self, events: Iterable[BookEvent]) -> None:
        self.filled = set[Slot]()
        """The orders that trade at some time."""
        self._states = list[tuple[Slot, int]]()
        live, spans = dict[int, int](), list[list[int]]()
        for event in events:
            slot = Slot(event.is_buy, event.price, event.time_ns)
            if event.action == Action.FILL:
                self.filled.add(self._states[live[event.order_id]][0])
            elif event.action in (Action.MODIFY, Action.DELETE):
                index = live.pop(event.order_id)
                slot, spans[index][1] = self._states[index][0], event.time_ns
            if event.action in (Action.ADD, Action.MODIFY):
                live[event.order_id] = len(spans)
                self._states.append((slot, event.lots))
                spans.append([event.time_ns, NEVER_NS])
        self._starts_ns, self._ends_ns = np.array(spans, np.int64).reshape(-1, 2).T.copy()

    def at(self, time_ns: int) -> Counter[Slot]:
        """The open lots after all events of a moment."""
        lots = Counter[Slot]()
        for index in np.flatnonzero((self._starts_ns <= time_ns) & (time_ns < self._ends_ns)).tolist():
            slot, each = self._states[index]
            lots[slot] += each
        return lots

    def ahead(self, quote: Slot, time_ns: int) -> Counter[Slot]:
        """The lots that have priority over a quote, just before a moment."""
        return Counter({slot: lots for slot, lots in self.at(time_ns - 1).items() if quote.is_behind(slot)})


def matches(quote: Slot, events: Iterable[BookEvent]) -> Iterator[BookEvent]:
    """The events of a quote's life whose lots would have gone to it first: orders that cross it, and the fills of
    orders with a worse price, a later arrival or no display.
    """
    later = set[int]()
    for event in events:
        lead, is_same_side = quote.lead(event.price), event.is_buy == quote.is_buy
        if event.action == Action.ADD:
            later.add(event.order_id)
            if not is_same_side and lead >= 0:
                yield event
        elif event.action in TRADES and is_same_side:
            is_later = event.action == Action.HIDDEN or event.order_id in later
            if lead > 0 or (lead == 0 and is_later):
                yield event


def earned_fills(quote: Slot, lots: int, events: Sequence[BookEvent], recorded: Book, book: Book) -> Counter[int]:
    """A quote's lots by time, if the recorded aggressors among the `events` of its life meet the orders of `book`."""
    fills, behind = Counter[int](), {id(event) for event in matches(quote, events)}
    for time_ns, instant in groupby(events, attrgetter("time_ns")):
        found = [each for each in _aggressors(instant, is_buy=not quote.is_buy) if quote.lead(each[-1].price) >= 0]
        if not found:
            continue
        recorded_ahead, ahead = (each.ahead(quote, time_ns).total() for each in (recorded, book))
        for aggressor in found:
            displayed = sum(each.lots for each in aggressor if each.action == Action.FILL and id(each) not in behind)
            offered = displayed + sum(each.lots for each in aggressor if id(each) in behind)
            recorded_ahead -= displayed
            has_passed_over = recorded_ahead > 0 and offered > displayed
            if not (has_passed_over and ahead):
                fills[time_ns] += min(max(offered - ahead, 0), lots - fills.total())
                ahead = max(ahead - offered, 0)
    return +fills


def _aggressors(instant: Iterable[BookEvent], *, is_buy: bool) -> Iterator[list[BookEvent]]:
    """The incoming orders of one side, each as its trades from the best price to the worst, and any part that rests."""
    trades = list[BookEvent]()
    for event in instant:
        is_trade = event.action in TRADES and event.is_buy != is_buy
        if not is_trade and (event.action, event.is_buy) != (Action.ADD, is_buy):
            continue
        if trades and Slot(is_buy, event.price, 0).lead(trades[-1].price) < 0:
            yield trades
            trades = []
        trades.append(event)
        if not is_trade:
            yield trades
            trades = []
    if trades:
        yield trades
