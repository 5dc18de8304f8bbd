"""Decides when a copy of a service sends its outputs. A process and the simulator drive the same code.

Only the holder of the service's session can send, and a logon fences the previous holder. A new holder first reads the
log up to its own probe. It has then verified every earlier output, and continues with the next one. On a venue that
records services it also logs its start, which the node accepts only from the current or a higher version.
"""

import enum
import math
from collections.abc import Callable

from seriatim._common.log import Log
from seriatim._core.bus import RESEND_REASONS, SERVICES_LOGIC_VERSION
from seriatim.client import Client
from seriatim.engine import RejectReason
from seriatim.errors import (
    CommandRefused,
    ConfigError,
    Disconnected,
    LogLost,
    LogonRefused,
    NoAnswer,
    ServiceDiverged,
    SessionEnded,
)
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.event_log.record import Events
from seriatim.schemas import RefusalReason
from seriatim.services._execution.executor import cut
from seriatim.services._protocol.errors import Reread, Restart, retired, skippable
from seriatim.services._protocol.intervals import Intervals
from seriatim.services._protocol.machine import ServiceMachine
from seriatim.services._protocol.record_writer import RecordWriter
from seriatim.services._protocol.sender import POLL_NS, ProbeAck, RecordRefused, Sender
from seriatim.services._protocol.takeover_timer import TakeoverTimer
from seriatim.services._protocol.upgrade import HandOverWait, check_upgrade

log = Log("seriatim.service")

SEND_BATCH = 1024
"""Outputs per call of the client. It bounds the work that a full window wastes."""
SLICE_NS, SLICE_ROWS_MIN, SLICE_ROWS_MAX, SLICE_GROWTH = 50_000_000, 64, 4096, 16
"""The active copy executes a batch in slices that take about this long, and sends outputs between them."""
FINAL_REFUSALS = (
    RefusalReason.LOGON_DENIED,
    RefusalReason.USER_DISABLED,
    RefusalReason.USER_NOT_LISTED,
    RefusalReason.UNSUPPORTED_VERSION,
)


class Phase(enum.Enum):
    """The state of a copy."""

    SYNCING = enum.auto()
    """It reads up to a probe from a session of its own. A copy that cannot read the log thus displaces nobody."""
    STANDBY = enum.auto()
    CLAIMING = enum.auto()
    """It logs on to the service's session, and reads up to a probe from there."""
    ACTIVE = enum.auto()


