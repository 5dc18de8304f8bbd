"""Reads the event log from any process on the host: by command, by session, by range, or tailing."""

import bisect
import contextlib
import operator
import os
import sys
import warnings
from collections import OrderedDict
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import Any, ClassVar, NamedTuple, SupportsIndex

import numpy as np

from seriatim._aliases import with_member_aliases
from seriatim._common.closeable import Closeable
from seriatim.engine import EVENT, EventArray
from seriatim.journal.errors import EventLogDamaged, HistoryTruncated, JournalClosed
from seriatim.journal.format.layout import segment_path
from seriatim.recorder.event_log.damage_report import report_damage
from seriatim.recorder.event_log.entries import Entries, Entry, SegmentFile, scan_entries
from seriatim.recorder.event_log.layout import (
    RECORDS,
    SEQ_MAX,
    attribution_key,
    check_readable,
    checksums_key,
    commands_key,
    event_key,
    number_in,
    record_key,
    segments,
    seq_of,
)
from seriatim.recorder.event_log.record import NO_EVENTS, Events, Record, check_record
from seriatim.recorder.event_log.session_commands import unseal
from seriatim.recorder.event_log.session_events import SessionEventBatch
from seriatim.recorder.event_log.session_index import eventless_commands, find_command, find_event, read_events
from seriatim.recorder.event_log.tail import Tail

