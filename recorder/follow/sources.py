"""A follower's local sources: the journal, the event log, or a private replica.

Each source is positioned at `next_seq` (and, within one command's events, `next_index`) and never blocks. It
returns nothing until its start position, `after`, is known to be on the log's history. If its files are replaced, it
checks its current position in the same way.
"""

import time
from contextlib import suppress
from itertools import takewhile
from pathlib import Path
from typing import Protocol

from seriatim._common.log import Log
from seriatim._core.bus import Selection
from seriatim.engine import EventArray
from seriatim.errors import PositionGone
from seriatim.journal import Block, HistoryTruncated, JournalError, JournalReader
from seriatim.journal.format.layout import META_NAME
from seriatim.journal.format.position import Position
from seriatim.journal.format.run import RUN_BYTES, Run
from seriatim.journal.storage.bounds import journal_end, journal_start
from seriatim.journal.storage.environment import file_key, is_in_place
from seriatim.journal.storage.lock import is_locked
from seriatim.recorder.event_log import NO_EVENTS, EventLog, Events, Record
from seriatim.recorder.event_log.attribution import MARK, split_marked
from seriatim.recorder.event_log.position import LogPosition, at_or_after, check_history, events_from, truncated_error
from seriatim.recorder.follow.commands import Commands
from seriatim.recorder.follow.journal_history import JournalHistory
from seriatim.recorder.follow.live_log import LiveLog
from seriatim.recorder.follow.ring import Ring, RingWakeup
from seriatim.recorder.replica import RecordingReplica
from seriatim.schemas import SCHEMA
from seriatim.sequencer.recovery.overrides import OverrideWatcher
from seriatim.sequencer.recovery.snapshot_store import replica_for_full_replay, restore_replica
from seriatim.sequencer.replica import Replica

log = Log("seriatim.follow")

Batch = Commands | Events
ANY_POSITION = LogPosition("", 0, 0, None)
"""A position that is on every history."""


class Wakeup(Protocol):
    """Reports when the next poll of a source is due: by `wait`, or through a descriptor."""

    def wait(self, timeout_s: float) -> None:
        """Block until a poll is due, for at most `timeout_s`. May return earlier."""

    def wake(self) -> None:
        """Make a poll due. May be called from any thread."""

    def fileno(self) -> int:
        """The descriptor. Its user calls `clear` before each poll, and `arm` after it."""
        ...

    def clear(self) -> None: ...

    def arm(self) -> None: ...

    def close(self) -> None: ...


class Source(Protocol):
    """A source of batches for a follower."""

    next_seq: int

    def poll(self) -> Batch | None:
        """The next batch, which may be empty; None if there is none yet."""
        ...

    def pause(self) -> None:
        """Release anything that could block a writer, until the next poll."""

    @property
    def end_seq(self) -> int:
        """The last seq of the log."""
        ...

    def close(self) -> None: ...


class FollowedSource(Source, Protocol):
    """A source whose follower reports its position."""

    @property
    def origin(self) -> tuple[str, int]:
        """The journal's id, and the epoch of the last batch of events."""
        ...

    def open_wakeup(self) -> Wakeup:
        """The source's one `Wakeup`, which the caller closes. A forked child gets its own, or UsedAfterFork."""
        ...


class ServedSource(Source, Protocol):
    """A source that the replay service can stream."""

    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        """The next messages, up to block `last_index`; empty if there are none yet."""
        ...


