"""Lets the process that writes a log read its uncommitted records too, as a further segment in memory."""

import bisect
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from typing import NamedTuple

from seriatim._core.session_index import RecordIndex
from seriatim.recorder.event_log.entries import Entries, Entry
from seriatim.recorder.event_log.layout import EVENTS, SEQ, SEQ_MAX, SESSIONS, session_key
from seriatim.recorder.event_log.reader import CommittedLog

_PREFIX_BYTES = len(session_key(0, 0)) - SEQ.size


class UncommittedRecord(NamedTuple):
    """A record and its index entries."""

    first_seq: int
    block: int
    """The index of its last block."""
    backlog_bytes: int
    entries: list[Entry]
    session_index: RecordIndex | None


class UncommittedSegment:
    """Consecutive records that continue a log. Any thread may append, but only one may read and remove."""

    def __init__(self) -> None:
        self.records: list[UncommittedRecord] = []
        self._keys: list[bytes] = []
        self._values: dict[bytes, bytes] = {}
        self._indexed = 0
        self._indexed_by_prefix: dict[bytes, int] = {}

    def append(self, record: UncommittedRecord) -> None:
        """Add the next record."""
        self.records.append(record)

    def remove(self, count: int) -> list[UncommittedRecord]:
        """Remove and return the oldest records, after their commit."""
        removed = self.records[:count]
        del self.records[:count]
        self._keys, self._values, self._indexed, self._indexed_by_prefix = [], {}, 0, {}
        return removed

    @property
    def indexed_from(self) -> int:
        """The first seq of the records of format 2."""
        return next((record.first_seq for record in self.records if record.session_index is not None), SEQ_MAX)

    def entries(self, first: bytes, last: bytes, bytes_max: int) -> list[Entry]:
        """See `Entries`."""
        entries: list[Entry] = []
        for slot in self._slots(first, last):
            value = self._values[key := self._keys[slot]]
            if (bytes_max := bytes_max - len(value)) < 0 and entries:
                break
            entries.append((key, value))
        return entries

    def last(self, first: bytes, last: bytes) -> Entry | None:
        """See `Entries`."""
        slots = self._slots(first, last)
        return (key := self._keys[slots[-1]], self._values[key]) if slots else None

    def _slots(self, first: bytes, last: bytes) -> range:
        if first[:1] in (SESSIONS, EVENTS):
            self._index_session(first[:_PREFIX_BYTES])
        return range(bisect.bisect_left(self._keys, first), bisect.bisect_right(self._keys, last))

    def _index_session(self, prefix: bytes) -> None:
        """Add the entries of format 1 for one kind of key and one session, because only a commit has anchors."""
        for record in self.records[self._indexed_by_prefix.get(prefix, 0) : self._indexed]:
            if record.session_index is not None and (entry := record.session_index.record_entry(prefix)) is not None:
                bisect.insort(self._keys, entry[0])
                self._values[entry[0]] = entry[1]
        self._indexed_by_prefix[prefix] = self._indexed

    def indexed(self) -> Entries:
        """All entries. They are indexed only now, because most are committed without being read."""
        if added := self.records[self._indexed :]:
            values = {key: value for record in added for key, value in record.entries}
            self._keys = sorted(self._keys + [key for key in values if key not in self._values])
            self._values |= values
            self._indexed += len(added)
        return self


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

    def _reading(self, segment: int) -> AbstractContextManager[Entries]:
        is_in_memory = segment == self._uncommitted_seq
        return nullcontext(self._uncommitted.indexed()) if is_in_memory else super()._reading(segment)