OPEN_SEGMENTS_MAX = 8
LAST_READS_MAX = 1_024
READ_BATCH_BYTES = 256 << 10
"""Consecutive small records are merged into one read of up to this size."""
COMMANDS_BATCH_BYTES = 2 << 20
"""A read with messages merges fewer records if their commands exceed this size."""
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
        check_readable(self.folder, self.row, self.service_name)
        self._open_segments: OrderedDict[int, tuple[int, SegmentFile]] = OrderedDict()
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
        self._scan()
        for first in reversed(self._first_seqs):
            with contextlib.suppress(FileNotFoundError):  # set aside since the scan
                last = self._read_record(first, SEQ_MAX)
                return first if last is None else last.next_seq
        return self.first_seq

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
            first_seq = None
            with contextlib.suppress(FileNotFoundError), self._reading(segment) as stored:  # truncated since the scan
                first_seq = find_command(stored, session, number)
            if first_seq is not None:
                return self._indexed_record(segment, first_seq)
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
        self._scan_if_changed()
        for segment in self._segments_from_last_read(session, event):
            if (batch := self._session_events(segment, session, event, at_once_bytes)[1]) is not None:
                return batch
        self._scan()
        for segment in reversed(self._first_seqs):
            has_begun, batch = self._session_events(segment, session, event, at_once_bytes)
            if has_begun:
                return batch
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

    def _session_events(
        self, segment: int, session: int, event: int, batch_bytes: int
    ) -> tuple[bool, SessionEventBatch | None]:
        """True if a segment has the session's event or an earlier one, and the batch that holds the event."""
        with contextlib.suppress(FileNotFoundError), self._reading(segment) as stored:  # truncated since the scan
            if (entry := find_event(stored, session, event)) is not None:
                self._last_reads[session] = number_in(entry[0]), segment
                self._last_reads.move_to_end(session)
                if len(self._last_reads) > LAST_READS_MAX:
                    self._last_reads.popitem(last=False)
                return True, read_events(stored, entry, session, event, batch_bytes)
        return False, None

    def _commands(self, segment: int, record: Record) -> tuple[list[tuple[int, int, int]], bytes]:
        with self._reading(segment) as stored:
            eventless = eventless_commands(stored, record)
            sealed = _of_record(stored, commands_key, record)
            return eventless, b"".join(unseal(value) for _, value in sealed)

    def with_commands(self, seq: int) -> tuple[Record, list[tuple[int, int, int]], bytes] | None:
        """Like `at`. Also returns seq, session and number of the record's commands that no event refers to, and its
        commands with gateway fields.
        """
        if (record := self._awaited_at(seq)) is None:
            return None
        return record, *self._commands(self._first_seqs[bisect.bisect_right(self._first_seqs, seq) - 1], record)

    def with_attribution(self, seq: int) -> Record | None:
        """Like `at`, with the `attribution` of the events. Records of earlier releases have none."""
        return self._completed_at(seq, _with_attribution)

    def _completed_at(self, seq: int, complete: Callable[[Entries, Record], Record]) -> Record | None:
        while (record := self._awaited_at(seq)) is not None:
            segment = self._first_seqs[bisect.bisect_right(self._first_seqs, seq) - 1]
            # If the segment was removed meanwhile, `at` reports it.
            with contextlib.suppress(FileNotFoundError), self._reading(segment) as stored:
                return complete(stored, record)
        return None

    def first_entry(self, first_key: bytes, last_key: bytes) -> IndexEntry | None:
        """The first entry with a key in this inclusive range, in the oldest segment that has one."""
        self._scan()
        for segment in self._first_seqs:
            with contextlib.suppress(FileNotFoundError), self._reading(segment) as stored:  # truncated since the scan
                if found := stored.entries(first_key, last_key, 0):
                    return IndexEntry(segment, *found[0])
        return None

    def last_entry(self, first_key: bytes, last_key: bytes) -> IndexEntry | None:
        """The last entry with a key in this inclusive range, in the newest segment that has one."""
        self._scan()
        for segment in reversed(self._first_seqs):
            with contextlib.suppress(FileNotFoundError), self._reading(segment) as stored:
                if found := stored.last(first_key, last_key):
                    return IndexEntry(segment, *found)
        return None

    def _first_event(self, session: int) -> int | None:
        """Number of a session's first event in the log."""
        found = self.first_entry(event_key(session, 0), event_key(session, SEQ_MAX))
        return None if found is None else number_in(found.key)

    def _indexed_record(self, segment: int, first_seq: int) -> Record:
        """The record that an index entry refers to."""
        record = self._read_record(segment, first_seq)
        if record is None:
            raise self._damaged(f"the record of seq {first_seq} is missing from {self.folder}")
        return record

    def range(self, from_seq: int, to_seq: int) -> Iterator[Events]:
        """The events of `from_seq` to `to_seq` inclusive, in batches, up to the end of the log.

        Raises `HistoryTruncated` if the log begins later, and ValueError for an invalid seq.
        """
        from_seq, to_seq = check_integer("from_seq", from_seq, 1, SEQ_MAX), check_integer("to_seq", to_seq, 0, SEQ_MAX)
        while from_seq <= to_seq and (record := self.at(from_seq)) is not None:
            yield _between(record, from_seq, to_seq)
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
            yield _between(record, from_seq, SEQ_MAX)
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
            raise self._damaged(f"the events of seq {seq} are missing from {self.folder}")
        return None

    def first_after_epoch(self, epoch: int) -> int | None:
        """The first seq of the first epoch after `epoch`; None if there is none yet."""
        self._await_commit()
        self._scan()
        newest = next(filter(None, map(self._last_record_of, reversed(self._first_seqs))), None)
        if newest is None or newest.epoch <= epoch:
            return None
        for first in self._first_seqs:
            last = self._last_record_of(first)
            if last is not None and last.epoch > epoch:
                return self._first_after_epoch(first, epoch)
        return None

    def _first_after_epoch(self, segment: int, epoch: int) -> int | None:
        with self._reading(segment) as stored:
            for _, value in scan_entries(stored, RECORDS, record_key(SEQ_MAX)):
                header = check_record(memoryview(value), self.row.itemsize)
                if header.epoch > epoch:
                    return header.first_seq
        return None

    def _read_record(self, segment: int, seq: int, batch_bytes: int = 0) -> Record | None:
        """A segment's last record that begins at or before `seq`, merged with later ones up to `batch_bytes`."""
        with self._reading(segment) as stored:
            key, record, last_key = record_key(seq), None, record_key(SEQ_MAX)
            if (first := stored.last(RECORDS, key)) is not None:
                values = [first[1]]
                if (rest_bytes := batch_bytes - len(first[1])) > len(first[1]) // 2:
                    with contextlib.suppress(OSError):  # the read that needs them reports their damage
                        later = stored.entries(key + b"\0", last_key, rest_bytes)
                        values += [value for _, value in later if len(value) <= rest_bytes]
                record = Record.decode(*map(memoryview, values), row=self.row)
            end_seq = segment if record is None else record.next_seq
            if end_seq <= seq and _continues_at(stored, end_seq):
                raise EventLogDamaged(f"the events of seq {end_seq} are missing")
            return record

    def _last_record_of(self, segment: int) -> Record | None:
        with contextlib.suppress(FileNotFoundError):  # truncated since the scan
            return self._read_record(segment, SEQ_MAX)
        return None

    def _reading(self, segment: int) -> AbstractContextManager[Entries]:
        """The entries of a segment. Any damage that is met within the context is reported."""
        return self._reading_file(segment)

    @contextmanager
    def _reading_file(self, segment: int) -> Iterator[Entries]:
        try:
            with self._file(segment).reading() as entries:
                yield entries
        except EventLogDamaged as error:
            if segment in self._open_segments:  # the next read may find it rebuilt
                self._open_segments.pop(segment)[1].close()
            raise self._damaged(error) from None

    def _file(self, segment: int) -> SegmentFile:
        if segment in self._open_segments:
            self._open_segments.move_to_end(segment)
        else:
            path = segment_path(self.folder, segment)
            # Read the inode first, so that the next scan notices if the file is replaced meanwhile.
            inode = path.stat().st_ino
            self._open_segments[segment] = (inode, SegmentFile(path))
            if len(self._open_segments) > OPEN_SEGMENTS_MAX:
                self._open_segments.popitem(last=False)[1][1].close()
        return self._open_segments[segment][1]

    def _damaged(self, problem: object) -> EventLogDamaged:
        self._scan()
        return report_damage(self.folder, problem, self.service_name)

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
        for first, (inode, file) in list(self._open_segments.items()):
            try:
                is_same_file = segment_path(self.folder, first).stat().st_ino == inode
            except FileNotFoundError:
                is_same_file = False
            if not is_same_file:
                file.close()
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


