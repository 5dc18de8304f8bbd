"""A follower's local sources: the journal, the event log, or a private replica.

Each source is positioned at `next_seq` (and, within one command's events, `next_index`) and never blocks.
"""

from pathlib import Path
from typing import Protocol

import numpy as np

from seriatim._common.log import Log
from seriatim.engine import EventArray
from seriatim.errors import LogRewound, PositionGone
from seriatim.journal import HistoryTruncated, JournalReader
from seriatim.journal.format.run import Run
from seriatim.journal.storage.bounds import first_after_epoch, journal_end, journal_start
from seriatim.recorder.event_log import NO_EVENTS, EventLog, Events, Record
from seriatim.recorder.follow.commands import Commands
from seriatim.recorder.replica import RecordingReplica
from seriatim.sequencer.recovery.overrides import authenticated_skips
from seriatim.sequencer.recovery.snapshot_store import restore_replica
from seriatim.sequencer.replica import Skip

log = Log("seriatim.follow")

Batch = Commands | Events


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


class ServedSource(Source, Protocol):
    """A source that the replay service can stream."""

    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        """The next messages, up to block `last_index`; empty if there are none yet."""
        ...


class JournalSource:
    """Blocks of the journal. Raises PositionGone, LogRewound, `JournalDamaged`."""

    def __init__(self, journal: Path, from_seq: int, from_index: int = 0, epoch: int | None = None) -> None:
        del from_index  # only events have an index within a seq
        self.next_seq = from_seq
        self._journal = journal
        self._epoch = epoch
        check_not_rewound(None if epoch is None else first_after_epoch(journal, epoch), from_seq)
        self._reader = JournalReader(journal)
        try:
            self._reader.check_complete()
            self._seek()
        except BaseException:
            self._reader.close()
            raise

    def skips(self, key: bytes) -> list[Skip]:
        """The commands that the operator has overridden. Raises OverrideRefused."""
        return authenticated_skips(self._reader.meta, key)

    def replica_before(self, seq: int, key: bytes) -> RecordingReplica:
        """A replica that has not executed `seq` yet; this source continues at its position. Raises OverrideRefused."""
        reader = self._reader
        try:
            reader.seek_seq(seq)
            return restore_replica(reader, key, log, RecordingReplica, last_index=reader.next_index - 1)
        except HistoryTruncated as error:
            start = journal_start(self._journal)
            raise PositionGone(
                f"the events of seq {seq} cannot be computed: {error}. The journal begins with seq {start}; an event "
                "log may have earlier events",
                start,
            ) from error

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
        try:
            run = self._reader.run(last_index)
        except HistoryTruncated as error:
            raise truncated_error(self.next_seq, journal_start(self._journal)) from error
        # If the follower started beyond the journal's end, it could not be checked for a rewind then, so check now. A
        # run lies in one epoch.
        if run is not None and self._epoch is not None and run.first_seq < min(self.next_seq, run.end.next_seq):
            epoch = next(frame.epoch for block in run for frame in block.frames())
            check_not_rewound(run.first_seq if epoch > self._epoch else None, self.next_seq)
        return run

    def poll(self) -> Commands | None:
        run = self.run()
        if run is None:
            return None
        commands = Commands.of(bytes(run.data), run.first_seq, run.end.next_seq).after(self.next_seq - 1)
        self.next_seq = max(self.next_seq, run.end.next_seq)
        return commands

    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        del rows_max  # a block is one message
        run = self.run(last_index)
        if run is None or run.end.next_seq <= self.next_seq:
            return []
        blocks = [bytes(block.data) for block in run if block.next_seq > self.next_seq]
        self.next_seq = run.end.next_seq
        return blocks

    def pause(self) -> None:
        self._reader.pause()

    @property
    def end_seq(self) -> int:
        return journal_end(self._journal)

    def close(self) -> None:
        self._reader.close()


