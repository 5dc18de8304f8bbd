"""Compares the two backtests quote by quote. Checks both outcomes against the recording, and names why they differ."""

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from seriatim.dataset.backtesting.result import RECORDING_USER
from seriatim.tools.bench.backtest.book_events import TRADES, Action, BookEvent, Row, book_events
from seriatim.tools.bench.backtest.priority import Book, Slot, earned_fills, matches
from seriatim.tools.bench.backtest.quoter import Plan


@dataclass(slots=True)
class Outcome:
    """A quote's result in one backtest."""

    price: int = 0
    is_accepted: bool = False
    fills: Counter[int] = field(default_factory=Counter)
    """Lots by time."""


def compare(
    plan: Plan, recorded: Sequence[BookEvent], rows: Sequence[Row], peer_quotes: Sequence[Sequence[int]]
) -> dict[str, Counter[str]]:
    """Count the quotes, and the lots that each backtest filled, by cause. `rows` are the order events of our result."""
    own_outcomes, checker = _own_outcomes(rows), _Checker(plan, recorded, rows)
    totals = defaultdict[str, Counter[str]](lambda: Counter(unexplained=0))
    for number, (price, is_accepted, filled_ns) in enumerate(peer_quotes):
        own = own_outcomes[number]
        peer = Outcome(price, bool(is_accepted), Counter({filled_ns: plan.lots} if filled_ns else {}))
        cause = checker.cause(number, own, peer) or "unexplained"
        totals["quotes_by_cause"][cause] += 1
        totals["own_lots"][cause] += own.fills.total()
        totals["peer_lots"][cause] += peer.fills.total()
    return totals


class _Checker:
    """The recording's events and book, and the recorded orders as our fills have left them."""

    def __init__(self, plan: Plan, recorded: Sequence[BookEvent], rows: Sequence[Row]) -> None:
        self._plan, self._events, self._times_ns = plan, recorded, [event.time_ns for event in recorded]
        self._book = Book(recorded)
        self._own_book = Book(book_events(row for row in rows if row["user"] == RECORDING_USER))
        self._trade_times_ns = {row["time"] for row in rows if row["kind"] == "filled"}

    def cause(self, number: int, own: Outcome, peer: Outcome) -> str | None:
        """The reason why a quote's outcomes are equal or differ. None if the recording does not support either one."""
        plan, is_buy = self._plan, number % 2 == 0
        sent_ns = plan.start_ns + number // 2 * plan.interval_ns
        quote, peer_quote = (Slot(is_buy, each.price, sent_ns + plan.latency_ns) for each in (own, peer))
        first, end = (bisect_right(self._times_ns, quote.joined_ns + each) for each in (0, plan.interval_ns))
        events, peer_events = (self._events[first:end] if each.is_accepted else [] for each in (own, peer))
        departures = self._peer_departures(peer_quote, peer_events, min(peer.fills, default=None))
        if departures is None or own.fills != earned_fills(quote, plan.lots, events, self._book, self._own_book):
            return None
        if own == peer:
            return "same_fill" if own.fills else "no_fill"
        if own.price != peer.price:
            books = [each.at(sent_ns - plan.latency_ns) for each in (self._own_book, self._book)]
            are_best = [own.price, peer.price] == [_best(book, is_buy) for book in books]
            return "earlier_fill_changed_price" if are_best and self._differ_by_trades(*books) else None
        return self._fill_cause(quote, events, own, peer, departures) if own.is_accepted == peer.is_accepted else None

    def _fill_cause(
        self, quote: Slot, events: Sequence[BookEvent], own: Outcome, peer: Outcome, departures: list[str]
    ) -> str | None:
        """The reason why a quote that rested at one price in both backtests has different fills."""
        recorded_fills = earned_fills(quote, self._plan.lots, events, self._book, self._book)
        if changed := (own.fills - recorded_fills) + (recorded_fills - own.fills):
            queues = (each.ahead(quote, min(changed)) for each in (self._own_book, self._book))
            return "earlier_fill_changed_queue" if self._differ_by_trades(*queues) else None
        if departures:
            return departures[0]
        return "peer_fills_whole_order" if peer.fills.keys() <= own.fills.keys() else "peer_passes_the_queue"

    def _peer_departures(self, quote: Slot, events: Sequence[BookEvent], filled_ns: int | None) -> list[str] | None:
        """The ways in which the peer fills a quote at another time than its first match. None if its model cannot."""
        departures, found = list[str](), {id(event) for event in matches(quote, events)}
        for event in events:
            is_crossed = event.action == Action.HIDDEN and event.is_buy != quote.is_buy and quote.lead(event.price) >= 0
            if event.time_ns == filled_ns and (is_crossed or id(event) in found):
                return [*departures, "peer_crosses_hidden_order"] if is_crossed else departures
            if id(event) in found:
                if not self._is_above_the_book(quote, event):
                    return None
                departures.append("peer_misses_trade_through")
        return None if filled_ns else departures

    def _is_above_the_book(self, quote: Slot, event: BookEvent) -> bool:
        """True if a trade is at a worse price than a quote that no recorded order equals or betters."""
        best = _best(self._book.at(event.time_ns - 1), quote.is_buy)
        return event.action in TRADES and quote.lead(event.price) > 0 and (not best or quote.lead(best) > 0)

    def _differ_by_trades(self, own: Counter[Slot], recorded: Counter[Slot]) -> bool:
        """True if each order that differs has traded in either book, or arrived with a trade."""
        return all(
            slot in self._book.filled or slot in self._own_book.filled or slot.joined_ns in self._trade_times_ns
            for slot in (own - recorded) + (recorded - own)
        )


def _best(book: Iterable[Slot], is_buy: bool) -> float:
    return (max if is_buy else min)((slot.price for slot in book if slot.is_buy == is_buy), default=0)


def _own_outcomes(rows: Iterable[Row]) -> defaultdict[int, Outcome]:
    outcomes = defaultdict[int, Outcome](Outcome)
    for row in rows:
        if row["user"] != RECORDING_USER:
            if row["kind"] in ("accepted", "rejected"):
                outcomes[row["cl_ord_id"] - 1] = Outcome(row["price"], row["kind"] == "accepted")
            elif row["kind"] == "filled":
                outcomes[row["cl_ord_id"] - 1].fills[row["time"]] += row["trade_quantity"]
    return outcomes
