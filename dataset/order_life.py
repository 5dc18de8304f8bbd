"""`Journal.order`: the events of an order, and its queue position over time."""

from dataclasses import dataclass
from decimal import Decimal
from functools import reduce
from numbers import Integral
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute

from seriatim._core.book_history import QueueWatch
from seriatim.dataset.importing.csv_values import hashed_id
from seriatim.engine.amounts import decimals_of
from seriatim.engine.terms import instrument_of
from seriatim.errors import OrderNotFound

if TYPE_CHECKING:
    from seriatim.dataset.journal import Journal
    from seriatim.dataset.tables import Table

pc: Any = pyarrow.compute
"""`pyarrow.compute`, untyped because its functions are generated at import."""

IdKind = Literal["order_id", "client_order_id"]

CLIENT_ID_COLUMNS: tuple[str, ...] = ("client_order_id", "orig_client_order_id", "request_id")
QUEUE_ROW = np.dtype(
    [
        *(("seq", "<u8"), ("time_ns", "<i8"), ("order_id", "<u8"), ("instrument", "<u8")),
        *(("price", "<i8"), ("leaves", "<i8"), ("orders_ahead", "<u8"), ("quantity_ahead", "<i8")),
    ]
)
"""A `QueueRow` of `dataset/src/queue_watch.rs`."""


@dataclass(frozen=True, slots=True)
class OrderLife:
    """The history of an order, or of all matching orders if the id was reused."""

    events: pa.Table
    """The orders' rows of `order_events`, under every id in a chain of replaces. Here a rejected request has
    the `order_id` of the order that it targeted, even if it came too late; null if its session had no such order.
    """
    queue: pa.Table
    """A row for each command after which an order rested at a different position: `seq`, `time`, `order_id`,
    `price`, `leaves_quantity`, and the `orders_ahead` at its price with their displayed `quantity_ahead`.
    """

    @property
    def order_ids(self) -> list[int]:
        """The OrderIDs, oldest first. An order that was rejected has none."""
        return self.events["order_id"].drop_null().unique().to_pylist()

    def __repr__(self) -> str:
        return f"<OrderLife of order ids {self.order_ids}: {len(self.events)} events, {len(self.queue)} positions>"


@dataclass(frozen=True, slots=True)
class _Search:
    """A filter on `order_events`: a row must match any of `ids` and all of `owner`. Both map columns to values."""

    ids: dict[str, pa.Scalar]
    owner: dict[str, pa.Scalar]

    def matches(self, batch: pa.RecordBatch) -> pa.Array:
        """True for each row that has these values."""
        has_id = reduce(pc.or_kleene, (pc.equal(batch[name], value) for name, value in self.ids.items()))
        found = reduce(pc.and_kleene, (pc.equal(batch[name], value) for name, value in self.owner.items()), has_id)
        return found.fill_null(fill_value=False)


class _Address(NamedTuple):
    """The id by which a session's request names an order: the `value` of a `column`."""

    session: int
    column: str
    value: int


class _Locator:
    """Finds the rows of the orders that match. A request about an order that is not live has only an `_Address`, and
    is attributed to the last order with that address.
    """

    def __init__(self, search: _Search) -> None:
        self.order_ids = set[int]()
        self.rows: dict[tuple[int, int], int | None] = {}
        """Maps each row's (seq, event) to its order id."""
        self._search, self._requested = search, set[_Address]()
        self._order_by_address: dict[_Address, int] = {}
        self._needs_scan = bool(search.ids)

    def locate(self, events: "Table") -> None:
        """Scan the table, and rescan if a matching order has earlier rows, as when a replace gave it the wanted id."""
        names = ("seq", "event", "kind", "order_id", "cl_ord_id", "session", "account")
        while self._needs_scan:
            self.rows, self._order_by_address, self._needs_scan = {}, {}, False
            for batch in events.select(*dict.fromkeys((*names, *self._search.ids, *self._search.owner))).batches():
                matches = self._search.matches(batch)
                candidates = (
                    batch.select(names).append_column("is_match", matches).filter(self._related(batch, matches))
                )
                for row in candidates.to_pylist():
                    self._add(row)

    def _related(self, batch: pa.RecordBatch, matches: pa.Array) -> pa.Array:
        """True for each row that matches, or shares an id with a matching row or a known order."""
        addresses, related = [*self._requested, *self._order_by_address], matches
        for column, known in (("order_id", self.order_ids), ("cl_ord_id", ())):
            values = pa.array([*known, *(each.value for each in addresses if each.column == column)], pa.uint64())
            values = pa.concat_arrays([values, batch[column].filter(related).drop_null()])
            related = pc.or_(related, pc.is_in(batch[column], values)) if len(values) else related
        return related

    def _add(self, row: dict[str, Any]) -> None:
        order_id, is_match = row["order_id"], row["is_match"]
        columns = ("order_id",) if row["kind"] == "busted" else ("order_id", "cl_ord_id")  # a bust has a former id
        addresses = [_Address(row["session"], name, row[name]) for name in columns if row[name]]
        if row["kind"].endswith("_rejected") and row["account"] is None:  # only a live order's row has its terms
            order_id = self._order_by_address.get(addresses[0]) if addresses else None
            if is_match and order_id is None and addresses and addresses[0] not in self._requested:
                self._requested.add(addresses[0])
                self._needs_scan = True
        elif order_id and (is_match or order_id in self.order_ids or self._requested.intersection(addresses)):
            self._order_by_address.update((address, order_id) for address in addresses)
        else:
            for address in addresses:
                self._order_by_address.pop(address, None)
        if is_match and order_id and order_id not in self.order_ids:
            self.order_ids.add(order_id)
            self._needs_scan |= row["kind"] != "accepted"
        if is_match or order_id in self.order_ids:
            self.rows[row["seq"], row["event"]] = order_id


