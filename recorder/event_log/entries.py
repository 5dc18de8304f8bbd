"""The keys and values of one segment, read through validated pages. LMDB itself only writes them."""

from collections.abc import Iterator
from contextlib import contextmanager
from operator import itemgetter
from pathlib import Path
from typing import Protocol

from seriatim._common.closeable import Closeable
from seriatim._core.pages import DerivedSegment
from seriatim.journal.errors import EventLogDamaged, JournalDamaged
from seriatim.journal.storage.environment import open_environment

Entry = tuple[bytes, bytes]
"""A key and its value."""

CACHED_PAGES = 128
SCAN_BYTES = 1 << 20
LAST_KEY = b"\xff"


class Entries(Protocol):
    """A segment in a file or in memory. Ranges of keys are inclusive."""

    def entries(self, first: bytes, last: bytes, bytes_max: int) -> list[Entry]:
        """The first entries of a range: as many as have `bytes_max` of values, but at least one if there is any."""
        ...

    def last(self, first: bytes, last: bytes) -> Entry | None:
        """The last entry of a range."""
        ...


def scan_entries(segment: Entries, first: bytes, last: bytes, step_bytes: int = SCAN_BYTES) -> Iterator[Entry]:
    """All entries from `first` to `last` inclusive."""
    while entries := segment.entries(first, last, step_bytes):
        yield from entries
        first = entries[-1][0] + b"\0"


class SegmentFile(Closeable):
    """An open segment, for one thread. Raises `EventLogDamaged`, and the other errors of `open_environment`."""

    def __init__(self, path: Path, cached_pages: int = CACHED_PAGES) -> None:
        try:
            self.environment = open_environment(path)
        except JournalDamaged as error:
            raise EventLogDamaged(f"{error.detail} (in {path})") from error
        self._segment = DerivedSegment(self.environment.page_file, cached_pages)

    @contextmanager
    def reading(self) -> Iterator[DerivedSegment]:
        """The last commit. Raises `TooManyReaders`, and `EventLogDamaged` with the file's name."""
        try:
            with self.environment.pages():
                self._segment.refresh()
                yield self._segment
        except (JournalDamaged, EventLogDamaged) as error:
            problem = error.detail if isinstance(error, JournalDamaged) else error
            raise EventLogDamaged(f"{problem} (in {self.environment.path})") from error

    def commit(self, entries: list[Entry], size_bytes: int) -> None:
        """Write entries and their checksums in one transaction. Raises `EventLogDamaged`, `lmdb.Error`, OSError."""
        entries = sorted(entries, key=itemgetter(0))  # so that each page is visited once
        entries += self.checksum_entries(entries)
        with self.environment.writing(size_bytes) as transaction, transaction.cursor() as cursor:
            cursor.putmulti(entries)

    def checksum_entries(self, entries: list[Entry]) -> list[Entry]:
        """For the writer, which needs no reader slot: see `DerivedSegment.prepare`. Raises `EventLogDamaged`."""
        try:
            return self._segment.prepare(entries)
        except OSError as error:
            raise EventLogDamaged(f"its pages are damaged: {error.strerror} (in {self.environment.path})") from error

    def close(self) -> None:
        self.environment.close()
