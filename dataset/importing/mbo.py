"""Databento's market by order (MBO) records as a feed, whatever their encoding."""

from abc import abstractmethod
from collections import defaultdict
from collections.abc import Callable, Generator, Iterator, Mapping
from decimal import Decimal
from pathlib import Path
from typing import NamedTuple

import numpy as np

from seriatim.dataset.coverage import Coverage, Extent
from seriatim.dataset.importing.feed import Feed, ImportOptions
from seriatim.dataset.importing.rolls import Rolls, is_continuous
from seriatim.dataset.importing.rows import ABSENT, BUY, MARKET_ROW, SELL, Action, Crossing, Finding
from seriatim.dataset.importing.ticks import PriceGrid, set_prices
from seriatim.dataset.times import DAY_NS
from seriatim.engine import Instrument
from seriatim.errors import ConfigError

MBO_FIELDS = {
    "length": ("u1", 0),
    "rtype": ("u1", 1),
    "publisher_id": ("<u2", 2),
    "instrument_id": ("<u4", 4),
    "ts_event": ("<u8", 8),
    "order_id": ("<u8", 16),
    "price": ("<i8", 24),
    "size": ("<u4", 32),
    "flags": ("u1", 36),
    "action": ("u1", 38),
    "side": ("u1", 39),
    "ts_recv": ("<u8", 40),
}
"""Types and offsets of the fields that are read. They are the same in every version of DBN."""
MBO_BYTES = 56
PRICE_DECIMALS = 9
UNDEFINED_PRICE = 2**63 - 1
TOP_OF_BOOK, SNAPSHOT, PRICE_LEVEL, BAD_RECEIVE_TIME, MAYBE_BAD_BOOK = 1 << 6, 1 << 5, 1 << 4, 1 << 3, 1 << 2

HALT, PRE_OPEN, OPEN, CLOSE = b"hpoc"
"""Our own action codes, with which a status record is passed on as an MBO record."""
NO_ACTION = ord("N")
ACTIONS, SIDES = np.zeros((2, 256), np.uint8)
ACTIONS[list(b"ACMRTF")] = Action.ADD, Action.REDUCE, Action.MODIFY, Action.CLEAR, Action.TRADE, Action.FILL
ACTIONS[[HALT, PRE_OPEN, OPEN, CLOSE]] = Action.HALT, Action.PRE_OPEN, Action.OPEN, Action.CLOSE
SIDES[list(b"BA")] = BUY, SELL

Batch = tuple[np.ndarray, np.ndarray, np.ndarray]
"""Records, their message numbers, and their instrument ids, which are 0 for unwanted books."""


class Book(NamedTuple):
    """An instrument in the files. A dataset can have several venues, each with a book of its own."""

    symbol: str
    publisher: int
    contract: int
    """The instrument id of a continuous symbol. It is 0 for any other, whose id may change from day to day."""


def record_type(fields: Mapping[str, tuple[str, int]], record_bytes: int) -> np.dtype:
    """The type of records with these fields and this size; a live gateway can append a timestamp."""
    formats, offsets = zip(*fields.values(), strict=True)
    return np.dtype({"names": list(fields), "formats": formats, "offsets": offsets, "itemsize": record_bytes})


MBO_RECORD = record_type(MBO_FIELDS, MBO_BYTES)


