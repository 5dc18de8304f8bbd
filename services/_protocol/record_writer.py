"""Logs the records of a service's active copy: how far its inputs are settled, marks, and snapshots."""

import math
from collections.abc import Iterator
from itertools import islice

from seriatim._core.bus import FAILURE_CHARS_MAX
from seriatim.schemas import ServiceFailure, ServiceMark, ServiceSettled
from seriatim.services._execution.records import encode_record, state_parts
from seriatim.services._execution.snapshot_format import ServiceId, ServiceSnapshot, encode_snapshot
from seriatim.services._protocol.intervals import Intervals
from seriatim.services._protocol.machine import ServiceMachine
from seriatim.services._protocol.sender import POLL_NS, Sender

PARTS_IN_FLIGHT = 16
"""Outputs wait behind at most this many parts of a snapshot."""
STATE_BYTES_PER_S, STATE_BYTES_PER_SEQ = 64 << 10, 1 << 10
"""Limits on the snapshots of marks that enter the log. A large state skips some, so that it never fills the log."""


class RecordWriter:
    """The holder's source of records. For a frozen machine it logs a last snapshot and any failure, and is complete.

    `queue` has the records that must precede its outputs.
    """

    def __init__(self, machine: ServiceMachine, sender: Sender, intervals: Intervals, queue: list[bytes]) -> None:
        self._machine, self._sender, self._intervals = machine, sender, intervals
        self._recorded, self._queue = machine.recorded, queue
        self._parts: Iterator[bytes] | None = None
        self._progress: ServiceSettled | None = None
        """Waits for the log to show its outputs."""
        self._settled_seq, self._settle_at_ns = 0, math.inf
        self._awaits_mark_after = -1
        self._uploaded_seq = self.uploaded_bytes = 0
        self._is_mark_urgent = self._is_upload_urgent = False
        self._failure = machine.stops_before
        """The failure that is still to be logged."""
        self._is_ending = self._has_last_snapshot = False

    @property
    def is_busy(self) -> bool:
        """True while it has a record to send, or to wait for."""
        is_unsettled = self._machine.unsettled_seq > self._recorded.settled.seq
        return bool(self._queue or self._parts or is_unsettled or self._uploaded_seq > self._recorded.stored.seq)

    @property
    def is_uploading(self) -> bool:
        """True while parts of a snapshot are unsent."""
        return self._parts is not None

    @property
    def is_complete(self) -> bool:
        """True once the log has all that a frozen machine leaves."""
        machine = self._machine
        is_failure_pending = machine.stops_before is not None and not machine.is_failure_logged
        is_state_pending = self._uploaded_seq == machine.seq > self._recorded.stored.seq
        return self._has_last_snapshot and not (
            self._queue or self._parts or self._sender.is_waiting or is_failure_pending or is_state_pending
        )

    def turn(self, now_ns: int, log_now_ns: float) -> float:
        """Send what is due, and return the time until the next turn, unless a batch arrives before."""
        wait_ns = self._settle(now_ns)
        if self._machine.is_frozen:
            self._end()
        elif self._machine.has_snapshots:
            wait_ns = min(wait_ns, self._mark(log_now_ns))
            if self._parts is None and (snapshot := self._machine.last_snapshot) and self._is_due(snapshot):
                self._upload(snapshot)
        if self._parts is not None and not self._queue and not self._sender.is_waiting:
            self._queue = list(islice(self._parts, PARTS_IN_FLIGHT))
            if len(self._queue) < PARTS_IN_FLIGHT:
                self._parts = None
        self.flush()
        return POLL_NS if self._queue or self._parts or (self._is_ending and not self.is_complete) else wait_ns

    def flush(self) -> bool:
        """Send the queued records. Return False if some must wait."""
        del self._queue[: self._sender.send_records(self._queue)]
        return not self._queue

    def _settle(self, now_ns: int) -> float:
        machine = self._machine
        if machine.is_frozen and not self._is_ending:
            self._is_ending, self._progress, self._parts = True, machine.progress(), None
        elif self._progress is None and not self._is_ending and machine.unsettled_seq > self._settled_seq:
            self._settle_at_ns = min(self._settle_at_ns, now_ns + self._intervals.settle_ns)
            if now_ns < self._settle_at_ns:
                return self._settle_at_ns - now_ns
            self._progress, self._settle_at_ns = machine.progress(), math.inf
        if self._progress is not None and machine.outputs.logged >= self._progress.outputs:
            self._queue.append(encode_record(self._progress))
            self._progress, self._settled_seq = None, self._progress.seq
        return math.inf

    def _mark(self, log_now_ns: float) -> float:
        machine, recorded, intervals = self._machine, self._recorded, self._intervals
        if recorded.needs_mark:
            recorded.needs_mark, self._is_mark_urgent, self._is_upload_urgent = False, True, True
        if recorded.mark_seq <= self._awaits_mark_after:
            return math.inf
        interval_ns = intervals.snapshot_ns if machine.unsettled_seq > recorded.mark_seq else intervals.idle_snapshot_ns
        if not self._is_mark_urgent and (wait_ns := recorded.marked_at_ns + interval_ns - log_now_ns) > 0:
            return wait_ns
        self._queue.append(encode_record(ServiceMark()))
        self._awaits_mark_after, self._is_mark_urgent = recorded.mark_seq, False
        return math.inf

    def _is_due(self, snapshot: ServiceSnapshot) -> bool:
        stored, position = self._recorded.stored, snapshot.position
        is_new = max(stored.seq, self._uploaded_seq) < position.seq <= self._recorded.settled.seq
        if not (is_new and self._machine.is_snapshot_marked):
            return False
        allowed_bytes = ((position.time_ns or 0) - stored.time_ns) * STATE_BYTES_PER_S // 10**9
        allowed_bytes = min(allowed_bytes, (position.seq - stored.seq) * STATE_BYTES_PER_SEQ)
        return self._is_upload_urgent or allowed_bytes >= stored.size_bytes

    def _upload(self, snapshot: ServiceSnapshot) -> None:
        self._uploaded_seq, self._is_upload_urgent = snapshot.position.seq, False
        content = encode_snapshot(ServiceId(self._machine.name, self._machine.user), snapshot)
        self._parts, self.uploaded_bytes = state_parts(snapshot.position.seq, content), len(content)

    def _end(self) -> None:
        """The standbys learn of the freeze first, because a snapshot may take longer than they would wait."""
        machine, recorded = self._machine, self._recorded
        if not self._has_last_snapshot and recorded.handed_over_at_ns and recorded.settled.seq == machine.seq:
            self._has_last_snapshot = True
            machine.take_snapshot()
            if (snapshot := machine.last_snapshot) and snapshot.position.seq == machine.seq > recorded.stored.seq:
                self._upload(snapshot)
        if self._has_last_snapshot and self._parts is None and self._failure is not None:
            (error, (seq, callback), _), self._failure = self._failure, None
            text = (repr(error.__cause__) if error.__cause__ else str(error))[:FAILURE_CHARS_MAX].encode(
                errors="replace"
            )
            self._queue.append(encode_record(ServiceFailure(seq=seq, callback=callback), text))
