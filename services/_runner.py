"""Decides when a copy of a service sends its outputs. A process and the simulator drive the same code.

Only the holder of the service's session can send, and a logon fences the previous holder. A new holder first reads the
log up to its own probe. It has then verified every earlier output, and continues with the next one.
"""

import enum
import math
from collections.abc import Callable

import numpy as np

from seriatim._common.log import Log
from seriatim._core.bus import RESEND_REASONS
from seriatim.client import Client
from seriatim.errors import CommandRefused, Disconnected, LogLost, LogonRefused, NoAnswer, ServiceDiverged, SessionEnded
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.event_log.record import Events
from seriatim.schemas import RefusalReason
from seriatim.services._machine import ServiceMachine
from seriatim.services._sender import ProbeAck, Sender

log = Log("seriatim.service")

SEND_BATCH = 1024
"""Outputs per call of the client. It bounds the work that a full window wastes."""
SLICE_NS, SLICE_ROWS_MIN, SLICE_ROWS_MAX, SLICE_GROWTH = 50_000_000, 64, 4096, 16
"""The active copy executes a batch in slices that take about this long, and sends outputs between them."""
POLL_NS = 1_000_000
"""Interval of the turns while a response or send capacity is awaited."""
TURNS_PER_TAKEOVER = 4
"""A takeover needs this many turns, so that a copy that was suspended reads the log first."""
BACKOFF_MAX = 16
"""Limit of the factor on the takeover timeout. It doubles with each claim that is displaced before it can send.
Otherwise, on a slow venue, the copies could displace each other forever."""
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
    """One copy. Its driver passes each batch to `apply`, and calls `turn` afterwards and whenever that asks for it.

    `new_client(name, yields)` returns a client that is not connected. `clock_ns` is monotonic. A standby takes over
    when an output or a timer is overdue by `takeover_ns`, which should differ between copies.
    """

    def __init__(
        self,
        machine: ServiceMachine,
        new_client: Callable[[str, bool], Client],
        clock_ns: Callable[[], int],
        takeover_ns: int,
    ) -> None:
        self.machine, self.phase = machine, Phase.SYNCING
        self._new_client, self._clock_ns, self._takeover_ns = new_client, clock_ns, takeover_ns
        self._sender: Sender | None = None
        self._turned_ns = self._retry_ns = clock_ns()
        self._overdue_ns: int | None = None
        """How long a standby has waited for the active copy; None if it waits for nothing."""
        self._waiting_since_ns = -math.inf
        """The log time at which that wait began."""
        self.sync_probe: ProbeAck | None = None
        """The probe up to which it read when it last finished syncing."""
        self.rejected_messages = 0
        """The number of times that the venue has rejected a message while this copy was active."""
        self._backoff, self._logged_before_claim = 1, 0
        self._offset_ns = -math.inf
        """Log time minus `clock_ns`. The host's wall clock may be far from the log's."""

    @property
    def is_idle(self) -> bool:
        """True if it waits only for an input, or for a timer that is not due."""
        is_ready = self.phase in (Phase.STANDBY, Phase.ACTIVE)
        return is_ready and not self.machine.outputs and self._until_timer_ns(self._clock_ns()) > 0

    def apply(self, batch: Events, position: LogPosition) -> None:
        """Execute the next batch. Raises ServiceFailed, and the errors of `turn`."""
        machine, began_ns, time_ns = self.machine, self._clock_ns(), position.time_ns or 0
        self._offset_ns = max(self._offset_ns, time_ns - began_ns)  # the batch may be old
        logged, had_outputs = machine.outputs.logged, len(machine.outputs) > 0
        if self.phase is Phase.ACTIVE and len(batch) > SLICE_ROWS_MIN:
            self._apply_in_slices(batch, position)
        else:
            self._execute(batch, position)
        if self.phase is Phase.STANDBY and time_ns < self._waiting_since_ns:
            self._turned_ns += self._clock_ns() - began_ns  # the awaited output may be behind this backlog
        if machine.outputs.logged > logged or machine.rejects:  # the active copy is sending
            self._overdue_ns, self._backoff = None, 1
        elif not had_outputs:
            self._overdue_ns = None

    def _execute(self, batch: Events, position: LogPosition) -> None:
        machine = self.machine
        machine.apply(batch, position)
        if machine.rejects and self.phase is Phase.ACTIVE and self._sender is not None:
            self.rejected_messages += len(machine.rejects)
            if (reason := machine.rejects[-1]) in RESEND_REASONS:
                pause_ns_max = self._takeover_ns // TURNS_PER_TAKEOVER
                self._sender.rewind(machine.outputs.logged + 1, reason, self._clock_ns(), pause_ns_max)

    def _apply_in_slices(self, batch: Events, position: LogPosition) -> None:
        """Each slice ends with a whole command."""
        seqs, times_ns = np.ascontiguousarray(batch.rows["seq"]), batch.rows["time_ns"]
        start, rows = 0, SLICE_ROWS_MIN
        while (end := int(seqs.searchsorted(seqs[min(start + rows, len(seqs)) - 1], "right"))) < len(seqs):
            began_ns, last = self._clock_ns(), position._replace(seq=int(seqs[end - 1]), time_ns=int(times_ns[end - 1]))
            self._execute(batch.where(slice(start, end)), last)
            elapsed_ns, start = self._clock_ns() - began_ns, end
            rows = min(1 + rows * SLICE_NS // max(elapsed_ns, SLICE_NS // SLICE_GROWTH), SLICE_ROWS_MAX)
            try:
                if self.phase is Phase.ACTIVE and self._clock_ns() - self._turned_ns >= SLICE_NS:
                    self.turn()
            except Exception:
                self._execute(batch.where(slice(start, None)), position)  # a follower can resume only there
                raise
        self._execute(batch.where(slice(start, None)), position)

    def turn(self) -> float:
        """Do what is due, and return the nanoseconds until the next turn, unless a batch arrives before.

        It outlasts any outage. Raises LogonRefused or CommandRejected if the user may not send, and ServiceDiverged.
        """
        now_ns = self._clock_ns()
        elapsed_ns, self._turned_ns = now_ns - self._turned_ns, now_ns
        try:
            if self._sender is not None:
                return self._use_session(self._sender, now_ns)
            if self.phase is Phase.STANDBY:
                return self._stand_by(now_ns, elapsed_ns)
            if now_ns < self._retry_ns:
                return self._retry_ns - now_ns
            self._sender = Sender(self._new_client("", False))
        except (CommandRefused, Disconnected, LogLost, LogonRefused, NoAnswer, SessionEnded) as error:
            self.close()
            reason = error.reason if isinstance(error, LogonRefused) else None
            if reason in FINAL_REFUSALS:
                raise
            if reason == RefusalReason.SESSION_IN_USE:
                self.phase, self._overdue_ns = Phase.STANDBY, None
                log.info("service stands by", service=self.machine.name, seq=self.machine.seq)
            else:
                if self.phase is not Phase.SYNCING:
                    log.warning("service has lost its session", service=self.machine.name, reason=str(error))
                if self.phase is Phase.CLAIMING:
                    self._backoff = min(2 * self._backoff, BACKOFF_MAX)
                self._retry_ns = now_ns + (self._takeover_ns if self.phase is Phase.SYNCING else 0)
                self.phase = Phase.SYNCING
        return 0

    def _stand_by(self, now_ns: int, elapsed_ns: int) -> float:
        if not self.machine.outputs and (wait_ns := self._until_timer_ns(now_ns)) > 0:
            self._overdue_ns, self._backoff = None, 1
            return wait_ns
        interval_ns = self._takeover_ns // TURNS_PER_TAKEOVER
        if self._overdue_ns is None:
            self._waiting_since_ns = now_ns + self._offset_ns
        self._overdue_ns = 0 if self._overdue_ns is None else self._overdue_ns + min(elapsed_ns, interval_ns)
        if (remaining_ns := self._backoff * self._takeover_ns - self._overdue_ns) > 0:
            return min(interval_ns, remaining_ns)
        self._claim(yields=False)  # a hung copy's background thread keeps its logon alive
        return 0

    def _claim(self, *, yields: bool) -> None:
        self.close()
        self.phase, self._logged_before_claim = Phase.CLAIMING, self.machine.outputs.logged
        self._sender = Sender(self._new_client(self.machine.session_name, yields))

    def _use_session(self, sender: Sender, now_ns: int) -> float:
        if (ack := sender.poll(now_ns)) is not None:  # stamped at some time since it was sent
            self._offset_ns = min(max(self._offset_ns, ack.time_ns - now_ns), ack.time_ns - sender.probed_ns)
        machine = self.machine
        has_read_probe = self._has_read(sender.ack)
        if has_read_probe and self.phase is Phase.SYNCING:
            self.sync_probe = sender.ack
            self._claim(yields=True)
            return 0
        if has_read_probe and self.phase is Phase.CLAIMING:
            self._activate(sender)
            return 0
        if self.phase is Phase.ACTIVE and not self._send_outputs(sender, now_ns):
            return max(sender.paused_until_ns - now_ns, POLL_NS)
        if not has_read_probe:
            return POLL_NS if sender.ack is None else self._takeover_ns
        if (wait_ns := self._until_timer_ns(now_ns)) <= 0:
            sender.probe()  # an idle log has no time of its own
            return 0
        return min(wait_ns, self._takeover_ns // TURNS_PER_TAKEOVER if machine.outputs else math.inf)

    def _has_read(self, ack: ProbeAck | None) -> bool:
        """The seq alone could be that of a history which a restore has replaced."""
        if ack is None or self.machine.seq < ack.seq:
            return False
        return (position := self.machine.position) is None or (position.time_ns or 0) >= ack.time_ns

    def _activate(self, sender: Sender) -> None:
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
            return
        machine.outputs.check_number(sender.next_output, machine.seq)
        self.phase = Phase.ACTIVE
        log.info("service is active", service=machine.name, seq=machine.seq, next_output=sender.next_output)

    def _send_outputs(self, sender: Sender, now_ns: int) -> bool:
        """Send the outputs that are new. Return False if some must wait."""
        outputs = self.machine.outputs
        if sender.next_output <= outputs.logged:
            raise Disconnected("another copy has taken over")
        while batch := outputs.commands_from(sender.next_output, SEND_BATCH):
            if sender.send(batch, outputs.logged, now_ns) < len(batch):
                return False
        return True

    def _until_timer_ns(self, now_ns: int) -> float:
        return self.machine.next_timer_ns - (now_ns + self._offset_ns)

    def close(self) -> None:
        """Give up the session, without waiting."""
        sender, self._sender = self._sender, None
        if sender is not None:
            sender.close()