class LogSource:
    """Records of an event log, which a recorder may be writing. Raises PositionGone, LogRewound."""

    def __init__(
        self, log: EventLog, from_seq: int, from_index: int = 0, epoch: int | None = None, *, owned: bool = False
    ) -> None:
        self.next_seq, self.next_index = from_seq, from_index
        self._log = log
        self._owns_log = owned
        self._epoch = epoch
        check_not_rewound(None if epoch is None else log.first_after_epoch(epoch), from_seq)
        self._check_available()

    def _check_available(self) -> None:
        if self.next_seq < self._log.first_seq:
            raise truncated_error(self.next_seq, self._log.first_seq)

    def _next_record(self) -> Record | None:
        """The record that covers `next_seq`, with the events from there on."""
        try:
            record = self._log.at(self.next_seq)
        except HistoryTruncated as error:
            raise truncated_error(self.next_seq, error.first_index) from error
        if record is None:
            return None
        if self._epoch is not None and record.epoch > self._epoch and record.first_seq < self.next_seq:
            check_not_rewound(self._log.first_after_epoch(self._epoch), self.next_seq)
        self._epoch = record.epoch
        remaining = record.events.where(at_or_after(record.events.rows, self.next_seq, self.next_index))
        self.next_seq, self.next_index = record.next_seq, 0
        return record.with_events(remaining)

    def poll(self) -> Events | None:
        record = self._next_record()
        return record.events if record is not None else None

    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        del last_index  # everything in the event log has been executed
        record = self._next_record()
        return [] if record is None else record.pieces(rows_max)

    def pause(self) -> None:
        """Do nothing: all results are copies."""

    @property
    def end_seq(self) -> int:
        return self._log.next_seq - 1

    def close(self) -> None:
        """Close the log, unless it is shared."""
        if self._owns_log:
            self._log.close()


class ReplicaSource:
    """Events computed by a private engine, which replays the journal from the newest snapshot before the start
    position, or from its first block.

    Raises PositionGone if the journal was truncated past that position, so that only an event log has its events, and
    OverrideRefused if the journal holds an override that was not made with `key`.
    """

    def __init__(
        self, journal: Path, from_seq: int, from_index: int = 0, epoch: int | None = None, key: bytes = b""
    ) -> None:
        self.next_seq, self.next_index = from_seq, from_index
        self._commands = JournalSource(journal, journal_start(journal))
        try:
            check_not_rewound(None if epoch is None else first_after_epoch(journal, epoch), from_seq)
            self._replica = self._commands.replica_before(from_seq, key)
        except BaseException:
            self._commands.close()
            raise
        self._epoch = epoch

    def poll(self) -> Events | None:
        run = self._commands.run()
        if run is None:
            return None
        if run.end.next_seq <= self.next_seq:
            self._replica.apply(run.data)
            if self._epoch is not None and self._replica.state.epoch > self._epoch:
                check_not_rewound(run.first_seq, self.next_seq)
            return NO_EVENTS
        recorded = self._replica.record(run.data).events
        rows = recorded.rows[at_or_after(recorded.rows, self.next_seq, self.next_index)]  # a copy
        self.next_seq, self.next_index = run.end.next_seq, 0
        return Events(rows.view(EventArray), recorded.terms.copy())

    def pause(self) -> None:
        self._commands.pause()

    @property
    def end_seq(self) -> int:
        return self._commands.end_seq

    def close(self) -> None:
        self._commands.close()
        self._replica.close()


def truncated_error(seq: int, first_seq: int) -> PositionGone:
    """The error for a seq that was truncated."""
    return PositionGone(f"seq {seq} was truncated; the log begins with seq {first_seq}: follow from there", first_seq)


def check_not_rewound(epoch_first_seq: int | None, next_seq: int) -> None:
    """Raise LogRewound if the epoch after the follower's began at `epoch_first_seq`, before the follower's position."""
    if epoch_first_seq is not None and epoch_first_seq < next_seq:
        raise LogRewound(epoch_first_seq)


def at_or_after(rows: np.ndarray, seq: int, index: int) -> np.ndarray:
    """Mask of the EVENT rows at or after this position."""
    return (rows["seq"] > seq) | ((rows["seq"] == seq) & (rows["index"] >= index))