def find_order(
    journal: "Journal", order: int | str, by: IdKind | None, user: str | None, session: int | str | None
) -> OrderLife:
    """See `Journal.order`."""
    search = _search(order, by, user, session)
    (found := _Locator(search)).locate(journal.order_events)
    if not found.rows:
        raise _not_found(journal, order, search)
    first_seq, last_seq = min(found.rows)[0], max(found.rows)[0]
    events = _read_rows(journal.between(first_seq, last_seq).order_events, found.rows)
    states = events.filter(events["leaves_quantity"].is_valid())
    leaves = dict(zip(states["order_id"].to_pylist(), states["leaves_quantity"].to_pylist(), strict=True))
    is_any_live = any(leaves.values())
    lifetime = journal.between(first_seq, None if is_any_live else last_seq)
    return OrderLife(events, _queue_positions(lifetime, found.order_ids, events.schema))


def _read_rows(events: "Table", order_ids: dict[tuple[int, int], int | None]) -> pa.Table:
    """The rows whose (seq, event) is a key of `order_ids`, with their `order_id` set to its value."""
    seqs, batches = pa.array({seq for seq, _ in order_ids}, pa.uint64()), []
    for batch in events.batches():
        rows = batch.filter(pc.is_in(batch["seq"], seqs))
        if len(rows):
            keys = zip(rows["seq"].to_pylist(), rows["event"].to_pylist(), strict=True)
            batches.append(rows.filter(pa.array([key in order_ids for key in keys])))
    column = pa.array(order_ids.values(), pa.uint64())
    return pa.Table.from_batches(batches).set_column(events.schema.names.index("order_id"), "order_id", column)


def _search(order: int | str, by: IdKind | None, user: str | None, session: int | str | None) -> _Search:
    if isinstance(order, bool) or not isinstance(order, Integral | str):
        raise TypeError(f"an order's id is an integer or a string, not {order!r}")
    if by not in (None, "order_id", "client_order_id"):
        raise ValueError(f"by must be 'order_id' or 'client_order_id', not {by!r}")
    text, ids, owner = str(order), {}, {}
    if by == "client_order_id" or (by is None and isinstance(order, str)):
        ids = dict.fromkeys(CLIENT_ID_COLUMNS, client_id := _text(text))
        ids["cl_ord_id"] = pa.scalar(hashed_id(client_id.as_py()), pa.uint64())
    if by != "client_order_id" and (number := _number(text)) is not None:
        ids["order_id"] = number
    if user is not None:
        owner["user"] = _text(user)
    if session is not None:
        number = None if isinstance(session, str) else _number(str(session))
        owner |= {"session_name": _text(str(session))} if number is None else {"session": number}
    return _Search(ids, owner)


def _text(text: str) -> pa.Scalar:
    """An Arrow string. Command-line bytes that are not UTF-8 are decoded as Latin-1, as in the tables."""
    try:
        return pa.scalar(text, pa.string())
    except UnicodeEncodeError:
        return pa.scalar(text.encode(errors="surrogateescape").decode("latin-1"), pa.string())


def _number(text: str) -> pa.Scalar | None:
    is_number = text.isascii() and text.isdecimal() and len(text) <= 20 and text == str(int(text) % 2**64)
    return pa.scalar(int(text), pa.uint64()) if is_number else None


def _not_found(journal: "Journal", order: int | str, search: _Search) -> OrderNotFound:
    kinds = [name for name, column in (("OrderID", "order_id"), ("ClOrdID", "client_order_id")) if column in search.ids]
    owner = "".join(f" of {name.replace('_', ' ')} {value.as_py()!r}" for name, value in search.owner.items())
    advice = "; pass a ClOrdID as a string" if not isinstance(order, str) and kinds == ["OrderID"] else ""
    return OrderNotFound(
        f"no order{owner} has the {' or '.join(kinds) or 'OrderID'} {order!r} in {journal.source.folder}, from seq "
        f"{journal.first_seq} to {journal.last_seq}{advice}"
    )


def _queue_positions(part: "Journal", order_ids: set[int], events: pa.Schema) -> pa.Table:
    watch, data = QueueWatch(sorted(order_ids)), bytearray()
    with part.source.replay() as (replica, runs):
        for run in runs:
            data += watch.apply(replica.release(), run.data)
        instruments = {int(terms["id"]): instrument_of(terms) for terms in replica.instruments()}
    rows = np.frombuffer(data, QUEUE_ROW)
    rows = rows[rows["seq"] >= part.first_seq]
    terms = [instruments[each] for each in rows["instrument"].tolist()]

    def column(values: list[Decimal], like: str) -> pa.Array:
        least = events.field(like).type  # the orders ahead may need more places than these events
        return pa.array(values, pa.decimal128(least.precision, max([least.scale, *map(decimals_of, set(values))])))

    def quantities(name: str) -> list[Decimal]:
        return [each.to_quantity(lots) for each, lots in zip(terms, rows[name].tolist(), strict=True)]

    prices = [each.to_price(ticks) for each, ticks in zip(terms, rows["price"].tolist(), strict=True)]
    return pa.table(
        {
            "seq": rows["seq"],
            "time": pa.array(rows["time_ns"], events.field("time").type),
            "order_id": rows["order_id"],
            "price": column(prices, "price"),
            "leaves_quantity": column(quantities("leaves"), "leaves_quantity"),
            "orders_ahead": rows["orders_ahead"].astype(np.int64),
            "quantity_ahead": column(quantities("quantity_ahead"), "leaves_quantity"),
        }
    )
