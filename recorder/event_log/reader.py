"""Reads the event log from any process on the host: by command, by session, by range, or tailing."""

import bisect
import contextlib
import operator
import os
import warnings
from collections import OrderedDict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, ClassVar, NamedTuple, SupportsIndex

import lmdb
import numpy as np

from seriatim._aliases import with_member_aliases
from seriatim._common.closeable import Closeable
from seriatim.engine import EVENT
from seriatim.journal.errors import EventLogDamaged, HistoryTruncated, JournalClosed
from seriatim.journal.format.layout import segment_path
from seriatim.journal.storage.environment import Environment, open_environment
from seriatim.recorder.event_log.layout import (
    COMMAND,
    EVENTS,
    RECORDS,
    SEQ,
    SESSIONS,
    attribution_key,
    check_readable,
    commands_key,
    entry_of,
    event_key,
    eventless_key,
    record_key,
    segments,
    seq_of,
    session_key,
)
from seriatim.recorder.event_log.record import NO_EVENTS, Events, Record, check_record
from seriatim.recorder.event_log.session_commands import answered_commands, unseal
from seriatim.recorder.event_log.session_events import SessionEventBatch, session_events
from seriatim.recorder.event_log.tail import Tail

OPEN_SEGMENTS_MAX = 8
LAST_READS_MAX = 1_024
READ_BATCH_BYTES = 256 << 10
"""Consecutive small records are merged into one read of up to this size."""
SEQ_MAX = 2**64 - 1
# Forces a periodic scan, because a directory's mtime can miss the second of two changes within one clock tick.
_POLLS_PER_SCAN = 64


class IndexEntry(NamedTuple):
    """A key and its value, with the first seq of their segment."""

    segment: int
    key: bytes
    value: bytes


