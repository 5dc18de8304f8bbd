"""A journal's book as market-by-order events, in ticks and lots."""

from collections.abc import Iterable, Iterator
from enum import IntEnum
from itertools import groupby
from operator import itemgetter
from typing import Any, NamedTuple

from seriatim.dataset.journal import Journal
from seriatim.engine import Instrument

COLUMNS = "seq", "time", "kind", "order_id", "cl_ord_id", "user", "side", "price", "leaves_quantity"
COLUMNS += "trade_quantity", "priority_kept"
Row = dict[str, Any]


class Action(IntEnum):
    """A `FILL` leaves the book unchanged: a `MODIFY` or a `DELETE` follows it."""

    ADD, MODIFY, DELETE, FILL = range(4)


class BookEvent(NamedTuple):
    """An event of a resting order. `lots` is its open quantity, or the traded quantity of a fill."""

    time_ns: int
    action: Action
    is_buy: bool
    order_id: int
    price: int
    lots: int


def order_rows(journal: Journal, terms: Instrument) -> Iterator[Row]:
    """The `order_events` of a journal with one instrument, in nanoseconds, ticks and lots."""
    units = {"price": terms.tick_size, "leaves_quantity": terms.lot_size, "trade_quantity": terms.lot_size}
    for batch in journal.order_events.select(*COLUMNS).batches():
        for row in batch.set_column(COLUMNS.index("time"), "time", batch["time"].cast("int64")).to_pylist():
            yield row | {name: int((row[name] or 0) / unit) for name, unit in units.items()}


def book_events(rows: Iterable[Row]) -> Iterator[BookEvent]:
    """The events of the limit orders that rest. All fills of a sweep precede the changes that they cause, as
    hftbacktest expects.
    """
    changes, events = list[BookEvent](), _in_log_order(rows)
    for event in events:
        if changes and (event.action != Action.FILL or event.time_ns != changes[0].time_ns):
            yield from changes
            changes.clear()
        yield event
        if event.action == Action.FILL:
            changes.append(next(events))
    yield from changes


def _in_log_order(rows: Iterable[Row]) -> Iterator[BookEvent]:
    """Each fill is followed by its change. An incoming order is added once it has finished matching."""
    resting = set[int]()
    for _, command in groupby(rows, itemgetter("seq")):
        incoming = dict[int, Row]()
        for row in command:
            order_id, kind = row["order_id"], row["kind"]
            if kind.endswith(("rejected", "busted")):
                continue
            if order_id in resting:
                if kind == "filled":
                    yield _event(row, Action.FILL, "trade_quantity")
                if row["leaves_quantity"] and row["priority_kept"] is not False:
                    yield _event(row, Action.MODIFY)
                    continue
                resting.remove(order_id)
                yield _event(row, Action.DELETE)
            incoming[order_id] = row
        for order_id, row in incoming.items():
            if row["leaves_quantity"]:
                resting.add(order_id)
                yield _event(row, Action.ADD)


def _event(row: Row, action: Action, lots: str = "leaves_quantity") -> BookEvent:
    return BookEvent(row["time"], action, row["side"] == "buy", row["order_id"], row["price"], row[lots])
