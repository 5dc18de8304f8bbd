"""Groups the events of one instrument and timestamp into steps, each of which the program meets as a whole."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from tests.dataset.queue_model.recording import Arrival, End, Event, Move, Recording, Reduction, Trade
from tests.dataset.queue_model.source_files import NO_SIDE, Row


@dataclass
class Aggressor:
    trades: list[Trade]
    remainder: Arrival | Move | None = None


Step = Event | Aggressor
"""A `Trade` that remains a step of its own has no known side, or passed over an order."""


def steps_of(rows: list[Row], *, has_all_levels: bool) -> list[tuple[int, Step]]:
    timestamps = Recording(has_all_levels=has_all_levels).play(rows)
    return [(time_ns, step) for time_ns, events in timestamps for step in group(with_sides(events))]


def with_sides(events: list[Event]) -> list[Event]:
    """Give the trades without a side the first side that any trade has."""
    side = next((event.side for event in events if isinstance(event, Trade) and event.side), NO_SIDE)
    return [replace(event, side=side) if isinstance(event, Trade) and not event.side else event for event in events]


def is_in_priority(trade: Trade) -> bool:
    return trade.side != NO_SIDE and -trade.side not in trade.passed_over


def group(events: list[Event]) -> Iterator[Step]:
    """Yield the steps. Other events among those of an aggressor take effect before it."""
    while events:
        first = events.pop(0)
        if not (isinstance(first, Trade) and is_in_priority(first)):
            yield first
            continue
        aggressor, others = Aggressor([first]), []
        while events and not aggressor.remainder and not ends_before(aggressor, events[0]):
            event = events.pop(0)
            if isinstance(event, Trade):
                aggressor.trades.append(event)
            elif isinstance(event, Arrival | Move) and event.side == first.side:
                aggressor.remainder = event
            else:
                others.append(event)
                continue
            yield from others
            others = []
        yield aggressor
        yield from others


def ends_before(aggressor: Aggressor, event: Event) -> bool:
    last = aggressor.trades[-1]
    if isinstance(event, Trade):
        return event.side != last.side or not is_in_priority(event) or last.side * (event.price - last.price) < 0
    if isinstance(event, Arrival | Move):
        reaches_last_price = event.side * (event.price - last.price) >= 0
        if event.side == last.side:
            return not reaches_last_price
        return reaches_last_price or isinstance(event, Move)
    if isinstance(event, Reduction | End):
        return any(event.order == trade.order for trade in aggressor.trades)
    return True