@with_member_aliases
class EventLog(Closeable):
    """Reads an event log, which a recorder may be writing. Not thread-safe. All results are copies.

    It has every event that a follower has received. A lookup among the newest may wait for the recorder's next commit.

    Raises `EventLogMismatch`; reading raises `EventLogDamaged`.
    """

    row: ClassVar[np.dtype] = EVENT
    """The dtype of the records' rows."""
    service_name: ClassVar[str] = "recorder"
    """The name of the service that writes this kind of log."""
    _reads_tail: ClassVar[bool] = True

    def __init__(self, folder: Path) -> None:
        self.folder = Path(folder)
        check_readable(self.folder, self.row)
        self._open_segments: OrderedDict[int, tuple[int, Environment]] = OrderedDict()
        self._file_seqs: list[int] = []
        self._last_reads: OrderedDict[int, tuple[int, int]] = OrderedDict()
        """The first event number and the segment of each session's last read."""
        self._folder_mtime_ns = -1
        self.changes = 0
        """Increases whenever this reader notices that files were added, removed or replaced."""
        self._idle_polls = 0
        self._closed = False
        self._tail = Tail(self.folder)
        self._scan()

    @property
    def _first_seqs(self) -> list[int]:
        """The first seq of each segment, ascending. It also identifies the segment."""
        return self._file_seqs

    @property
    def first_seq(self) -> int:
        """The first seq that the log covers."""
        self._scan()
        return self._first_seqs[0] if self._first_seqs else 1

    @property
    def next_seq(self) -> int:
        """The seq after the last one that the log covers."""
        self._await_commit()
        return self._committed_next_seq()

    def _committed_next_seq(self) -> int:
        last = self._last_record()
        return last.next_seq if last is not None else self.first_seq

    def _await_commit(self, seq: int | None = None) -> bool:
        """See `Tail.await_commit`."""
        self._check_open()
        return self._reads_tail and self._tail.await_commit(seq, self._committed_next_seq)

    def of_command(self, session: int, number: int) -> Events:
        """The events that a session's command caused, in order, including those for other sessions. Empty if it caused
        none for its own session, or is not in the log (yet).

        `number` is the command number that `Client.submit` returned, not the client order id, which is a column of the
        events. Warns if the session has not reached that number. Raises ValueError for an invalid session or number.
        """
        session, number = check_integer("session", session, 0, 2**32 - 1), check_integer("number", number, 0, SEQ_MAX)
        record = self.record_of_command(session, number) if number else None  # 0 marks events that no command caused
        if record is not None:
            rows = record.events.rows
            command_seqs = rows["seq"][(rows["session"] == session) & (rows["number"] == number)]
            if len(command_seqs):
                return record.events.where(rows["seq"] == command_seqs[0])
        if number > (last := self._last_number(session)):
            warnings.warn(
                f"session {session} has no command {number} in this log (its last is {last or 'none'}). Pass a command "
                "number, not a client order id; to find an order, filter on the column cl_ord_id",
                stacklevel=2,
            )
        return NO_EVENTS

    def _last_number(self, session: int) -> int:
        """The number of the session's last command that caused an event of its own; 0 if there is none."""
        return _last_number_in(self._committed_record_of(session, SEQ_MAX), session)

    def record_of_command(self, session: int, number: int) -> Record | None:
        """The record that would hold a session's command, according to the index."""
        record = self._committed_record_of(session, number)
        if self._reads_tail and _last_number_in(record, session) < number and self._await_commit():
            return self._committed_record_of(session, number)
        return record

    def _committed_record_of(self, session: int, number: int) -> Record | None:
        self._scan()
        for segment in reversed(self._first_seqs):
            entry = self._find_entry(segment, session_key(session, number), SESSIONS, session)
            if entry is not None:
                return self._indexed_record(segment, entry[1])
        return None

    def session_events(self, session: int, event: int, at_once_bytes: int = 0) -> SessionEventBatch | None:
        """A session's events from the record that holds event number `event`, and from its later records up to
        `at_once_bytes`. None if the log does not reach that event (yet).

        Raises `HistoryTruncated` if the log begins later; its `first_index` is then the first available event number.
        """
        session, event = check_integer("session", session, 1, 2**32 - 1), check_integer("event", event, 1, SEQ_MAX)
        if (batch := self._committed_events(session, event, at_once_bytes)) is None and self._await_commit():
            return self._committed_events(session, event, at_once_bytes)
        return batch

    def _committed_events(self, session: int, event: int, at_once_bytes: int) -> SessionEventBatch | None:
        key = event_key(session, event)
        self._scan_if_changed()
        with contextlib.suppress(FileNotFoundError):  # deleted since the last scan
            for segment in self._segments_from_last_read(session, event):
                entry = self._find_entry(segment, key, EVENTS, session)
                batch = None if entry is None else self._session_events(segment, session, entry[0], at_once_bytes)
                if batch is not None and event < batch.next_event:
                    return batch
        self._scan()
        for segment in reversed(self._first_seqs):
            entry = self._find_entry(segment, key, EVENTS, session)
            if entry is not None:
                batch = self._session_events(segment, session, entry[0], at_once_bytes)
                return batch if event < batch.next_event else None
        if (first := self._first_event(session)) is not None:
            raise HistoryTruncated(
                f"event {event} of session {session} was truncated; the log begins with {first}", first
            )
        return None

    def _segments_from_last_read(self, session: int, event: int) -> list[int]:
        """The segments from the session's last read towards `event`, nearest first, so that sequential reads in either
        direction need not search all segments.
        """
        if session not in self._last_reads:
            return []
        first_event, segment = self._last_reads[session]
        slot = bisect.bisect_left(self._first_seqs, segment)
        return self._first_seqs[slot:] if event >= first_event else self._first_seqs[slot::-1]

    def _session_events(self, segment: int, session: int, first_event: int, batch_bytes: int) -> SessionEventBatch:
        with self._cursor(segment) as cursor, self._adding_rebuild_hint():
            records = _session_records(cursor, session, first_event, batch_bytes)
            record = Record.decode(*records.values(), with_gaps=True)
            eventless = _eventless(cursor, record)
            sealed = (cursor.get(commands_key(seq)) for seq in records if seq < record.next_seq)
            bodies = b"".join(unseal(value) for value in sealed if value is not None)
        rows = session_events(record.events.rows, eventless, session)
        self._last_reads[session] = first_event, segment
        self._last_reads.move_to_end(session)
        if len(self._last_reads) > LAST_READS_MAX:
            self._last_reads.popitem(last=False)
        return SessionEventBatch(first_event, record.epoch, rows, answered_commands(bodies, rows)[1])

    def _commands(self, segment: int, record: Record) -> tuple[list[tuple[int, int, int]], bytes]:
        with self._cursor(segment) as cursor, self._adding_rebuild_hint():
            eventless = _eventless(cursor, record)
            entries = _entries(cursor, commands_key(record.first_seq), commands_key(record.next_seq))
            return eventless, b"".join(unseal(value) for _, value in entries)

    def with_commands(self, seq: int) -> tuple[Record, list[tuple[int, int, int]], bytes] | None:
        """Like `at`. Also returns seq, session and number of the record's commands that no event refers to, and its
        commands with gateway fields.
        """
        if (record := self._awaited_at(seq)) is None:
            return None
        return record, *self._commands(self._first_seqs[bisect.bisect_right(self._first_seqs, seq) - 1], record)

    def with_attribution(self, seq: int) -> Record | None:
        """Like `at`, with the `attribution` of the events. Records of earlier releases have none."""
        while (record := self._awaited_at(seq)) is not None:
            segment = self._first_seqs[bisect.bisect_right(self._first_seqs, seq) - 1]
            # If the segment was removed meanwhile, `at` reports it.
            with contextlib.suppress(FileNotFoundError), self._cursor(segment) as cursor, self._adding_rebuild_hint():
                entries = _entries(cursor, attribution_key(record.first_seq), attribution_key(record.next_seq))
                attribution = b"".join(unseal(value, "the attribution of a record") for _, value in entries)
                return record.with_events(record.events.with_attribution(attribution))
        return None

    def first_entry(self, first_key: bytes, last_key: bytes) -> IndexEntry | None:
        """The first entry with a key in this inclusive range, in the oldest segment that has one."""
        self._scan()
        for segment in self._first_seqs:
            with contextlib.suppress(FileNotFoundError), self._cursor(segment) as cursor:  # truncated since the scan
                if cursor.set_range(first_key) and bytes(cursor.key()) <= last_key:
                    return IndexEntry(segment, bytes(cursor.key()), bytes(cursor.value()))
        return None

    def last_entry(self, first_key: bytes, last_key: bytes) -> IndexEntry | None:
        """The last entry with a key in this inclusive range, in the newest segment that has one."""
        self._scan()
        for segment in reversed(self._first_seqs):
            with contextlib.suppress(FileNotFoundError), self._cursor(segment) as cursor:
                has_entry = cursor.prev() if cursor.set_range(last_key + b"\0") else cursor.last()
                if has_entry and bytes(cursor.key()) >= first_key:
                    return IndexEntry(segment, bytes(cursor.key()), bytes(cursor.value()))
        return None

    def _first_event(self, session: int) -> int | None:
        """Number of a session's first event in the log."""
        for segment in self._first_seqs:
            with contextlib.suppress(FileNotFoundError), self._cursor(segment) as cursor:  # truncated since the scan
                entry = entry_of(bytes(cursor.key()), EVENTS) if cursor.set_range(event_key(session, 0)) else None
                if entry is not None and entry[0] == session:
                    return entry[1]
        return None

    def _indexed_record(self, segment: int, first_seq: int) -> Record:
        """The record that an index entry refers to."""
        record = self._read_record(segment, first_seq)
        if record is None:
            raise EventLogDamaged(f"the record of seq {first_seq} is missing from {self.folder}")
        return record

    def range(self, from_seq: int, to_seq: int) -> Iterator[Events]:
        """The events of `from_seq` to `to_seq` inclusive, in batches, up to the end of the log.

        Raises `HistoryTruncated` if the log begins later, and ValueError for an invalid seq.
        """
        from_seq, to_seq = check_integer("from_seq", from_seq, 1, SEQ_MAX), check_integer("to_seq", to_seq, 0, SEQ_MAX)
        while from_seq <= to_seq and (record := self.at(from_seq)) is not None:
            seqs = record.events.rows["seq"]
            yield record.events.where((seqs >= from_seq) & (seqs <= to_seq))
            from_seq = record.next_seq

    def follow(self, from_seq: int, idle: Callable[[], Any]) -> Iterator[Events]:
        """Yield the events from `from_seq` on, forever. Whenever there are no new ones, call `idle`, which may sleep,
        or raise to stop. Raises `HistoryTruncated`.
        """
        while True:
            record = self.at(from_seq)
            if record is None:
                idle()
                continue
            yield record.events.where(record.events.rows["seq"] >= from_seq)
            from_seq = record.next_seq

    def at(self, seq: int) -> Record | None:
        """The record that covers `seq`, merged with some that follow; None if the log does not reach it (yet). Raises
        `HistoryTruncated`, and ValueError for an invalid seq.
        """
        if (record := self._committed_at(seq)) is not None or not self._reads_tail:
            return record
        return self._tail.read(seq, READ_BATCH_BYTES) or self._awaited_at(seq)

    def _awaited_at(self, seq: int) -> Record | None:
        record = self._committed_at(seq)
        return self._committed_at(seq) if record is None and self._await_commit(seq) else record

    def _committed_at(self, seq: int) -> Record | None:
        seq = check_integer("seq", seq, 1, SEQ_MAX)
        try:
            record = self._at(seq)
            if record is None and self._scan_if_changed():
                record = self._at(seq)
            return record
        except FileNotFoundError:  # deleted since the scan: it was truncated, or is being rebuilt
            self._scan()
            with contextlib.suppress(FileNotFoundError):
                return self._at(seq)
            return None

    def _at(self, seq: int) -> Record | None:
        self._check_open()
        slot = bisect.bisect_right(self._first_seqs, seq) - 1
        if slot < 0:
            if not self._first_seqs:
                return None
            first = self._first_seqs[0]
            raise HistoryTruncated(
                f"seq {seq} was truncated; the event log in {self.folder} begins with seq {first}", first
            )
        record = self._read_record(self._first_seqs[slot], seq, READ_BATCH_BYTES)
        if record is not None and record.next_seq > seq:
            return record
        if slot + 1 < len(self._first_seqs):
            raise EventLogDamaged(f"the events of seq {seq} are missing from {self.folder}")
        return None

    def first_after_epoch(self, epoch: int) -> int | None:
        """The first seq of the first epoch after `epoch`; None if there is none yet."""
        self._await_commit()
        self._scan()
        for first in self._first_seqs:
            last = self._last_record_of(first)
            if last is not None and last.epoch > epoch:
                return self._first_after_epoch(first, epoch)
        return None

    def _first_after_epoch(self, segment: int, epoch: int) -> int | None:
        with self._cursor(segment) as cursor:
            has_entry = cursor.set_range(RECORDS)
            while has_entry and bytes(cursor.key()[:1]) == RECORDS:
                header = check_record(cursor.value(), self.row.itemsize)
                if header.epoch > epoch:
                    return header.first_seq
                has_entry = cursor.next()
        return None

    def _read_record(self, segment: int, seq: int, batch_bytes: int = 0) -> Record | None:
        """A segment's last record that begins at or before `seq`, merged with later ones up to `batch_bytes`."""
        with self._cursor(segment) as cursor:
            key = record_key(seq)
            # Without an exact match, take the entry before the next key, which may belong to a record or to an index.
            has_entry = (cursor.set_range(key) and cursor.key() == key) or (
                cursor.prev() if cursor.key() else cursor.last()
            )
            return self._decode(cursor, batch_bytes) if has_entry else None

    def _last_record(self) -> Record | None:
        self._scan()
        for first in reversed(self._first_seqs):
            last = self._last_record_of(first)
            if last is not None:
                return last
        return None

    def _last_record_of(self, segment: int) -> Record | None:
        with contextlib.suppress(FileNotFoundError):  # truncated since the scan
            return self._read_record(segment, SEQ_MAX)
        return None

    def _decode(self, cursor: Any, batch_bytes: int) -> Record:
        records = []
        for key, value in cursor:
            batch_bytes -= len(value)
            if records and (key[:1] != RECORDS or batch_bytes < 0):
                break
            records.append(value)
        with self._adding_rebuild_hint():
            return Record.decode(*records, row=self.row)

    @contextmanager
    def _adding_rebuild_hint(self) -> Iterator[None]:
        try:
            yield
        except EventLogDamaged as error:
            raise EventLogDamaged(f"{error} (in {self.folder}); {self._rebuild_hint}") from None

    def _find_entry(self, segment: int, key: bytes, kind: bytes, session: int) -> tuple[int, int] | None:
        """A session's last entry at or before `key` in the index `kind`: its number, and its record's first seq."""
        with contextlib.suppress(FileNotFoundError), self._cursor(segment) as cursor:  # truncated since the scan
            exact = cursor.set_range(key) and bytes(cursor.key()) == key
            if not exact and not (cursor.prev() if cursor.key() else cursor.last()):
                return None
            entry = entry_of(bytes(cursor.key()), kind)
            if entry is None or entry[0] != session:
                return None
            return entry[1], SEQ.unpack(bytes(cursor.value()))[0]
        return None

    @contextmanager
    def _cursor(self, segment: int) -> Iterator[Any]:
        """A cursor on a segment that reports any LMDB error as `EventLogDamaged`."""
        environment = self._environment(segment)
        try:
            with environment.reading(buffers=True) as transaction, transaction.cursor() as cursor:
                yield cursor
        except lmdb.Error as error:
            path = environment.path
            raise EventLogDamaged(f"its pages are damaged: {error} (in {path}); {self._rebuild_hint}") from error

    def _environment(self, segment: int) -> Environment:
        path = segment_path(self.folder, segment)
        if segment in self._open_segments:
            self._open_segments.move_to_end(segment)
        else:
            # Read the inode first, so that the next scan notices if the file is replaced meanwhile.
            inode = path.stat().st_ino
            self._open_segments[segment] = (inode, open_environment(path))
            if len(self._open_segments) > OPEN_SEGMENTS_MAX:
                self._open_segments.popitem(last=False)[1][1].close()
        return self._open_segments[segment][1]

    @property
    def _rebuild_hint(self) -> str:
        return f"restart the {self.service_name}, which rebuilds it"

    def close_removed_segments(self) -> None:
        """Free the disk space of truncated segments that are still open. Reading does this too."""
        self._scan_if_changed()

    def _scan_if_changed(self) -> bool:
        """Rescan if one `stat` shows that segments may have been added or removed. Return True after a scan."""
        self._idle_polls += 1
        with contextlib.suppress(FileNotFoundError):  # the scan reports it
            if os.stat(self.folder).st_mtime_ns == self._folder_mtime_ns and self._idle_polls % _POLLS_PER_SCAN:
                return False
        self._scan()
        return True

    def _scan(self) -> None:
        """List the directory, which must exist, and close the segments that a rebuild has replaced."""
        self._check_open()
        try:
            previous = self._folder_mtime_ns, self._file_seqs
            self._folder_mtime_ns = os.stat(self.folder).st_mtime_ns
            self._file_seqs = segments(self.folder)
            self.changes += previous != (self._folder_mtime_ns, self._file_seqs)
        except FileNotFoundError:
            raise EventLogDamaged(
                f"the log's directory {self.folder} is missing; restore it, or restart the {self.service_name}"
            ) from None
        for first, (inode, environment) in list(self._open_segments.items()):
            try:
                is_same_file = segment_path(self.folder, first).stat().st_ino == inode
            except FileNotFoundError:
                is_same_file = False
            if not is_same_file:
                environment.close()
                del self._open_segments[first]
                self.changes += 1

    def _check_open(self) -> None:
        if self._closed:
            raise JournalClosed(f"the reader of {self.folder} is closed")

    def close(self) -> None:
        """Close the reader. Idempotent."""
        self._closed = True
        self._tail.close()
        while self._open_segments:
            self._open_segments.popitem()[1][1].close()


