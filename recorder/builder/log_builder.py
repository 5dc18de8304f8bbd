"""Base class of the services that follow a journal and write a derived log: it recovers the log, catches up and tails.

It is off the order path: it reads only committed blocks, may lag, and its whole output can be rebuilt from the journal.
The caller's thread recovers, serves requests and supervises. Other threads execute blocks, commit and write snapshots.
"""

import select
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import Any, ClassVar, Generic, Protocol, Self

import numpy as np

from seriatim._aliases import with_member_aliases
from seriatim._common.log import Log
from seriatim._core.follower import Capture, SealedRecord
from seriatim._core.node import READER_SEQ_TYPE_ID
from seriatim.aeron import Aeron, Counter
from seriatim.engine import EVENT
from seriatim.errors import PositionGone, RecorderFailed
from seriatim.journal import HistoryTruncated, JournalFull, JournalReader
from seriatim.journal.errors import EventLogDamaged, EventLogMismatch
from seriatim.journal.format.layout import scan
from seriatim.journal.format.run import Run
from seriatim.journal.storage.bounds import journal_end, journal_start
from seriatim.journal.storage.claims import reader_claim
from seriatim.journal.storage.lock import is_end_known, is_locked
from seriatim.journal.storage.sync_marker import is_in_sync
from seriatim.journal.system.inotify import DirectoryWatch
from seriatim.recorder.builder.committer import FULL_RETRY_S, Committer
from seriatim.recorder.builder.damage_watch import DamageWatch, RebuildDue, first_rebuildable_seq
from seriatim.recorder.builder.divergence import first_lost_record
from seriatim.recorder.builder.journal_follower import JournalFollower
from seriatim.recorder.builder.live_node import LiveNode
from seriatim.recorder.builder.snapshot_schedule import SnapshotSchedule
from seriatim.recorder.event_log import EventLogWriter, SegmentEnd, examine
from seriatim.recorder.event_log.examination import examine_segments
from seriatim.recorder.event_log.layout import SEQ_MAX, read_start, segments
from seriatim.recorder.event_log.segment_file import record_header
from seriatim.recorder.truncation.holds import Hold
from seriatim.recorder.truncation.log_retention import LogRetention, LogSettings
from seriatim.sequencer.replica import Replica, State
from seriatim.sequencer.service.driver_link import DriverLink, S
from seriatim.sequencer.service.lag import Lag

COMMIT_INTERVAL_S = 1.0
"""Records are committed when enough are pending, or after this interval. Each commit competes with the journal for the
disk, and live data is served from memory.
"""
HOUSEKEEPING_INTERVAL_S = 0.1
STATUS_INTERVAL_S = 10.0
RECOVERY_TIMEOUT_S = 20.0
"""Time to wait for a node to recover after a crash. Without its recovery, part of the log might be rebuilt
needlessly.
"""
IDLE_MIN_S, IDLE_MAX_S = 0.001, 0.05
"""Range of the backoff while something is awaited that wakes nobody, such as the end of back pressure."""
PARK_S = 0.25
"""The longest wait otherwise. Requests end it."""

OnProgress = Callable[[int], None]
Stopped = Callable[[], bool]


class BuilderConfig(LogSettings, Protocol):
    """The settings that a `LogBuilder` needs."""

    @property
    def journal(self) -> Path: ...
    @property
    def key(self) -> bytes: ...
    @property
    def snapshot_every(self) -> int: ...