class MboFeed(Feed):
    """A feed of every visible order, for any number of instruments. The first pass finds their tick sizes."""

    crossing = Crossing.SUSPEND
    supported = ("tick_size",)
    passes = 2

    def __init__(self, path: Path, options: ImportOptions) -> None:
        super().__init__(path, options)
        self.defined_ticks: dict[Book, int] = {}
        """The tick of each book that the file defines."""
        self.merge: Callable[[Iterator[Batch], Mapping[Book, int]], Iterator[Batch]] | None = None
        """Adds the records of status files, given the instrument id of each book."""
        self._is_whole: dict[Book, bool] = {}
        """True for each book that begins with a clear or a snapshot, and has no gap."""

    @abstractmethod
    def records(self) -> Iterator[tuple[np.ndarray, np.ndarray]]:
        """Yield arrays of MBO records with their record numbers. Each call restarts the `messages` count."""

    @abstractmethod
    def symbol_of(self, instrument_id: int, day: int) -> str:
        """The symbol of an instrument id in the records just yielded. `day` counts days since 1970."""

    def book_of(self, instrument_id: int, publisher: int, day: int) -> Book:
        """The book of an instrument id in the records just yielded."""
        symbol = self.symbol_of(instrument_id, day)
        return Book(symbol, publisher, instrument_id if is_continuous(symbol) else 0)

    @property
    def has_several_files(self) -> bool:
        return super().has_several_files or self.merge is not None

    def times_ns(self) -> Iterator[np.ndarray]:
        """The receive times, by which Databento cuts its files. Without them, a snapshot has its orders' old times."""
        latest_ns, is_empty = np.zeros(0, np.int64), True
        for records, _ in self.records():
            times_ns = records["ts_recv"].astype(np.int64)
            is_reliable = (records["flags"] & SNAPSHOT == 0) | (records["ts_recv"] != records["ts_event"])
            latest_ns, is_empty = np.append(latest_ns, times_ns).max(keepdims=True), is_empty and not is_reliable.any()
            yield times_ns[is_reliable]
        if is_empty:
            yield latest_ns

    def batches(self) -> Generator[np.ndarray]:
        grids: dict[Book, PriceGrid] = {}
        for _ in self.each_file():
            for records, _ in self.records():
                self._measure(records, grids)
                yield np.zeros(0, MARKET_ROW)
        self.check_symbols({book.symbol for book in grids})
        ids, ticks = {}, [1]
        for book, grid in grids.items():
            if not self.options.symbol or book.symbol in self.options.symbol:
                tick_size = self._tick_size(book, grid)
                ids[book] = self.add_instrument(book.symbol, tick_size)
                ticks.append(int(tick_size.scaleb(PRICE_DECIMALS)))
        if all(self._is_whole.get(book, True) for book in ids):
            self.coverage = Coverage(Extent.WHOLE)
        batches, rolls = self._numbered_records(ids), self._rolls(ids)
        for records, numbers, instruments in self.merge(batches, ids) if self.merge else batches:
            rows = self._rows(records, numbers, instruments, np.array(ticks)[instruments])
            for each in rolls:
                rows = each.insert(rows)
            yield rows

    def _rolls(self, ids: Mapping[Book, int]) -> list[Rolls]:
        contracts = defaultdict[tuple[str, int], list[Instrument]](list)
        for book, instrument in ids.items():
            contracts[book.symbol, book.publisher].append(self.instruments[instrument - 1])
        return [Rolls(symbol, each, self.notes) for (symbol, _), each in contracts.items() if len(each) > 1]

    def _numbered_records(self, ids: Mapping[Book, int]) -> Iterator[Batch]:
        for path in self.each_file():
            for records, numbers in self.records():
                books, indices = self.books(records)
                instruments = np.array([ids.get(book, 0) for book in books], np.uint32)[indices]
                yield records, numbers + self.files.first_number(path), instruments

    def _measure(self, records: np.ndarray, grids: dict[Book, PriceGrid]) -> None:
        """Add the records' prices to the grids of their books, and note how each book begins."""
        books, indices = self.books(records)
        changes = np.flatnonzero(np.isin(records["action"], list(b"ACMR")))
        for first in np.sort(changes[np.unique(indices[changes], return_index=True)[1]]).tolist():
            is_start = records["action"][first] == ord("R") or records["flags"][first] & SNAPSHOT
            self._is_whole.setdefault(books[indices[first]], bool(is_start))
        for index in np.unique(indices[records["flags"] & MAYBE_BAD_BOOK != 0]).tolist():
            self._is_whole[books[index]] = False
        found = [grids.get(book) or grids.setdefault(book, PriceGrid(PRICE_DECIMALS)) for book in books]
        has_price = records["price"] != UNDEFINED_PRICE
        # The cancel after a fill may have the fill's price.
        is_order = np.isin(records["action"], list(b"AM"))
        for is_wanted, add in ((is_order, PriceGrid.add_order), (~is_order, PriceGrid.add_trade)):
            prices, positions = np.unique(records["price"][is_wanted & has_price], return_inverse=True)
            pairs = np.unique(positions * len(books) + indices[is_wanted & has_price])
            for index, price in zip((pairs % len(books)).tolist(), prices[pairs // len(books)].tolist(), strict=True):
                add(found[index], price)

    def books(self, records: np.ndarray) -> tuple[list[Book], np.ndarray]:
        """The distinct books, and each record's index into them."""
        days = np.minimum(records["ts_recv"] // DAY_NS, 0xFFFF)
        keys = days << 48 | records["publisher_id"].astype(np.uint64) << 32 | records["instrument_id"]
        distinct, indices = np.unique(keys, return_inverse=True)
        return [self.book_of(key & 0xFFFFFFFF, key >> 32 & 0xFFFF, key >> 48) for key in distinct.tolist()], indices

    def _tick_size(self, book: Book, grid: PriceGrid) -> Decimal:
        if (given := self.options.tick_size) and (grid.step % given or given.scaleb(PRICE_DECIMALS) % 1):
            problem = f"does not fit {book.symbol}, whose prices are multiples of {grid.step:f}"
            raise ConfigError(f"--tick-size {given} {problem}")
        return self.choose_tick_size(book.symbol, grid, self.defined_ticks.get(book, 0))

    def _rows(self, records: np.ndarray, numbers: np.ndarray, instruments: np.ndarray, ticks: np.ndarray) -> np.ndarray:
        flags, price = records["flags"], records["price"]
        rows = np.zeros(len(records), MARKET_ROW)
        rows["message"], rows["instrument"], rows["order"] = numbers, instruments, records["order_id"]
        rows["action"], rows["side"] = ACTIONS[records["action"]], SIDES[records["side"]]
        if (is_unknown := (rows["action"] == 0) & (records["action"] != NO_ACTION)).any():
            (path, number), action = self.files.locate(numbers[is_unknown][0]), chr(records["action"][is_unknown][0])
            raise ConfigError(f"{path}: record {number:,} has the unknown action {action!a}")
        # The `ts_event` of a snapshot's order is that of its last change, which may be days ago.
        event_ns = records["ts_event"].astype(np.int64)
        rows["time_ns"] = np.where(
            (flags & SNAPSHOT != 0) | (event_ns <= 0), records["ts_recv"].astype(np.int64), event_ns
        )
        set_prices(rows, np.where(price == UNDEFINED_PRICE, ABSENT, price), ticks)
        rows["quantity"] = records["size"]
        is_wanted = instruments != 0
        is_level = is_wanted & (flags & (TOP_OF_BOOK | PRICE_LEVEL) != 0)
        self.skipped["other_symbols"] += int(np.count_nonzero(~is_wanted))
        rows["action"][is_level], rows["finding"][is_level] = 0, Finding.PRICE_LEVELS
        gap = "Databento has flagged a gap in this data, after which the book may be wrong"
        if (flags[is_wanted] & MAYBE_BAD_BOOK).any() and gap not in self.notes:
            self.notes.append(gap)
        return rows[is_level | (is_wanted & (rows["action"] != 0))]