class JournalSource:
    """Blocks of the journal. If its directory is replaced, this waits up to `reconnect_s` for a node on the new one.

    Raises PositionGone, LogRewound, FollowRefused, `JournalDamaged`.
    """

    def __init__(
        self, journal: Path, from_seq: int, after: LogPosition | None = None, *, reconnect_s: float = 0.0
    ) -> None:
        self.next_seq = from_seq
        self._journal = journal
        self._reconnect_s = reconnect_s
        self._reopen_deadline: float | None = None
        self._last_run: Run | None = None
        self._end: Position | None = None
        """The position after the last block, unless the source has moved since."""
        self._ring = Ring(journal)
        self._is_in_ring = False
        """True while blocks come from the ring, and the reader stays behind."""
        self._open()
        self._after = after or ANY_POSITION
        self._journal_id = self._reader.meta.cluster_id.hex()
        try:
            self._is_verified = check_history(JournalHistory(self._reader), self._after)
            self._seek()
        except BaseException:
            self._reader.close()
            raise
        self._next_index = self._reader.next_index

    def _open(self) -> None:
        reader = JournalReader(self._journal)
        try:
            reader.check_complete()
            self._meta_file = self._journal / META_NAME, file_key((self._journal / META_NAME).stat())
        except BaseException:
            reader.close()
            raise
        self._reader = reader

    @property
    def origin(self) -> tuple[str, int]:
        return self._journal_id, 0

    def open_wakeup(self) -> Wakeup:
        return RingWakeup(self._ring)

    def replica_before(self, seq: int, key: bytes) -> RecordingReplica:
        """A replica that has not executed `seq` yet; this source continues at its position. Raises OverrideRefused."""
        reader = self._reader
        try:
            reader.seek_seq(seq)
            replica = restore_replica(reader, key, log, RecordingReplica, last_index=reader.next_index - 1)
        except HistoryTruncated as error:
            raise self._no_snapshot_before(seq, key) from error
        self._next_index = reader.next_index
        self.watch_skips(replica, key)
        return replica

    def watch_skips(self, replica: Replica, key: bytes) -> None:
        """Apply the skip overrides of this journal, or of its replacement, to a replica. Raises OverrideRefused."""
        OverrideWatcher(lambda: self._reader, key).attach(replica)

    def continue_after(self, index: int) -> None:
        """Continue after this block. A replica also needs the blocks without commands that precede `next_seq`."""
        self._reader.seek(index + 1)
        self._next_index, self._end = index + 1, None

    def _no_snapshot_before(self, seq: int, key: bytes) -> PositionGone:
        problem = (
            f"the events of seq {seq} cannot be computed: the journal begins with seq {journal_start(self._journal)}"
        )
        with suppress(HistoryTruncated), replica_for_full_replay(self._reader, key, log) as oldest:
            first_seq = oldest.state.seq + 1
            advice = "start there, or read an event log or an archive"
            return PositionGone(f"{problem}, and its oldest snapshot precedes seq {first_seq}: {advice}", first_seq)
        return PositionGone(f"{problem}, and has no valid snapshot: read an event log or an archive", 0)

    def _seek(self) -> None:
        start = journal_start(self._journal)
        if self.next_seq < start:
            raise truncated_error(self.next_seq, start)
        try:
            self._reader.seek_seq(self.next_seq)
        except HistoryTruncated as error:
            raise truncated_error(self.next_seq, journal_start(self._journal)) from error

    def run(self, last_index: int | None = None) -> Run | None:
        """The next blocks, up to `last_index`."""
        self._ring.expect_files()
        if not is_in_place(*self._meta_file) and not self._reopen():
            return None
        try:
            run = self._read(last_index) if self._is_verified or self._verify_position() else None
        except (JournalError, OSError) as error:
            if not is_in_place(*self._meta_file):
                return None  # it was replaced during the read
            if isinstance(error, HistoryTruncated):
                raise truncated_error(self.next_seq, journal_start(self._journal)) from error
            raise
        if run is not None:
            self._next_index, self._end = run.end.index + 1, run.end
            if run.end.next_seq > run.first_seq:
                self._last_run = run
        return run

    def _read(self, last_index: int | None) -> Run | None:
        if last_index is not None and self._next_index > last_index:
            return None
        blocks = self._ring.receive(self._next_index, RUN_BYTES)
        run = self._run_of(blocks, last_index) if blocks else None
        if blocks is None or (blocks and run is None):
            return self._read_files(last_index)
        if not self._is_in_ring:
            self._reader.seek(self._next_index)  # closes its segment, which would keep its disk space if truncated
            self._is_in_ring = True
        self._ring.expect(self._next_index if run is None else run.end.index + 1)
        return run

    def _run_of(self, blocks: list[bytes], last_index: int | None) -> Run | None:
        """The first of the ring's blocks that lie in one term; None if they do not continue the last block."""
        if last_index is not None:
            blocks = blocks[: last_index + 1 - self._next_index]
        if len(blocks) > 1 and (term := Block(blocks[0]).term) != Block(blocks[-1]).term:
            blocks = list(takewhile(lambda block: Block(block).term == term, blocks))
        return Run.check(b"".join(blocks), self._end or Position.before(Block(blocks[0])))

    def _read_files(self, last_index: int | None) -> Run | None:
        if self._is_in_ring:
            self._reader.seek(self._next_index)
            self._is_in_ring = False
        run = self._reader.run(last_index)
        self._ring.expect_files(has_read=run is not None)
        if run is not None and self._end is not None and Position.before(run.block_at(0)).hash != self._end.hash:
            self._is_verified = False  # the files do not continue what the ring had
            return None
        return run

    def _reopen(self) -> bool:
        """Open the journal that has replaced this one. Return False if it is not there yet."""
        now, previous = time.monotonic(), self._reader
        if self._reopen_deadline is None:
            self._reopen_deadline = now + self._reconnect_s
        elif now < self._reopen_deadline and not is_locked(self._journal):
            return False  # opening it would create lock files, and disturb a copy in progress
        try:
            self._open()
        except (JournalError, OSError):
            if now < self._reopen_deadline:
                return False
            self._reopen_deadline = None
            raise
        previous.close()
        self._ring.close()
        self._reopen_deadline, self._is_verified = None, False
        return True

    def _verify_position(self) -> bool:
        """Check the position, and continue reading if it is on the journal's history."""
        position, run = self._after._replace(journal_id=self._journal_id), self._last_run
        if run is not None and run.end.next_seq > position.seq:
            epoch = max(frame.epoch for block in run for frame in block.frames())
            position = LogPosition(self._journal_id, run.end.next_seq - 1, epoch, run.end.time_ns)
        if check_history(JournalHistory(self._reader), position):
            self._reader.seek(self._next_index)
            self._is_verified, self._is_in_ring, self._end = True, False, None
        return self._is_verified

    def poll(self) -> Commands | None:
        run = self.run()
        if run is None:
            return None
        commands = Commands.of(bytes(run.data), run.first_seq, run.end.next_seq)
        if run.first_seq < self.next_seq:
            commands = commands.after(self.next_seq - 1)
        self.next_seq = max(self.next_seq, run.end.next_seq)
        return commands

    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        del rows_max  # a block is one message
        while (run := self.run(last_index)) is not None and run.end.next_seq <= self.next_seq:
            pass
        if run is None:
            return []
        blocks = [bytes(block.data) for block in run if block.next_seq > self.next_seq]
        self.next_seq = run.end.next_seq
        return blocks

    def pause(self) -> None:
        self._reader.pause()

    @property
    def end_seq(self) -> int:
        return max(journal_end(self._journal), self._end.next_seq - 1 if self._end and self._is_in_ring else 0)

    def close(self) -> None:
        self._ring.close()
        self._reader.close()


