"""Merges Databento's files of the schema `status` into its MBO records."""

from collections import Counter
from collections.abc import Generator, Iterator, Mapping
from contextlib import closing
from pathlib import Path

import numpy as np

from seriatim._common.text_files import open_binary
from seriatim.dataset.importing.csv_reader import first_lines
from seriatim.dataset.importing.csv_status import CsvStatusFeed, is_csv_status
from seriatim.dataset.importing.dbn import DbnFeed, is_dbn
from seriatim.dataset.importing.feed import ImportOptions
from seriatim.dataset.importing.itch import is_itch
from seriatim.dataset.importing.mbo import MBO_RECORD, NO_ACTION, OPEN, SNAPSHOT, Batch, Book, MboFeed
from seriatim.errors import ConfigError

SCHEMA_BYTES = slice(24, 26)
STATUS_SCHEMA = b"\x0b\0"
"""The value at `SCHEMA_BYTES` of a DBN file of status records."""
MARGIN_NS = 8 * 3_600 * 10**9
"""How far before the first MBO record, and after the last, a status keeps its place in the journal."""
ENTRY = np.dtype([("record", MBO_RECORD), ("number", "<i8"), ("instrument", "<u4")])


class _DbnStatusFeed(DbnFeed):
    schema = "status"


def status_reader(path: Path, member: str) -> type[MboFeed] | None:
    """The class that reads a file of status records; None for any other file. `member` selects it in a zip archive."""
    with open_binary(path, wanted=member) as file:
        head = file.read(SCHEMA_BYTES.stop)
    if is_dbn(head):
        return _DbnStatusFeed if head[SCHEMA_BYTES] == STATUS_SCHEMA else None
    return CsvStatusFeed if not is_itch(head) and is_csv_status(first_lines(path)) else None


class StatusFiles:
    """Status files in time order, for a feed whose MBO records were received from `first_ns` to `last_ns`."""

    def __init__(self, feed: MboFeed, readers: Mapping[Path, type[MboFeed]], first_ns: int, last_ns: int) -> None:
        self._feed, self._readers, self._first_ns, self._last_ns = feed, readers, first_ns, last_ns
        self._messages = 0
        self._skipped: Counter[str] = Counter()

    def merge(self, batches: Iterator[Batch], ids: Mapping[Book, int]) -> Generator[Batch]:
        """Insert the statuses of the books in `ids` where a live session would have received them."""
        with closing(self._within_margins(self._entries(ids))) as chunks:
            if (waiting := next(chunks, None)) is None:
                raise ConfigError(
                    f"{next(iter(self._readers))} has no status for the instruments and days of {self._feed.files}: "
                    "request both schemas for the same symbols and days, and as CSV with map_symbols"
                )
            for records, numbers, instruments in batches:
                while (positions := _positions(records, waiting["record"]))[-1:].sum() < len(records):
                    if (more := next(chunks, None)) is None:
                        break
                    waiting = np.concatenate((waiting, more))
                positions = positions[positions < len(records)]
                due, waiting = waiting[: len(positions)], waiting[len(positions) :]
                yield (
                    np.insert(records.astype(MBO_RECORD), positions, due["record"]) if len(due) else records,
                    np.insert(numbers, positions, due["number"]),
                    np.insert(instruments, positions, due["instrument"]),
                )
            for rest in (waiting, *chunks):
                yield rest["record"], rest["number"], rest["instrument"]
        self._feed.messages += self._messages
        self._feed.skipped.update(self._skipped)

    def _entries(self, ids: Mapping[Book, int]) -> Generator[np.ndarray]:
        """Yield the records that may change a phase of a wanted book."""
        for path, reader in self._readers.items():
            source = reader(path, ImportOptions())
            for records, numbers in source.records():
                books, indices = source.books(records)
                entries = np.zeros(len(records), ENTRY)
                entries["record"], entries["number"] = records, numbers + self._feed.files.first_number(path)
                entries["instrument"] = np.array([_instrument(book, ids) for book in books])[indices]
                self._skipped["other_symbols"] += int(np.count_nonzero(entries["instrument"] == 0))
                yield entries[(entries["instrument"] != 0) & (records["action"] != NO_ACTION)]
            self._messages += source.messages
            self._skipped.update(source.skipped)

    def _within_margins(self, chunks: Generator[np.ndarray]) -> Generator[np.ndarray]:
        """Drop the statuses of other days, except for each instrument's last one before. Yields no empty array."""
        earlier = np.zeros(0, ENTRY)
        with closing(chunks):
            for chunk in chunks:
                times_ns = chunk["record"]["ts_recv"].astype(np.int64)
                is_early, is_late = times_ns < self._first_ns - MARGIN_NS, times_ns > self._last_ns + MARGIN_NS
                self._skipped["other_days"] += int(np.count_nonzero(is_early | is_late))
                earlier = np.concatenate((chunk[is_early][::-1], earlier))
                earlier = earlier[np.unique(earlier["instrument"], return_index=True)[1]]
                if len(within := chunk[~is_early & ~is_late]):
                    self._skipped["other_days"] -= len(earlier)
                    record = earlier["record"]
                    record["ts_recv"] = min(self._first_ns, int(within["record"]["ts_recv"][0])) - 1
                    record["flags"] = SNAPSHOT
                    yield np.concatenate((earlier, within))
                    earlier = earlier[:0]


def _instrument(book: Book, ids: Mapping[Book, int]) -> int:
    """The instrument of a status record's book, or 0. A CSV file may lack the publisher or the contract, which is 0."""
    if book in ids:
        return ids[book]
    fits = [
        each
        for each in ids
        if each.symbol == book.symbol and all(a == b or 0 in (a, b) for a, b in zip(each[1:], book[1:], strict=True))
    ]
    if len({each.contract for each in fits}) > 1:
        raise ConfigError(f"{book.symbol} has several contracts, so its status records need the column instrument_id")
    return ids[fits[0]] if fits else 0


def _positions(records: np.ndarray, statuses: np.ndarray) -> np.ndarray:
    """The index of the record that each status precedes. Records with its own time are within the trading hours."""
    has_receive_times = (records["ts_recv"] != records["ts_event"]).any()
    is_received = has_receive_times | (statuses["flags"] & SNAPSHOT != 0)
    times_ns = np.where(is_received, statuses["ts_recv"], statuses["ts_event"]) + (statuses["action"] != OPEN)
    return np.maximum.accumulate(np.searchsorted(np.maximum.accumulate(records["ts_recv"]), times_ns))
