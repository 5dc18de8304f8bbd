"""Commits the records of a derived log on a thread of its own, so that neither execution nor serving waits for it."""

import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from threading import RLock

from seriatim._common.closeable import Closeable
from seriatim._common.log import Log
from seriatim._core.follower import Backlog, SealedRecord
from seriatim._core.waiter import Waiter
from seriatim.journal import JournalFull
from seriatim.recorder.event_log import EventLogWriter
from seriatim.recorder.event_log.checkpoints import Entry, session_entries
from seriatim.recorder.event_log.uncommitted import UncommittedRecord, UncommittedSegment
from seriatim.recorder.event_log.writer import record_entries

DUE_BYTES = 4 << 20
"""Backlog at which a commit starts before its interval has passed. A larger flush would hold up the journal's."""
FULL_RETRY_S = 0.5
BLOCKED_AFTER_S = 1.0
"""A commit that has stopped execution and takes longer than this counts as blocked, like one on a full disk."""


class Committer(Closeable):
    """Takes records from `take_records`, and keeps them in `uncommitted` until `writer` has committed them. The log
    ends with block `index` at first. `waiter` is woken when a commit is due or has ended.
    """

    def __init__(
        self,
        writer: EventLogWriter,
        take_records: Callable[[], list[SealedRecord]],
        waiter: Waiter,
        *,
        index: int,
        log: Log,
    ) -> None:
        self._writer, self._take_records, self._waiter, self._log = writer, take_records, waiter, log
        self.backlog = Backlog(min(DUE_BYTES, writer._batch_bytes // 2), writer._batch_bytes, waiter)
        self.uncommitted = UncommittedSegment()
        self.initial_entries: list[Entry] = []
        """Further entries of the first record."""
        self.index_record: Callable[[bytes, bytes], list[Entry]] = lambda _record, _attribution: []
        """Returns further entries of each record, from its data and its attribution."""
        self.late_entries: Callable[[], list[Entry]] = list
        """Returns further entries of each commit's last record, on the commit's thread. It may `append` records."""
        self.committed_index = index
        """The last block whose record is durable."""
        self.is_disk_full = False
        self._lock = RLock()
        self._appended = 0
        """The number of uncommitted records that the writer has."""
        self._executor = ThreadPoolExecutor(1, "commit")
        self._commit: Future[None] | None = None
        self._started_at = 0.0

    @property
    def is_committing(self) -> bool:
        """True from `begin` until `finish`. The writer then belongs to the other thread."""
        return self._commit is not None

    @property
    def is_blocked(self) -> bool:
        """True if the disk is full, or so slow that it stops execution. Any thread may read this."""
        is_slow = self.is_committing and time.monotonic() > self._started_at + BLOCKED_AFTER_S
        return self.is_disk_full or (is_slow and self.backlog.is_full())

    def collect(self) -> None:
        """Extend `uncommitted` to the replica's position."""
        with self._lock:
            self._add(self._take_records())

    @contextmanager
    def collecting(self) -> Iterator[None]:
        """Like `collect`. No other thread adds records within the context."""
        with self._lock:
            self.collect()
            yield

    def _add(self, records: list[SealedRecord]) -> None:
        for record in records:
            first_seq, data, attribution = record.first_seq, record.data, record.attribution
            entries = record_entries(
                first_seq,
                data,
                record.sessions,
                record.first_events,
                record.eventless,
                commands=record.gateway_commands,
                attribution=attribution,
            )
            entries += self.initial_entries + session_entries(record.next_seq - 1, record.checkpoints)
            entries += () if record.session_index is None else record.session_index.request_entries()
            entries += self.index_record(data, attribution)
            self.initial_entries = []
            self.uncommitted.append(
                UncommittedRecord(first_seq, record.index, record.size_bytes, entries, record.session_index)
            )

    def append(self, records: list[SealedRecord]) -> None:
        """Pass all collected records to the writer, and then these. Call it while `collecting`, on the thread that the
        writer belongs to.
        """
        self._add(records)
        for record in self.uncommitted.records[self._appended :]:
            self._writer._append_entries(record.first_seq, record.entries, record.session_index)
            self._appended += 1

    def poll(self) -> bool:
        """Finish a commit that has ended, and return True if there was one. Raises `JournalFailed`."""
        if self._commit is None or not self._commit.done():
            return False
        self.finish()
        return True

    def is_due(self, interval_s: float) -> bool:
        """True if the next commit should begin."""
        elapsed_s = time.monotonic() - self._started_at
        is_due = elapsed_s >= FULL_RETRY_S if self.is_disk_full else elapsed_s >= interval_s or self.backlog.is_due()
        return is_due and not self.is_committing

    def begin(self) -> Future[None] | None:
        """Begin to commit all that was executed; None if there is nothing. No commit may be in progress."""
        with self._lock:
            self.append(self._take_records())
        if self._appended:
            self._started_at, self._commit = time.monotonic(), self._executor.submit(self._write)
            self._commit.add_done_callback(lambda _: self._waiter.wake())
        return self._commit

    def _write(self) -> None:
        if entries := self.late_entries():
            self._writer._append_entries(self.uncommitted.records[self._appended - 1].first_seq, entries)
        self._writer.commit()

    def finish(self) -> None:
        """Wait for the commit in progress. On a full disk its records stay uncommitted. Raises `JournalFailed`."""
        if self._commit is None:
            return
        error, self._commit = self._commit.exception(), None
        name, was_full, self.is_disk_full = self._writer._log_name, self.is_disk_full, isinstance(error, JournalFull)
        if error is None:
            committed, self._appended = self.uncommitted.remove(self._appended), 0
            self.committed_index = committed[-1].block
            self.backlog.release(sum(record.backlog_bytes for record in committed))
            if was_full:
                self._log.info(f"{name} space available")
        elif not self.is_disk_full:
            raise error
        elif not was_full:
            self._log.error(f"{name} full, {self._writer._service} waiting for space", error=str(error))

    def commit(self) -> None:
        """Commit all that was executed, and wait for it. Raises `JournalFull` and `JournalFailed`."""
        self.finish()
        if (commit := self.begin()) is not None:
            self.finish()
            commit.result()

    def close(self) -> None:
        """Wait for the commit in progress."""
        self._executor.shutdown()
