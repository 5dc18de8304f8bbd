"""A journal's book and hidden trades as market-by-order events, in ticks and lots."""

from collections.abc import Iterable, Iterator
from enum import IntEnum
from heapq import merge
from itertools import groupby
from operator import itemgetter
from typing import Any, NamedTuple

import numpy as np

from seriatim.dataset.journal import Journal
from seriatim.dataset.tables import Table
from seriatim.engine import Instrument

COLUMNS = "seq", "time", "kind", "order_id", "cl_ord_id", "user", "side", "price", "leaves_quantity"
COLUMNS += "trade_quantity", "priority_kept"
Row = dict[str, Any]
OLDER_TICKS = 0.001
"""The price advantage that stands for the time priority of an order that is older than the file."""


class Action(IntEnum):
    """A `FILL` leaves the book unchanged: a `MODIFY` or a `DELETE` follows it. `HIDDEN` is the fill of an order that
    the book does not show, and that comes after all displayed orders of its price.
    """

    ADD, MODIFY, DELETE, FILL, HIDDEN = range(5)


TRADES = Action.FILL, Action.HIDDEN


class BookEvent(NamedTuple):
    """An event of a resting order. `lots` is its open quantity, or the traded quantity of a fill."""

    time_ns: int
    action: Action
    is_buy: bool
    order_id: int
    price: float
    """Only a `HIDDEN` event can be between ticks."""
    lots: int


EVENT = np.dtype([(name, "<f8" if name == "price" else "<i8") for name in BookEvent._fields])


def order_rows(journal: Journal, terms: Instrument) -> Iterator[Row]:
    """The `order_events` of a journal with one instrument, in nanoseconds, ticks and lots."""
    units = {"price": terms.tick_size, "leaves_quantity": terms.lot_size, "trade_quantity": terms.lot_size}
    for row in _rows(journal.order_events, *COLUMNS):
        yield row | {name: int((row[name] or 0) / unit) for name, unit in units.items()}


def recorded_events(journal: Journal, terms: Instrument) -> list[BookEvent]:
    """The events of an import, as the exchange had them."""
    rows = merge(_without_moves(order_rows(journal, terms)), _hidden_rows(journal, terms), key=itemgetter("seq"))
    return list(book_events(rows))


def _rows(table: Table, *columns: str) -> Iterator[Row]:
    for batch in table.select(*columns).batches():
        yield from batch.set_column(columns.index("time"), "time", batch["time"].cast("int64")).to_pylist()


def _hidden_rows(journal: Journal, terms: Instrument) -> Iterator[Row]:
    """The reported trades outside of auctions, as rows of their resting orders. Without a side, it may be either."""
    for row in _rows(journal.trades, "seq", "time", "price", "quantity", "aggressor", "reported"):
        if row["reported"] in (None, "auction") or row["quantity"] < 0:
            continue
        for side, sign in ("buy", 1), ("sell", -1):
            if side != row["aggressor"]:
                price = float(row["price"] / terms.tick_size) + sign * OLDER_TICKS * (row["reported"] == "other")
                lots = int(row["quantity"] / terms.lot_size)
                yield row | {"kind": "hidden", "order_id": 0, "side": side, "price": price, "trade_quantity": lots}


def _without_moves(rows: Iterable[Row]) -> list[Row]:
    """Drop the replaces by one lot up and down, with which an import moves an order that a trade passed over."""
    kept, identity = list[Row](), itemgetter("kind", "time", "order_id", "price")
    for row in rows:
        is_pair = row["kind"] == "replaced" and kept and identity(kept[-1]) == identity(row)
        if is_pair and kept[-1]["leaves_quantity"] == row["leaves_quantity"] + 1 and not kept[-1]["priority_kept"]:
            kept.pop()
        else:
            kept.append(row)
    return kept


def book_events(rows: Iterable[Row]) -> Iterator[BookEvent]:
    """The events of the limit orders that rest. All fills of a sweep precede the changes that they cause, as
    hftbacktest expects.
    """
    changes, events = list[BookEvent](), _in_log_order(rows)
    for event in events:
        if changes and (event.action not in TRADES or event.time_ns != changes[0].time_ns):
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
            if kind == "hidden":
                yield _event(row, Action.HIDDEN, "trade_quantity")
            if kind.endswith(("hidden", "rejected", "busted")):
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
