"""The event log's writer: buffers records in memory and writes many per LMDB commit.

The log is derived, so a record need not be durable at once. LMDB's sync stays on, so that after any crash the log ends
with a complete record and the recorder can resume there.
"""

import errno
import os
from collections.abc import Callable, Iterable
from operator import itemgetter
from pathlib import Path
from threading import Lock

import lmdb
import numpy as np

from seriatim._aliases import with_member_aliases
from seriatim._common.atomic_files import sync_folder
from seriatim._common.closeable import Closeable
from seriatim._core.session_index import IndexWriter, RecordIndex
from seriatim.engine import EVENT
from seriatim.journal.errors import (
    EventLogDamaged,
    EventLogMismatch,
    JournalError,
    JournalFailed,
    JournalFull,
    JournalReadOnly,
)
from seriatim.journal.format.layout import check_utf8_path, segment_path
from seriatim.journal.storage.environment import is_in_place
from seriatim.journal.storage.lock import WriterLock
from seriatim.journal.storage.preallocation import discard, make_segment_file
from seriatim.journal.system.disk_space import NO_SPACE
from seriatim.journal.system.permissions import make_folder
from seriatim.journal.system.write_back import write_back
from seriatim.recorder.event_log.entries import SegmentFile
from seriatim.recorder.event_log.layout import (
    COMMAND,
    FORMAT,
    SEQ,
    attribution_key,
    commands_key,
    describe,
    event_key,
    eventless_key,
    format_of,
    read_meta,
    record_key,
    segments,
    session_key,
    start_markers,
    write_meta,
)
from seriatim.recorder.event_log.ownership import check_ownership, take_ownership
from seriatim.recorder.event_log.quarantine import set_aside
from seriatim.recorder.event_log.session_commands import seal

SEGMENT_BYTES = 256 << 20
SEGMENT_BYTES_MIN = 256 << 10
BATCH_BYTES = 32 << 20
"""Pending bytes at which a commit is due."""
SPACE_FACTOR = 2
"""Segment space needed per byte of a batch, because pages are not completely filled."""
CHECKPOINT_FACTOR = 8
"""A segment is at least this many times the size of its initial checkpoints, so that they do not crowd out records."""
COMMIT_ATTEMPTS = 3
"""Commit attempts on EIO, which LMDB also reports for a disk that was only briefly full. A real disk fault persists."""
_READ_ONLY = (errno.EROFS, errno.EACCES, errno.EPERM)


