"""Reads the event log in batches from a store's checkpoint, and makes sure that log and store have the same history."""

from threading import Event

import numpy as np

from seriatim._common.limits import RESTORED_GENERATION_MIN
from seriatim.engine.terms import listings_changed_by
from seriatim.errors import LogRewound, PositionGone
from seriatim.journal import HistoryTruncated
from seriatim.journal.storage.lock import is_locked
from seriatim.recorder.event_log import EventLog, Events, Record
from seriatim.recorder.event_log.position import (
    LogPosition,
    check_history,
    check_position,
    events_from,
    truncated_error,
)
from seriatim.recorder.follow.live_log import LiveLog
from seriatim.recorder.follow.ring import RingWakeup
from seriatim.sinks.baseline import first_event, oldest_mark
from seriatim.sinks.funds import FundsState, funds_before
from seriatim.sinks.proof import Mark, Proof
from seriatim.sinks.store import START, Checkpoint


class Cursor:
    """A position in the event log.

    Its methods raise LogRewound if the store holds events that the log's history does not have, and PositionGone if the
    log begins after the checkpoint.
    """

    def __init__(self, log: EventLog, journal: str, checkpoint: Checkpoint) -> None:
        self._log, self._journal = log, journal
        self._live = LiveLog(log, attributed=True)
        self._wakeup = RingWakeup(self._live.ring)
        self._verified_at: int | None = None
        """`LiveLog.changes` when the position was last verified."""
        self._checkpoint, self._proof = checkpoint, Proof.decode(checkpoint.epochs)
        self._verified_start = 0
        """The first seq of a truncated log, once its oldest state was checked against the proof."""
        self._seek()

    def _seek(self) -> None:
        """Go back to the end of the last event that was returned. Commands without events may have followed it, but
        another history may have events in their place.
        """
        self.next_seq, self._next_event = self._checkpoint.seq, self._checkpoint.event
        self._last_read = self._proof.last if self._proof.spans else None
        if self._last_read is not None and not self._next_event:
            self.next_seq = self._last_read.seq + 1
        self.is_at_end = False
        """True if the last `read` has returned all that the log had."""

    @property
    def end_seq(self) -> int:
        """The last seq of the log."""
        return self._live.end_seq

    @property
    def is_recording(self) -> bool:
        """True if a recorder has the log open."""
        return is_locked(self._log.folder)

    def await_events(self, seconds: float) -> None:
        """Wait until `read` may have more to return, for at most `seconds`."""
        if self._live.ring.next_key is not None:
            self._live.ring.expect(self.next_seq)  # `read` may have looked further
        self._wakeup.wait(seconds)

    def wait(self, seconds: float, stopped: Event, events_max: int) -> bool:
        """Wait for `seconds`, or until `stopped`. Return True if a full batch has accumulated."""
        return not stopped.wait(seconds) and self.end_seq + 1 - self.next_seq >= events_max

    def idle_checkpoint(self) -> Checkpoint | None:
        """Return the checkpoint past any eventless commands read since the last batch; None if there were none."""
        has_advanced = bool(self._proof.spans) and not self._next_event and self.next_seq > self._checkpoint.seq
        return Checkpoint(self.next_seq, 0, self._proof.encode()) if has_advanced else None

    def funds(self) -> FundsState | None:
        """Return the funds at the verified position; None if the log has no checkpoint before it."""
        funds = funds_before(self._log, self.next_seq, self._next_event, self._record_at)
        return funds if self.verify() else None

    def verify(self) -> bool:
        """Check that the position is on the log's history. Return False if the log has not reached it."""
        self._verified_at, changes = None, self._live.changes
        if not self._verify():
            self._live.ring.expect_files()
            return False
        self._verified_at = None if self._last_read is None else changes
        return True

    def _verify(self) -> bool:
        if self._last_read is None:
            return self._checkpoint == START or self._adopt_unproven()
        try:
            # The log has no time for an eventless command within a record, so also check the last event.
            last_event = self._proof.last if self._proof.spans else self._last_read
            needs_both = last_event != self._last_read and last_event.seq >= self._log.first_seq
            return (not needs_both or self._is_on_history(last_event)) and self._is_on_history(self._last_read)
        except LogRewound:
            if self._proof.spans and self._last_read == self._proof.last:
                raise
            self._seek()
            return self._verify()
        except PositionGone as gone:
            if gone.seq <= self._last_read.seq:  # the log has that seq, but the whole log belongs to another history
                raise LogRewound(gone.seq) from None
            self._continue_at_start(gone.seq)
            return True

    def _is_on_history(self, mark: Mark) -> bool:
        position = LogPosition(self._journal, *mark)
        try:
            return check_history(self._live, position)
        except (LogRewound, PositionGone):
            check_position(self._log, position)  # a baseline comes from the files, so they must show the divergence too
            return False

    def _adopt_unproven(self) -> bool:
        """Trust a store of an older release, which has no proof, unless the journal was restored before its end."""
        seq, first_seq, end_seq = self._checkpoint.seq, self._log.first_seq, self._log.next_seq
        if seq < first_seq:
            raise truncated_error(seq, first_seq)
        record = self._record_at(min(seq, end_seq - 1)) if end_seq > first_seq else None
        if record is not None and record.epoch >= RESTORED_GENERATION_MIN:
            raise LogRewound(first_seq)
        if record is None or seq >= end_seq:
            return False
        self._last_read = first_event(self._log, seq)
        if self._last_read is None or self._last_read.seq != seq:
            raise LogRewound(first_seq)
        self._proof = self._proof.extended(self._last_read)
        return True

    def _continue_at_start(self, first_seq: int) -> None:
        """Continue at the start of a log that was truncated past the last command read, unless events are missing."""
        if first_seq > max(self._checkpoint.seq, self.next_seq):
            raise truncated_error(self._checkpoint.seq, first_seq)
        if first_seq != self._verified_start and not self._proof.admits(oldest_mark(self._log)):
            raise LogRewound(first_seq)
        self.next_seq, self._verified_start = max(self.next_seq, first_seq), first_seq

    def read(self, events_max: int) -> tuple[Events, Checkpoint] | None:
        """Return the next events, all of one epoch, and the checkpoint after them; None if there are none."""
        position = self.next_seq, self._next_event
        tail_seq, ring_changes = self._live.tail_seq, self._live.ring.changes
        records, is_at_end = self._records(events_max, tail_seq)
        self.is_at_end = is_at_end and not records
        if not records:
            return None
        # Verify last: the next recorder may cut the log and continue it with another history at any time.
        is_same_history = self._live.tail_seq is not None and self._verified_at == self._live.changes
        if not (is_same_history or self.verify()) or position != (self.next_seq, self._next_event):
            return None
        if ring_changes != self._live.ring.changes:  # the records may come from two recorders
            return self.read(events_max)
        last, rows = records[-1], np.concatenate([record.events.rows for record in records])
        terms = np.concatenate([record.events.listings for record in records])
        events = event_batch(rows[:events_max], terms, b"".join(record.events.attribution for record in records))
        is_partial = len(rows) > events_max
        self.next_seq, self._next_event = Checkpoint.after(events)[:2] if is_partial else (last.next_seq, 0)
        self._last_read = Mark(last.next_seq - 1, last.epoch, last.time_ns)
        self.is_at_end = is_at_end
        if not len(events):
            return None
        self._proof = self._proof.covering(events.rows, last.epoch)
        if is_partial:
            self._last_read = self._proof.last
        self._checkpoint = Checkpoint(self.next_seq, self._next_event, self._proof.encode())
        return events, self._checkpoint

    def _records(self, events_max: int, tail_seq: int | None) -> tuple[list[Record], bool]:
        """Return the next records of one epoch, from the position on, and whether they reach the end: `tail_seq` if
        a recorder is running, because a busy one always has another record.
        """
        records: list[Record] = []
        seq, event, count = self.next_seq, self._next_event, 0
        while (record := self._record_at(seq)) is not None:
            if count >= events_max or (records and record.epoch != records[0].epoch):
                return records, False
            records.append(record.with_events(events_from(record, seq, event)))
            seq, event, count = record.next_seq, 0, count + len(records[-1].events)
            if tail_seq is not None and seq > tail_seq:
                break
        return records, count <= events_max and seq > (tail_seq or 0)

    def _record_at(self, seq: int) -> Record | None:
        try:
            return self._live.read(seq)
        except HistoryTruncated as error:
            raise truncated_error(seq, error.first_index) from error

    def close(self) -> None:
        """Stop watching the log, which stays open."""
        self._live.close()
        self._wakeup.close()


def needed_seq(checkpoint: Checkpoint) -> int:
    """The first seq that a sink needs to resume from a checkpoint."""
    proof = Proof.decode(checkpoint.epochs.rpartition(" ")[2])
    return proof.last.seq if proof.spans else checkpoint.seq


def event_batch(rows: np.ndarray, terms: np.ndarray, attribution: bytes = b"") -> Events:
    """Build a batch with only the instruments that its rows define or retire: a restore may reassign later ids."""
    return Events(rows, listings_changed_by(rows, terms), attribution)