class LogSource:
    """Records of an event log, and of its running recorder. Raises PositionGone, LogRewound, FollowRefused."""

    def __init__(
        self,
        log: EventLog,
        from_seq: int,
        from_index: int = 0,
        after: LogPosition | None = None,
        *,
        owned: bool = False,
        attributed: bool = False,
        with_messages: bool = False,
        selection: Selection | None = None,
        schema_version: int = SCHEMA.version,
    ) -> None:
        self.next_seq, self.next_index = from_seq, from_index
        self._schema_version = schema_version
        """That of the peer which gets the `messages`."""
        self._log = log
        self._live = LiveLog(log, attributed=attributed, with_messages=with_messages, selection=selection)
        self.read_position: LogPosition | None = None
        self._owns_log = owned
        self._position = after or ANY_POSITION
        """The position after the last record."""
        self._last_event: LogPosition | None = None
        """The position of the last event. A rebuilt log can verify only positions that have an event."""
        self._verified_at: int | None = None
        """`LiveLog.changes` when the position was last verified."""
        try:
            self._verify_position()
            self._position = self._position._replace(journal_id=self._position.journal_id or self._live.journal_id())
            if self.next_seq < self._log.first_seq:
                raise truncated_error(self.next_seq, self._log.first_seq)
        except BaseException:
            self.close()
            raise

    @property
    def origin(self) -> tuple[str, int]:
        return self._position.journal_id, self._position.epoch

    def open_wakeup(self) -> Wakeup:
        return RingWakeup(self._live.ring)

    def _verify_position(self) -> bool:
        """Check the position. Return False if the log has not reached it."""
        self._verified_at, changes = None, self._live.changes
        if self._last_event is not None and self._last_event.seq >= self._log.first_seq:
            check_history(self._live, self._last_event)
        if check_history(self._live, self._position):
            self._verified_at = changes
        return self._verified_at is not None

    def _next_record(self) -> tuple[Record, Events] | None:
        """The record that covers `next_seq`, and its events from there on."""
        try:
            record = self._live.read(self.next_seq)
        except HistoryTruncated as error:
            raise truncated_error(self.next_seq, error.first_index) from error
        needs_check = self._verified_at != self._live.changes or (record and record.epoch != self._position.epoch)
        if needs_check and not self._verify_position():
            self._live.ring.expect_files()  # any new record may contradict the position
            return None
        if record is None:
            return None
        remaining = events_from(record, self.next_seq, self.next_index)
        self.next_seq, self.next_index = record.next_seq, 0
        self._position = LogPosition(self._position.journal_id, record.next_seq - 1, record.epoch, record.time_ns)
        self.read_position = self._position
        if len(remaining):
            self._last_event = position_after(remaining, *self.origin)
        return record, remaining

    def poll(self) -> Events | None:
        found = self._next_record()
        return None if found is None else found[1]

    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        del last_index  # everything in the event log has been executed
        if (found := self._next_record()) is None:
            return []
        record, events = found[0].with_events(found[1]), found[1]
        attribution = split_marked(MARK, events.attribution, rows_max * events.rows.itemsize)
        return attribution + record.pieces(rows_max, self._schema_version)

    def pause(self) -> None:
        """Do nothing: all results are copies."""

    @property
    def end_seq(self) -> int:
        return self._live.end_seq

    def close(self) -> None:
        """Close the log, unless it is shared."""
        self._live.close()
        if self._owns_log:
            self._log.close()