class Runner:
    """One copy. Its driver passes each batch after the machine's position to `apply`, and calls `turn` afterwards and
    whenever that asks for it.

    `new_client(name, yields)` returns a client that is not connected. `clock_ns` is monotonic. `label` shows an
    operator where the copy runs.
    """

    def __init__(
        self,
        machine: ServiceMachine,
        new_client: Callable[[str, bool], Client],
        clock_ns: Callable[[], int],
        intervals: Intervals,
        label: str = "",
    ) -> None:
        machine.thaw()
        self.machine, self.phase = machine, Phase.SYNCING
        self._new_client, self._clock_ns, self._intervals, self._label = new_client, clock_ns, intervals, label
        self._sender: Sender | None = None
        self._writer: RecordWriter | None = None
        self._takeover, self._upgrade = TakeoverTimer(machine, intervals), HandOverWait(machine, intervals)
        self._turned_ns = self._retry_ns = clock_ns()
        self.sync_probe: ProbeAck | None = None
        """The probe up to which it read when it last finished syncing."""
        self.has_records = False
        """True if the venue took service records then."""
        self.rejected_messages = 0
        """The number of times that the venue has rejected a message while this copy was active."""
        self._logged_before_claim = self._logged = 0
        self._has_announced = self._is_requesting = self._is_stopping = False
        self._frozen_until_ns = math.inf
        """The end of a hand-over, or of the attempt to log a failure."""
        self._offset_ns = -math.inf
        """Log time minus `clock_ns`. The host's wall clock may be far from the log's."""

    @property
    def is_idle(self) -> bool:
        """True if it waits only for an input, or for a timer that is not due."""
        machine, log_now_ns = self.machine, self._clock_ns() + self._offset_ns
        if machine.is_frozen or (machine.is_candidate and machine.position is not None):
            return False
        if self.phase is Phase.STANDBY:
            return self._takeover.is_idle(log_now_ns)
        is_busy = machine.outputs or machine.next_timer_ns <= log_now_ns or (self._writer and self._writer.is_busy)
        return self.phase is Phase.ACTIVE and not is_busy

    @property
    def has_ended(self) -> bool:
        """For a frozen machine: true once it has nothing more to send."""
        if self.phase is Phase.ACTIVE:
            return self._writer.is_complete if self._writer else not self.machine.outputs
        return self._is_stopping and self.phase is not Phase.CLAIMING

    def stop(self) -> None:
        """Execute no further input, and leave the last state in the log. A standby does so if no copy is active."""
        machine, was_frozen = self.machine, self.machine.is_frozen
        machine.freeze()
        self._is_stopping = True
        is_stored = machine.recorded.handed_over_at_ns and machine.last_input <= machine.recorded.settled.seq
        if (
            self.phase is Phase.STANDBY
            and machine.log_version
            and not (was_frozen or machine.is_candidate or is_stored)
        ):
            self._claim(yields=True)

    def apply(self, batch: Events, position: LogPosition) -> None:
        """Execute the next batch. Raises ServiceFailed, Restart, and the errors of `turn`."""
        machine, began_ns, time_ns = self.machine, self._clock_ns(), position.time_ns or 0
        self._offset_ns = max(self._offset_ns, time_ns - began_ns)  # the batch may be old
        if self.phase is Phase.ACTIVE and len(batch) > SLICE_ROWS_MIN:
            self._apply_in_slices(batch, position)
        else:
            self._execute(batch, position)
        if self.phase is Phase.STANDBY and time_ns < self._takeover.waiting_since_ns:
            self._turned_ns += self._clock_ns() - began_ns  # the awaited output may be behind this backlog
        self._takeover.on_batch()
        is_failing = machine.stops_before is not None and machine.is_frozen and not machine.is_candidate
        if is_failing and (self.sync_probe is None or self._frozen_until_ns == math.inf):
            self._frozen_until_ns = self._clock_ns() + self._intervals.hand_over_ns(machine.recorded.stored.size_bytes)

    def _execute(self, batch: Events, position: LogPosition) -> None:
        machine = self.machine
        machine.apply(batch, position)
        if machine.rejects and self.phase is Phase.ACTIVE and self._sender is not None:
            self.rejected_messages += len(machine.rejects)
            if (reason := machine.rejects[-1]) == RejectReason.OUTPUT_NOT_ALLOWED and machine.outputs:
                raise machine.denied()
            if reason in RESEND_REASONS:
                self._sender.rewind(machine.outputs.logged + 1, reason, self._clock_ns(), self._intervals.settle_ns)

    def _apply_in_slices(self, batch: Events, position: LogPosition) -> None:
        """Each slice ends with a whole command."""
        rows = SLICE_ROWS_MIN
        while len(batch) > rows:
            began_ns = self._clock_ns()
            head, end, batch = cut(batch, position, int(batch.rows["seq"][rows - 1]))
            self._execute(head, end)
            elapsed_ns = self._clock_ns() - began_ns
            rows = min(1 + rows * SLICE_NS // max(elapsed_ns, SLICE_NS // SLICE_GROWTH), SLICE_ROWS_MAX)
            if self.phase is Phase.ACTIVE and self._clock_ns() - self._turned_ns >= SLICE_NS:
                self.turn()
        if len(batch):
            self._execute(batch, position)

    def turn(self) -> float:
        """Do what is due, and return the nanoseconds until the next turn, unless a batch arrives before.

        It outlasts any outage. Raises LogonRefused or CommandRejected if the user may not send, ConfigError,
        ServiceFailed, Restart and Reread.
        """
        now_ns = self._clock_ns()
        elapsed_ns, self._turned_ns = now_ns - self._turned_ns, now_ns
        if self.machine.is_frozen and not self._is_stopping:
            self._check_frozen(now_ns)
        try:
            return min(self._turn(now_ns, elapsed_ns), max(self._frozen_until_ns - now_ns, POLL_NS))
        except (CommandRefused, Disconnected, LogLost, LogonRefused, NoAnswer, SessionEnded) as error:
            self._on_session_error(error, now_ns)
        return 0

    def _turn(self, now_ns: int, elapsed_ns: int) -> float:
        machine = self.machine
        if machine.recorded.is_retired and self.phase is not Phase.SYNCING:
            raise retired(machine)
        if self._sender is not None:
            return self._use_session(self._sender, now_ns)
        if self._is_stopping or self._is_handing_over:
            return math.inf
        if self.phase is Phase.STANDBY:
            return self._await_hand_over(now_ns) if machine.is_candidate else self._stand_by(now_ns, elapsed_ns)
        if now_ns < self._retry_ns:
            return self._retry_ns - now_ns
        self._sender = Sender(self._new_client("", False))
        return 0

    @property
    def _is_handing_over(self) -> bool:
        return self._frozen_until_ns < math.inf and self.machine.stops_before is None

    def _check_frozen(self, now_ns: int) -> None:
        machine, is_over = self.machine, now_ns >= self._frozen_until_ns or self.machine.is_overtaken
        if machine.is_candidate:
            return
        if (failure := machine.stops_before) is not None:
            if machine.is_failure_logged and (self.phase is not Phase.ACTIVE or self.has_ended or is_over):
                raise skippable(machine, failure)
            if is_over or self.has_ended:
                raise failure.error
        elif self._is_handing_over and (is_over or (self.has_ended and machine.snapshot_error)):
            log.warning("no new version has taken over; service continues", service=machine.name, seq=machine.seq)
            raise Reread

    def _on_session_error(self, error: Exception, now_ns: int) -> None:
        machine, was_requesting = self.machine, self._is_requesting
        has_announced = self._has_announced and self.phase is Phase.CLAIMING
        self.close()
        reason = error.reason if isinstance(error, LogonRefused) else None
        if reason in FINAL_REFUSALS:
            raise error
        if reason == RefusalReason.SESSION_IN_USE and machine.is_candidate:
            self._request_hand_over()
        elif reason == RefusalReason.SESSION_IN_USE:
            self._become_standby()
        else:
            if self.phase is not Phase.SYNCING and not self._is_handing_over:
                log.warning("service has lost its session", service=machine.name, reason=str(error))
            if self.phase is Phase.CLAIMING:
                self._takeover.back_off()
            if was_requesting:
                self._upgrade = HandOverWait(machine, self._intervals)
            if has_announced and isinstance(error, RecordRefused) and not machine.log_version:
                raise Restart from None  # it may have been renamed, which only the table shows
            is_delayed = self.phase is Phase.SYNCING or isinstance(error, RecordRefused)
            self._retry_ns, self.phase = now_ns + (self._intervals.takeover_ns if is_delayed else 0), Phase.SYNCING

    def _become_standby(self) -> None:
        self.close()
        self.phase = Phase.STANDBY
        self._takeover.begin()
        log.info("service stands by", service=self.machine.name, seq=self.machine.seq)

    def _stand_by(self, now_ns: int, elapsed_ns: int) -> float:
        if (wait_ns := self._takeover.until_takeover_ns(now_ns + self._offset_ns, elapsed_ns)) <= 0:
            self._claim(yields=False)  # a hung copy's background thread keeps its logon alive
        return max(wait_ns, 0)

    def _request_hand_over(self) -> None:
        self.close()
        self.phase, self._sender = Phase.SYNCING, Sender(self._new_client("", False), self._upgrade.request())
        self._is_requesting = True
        log.info("service asks the old version for its state", service=self.machine.name, version=self.machine.version)

    def _await_hand_over(self, now_ns: int) -> float:
        if self.machine.can_take_over and self.machine.recorded.handed_over_at_ns:
            self._claim(yields=False)
        elif (wait_ns := self._upgrade.remaining_ns(now_ns)) > 0:
            return wait_ns
        else:
            self.phase = Phase.SYNCING
        return 0

    def _claim(self, *, yields: bool) -> None:
        self.close()
        self.phase, self._logged_before_claim = Phase.CLAIMING, self.machine.outputs.logged
        self._sender = Sender(self._new_client(self.machine.session_name, yields))

    def _use_session(self, sender: Sender, now_ns: int) -> float:
        if (ack := sender.poll(now_ns)) is not None:  # stamped at some time since it was sent
            self._offset_ns = min(max(self._offset_ns, ack.time_ns - now_ns), ack.time_ns - sender.probed_ns)
        has_read_probe = self._has_read(sender.ack)
        if self.phase is Phase.ACTIVE:
            return self._lead(sender, now_ns, has_read_probe=has_read_probe)
        if not has_read_probe:
            return POLL_NS if sender.ack is None else self._intervals.takeover_ns
        if self.phase is Phase.SYNCING:
            self._on_synced(sender, now_ns)
        else:
            self._activate(sender, now_ns)
        return 0

    def _has_read(self, ack: ProbeAck | None) -> bool:
        """The seq alone could be that of a history which a restore has replaced."""
        if ack is None or self.machine.read_seq < ack.seq:
            return False
        position = self.machine.read_position or self.machine.position
        return position is None or (position.time_ns or 0) >= ack.time_ns

    def _on_synced(self, sender: Sender, now_ns: int) -> None:
        machine, self.sync_probe, self.has_records = self.machine, sender.ack, sender.has_records
        if machine.recorded.is_retired:
            raise retired(machine)
        if not self.has_records and (machine.version > 1 or machine.reserved):
            raise ConfigError(
                f"service {machine.name} sets logic_version or reserves_replies, which need a venue of logic version "
                f"{SERVICES_LOGIC_VERSION}; upgrade the venue first"
            )
        machine.check_new(can_admit=self.has_records)
        machine.takes_snapshots = True
        if machine.is_candidate and not self._is_requesting:
            check_upgrade(machine)
        if not machine.is_candidate:
            self._claim(yields=True)
        elif self._is_requesting:
            self.close()
            self.phase = Phase.STANDBY
            self._upgrade.begin(now_ns)
        elif machine.can_take_over:
            self._claim(yields=not machine.recorded.handed_over_at_ns)
        else:
            self._request_hand_over()

    def _activate(self, sender: Sender, now_ns: int) -> None:
        machine = self.machine
        if machine.is_candidate and not machine.can_take_over:
            self._request_hand_over()
            return
        if machine.is_overtaken:
            raise Disconnected("another copy has handled later inputs")
        if not self._has_verified_outputs(sender):
            return
        machine.check_new(can_admit=sender.has_records)
        records: list[bytes] = []
        if self._can_record(sender) and not self._has_announced:
            records, self._has_announced = [machine.started(self._label)], True
            if not machine.is_routine_start:
                sender.probe(records[0])
                return
        self.phase, self._turned_ns = Phase.ACTIVE, now_ns
        self._writer = RecordWriter(machine, sender, self._intervals, records) if self._has_announced else None
        details = {"seq": machine.seq, "next_output": sender.next_output, "version": machine.version}
        log.info("service is active", service=machine.name, **details)

    def _can_record(self, sender: Sender) -> bool:
        """A copy could not read its own records before its `from_seq`."""
        return self.machine.read_seq >= self.machine.service.from_seq and sender.has_records

    def _has_verified_outputs(self, sender: Sender) -> bool:
        machine = self.machine
        if sender.next_output <= self._logged_before_claim:
            raise ServiceDiverged(
                f"service {machine.name} counts {self._logged_before_claim} outputs, but the log has only "
                f"{sender.next_output - 1}. Its snapshot may be from a copy of release 0.4.0 that exceeded a rate "
                "limit: remove the snapshots that are newer than that reject",
                machine.seq,
            )
        if sender.next_output <= machine.outputs.logged:
            raise Disconnected("another copy has taken over")
        if sender.next_output > machine.outputs.logged + 1 and sender.probes == 1:
            # A crash of a `relaxed` node may have lost the logon and the outputs that it reported. If so, this fails.
            sender.probe()
            return False
        machine.outputs.check_number(sender.next_output, machine.seq)
        return True

    def _lead(self, sender: Sender, now_ns: int, *, has_read_probe: bool) -> float:
        machine, log_now_ns = self.machine, now_ns + self._offset_ns
        if self._writer is None and not machine.is_frozen and self._can_record(sender):
            self._claim(yields=False)  # the venue was upgraded, or the log has reached `from_seq`
            return 0
        has_sent_all = (self._writer is None or self._writer.flush()) and self._send_outputs(sender, now_ns)
        wait_ns = self._keep_records(self._writer, now_ns) if self._writer else math.inf
        if not has_sent_all:
            return min(wait_ns, max(sender.paused_until_ns - now_ns, POLL_NS))
        if not has_read_probe:
            return min(wait_ns, POLL_NS if sender.ack is None else self._intervals.takeover_ns)
        if (timer_ns := math.inf if machine.is_frozen else machine.next_timer_ns - log_now_ns) <= 0:
            sender.probe()  # fires the timer
            return 0
        return min(wait_ns, timer_ns, self._intervals.settle_ns if machine.outputs else math.inf)

    def _keep_records(self, writer: RecordWriter, now_ns: int) -> float:
        machine, request = self.machine, self.machine.recorded.hand_over_request
        timeout_ns = self._intervals.hand_over_ns(machine.recorded.stored.size_bytes)
        if request is not None and not machine.is_frozen:
            machine.recorded.hand_over_request = None
            if machine.position and (machine.position.time_ns or 0) < request.time_ns + timeout_ns:
                machine.freeze()
                self._frozen_until_ns = now_ns + timeout_ns
                log.info("service hands over to a new version", service=machine.name, seq=machine.seq)
        was_uploading, logged, self._logged = writer.is_uploading, self._logged, machine.outputs.logged
        wait_ns = writer.turn(now_ns, now_ns + self._offset_ns)
        if self._frozen_until_ns < math.inf and (was_uploading or writer.is_uploading or self._logged > logged):
            self._frozen_until_ns = self._clock_ns() + self._intervals.hand_over_ns(writer.uploaded_bytes)
        return wait_ns

    def _send_outputs(self, sender: Sender, now_ns: int) -> bool:
        """Send the outputs that are new. Return False if some must wait."""
        outputs = self.machine.outputs
        if sender.next_output <= outputs.logged or self.machine.is_overtaken:
            raise Disconnected("another copy has taken over")
        while batch := outputs.commands_from(sender.next_output, SEND_BATCH):
            if sender.send(batch, outputs.logged, now_ns) < len(batch):
                return False
        return True

    def close(self) -> None:
        """Give up the session, without waiting."""
        sender, self._sender, self._writer = self._sender, None, None
        self._has_announced = self._is_requesting = False
        if sender is not None:
            sender.close()