@with_member_aliases
class EventLogWriter(Closeable):
    """Appends records to an event log. Creates the directory if needed, and sets aside a log in another release's
    format.

    `row` is the dtype of the rows. Other kinds of log share the format, so `what` is the log's name in messages, and
    `who` its writer's. `can_remake` states that the journal still has all blocks needed for a rebuild.

    One writer at a time; not thread-safe. Raises `JournalLocked`, `JournalReadOnly`, `EventLogMismatch`, `JournalFull`.
    """

    def __init__(
        self,
        folder: Path,
        *,
        cluster_id: bytes,
        segment_bytes: int = SEGMENT_BYTES,
        row: np.dtype = EVENT,
        who: str = "recorder",
        what: str = "event log",
        can_remake: bool = True,
    ) -> None:
        if segment_bytes < SEGMENT_BYTES_MIN:
            raise ValueError(f"segment_bytes is {segment_bytes}; it must be at least {SEGMENT_BYTES_MIN}")
        self.folder = Path(folder)
        check_utf8_path(self.folder)
        self._segment_bytes = segment_bytes
        self._batch_bytes = min(BATCH_BYTES, segment_bytes // SPACE_FACTOR)
        self._service = who
        self._log_name = what
        self._identity = cluster_id, row
        self._segment: SegmentFile | None = None
        self._open_file: tuple[Path, tuple[int, int]] | None = None
        self._pending: list[tuple[int, list[tuple[bytes, bytes]]]] = []
        self._pending_indexes: list[RecordIndex] = []
        self._index_writer = IndexWriter()
        self._meta_lock = Lock()
        self.pending_bytes = 0
        self.segment_checkpoints: Callable[[], list[tuple[bytes, bytes]]] = list
        """Returns the entries that every segment gets with its first commit, as of the last record appended. It may
        append records first.
        """
        self._checkpoints: list[tuple[bytes, bytes]] = []
        """The entries of `segment_checkpoints` that await the next commit."""
        try:
            self._open(cluster_id, row, can_remake)
        except OSError as error:
            raise _journal_error(error, self.folder, what) from error

    def _open(self, cluster_id: bytes, row: np.dtype, can_remake: bool) -> None:
        make_folder(self.folder)
        check_ownership(self.folder, cluster_id, row)  # first, so as not to leave a lock file in a foreign directory
        self._lock = WriterLock(self.folder)
        try:
            self.emptied = take_ownership(self.folder, cluster_id, row, can_remake=can_remake)
            """True if a log in another release's format was set aside."""
            self._format = format_of(read_meta(self.folder))
        except BaseException:
            self._lock.close()
            raise

    def truncate(self, first_seq: int) -> None:
        """Delete the segments that begin at or after `first_seq`."""
        self._close_segment()
        self._open_file = None
        for first in reversed(segments(self.folder)):
            if first >= first_seq:
                discard(segment_path(self.folder, first))

    def set_aside(self, first_seq: int) -> Path | None:
        """Close the current segment, then call `quarantine.set_aside`."""
        self._close_segment()
        self._open_file = None
        return set_aside(self.folder, first_seq)

    @property
    def wants_commit(self) -> bool:
        """True if enough records are pending for a commit to be due."""
        return self.pending_bytes >= self._batch_bytes

    def append(
        self,
        first_seq: int,
        record: bytes,
        sessions: Iterable[tuple[int, int]],
        told: Iterable[tuple[int, int]] = (),
        answered: Iterable[tuple[int, int, int]] = (),
        *,
        kept: bytes = b"",
        attribution: bytes = b"",
        checkpoints: Iterable[tuple[bytes, bytes]] = (),
    ) -> None:
        """Buffer the next record; `commit` writes it. The other arguments are its index entries:

        - `sessions`: each session and its first command number in the record
        - `told`: each session and its first event number in the record
        - `answered`: seq, session and number of the commands that no event refers to
        - `kept`: the commands that carry gateway fields
        - `attribution`: the events' users, session names and client order ids
        - `checkpoints`: the keys and values of checkpoints as of this record or the previous one
        """
        entries = record_entries(first_seq, record, sessions, told, answered, commands=kept, attribution=attribution)
        self._append_entries(first_seq, [(bytes(key), bytes(value)) for key, value in (*entries, *checkpoints)])

    def _append_entries(
        self, first_seq: int, entries: list[tuple[bytes, bytes]], index: RecordIndex | None = None
    ) -> None:
        self._pending.append((first_seq, entries))
        self.pending_bytes += sum(map(len, map(itemgetter(1), entries)))
        if index is not None:
            self._pending_indexes.append(index)
            self.pending_bytes += index.size_bytes

    def commit(self) -> None:
        """Write the pending records in one transaction.

        Raises `JournalFull` if there is no space: the records stay pending, so try again. Raises `JournalFailed` for
        any other disk error, and `EventLogDamaged`.
        """
        if self._pending:
            self._commit(attempts_left=COMMIT_ATTEMPTS)
            self._pending.clear()
            self._pending_indexes.clear()
            self._checkpoints = []
            self.pending_bytes = 0

    def _commit(self, attempts_left: int) -> None:
        try:
            self.enter()
            try:
                self._write()
            except lmdb.MapFullError:
                self._start_segment()
                self._write()
        except (lmdb.Error, OSError) as error:
            self._close_segment()
            code = error.code if isinstance(error, lmdb.Error) else error.errno
            if code in NO_SPACE:
                raise JournalFull(f"no space for the {self._log_name} in {self.folder}: {error}") from error
            if isinstance(error, lmdb.CorruptedError | lmdb.PageNotFoundError):
                raise EventLogDamaged(f"the {self._log_name} in {self.folder} is damaged: {error}") from error
            if code != errno.EIO or attempts_left == 1:
                raise JournalFailed(f"the {self._log_name} in {self.folder} cannot be written: {error}") from error
            self._commit(attempts_left - 1)

    @property
    def _needed_bytes(self) -> int:
        """Segment space needed for the pending records."""
        return SPACE_FACTOR * (self.pending_bytes + self._checkpoint_bytes) + SEGMENT_BYTES_MIN

    @property
    def _checkpoint_bytes(self) -> int:
        return sum(len(key) + len(value) for key, value in self._checkpoints)

    def check_location(self) -> None:
        """Raise `EventLogDamaged` if the directory or the current segment was moved, deleted or replaced, so that
        readers would not find new records.
        """
        if self._open_file is None:
            return
        path, key = self._open_file
        if not is_in_place(path, key):
            raise EventLogDamaged(
                f"{path} was moved, deleted or replaced while the {self._service} was writing to it; restore it if you "
                f"can, then restart the {self._service}, which rebuilds what is missing"
            )

    def _write(self) -> None:
        assert self._segment is not None
        entries = [entry for _, entries in self._pending for entry in entries] + self._checkpoints
        if self._pending_indexes and self._format < FORMAT:
            with self._meta_lock:
                write_meta(self.folder, *self._identity, FORMAT)
                self._format = FORMAT
        self._segment.commit(entries + self._index_writer.append(self._pending_indexes), self._needed_bytes)

    def enter(self) -> None:
        """Open the last segment for writing, so `check_location` detects a move. Raises `JournalError`, OSError."""
        if self._segment is not None:
            return
        first_seqs = segments(self.folder)
        if first_seqs:
            path = segment_path(self.folder, first_seqs[-1])
            write_back(path)  # the last commit, by this or an earlier writer, may have ended on a failed flush
            sync_folder(self.folder)
            self._open_segment(path)
        elif self._pending:
            for path in start_markers(self.folder):
                path.unlink()  # it describes a log that no longer exists
            self._start_segment()

    def _open_segment(self, path: Path) -> None:
        with SegmentFile(path) as file, file.reading() as stored:
            stored.check_allocation()
        self._segment, self._index_writer = SegmentFile(path), IndexWriter()
        self._open_file = path, self._segment.environment.key

    def _continue_at(self, seq: int) -> None:
        """Begin an empty segment at `seq`. It supersedes what the previous segment holds from there on."""
        self._close_segment()
        make_segment_file(segment_path(self.folder, seq), self._segment_bytes, _extend_sparse)

    def _restore_meta(self) -> None:
        """Rewrite `log.json` if it is damaged. Any thread may call this."""
        with self._meta_lock:
            if read_meta(self.folder) != describe(*self._identity, self._format):
                write_meta(self.folder, *self._identity, self._format)

    def _start_segment(self) -> None:
        """Start a segment at the first pending record, large enough for all of them."""
        self._close_segment()
        path = segment_path(self.folder, self._pending[0][0])
        self._checkpoints = self.segment_checkpoints()
        size_bytes = max(self._segment_bytes, self._needed_bytes, CHECKPOINT_FACTOR * self._checkpoint_bytes)
        make_segment_file(path, size_bytes, _extend_sparse)
        self._open_segment(path)

    def _close_segment(self) -> None:
        if self._segment is not None:
            self._segment.close()
            self._segment = None

    def close(self) -> None:
        """Close without writing pending records: `commit` first."""
        self._close_segment()
        self._lock.close()


def record_entries(
    first_seq: int,
    record: bytes,
    sessions: Iterable[tuple[int, int]],
    first_events: Iterable[tuple[int, int]],
    eventless: Iterable[tuple[int, int, int]],
    *,
    commands: bytes,
    attribution: bytes,
) -> list[tuple[bytes, bytes]]:
    """The keys and values of a record and its indexes. See `EventLogWriter.append`."""
    location = SEQ.pack(first_seq)
    entries = [(record_key(first_seq), record)]
    entries += [(session_key(session, number), location) for session, number in sessions]
    entries += [(event_key(session, event), location) for session, event in first_events]
    entries += [(eventless_key(seq), COMMAND.pack(*command)) for seq, *command in eventless]
    if commands:
        entries.append((commands_key(first_seq), seal(commands)))
    if attribution:
        entries.append((attribution_key(first_seq), seal(attribution)))
    return entries


def _extend_sparse(path: Path, _start: int, end: int) -> None:
    """Extend the file sparsely: LMDB's map is as large as the file, which takes no disk space until it is written."""
    os.truncate(path, end)


def _journal_error(error: OSError, folder: Path, log_name: str) -> JournalError:
    if error.errno in NO_SPACE:
        return JournalFull(f"no space to open the {log_name} in {folder}: {error.strerror}")
    if error.errno in _READ_ONLY:
        return JournalReadOnly(f"cannot write to {folder}: {error.strerror}")
    if error.errno in (errno.ENOTDIR, errno.EEXIST):
        return EventLogMismatch(f"{folder} is not a directory; specify a new one for the {log_name}")
    return JournalFailed(f"cannot open the {log_name} in {folder}: {error.strerror}")