class ReplicaSource:
    """Events computed by a private engine, which replays the journal from the newest snapshot before the start
    position, or from its first block.

    Raises PositionGone if the journal was truncated past that position, so that only an event log has its events, and
    OverrideRefused if the journal holds an override that was not made with `key`.
    """

    def __init__(
        self,
        journal: Path,
        from_seq: int,
        from_index: int = 0,
        after: LogPosition | None = None,
        *,
        key: bytes = b"",
        reconnect_s: float = 0.0,
        with_messages: bool = False,
    ) -> None:
        self._with_messages = with_messages
        self.read_position: LogPosition | None = None
        self.next_seq, self.next_index = from_seq, from_index
        self._commands = JournalSource(journal, journal_start(journal), after, reconnect_s=reconnect_s)
        try:
            self._replica = self._commands.replica_before(from_seq, key)
        except BaseException:
            self._commands.close()
            raise

    @property
    def origin(self) -> tuple[str, int]:
        return self._commands.origin[0], self._replica.state.epoch

    def open_wakeup(self) -> Wakeup:
        return self._commands.open_wakeup()

    def poll(self) -> Events | None:
        run = self._commands.run()
        if run is None:
            return None
        if run.end.next_seq <= self.next_seq:
            self._replica.apply(run.data)
            return NO_EVENTS
        recorded = self._replica.record(run.data)
        events = recorded.events
        rows = events.rows[at_or_after(events.rows, self.next_seq, self.next_index)].view(EventArray)  # a copy
        self.next_seq, self.next_index = run.end.next_seq, 0
        if not self._with_messages:
            return Events(rows, events.listings.copy())
        journal_id, epoch = self.origin
        self.read_position = LogPosition(journal_id, self.next_seq - 1, epoch, run.end.time_ns)
        return Events(rows, events.listings.copy(), recorded.attribution, recorded.gateway_commands)

    def pause(self) -> None:
        self._commands.pause()

    @property
    def end_seq(self) -> int:
        return self._commands.end_seq

    def close(self) -> None:
        self._commands.close()
        self._replica.close()


def position_after(batch: Batch, journal_id: str, epoch: int) -> LogPosition:
    """The position of the last row of a batch. `epoch` is used for events, whose rows have no such column."""
    last = batch.rows[-1]
    if isinstance(batch, Commands):
        return LogPosition(journal_id, int(last["seq"]), int(last["epoch"]), int(last["time_ns"]))
    return LogPosition(journal_id, int(last["seq"]), epoch, int(last["time_ns"]), int(last["index"]))
