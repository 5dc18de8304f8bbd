"""Compares the two backtests quote by quote, and finds the cause of each difference in their books and trades."""

from bisect import bisect_right
from collections import Counter, defaultdict, deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from seriatim.dataset.backtesting.result import RECORDING_USER
from seriatim.tools.bench.backtest.book_events import Action, BookEvent, Row, book_events
from seriatim.tools.bench.backtest.quoter import Plan

Levels = Counter[tuple[bool, int]]
"""Lots by (is_buy, price)."""


@dataclass(slots=True)
class Outcome:
    """A quote's result in one backtest."""

    price: int = 0
    is_accepted: bool = False
    fills: Counter[int] = field(default_factory=Counter)
    """Lots by time."""


class Pair(NamedTuple):
    """A quote in both backtests."""

    is_buy: bool
    own: Outcome
    peer: Outcome
    seen_ns: int
    """The time of the book from which it took its price."""
    arrival_ns: int

    def lead(self, price: int) -> int:
        """The ticks by which our quote is better than a price of its side."""
        return self.own.price - price if self.is_buy else price - self.own.price


def compare(
    plan: Plan, recorded_rows: Iterable[Row], rows: Sequence[Row], peer_quotes: Sequence[Sequence[int]]
) -> dict[str, Counter[str]]:
    """Count the quotes, and the lots that each backtest filled, by cause. `rows` are the order events of our result."""
    own_outcomes, recorded = _own_outcomes(rows), list(book_events(recorded_rows))
    books = Book(recorded), Book(book_events(row for row in rows if row["user"] == RECORDING_USER))
    times_ns, totals = [event.time_ns for event in recorded], defaultdict[str, Counter[str]](Counter)
    for number, (price, is_accepted, filled_ns) in enumerate(peer_quotes):
        own = own_outcomes[number]
        peer = Outcome(price, bool(is_accepted), Counter({filled_ns: plan.lots} if filled_ns else {}))
        sent_ns = plan.start_ns + number // 2 * plan.interval_ns
        pair = Pair(number % 2 == 0, own, peer, sent_ns - plan.latency_ns, sent_ns + plan.latency_ns)
        if own == peer:
            cause = "same_fill" if own.fills else "no_fill"
        else:
            first, end = (bisect_right(times_ns, pair.arrival_ns + each) for each in (0, plan.interval_ns))
            levels = (book.levels_at(pair.seen_ns) for book in books)
            cause = _cause(pair, plan.lots, recorded[first:end], *levels) or "unexplained"
        totals["quotes_by_cause"][cause] += 1
        totals["own_lots"][cause] += own.fills.total()
        totals["peer_lots"][cause] += peer.fills.total()
    return totals


def _cause(pair: Pair, lots: int, events: Sequence[BookEvent], book: Levels, own_book: Levels) -> str | None:
    """Explain a difference by the recorded `events` of the quote's life, and the recorded orders in both books."""
    is_buy, own, peer = pair[:3]
    if own.price != peer.price:
        is_explained = (own.price, peer.price) == (_best(own_book, is_buy), _best(book, is_buy))
        return "earlier_fill_changed_price" if is_explained else None
    matches, expected = list(_matches(pair, events)), Counter[int]()
    for event in matches:
        expected[event.time_ns] += min(event.lots, lots - expected.total())
    if own.is_accepted != peer.is_accepted or not peer.fills.keys() <= expected.keys():
        return None
    if own.fills != expected:
        changes = (own_book - book) + (book - own_book)
        ahead = sum(each for (side, price), each in changes.items() if side == is_buy and pair.lead(price) <= 0)
        return "earlier_fill_changed_queue" if ahead and abs(own.fills.total() - expected.total()) <= ahead else None
    if matches[0].time_ns in peer.fills:
        return "peer_fills_whole_order"
    return "peer_misses_trade_through" if matches[0].action == Action.FILL and pair.lead(matches[0].price) else None


def _matches(pair: Pair, events: Iterable[BookEvent]) -> Iterator[BookEvent]:
    """The recorded events that fill a quote by price-time priority: orders that cross it, and executions of orders
    with a worse price or a later arrival.
    """
    later = set[int]()
    for event in events:
        lead, is_same_side = pair.lead(event.price), event.is_buy == pair.is_buy
        if event.action == Action.ADD:
            later.add(event.order_id)
            if not is_same_side and lead >= 0:
                yield event
        elif event.action == Action.FILL and is_same_side and (lead > 0 or (lead == 0 and event.order_id in later)):
            yield event


def _best(book: Levels, is_buy: bool) -> int:
    return (max if is_buy else min)((price for side, price in book if side == is_buy), default=0)


def _own_outcomes(rows: Iterable[Row]) -> defaultdict[int, Outcome]:
    outcomes = defaultdict[int, Outcome](Outcome)
    for row in rows:
        if row["user"] != RECORDING_USER:
            if row["kind"] in ("accepted", "rejected"):
                outcomes[row["cl_ord_id"] - 1] = Outcome(row["price"], row["kind"] == "accepted")
            elif row["kind"] == "filled":
                outcomes[row["cl_ord_id"] - 1].fills[row["time"]] += row["trade_quantity"]
    return outcomes


class Book:
    """Replays events up to moments that never decrease."""

    def __init__(self, events: Iterable[BookEvent]) -> None:
        self._events, self._orders = deque(events), dict[int, BookEvent]()

    def levels_at(self, time_ns: int) -> Levels:
        while self._events and self._events[0].time_ns <= time_ns:
            event = self._events.popleft()
            self._orders[event.order_id] = event
            if event.action == Action.DELETE:
                del self._orders[event.order_id]
        levels = Levels()
        for order in self._orders.values():
            levels[order.is_buy, order.price] += order.lots
        return levels