@with_member_aliases
class LogBuilder(ABC, Generic[S]):
    """Follows a journal and writes a log derived from it. A context manager: entering recovers the log, `run` continues
    it, and leaving closes it.

    `on_progress(seq)` is called a few times a second until the service has caught up.

    If a cluster member's journal ends before the log does, entering waits for the missing blocks. It raises
    RecorderFailed if `stopped()` becomes true meanwhile.

    Raises the journal's errors, `JournalLocked` and `EventLogMismatch` for the log, and PositionGone if the journal was
    truncated too far. After `EventLogDamaged`, the next start rebuilds the log.
    """

    service_name: ClassVar[str]
    """The service's name in log messages."""
    log_name: ClassVar[str]
    """The derived log's name in log messages."""
    row: ClassVar[np.dtype] = EVENT
    """The dtype of the records' rows."""
    commit_interval_s: ClassVar[float] = COMMIT_INTERVAL_S
    """The longest time between two commits."""
    read_pause_s: ClassVar[float] = 0.0
    """Pause after reading a journal whose writer has no ring, so that blocks accumulate."""

    def __init__(
        self, config: BuilderConfig, *, on_progress: OnProgress | None = None, stopped: Stopped | None = None
    ) -> None:
        self._settings = config
        self._stopped = stopped
        self.log = Log(f"seriatim.{self.service_name}")
        self._is_stale = False
        """True if the journal may lag the cluster: its member is down, behind or without a leader."""
        self._on_progress = on_progress
        self._stack = ExitStack()
        self._retention: LogRetention | None = None
        self._housekeeping_at = self._progress_reported_at = self._status_logged_at = 0.0
        self._is_open = self._is_running = False
        self._end_seq = self._replayed_bytes = 0
        self._stop_descriptor = -1
        """If not -1, `run` checks its stop condition as soon as this is readable."""
        self._start_seq: int | None = None
        self._lasting_damage: set[int] = set()
        """The first seq of each damaged part that cannot be rebuilt."""

    def start(self) -> None:
        """Recover the log: check it, replay the blocks that it covers, and set aside what is damaged or diverges from
        the journal. Changes nothing if the journal is incomplete, because the log may be the last trace of the lost
        blocks.
        """
        config = self._settings
        try:
            self._reader = self._stack.enter_context(JournalReader(config.journal))
            self._reader.check_complete()
            cluster_id = self._reader.meta.cluster_id
            self._is_member_journal = self._reader.meta.is_member
            self._writer = self._stack.enter_context(
                EventLogWriter(
                    config.log,
                    cluster_id=cluster_id,
                    segment_bytes=config.segment_bytes,
                    row=self.row,
                    who=self.service_name,
                    what=self.log_name,
                    can_remake=journal_start(config.journal) == 1,
                )
            )
            self._claim = self._stack.enter_context(
                reader_claim(config.journal, self.service_name, config.log, self.log)
            )
            if self._writer.emptied:
                self.log.warning(
                    f"{self.log_name} of another release, rebuilt; the old one is set aside", log=str(config.log)
                )
            self._end_seq = journal_end(config.journal)
            while not self._restore_and_replay():
                self._replica.close()
            self._damage_watch = self._stack.enter_context(DamageWatch(self._writer, self._snapshot_seq))
            self._writer.enter()
            self.live = self._stack.enter_context(closing(LiveNode(config.aeron_dir, cluster_id)))
            self._journal_watch = self._stack.enter_context(DirectoryWatch(config.journal))
            schedule = SnapshotSchedule(
                self._snapshot_folder, config.snapshot_every, cluster_id, self._snapshot_seq, self.log
            )
            self.snapshots = self._stack.enter_context(schedule)
            if not config.retention.keeps_all:
                retention = LogRetention(config, self.log_name, (cluster_id, self.row), self._holds, self.log)
                self._retention = self._stack.enter_context(retention)
            self._check_member()
            self._begin_following()
            with self._locating_damage():
                self._begin_serving(cluster_id)
        except BaseException:
            self._stack.close()
            raise
        self._is_open = True
        self.log.info(f"{self.service_name} started", journal=str(config.journal), log=str(config.log), seq=self._seq)

    def _begin_following(self) -> None:
        link = DriverLink(self._settings.aeron_dir, self.service_name, self._open_service)
        self._start_seq, self._link = self._seq, link
        self._follower = JournalFollower(self._reader, self._replica, link.waiter.wake)
        committer = Committer(self._writer, self._take_records, link.waiter, index=self._follower.index, log=self.log)
        self._committer = self._stack.enter_context(committer)
        self._stack.enter_context(link)

    def _request_back_pressure(self, aeron: Aeron, stack: ExitStack, set_counter: Callable[[int], None]) -> None:
        """Show the node this service's progress until `stack` closes. `set_counter` is that of its follower."""
        counter = self._add_reader_counter(aeron)
        stack.callback(lambda _: set_counter(0), counter)  # keeps the counter alive until then
        set_counter(counter.address)

    def _add_reader_counter(self, aeron: Aeron) -> Counter:
        return aeron.add_counter(READER_SEQ_TYPE_ID, "reader seq", self._reader.meta.cluster_id)

    @property
    @abstractmethod
    def _snapshot_folder(self) -> Path:
        """The directory of this service's snapshots."""

    @abstractmethod
    def _begin(self, last_index: int | None) -> Replica:
        """A replica from the newest snapshot at or before block `last_index`, or an empty one. Positions the reader at
        the next block. Raises `HistoryTruncated`.
        """

    @abstractmethod
    def _execute(self, run: Run) -> None:
        """Execute blocks that the log already covers."""

    @abstractmethod
    def _take_records(self) -> list[SealedRecord]:
        """The records since the last call, up to the replica's position."""

    @abstractmethod
    def _open_service(self, aeron: Aeron, stack: ExitStack) -> S:
        """Open the service's endpoints on a media driver."""

    @abstractmethod
    def _until_due_s(self, backoff_s: float) -> float:
        """The time until `_serve` has work for which nothing wakes it; `backoff_s` if that is unknown."""

    @abstractmethod
    def _begin_serving(self, cluster_id: bytes) -> None:
        """Give the follower this service's output, once the log is recovered."""

    @abstractmethod
    def _serve(self) -> bool:
        """Serve clients for one duty cycle. Return True if any work was done."""

    @abstractmethod
    def _publish(self, lag: Lag) -> dict[str, Any]:
        """Update the counters. Return extra fields for the periodic status log line."""

    def _holds(self) -> list[Hold]:
        """This service's own holds on the log's truncation, in addition to readers' claims."""
        return []

    @property
    def state(self) -> State:
        """The state of the service's own replica."""
        return self._replica.state

    @property
    def recorded(self) -> int:
        """Commands recorded since the service started."""
        return 0 if self._start_seq is None else self._seq - self._start_seq

    @property
    def is_serving(self) -> bool:
        """True while it is attached to a media driver."""
        return self._is_open and self._link.service is not None

    @property
    def _seq(self) -> int:
        return self._replica.release().state().seq

    @property
    def _caught_up(self) -> bool:
        return self._follower.is_caught_up

    @property
    def lag(self) -> Lag:
        """The lag behind the end of the journal."""
        state = self._replica.release().state()
        behind_seq = 0 if self._caught_up else max(0, max(self.live.persisted_seq or 0, self._end_seq) - state.seq)
        return Lag(state.seq, behind_seq, max(0, time.time_ns() - state.time_ns) if behind_seq else 0)

    def _restore_and_replay(self) -> bool:
        """Restore a replica and replay up to the end of the log. Return False if that must be repeated, because part of
        the log was set aside or a node has just recovered.
        """
        for end in filter(lambda end: end.index, self._restore_within_log()):
            self._replay_through(end.index)
            if self._is_member_journal and not self._precedes_generation(end):
                self._await_member(end.index)
            if self._reader.next_index <= end.index:
                if self._await_node_recovery():
                    return False
                self._set_aside_diverged(end.first_seq, "it extends beyond the journal")
                return False
            if (end.next_seq, end.state_hash) != (self._seq + 1, self._replica.state.state_hash):
                self._set_aside_diverged(end.first_seq, f"its state after block {end.index} differs from the journal's")
                return False
        return True

    def _replay_through(self, index: int) -> None:
        with self._explaining_truncation():
            while (run := self._reader.run(index)) is not None:
                self._execute(run)
                self._replayed_bytes += len(run.data)
                self._report_progress(run.end.next_seq - 1)

    @contextmanager
    def _explaining_truncation(self) -> Iterator[None]:
        try:
            yield
        except HistoryTruncated as error:
            if not self._is_member_journal:
                raise
            raise HistoryTruncated(
                f"{error}, as after its member has caught up from a snapshot. Start the {self.service_name} "
                f"again with the same options: it continues from a snapshot, and sets aside its {self.log_name} if "
                "that ends earlier",
                error.first_index,
            ) from error

    def _precedes_generation(self, end: SegmentEnd) -> bool:
        """True if a segment ends before the replica's generation began, so that the member will never reach its end."""
        last = record_header(self._settings.log, end.first_seq)
        return last is not None and last.epoch < self._replica.state.generation

    def _await_member(self, index: int) -> None:
        """Replay through block `index` as the member's journal grows. A power cut can make a member forget that its
        last blocks were committed. The cluster never loses them, so there is no timeout.
        """
        if self._reader.next_index <= index:
            self.log.info(
                f"the {self.log_name} is ahead of the journal; waiting for the member to catch up",
                journal_index=self._reader.next_index - 1,
                log_index=index,
            )
        while self._reader.next_index <= index:
            if self._stopped is not None and self._stopped():
                raise RecorderFailed(
                    f"stopped while the {self.log_name} was ahead of the journal in {self._settings.journal}; it is "
                    "unchanged. Start the member, and a majority of its cluster"
                )
            time.sleep(IDLE_MAX_S)
            self._replay_through(index)

    def _await_node_recovery(self) -> bool:
        """Wait for a node's recovery, because after a power cut the journal's last block may be unreachable until then.
        Return True if the node has recovered, and the journal should be read again.
        """
        folder = self._settings.journal
        if is_end_known(folder):
            return False
        self.log.info("waiting for the node, which may recover one more block at startup", journal=str(folder))
        deadline = time.monotonic() + RECOVERY_TIMEOUT_S
        while time.monotonic() < deadline:
            if is_end_known(folder):
                return True
            time.sleep(IDLE_MAX_S)
        return False

    def _restore_within_log(self) -> list[SegmentEnd]:
        """Restore the newest snapshot within the log, and return the valid segments from there on. They include
        the segment with the snapshot's seq, so a non-empty log always has a hash to compare.
        """
        folder, is_untruncated = self._settings.log, self._reader.first_index == 1
        first_seqs = segments(folder)
        if first_seqs and first_seqs[0] > read_start(folder) and is_untruncated:
            self._quarantine(0, "damaged", "its beginning is missing")
            first_seqs = []
        last_index = None
        while True:
            self._replica = (
                self._restore_or_raise(last_index, first_seqs) if first_seqs else self._restore_for_new_log()
            )
            state = self._replica.state
            self._snapshot_seq = state.seq
            ends = self._valid_segments(state.seq)
            if first_seqs and not (first_seqs := segments(folder)):
                self._replica.close()
                continue
            log_end_seq = max((end.next_seq or end.first_seq for end in ends), default=0) - 1
            if not (state.index and first_seqs) or log_end_seq >= state.seq:
                return ends
            last_index = state.index - 1
            self._replica.close()

    def _valid_segments(self, seq: int) -> list[SegmentEnd]:
        """The segments from `seq` on, or from the end of damage that cannot be rebuilt. Sets other damage aside."""
        while (ends := examine(self._settings.log, from_seq=seq, row_bytes=self.row.itemsize)) and ends[-1].problem:
            damaged = ends.pop()
            first_seq, rebuild_seq, end_seq = self._assess(damaged)
            if rebuild_seq < end_seq:
                self._set_aside_damaged(damaged, first_seq, rebuild_seq)
            if rebuild_seq > first_seq:
                seq = min(rebuild_seq, end_seq)
            elif ends:
                break
        return ends

    def _restore_for_new_log(self) -> Replica:
        """Start as early as the journal allows: at block 1, or else at the oldest snapshot that loads."""
        snapshots = scan(self._snapshot_folder).snapshots if self._reader.first_index > 1 else []
        for index in snapshots[:-1]:
            with suppress(HistoryTruncated):
                return self._begin(index)
        return self._restore_or_raise(max(snapshots, default=0), [])

    def _restore_or_raise(self, last_index: int | None, first_seqs: list[int]) -> Replica:
        try:
            return self._begin(last_index)
        except HistoryTruncated as error:
            advice = ", leaving a gap. Specify a new directory to continue in; this log can still be read"
            reason = (
                f"the {self.log_name} in {self._settings.log} ends before that{advice}"
                if first_seqs
                else f"a {self.service_name} needs it"
            )
            raise PositionGone(f"{error}; {reason}", 0) from error

    def _set_aside_diverged(self, segment: int, problem: str) -> None:
        """Set the log aside from where it diverges from the journal, which is in or before `segment`. Raises
        `EventLogMismatch` if the journal cannot be replayed from there.
        """
        folder, journal_seq = self._settings.log, journal_start(self._settings.journal)
        lost = first_lost_record(folder, self._reader, segment)
        first_seq = segment if lost is None else lost.first_seq
        if journal_seq > 1 and not self._can_replay_from(first_seq):
            raise EventLogMismatch(
                f"the {self.log_name} in {folder} has diverged from the journal, as after a restore ({problem}). "
                f"The journal and its snapshots begin too late to rebuild the log from seq {first_seq}: specify a new "
                "directory to continue in; this log can still be read"
            )
        self._quarantine(first_seq, "of another history", problem)

    def _can_replay_from(self, seq: int) -> bool:
        """True if the journal can be replayed from `seq`. A partial rebuild also needs a snapshot before `seq`."""
        try:
            self._reader.seek_seq(seq)
            if seq > segments(self._settings.log)[0]:
                with self._begin(self._reader.next_index - 1):
                    pass
        except HistoryTruncated:
            return False
        return True

    def _assess(self, damaged: SegmentEnd) -> tuple[int, int, int]:
        """The first seq of a damaged segment or a gap, the seq from which it can be rebuilt, and its exclusive end.
        Logs the part that cannot be rebuilt. Raises `EventLogDamaged` if the log cannot even be continued.
        """
        config, first_seq = self._settings, damaged.next_seq or damaged.first_seq
        end_seq = next((seq for seq in segments(config.log) if seq > first_seq), SEQ_MAX)
        seq = first_rebuildable_seq(config.journal, self._snapshot_folder, config.key, type(self._replica), self.log)
        if seq is None and end_seq == SEQ_MAX:
            raise EventLogDamaged(
                f"the {self.log_name} in {config.log} is damaged from seq {first_seq} on ({damaged.problem}), and "
                "there is no snapshot from which the truncated journal can rebuild it: restore that segment from a "
                "backup, or specify a new directory to continue in"
            )
        rebuild_seq = max(first_seq, seq or end_seq)
        if rebuild_seq > first_seq and first_seq not in self._lasting_damage:
            self._lasting_damage.add(first_seq)
            self.log.error(
                f"damage in the {self.log_name} is kept, because the journal and its snapshots begin too late to "
                "rebuild it: restore that segment from a backup",
                from_seq=first_seq,
                to_seq=min(rebuild_seq, end_seq) - 1,
                problem=damaged.problem,
            )
        return first_seq, rebuild_seq, end_seq

    def _set_aside_damaged(self, damaged: SegmentEnd, first_seq: int, rebuild_seq: int) -> None:
        """Make the log end before `rebuild_seq`. A damaged segment that begins earlier stays, for its older records."""
        problem = damaged.problem or ""
        if rebuild_seq == first_seq:
            self._quarantine(damaged.first_seq, "damaged", problem)
        else:
            self._writer._continue_at(rebuild_seq)
            self._quarantine(rebuild_seq, "damaged", problem, keeps_segment=True)

    def _repair(self, ends: Iterable[SegmentEnd]) -> None:
        """Set aside the first damage that can be rebuilt, and raise `RebuildDue`. Return if there is none."""
        for damaged in (end for end in ends if end.problem):
            first_seq, rebuild_seq, end_seq = self._assess(damaged)
            if rebuild_seq < end_seq:
                if self._retention is not None:
                    self._retention.close()
                self._committer.close()
                self._set_aside_damaged(damaged, first_seq, rebuild_seq)
                raise RebuildDue(
                    f"the {self.log_name} in {self._settings.log} was damaged: restart the {self.service_name}, "
                    f"which rebuilds it from seq {rebuild_seq} on"
                )

    @contextmanager
    def _locating_damage(self) -> Iterator[None]:
        """Find and set aside the damage that has stopped this service. It is most likely in the last segment."""
        try:
            yield
        except RebuildDue:
            raise
        except EventLogDamaged:
            self._writer.check_location()  # a reader may notice a move first, but this error names the cause
            if self._retention is not None:
                self._retention.close()
            first_seqs = segments(folder) if (folder := self._settings.log).is_dir() else []
            for part in first_seqs[-1:], first_seqs:
                self._repair(examine_segments(folder, part, self.row.itemsize))
            raise

    def _finish_examination(self, stopped: Stopped) -> None:
        """Wait for the examination of the older segments. Raises as `_repair`."""
        while self._damage_watch.is_examining and not stopped():
            time.sleep(IDLE_MAX_S)
            self._repair(self._damage_watch.poll())

    def _quarantine(self, first_seq: int, condition: str, problem: str, *, keeps_segment: bool = False) -> None:
        """Set the log aside from `first_seq` on, to be rebuilt. Nothing is deleted: these records may be the last trace
        of blocks lost in a restore. With `keeps_segment`, the empty segment that begins there stays.
        """
        if (quarantine := self._writer.set_aside(first_seq + keeps_segment)) is not None:
            self.log.warning(
                f"part of the {self.log_name} set aside: the journal may not have it", folder=str(quarantine)
            )
        self.log.warning(
            f"{self.log_name} {condition}, rebuilt from the journal", from_seq=max(first_seq, 1), problem=problem
        )

    def truncate_log(self) -> None:
        """Apply the retention policy now, before closing. `run` does so periodically."""
        if self._retention is not None:
            self._damage_watch.close()
            self._retention.truncate()

    def run(self, stopped: Callable[[], bool]) -> None:
        """Record and serve until `stopped()` returns True."""
        self._check_open()
        backoff_s, self._is_running = IDLE_MIN_S, True
        try:
            while not stopped():
                backoff_s = IDLE_MIN_S if self.do_work() or self._idle(backoff_s) else min(2 * backoff_s, IDLE_MAX_S)
        finally:
            self._is_running = False
            self._stop_following()

    def _stop_following(self) -> None:
        self._follower.leave_ring()

    def _wake(self) -> None:
        """Make `run` check its stop condition now. Any thread may call this."""
        if self._is_open:
            self._link.waiter.wake()

    @property
    def _reads_journal(self) -> bool:
        """True if this thread must read the next blocks from the journal."""
        return not (self._follower.is_on_ring or self._follower.agent.is_full())

    @property
    def _commit_due_s(self) -> float:
        """The present time between commits."""
        return self.commit_interval_s

    def _idle(self, backoff_s: float) -> bool:
        """Wait for work. Return True if the journal was written to, although its new block may not be visible yet."""
        timeout_s = min(HOUSEKEEPING_INTERVAL_S if self._is_stale else PARK_S, self._until_due_s(backoff_s))
        waiter, reads_journal, descriptors = self._link.waiter, self._reads_journal, select.poll()
        if self._link.service is None:
            timeout_s = min(timeout_s, self._link.until_check_s)
        waiter.arm(max(min(timeout_s, backoff_s if reads_journal else self._commit_due_s), IDLE_MIN_S))
        for descriptor in waiter.fileno(), self._stop_descriptor, self._journal_watch.fileno() if reads_journal else -1:
            if descriptor >= 0:
                descriptors.register(descriptor, select.POLLIN)
        descriptors.poll()
        waiter.clear()
        return reads_journal and self._journal_watch.wait(0)

    def catch_up(self, stopped: Callable[[], bool] = lambda: False) -> None:
        """Record until the end of the journal is reached and committed."""
        started_at, recorded_before, is_done = time.monotonic(), self.recorded, False
        while not is_done:
            if stopped():
                return
            if not self.do_work() and not self._caught_up:
                self._link.waiter.wait(IDLE_MAX_S)  # for a commit
            is_done = self._caught_up and self._try_to_commit()
        self._on_progress = None
        elapsed_s, recorded = time.monotonic() - started_at, self.recorded - recorded_before
        self.log.info(
            f"{self.service_name} caught up",
            seq=self._seq,
            recorded=recorded,
            commands_per_second=round(recorded / elapsed_s),
        )

    def _check_open(self) -> None:
        if not self._is_open:
            raise RecorderFailed(f"the {self.service_name} is not open; call start(), or use it in a `with` block")

    def do_work(self) -> bool:
        """Run one duty cycle of recording and serving. Return True if any work was done."""
        self._check_open()
        try:
            return self._duty_cycle()
        except EventLogDamaged:
            with self._locating_damage():
                raise
        except FileNotFoundError as error:
            missing = next(
                (folder for folder in (self._settings.journal, self._settings.log) if not folder.is_dir()), None
            )
            if missing is None:
                raise
            raise RecorderFailed(
                f"{missing} was moved or deleted while the {self.service_name} was using it"
            ) from error

    def _duty_cycle(self) -> bool:
        committer = self._committer
        if committer.poll():
            self._on_commit()
        with self._explaining_truncation():
            recorded = self._record_blocks()
        served = self._serve()
        if (now := time.monotonic()) - self._housekeeping_at >= HOUSEKEEPING_INTERVAL_S:
            self._housekeeping_at = now
            self._housekeeping(now)
        self.snapshots.block_bytes = self._replayed_bytes + committer.backlog.block_bytes
        if not (committer.is_committing or committer.is_disk_full) and self.snapshots.is_due(self._seq):
            self.snapshots.take(self._replica, self._follower.agent, committer.begin)
        elif committer.is_due(self._commit_due_s):
            committer.begin()
        if recorded and self.read_pause_s and self._caught_up and self._reads_journal and not served:
            time.sleep(self.read_pause_s)
        return recorded or served

    def _record_blocks(self) -> bool:
        return self._follower.do_work(uses_ring=self._is_running)

    def _report_progress(self, seq: int) -> None:
        if self._on_progress and (now := time.monotonic()) - self._progress_reported_at > HOUSEKEEPING_INTERVAL_S:
            self._progress_reported_at = now
            self._on_progress(seq)

    def _try_to_commit(self) -> bool:
        """Commit all records, and wait for it. Return False after a pause if the disk is full."""
        try:
            with self._locating_damage():
                self._committer.commit()
        except JournalFull:
            time.sleep(FULL_RETRY_S)
            return False
        self._on_commit()
        return True

    def _on_commit(self) -> None:
        self._writer.check_location()
        self._advance_claim()

    def _housekeeping(self, now: float) -> None:
        if not self._committer.is_committing:
            self._writer.check_location()
        self._settings.journal.stat()  # the ring does not show that it was moved
        if self._is_member_journal or not self._caught_up:
            self.live.poll(self._follower.on_ring_since)
        self._repair(self._damage_watch.poll())
        self._check_member()
        if retry_after_s := Capture.take_fork_failure():
            self.log.warning(
                "a fork has failed, so market data pauses for snapshots and large queries until it is retried; "
                "check the limits on memory and tasks",
                retry_after_s=retry_after_s,
            )
        self._advance_claim()
        if self._retention is not None:
            self._retention.do_work()
        if not self._caught_up and not self.live.persisted_seq:
            self._end_seq = journal_end(self._settings.journal)
        lag = self.lag
        self._report_progress(lag.seq)
        fields = self._publish(lag)
        if now - self._status_logged_at >= STATUS_INTERVAL_S:
            self._status_logged_at = now
            behind_s = round(lag.behind_ns / 1e9, 3)
            self.log.info(self.service_name, seq=lag.seq, behind_seq=lag.behind_seq, behind_s=behind_s, **fields)

    def _check_member(self) -> None:
        journal, was_stale = self._settings.journal, self._is_stale
        self._is_stale = self._is_member_journal and (
            self.live.has_no_leader or not is_in_sync(journal) or not is_locked(journal)
        )
        if self._is_stale != was_stale:
            self.log.info(
                "the member is down, behind or without a leader" if self._is_stale else "the member is in sync"
            )

    def _advance_claim(self) -> None:
        if self._claim is not None and self._needed_from() > self._claim.index:
            self._claim.advance(self._needed_from())

    def _needed_from(self) -> int:
        """Index of the last block that a restart does not need."""
        return self._committer.committed_index

    def close(self) -> None:
        """Close without committing pending records."""
        self._is_open = False
        self._stack.close()

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        try:
            if kind is None and self._is_open:
                self._committer.commit()
                self._on_commit()
        finally:
            self.close()