class CommittedLog(EventLog):
    """Reads only the files, and so never waits: for the recorder itself, and for readers with a tail of their own."""

    _reads_tail = False


def _last_number_in(record: Record | None, session: int) -> int:
    rows = NO_EVENTS.rows if record is None else record.events.rows
    return int(rows["number"][rows["session"] == session].max(initial=0))


def _entries(cursor: Any, first: bytes, end: bytes) -> Iterator[tuple[bytes, Any]]:
    """The entries with keys from `first` up to `end`, exclusive."""
    has_entry = cursor.set_range(first)
    while has_entry and (key := bytes(cursor.key())) < end:
        yield key, cursor.value()
        has_entry = cursor.next()


def _session_records(cursor: Any, session: int, event: int, batch_bytes: int) -> dict[int, Any]:
    """The records that hold a session's events from `event` on, up to `batch_bytes`, keyed by their first seq.
    The index skips the records of other sessions, which are most of the log if the session is quiet.
    """
    records: dict[int, Any] = {}
    key, end = event_key(session, event), event_key(session, SEQ_MAX)
    while cursor.set_range(key) and (key := bytes(cursor.key())) < end:
        (seq,) = SEQ.unpack(cursor.value())
        record = cursor.get(record_key(seq))
        if record is None or ((batch_bytes := batch_bytes - len(record)) < 0 and records):
            break
        records[seq], key = record, key + b"\0"
    if not records:
        raise EventLogDamaged(f"the record with event {event} of session {session} is missing")
    return records


def _eventless(cursor: Any, record: Record) -> list[tuple[int, int, int]]:
    """Seq, session and number of a record's commands that no event refers to."""
    entries = _entries(cursor, eventless_key(record.first_seq), eventless_key(record.next_seq))
    return [(seq_of(key), *COMMAND.unpack(value)) for key, value in entries]


def check_integer(name: str, value: SupportsIndex, minimum: int, maximum: int) -> int:
    """`value` as an integer within bounds. Raises ValueError."""
    try:
        number = operator.index(value)
    except TypeError:
        raise ValueError(f"{name} is {value!r}; it must be an integer") from None
    if not minimum <= number <= maximum:
        raise ValueError(f"{name} is {number}; it must be from {minimum} to {maximum}")
    return number
