"""Lets the process that writes a log read its uncommitted records too, as a further segment in memory."""

import bisect
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path
from typing import Any, NamedTuple

from seriatim.recorder.event_log.checkpoints import Entry
from seriatim.recorder.event_log.reader import CommittedLog


class UncommittedRecord(NamedTuple):
    """A record and its index entries."""

    first_seq: int
    block: int
    """The index of its last block."""
    backlog_bytes: int
    entries: list[Entry]


class MemoryCursor:
    """The methods of py-lmdb's cursor that `EventLog` uses, over sorted keys."""

    def __init__(self, keys: list[bytes], values: dict[bytes, bytes]) -> None:
        self._keys, self._values, self._slot = keys, values, -1

    def _move(self, slot: int) -> bool:
        self._slot = slot if slot < len(self._keys) else -1
        return self._slot >= 0

    def set_range(self, key: bytes) -> bool:
        return self._move(bisect.bisect_left(self._keys, key))

    def next(self) -> bool:
        return self._move(self._slot + 1)

    def prev(self) -> bool:
        return self._move(self._slot - 1)

    def last(self) -> bool:
        return self._move(len(self._keys) - 1)

    def key(self) -> bytes:
        return self._keys[self._slot] if self._slot >= 0 else b""

    def value(self) -> memoryview:
        return memoryview(self._values[self.key()])

    def get(self, key: bytes) -> memoryview | None:
        return self.value() if self.set_range(key) and self.key() == key else None

    def __iter__(self) -> Iterator[tuple[bytes, memoryview]]:
        while self._slot >= 0:
            yield self.key(), self.value()
            self.next()


class UncommittedSegment:
    """Consecutive records that continue a log. Any thread may append, but only one may read and remove."""

    def __init__(self) -> None:
        self.records: list[UncommittedRecord] = []
        self._keys: list[bytes] = []
        self._values: dict[bytes, bytes] = {}
        self._indexed = 0

    def append(self, record: UncommittedRecord) -> None:
        """Add the next record."""
        self.records.append(record)

    def remove(self, count: int) -> list[UncommittedRecord]:
        """Remove and return the oldest records, after their commit."""
        removed = self.records[:count]
        del self.records[:count]
        self._keys, self._values, self._indexed = [], {}, 0
        return removed

    def cursor(self) -> MemoryCursor:
        """A cursor on all entries. They are indexed only now, because most are committed without being read."""
        if added := self.records[self._indexed :]:
            values = {key: value for record in added for key, value in record.entries}
            self._keys = sorted(self._keys + [key for key in values if key not in self._values])
            self._values |= values
            self._indexed += len(added)
        return MemoryCursor(self._keys, self._values)


class LogWithUncommitted(CommittedLog):
    """Reads a log's files, and after them `uncommitted`."""

    def __init__(self, folder: Path, uncommitted: UncommittedSegment) -> None:
        self._uncommitted = uncommitted
        self._uncommitted_seq = 0
        """The first uncommitted seq at the last scan; 0 if there was none."""
        super().__init__(folder)

    @property
    def _first_seqs(self) -> list[int]:
        records = self._uncommitted.records
        if (first_seq := records[0].first_seq if records else 0) != self._uncommitted_seq:
            self._uncommitted_seq = first_seq
            self._scan()  # the records before it may be in a new file
        if not first_seq:
            return self._file_seqs
        return [*self._file_seqs[: bisect.bisect_left(self._file_seqs, first_seq)], first_seq]

    @contextmanager
    def _cursor(self, segment: int) -> Iterator[Any]:
        is_in_memory = segment == self._uncommitted_seq
        with nullcontext(self._uncommitted.cursor()) if is_in_memory else super()._cursor(segment) as cursor:
            yield cursor