def read_with_messages(log: EventLog, seq: int) -> Record | None:
    """Like `EventLog.with_attribution`, with the `commands` of the events too."""
    return log._completed_at(seq, with_messages)


def _with_attribution(stored: Entries, record: Record, commands: bytes = b"") -> Record:
    sealed = _of_record(stored, attribution_key, record)
    attribution = b"".join(unseal(value, "the attribution of a record") for _, value in sealed)
    return record.with_events(Events(record.events.rows, record.events.listings, attribution, commands))


def with_messages(stored: Entries, record: Record) -> Record:
    """A segment's record with its attribution and commands. Merged records may be cut short."""
    last_key = commands_key(record.next_seq - 1)
    sealed = stored.entries(commands_key(record.first_seq), last_key, COMMANDS_BATCH_BYTES)
    if sealed and sealed[-1][0] < last_key and stored.entries(sealed[-1][0] + b"\0", last_key, 0):
        covered = stored.entries(record_key(record.first_seq), record_key(seq_of(sealed[-1][0])), sys.maxsize)
        record = Record.decode(*(memoryview(value) for _, value in covered))
    return _with_attribution(stored, record, b"".join(unseal(value) for _, value in sealed))


def _between(record: Record, from_seq: int, to_seq: int) -> Events:
    """A record's events from `from_seq` to `to_seq` inclusive. A whole record is not copied again."""
    events, seqs = record.events, record.events.rows["seq"]
    if from_seq <= record.first_seq and record.next_seq - 1 <= to_seq:
        return Events(events.rows.view(EventArray), events.listings, events.attribution)
    return events.where((seqs >= from_seq) & (seqs <= to_seq))


def _last_number_in(record: Record | None, session: int) -> int:
    rows = NO_EVENTS.rows if record is None else record.events.rows
    return int(rows["number"][rows["session"] == session].max(initial=0))


def _continues_at(stored: Entries, seq: int) -> bool:
    """True if a segment has a record or a checksum at or after `seq`. A lost write can leave only the checksum."""
    return any(stored.entries(key(seq), key(SEQ_MAX), 0) for key in (record_key, checksums_key))


def _of_record(stored: Entries, key: Callable[[int], bytes], record: Record) -> list[Entry]:
    """The entries of one kind that belong to a record's seqs."""
    return stored.entries(key(record.first_seq), key(record.next_seq - 1), sys.maxsize)


def check_integer(name: str, value: SupportsIndex, minimum: int, maximum: int) -> int:
    """`value` as an integer within bounds. Raises ValueError."""
    try:
        number = operator.index(value)
    except TypeError:
        raise ValueError(f"{name} is {value!r}; it must be an integer") from None
    if not minimum <= number <= maximum:
        raise ValueError(f"{name} is {number}; it must be from {minimum} to {maximum}")
    return number
