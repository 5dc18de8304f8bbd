"""Decides when a copy of a service sends its outputs. A process and the simulator drive the same code.

Only the holder of the service's session can send, and a logon fences the previous holder. A new holder first reads the
log up to its own probe. It has then verified every earlier output, and continues with the next one. On a venue that
records services it also logs its start, which the node accepts only from the current or a higher version.
"""

import enum
import math
from collections.abc import Callable

from seriatim._common.log import Log
from seriatim._core.bus import SERVICES_LOGIC_VERSION
from seriatim.client import Client
from seriatim.errors import (
    CommandRefused,
    ConfigError,
    Disconnected,
    LogLost,
    LogonRefused,
    NoAnswer,
    SessionEnded,
)
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.event_log.record import Events
from seriatim.schemas import RefusalReason
from seriatim.services._execution.executor import cut
from seriatim.services._protocol.activation import Activation
from seriatim.services._protocol.errors import Restart, retired
from seriatim.services._protocol.freeze_timer import FreezeTimer
from seriatim.services._protocol.holder import Holder
from seriatim.services._protocol.intervals import Intervals
from seriatim.services._protocol.log_clock import LogClock
from seriatim.services._protocol.machine import ServiceMachine
from seriatim.services._protocol.record_writer import RecordWriter
from seriatim.services._protocol.sender import POLL_NS, ProbeAck, RecordRefused, Sender
from seriatim.services._protocol.takeover_timer import TakeoverTimer
from seriatim.services._protocol.upgrade import HandOverWait, check_upgrade

log = Log("seriatim.service")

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
        self._activation: Activation | None = None
        """Set while it claims the session."""
        self._holder: Holder | None = None
        """Set while it is active."""
        self._log_clock, self._freeze = LogClock(), FreezeTimer(machine, intervals, clock_ns)
        self._takeover, self._upgrade = TakeoverTimer(machine, intervals), HandOverWait(machine, intervals)
        self._turned_ns = self._retry_ns = clock_ns()
        self.sync_probe: ProbeAck | None = None
        """The probe up to which it read when it last finished syncing."""
        self.has_records = False
        """True if the venue took service records then."""
        self.rejected_messages = 0
        """The number of times that the venue has rejected a message while this copy was active."""
        self._is_requesting = self._is_stopping = False

    @property
    def is_idle(self) -> bool:
        """True if it waits only for an input, or for a timer that is not due."""
        machine, log_now_ns = self.machine, self._log_clock.at(self._clock_ns())
        if machine.is_frozen or (machine.is_candidate and machine.position is not None):
            return False
        if self.phase is Phase.STANDBY:
            return self._takeover.is_idle(log_now_ns)
        return self._holder is not None and self._holder.is_idle(log_now_ns)

    @property
    def has_ended(self) -> bool:
        """For a frozen machine: true once it has nothing more to send."""
        if self._holder is not None:
            return self._holder.has_ended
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
        began_ns, time_ns = self._clock_ns(), position.time_ns or 0
        self._log_clock.on_batch(time_ns, began_ns)
        if self.phase is Phase.ACTIVE and len(batch) > SLICE_ROWS_MIN:
            self._apply_in_slices(batch, position)
        else:
            self._execute(batch, position)
        if self.phase is Phase.STANDBY and time_ns < self._takeover.waiting_since_ns:
            self._turned_ns += self._clock_ns() - began_ns  # the awaited output may be behind this backlog
        self._takeover.on_batch()
        self._freeze.on_batch(has_synced=self.sync_probe is not None)

    def _execute(self, batch: Events, position: LogPosition) -> None:
        machine = self.machine
        machine.apply(batch, position)
        if machine.rejects and self._holder is not None:
            self.rejected_messages += len(machine.rejects)
            self._holder.on_reject(machine.rejects[-1], self._clock_ns())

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
            self._freeze.check(now_ns, is_active=self.phase is Phase.ACTIVE, has_ended=self.has_ended)
        try:
            return min(self._turn(now_ns, elapsed_ns), max(self._freeze.until_ns - now_ns, POLL_NS))
        except (CommandRefused, Disconnected, LogLost, LogonRefused, NoAnswer, SessionEnded) as error:
            self._on_session_error(error, now_ns)
        return 0

    def _turn(self, now_ns: int, elapsed_ns: int) -> float:
        machine = self.machine
        if machine.recorded.is_retired and self.phase is not Phase.SYNCING:
            raise retired(machine)
        if self._sender is not None:
            return self._use_session(self._sender, now_ns)
        if self._is_stopping or self._freeze.is_handing_over:
            return math.inf
        if self.phase is Phase.STANDBY:
            return self._await_hand_over(now_ns) if machine.is_candidate else self._stand_by(now_ns, elapsed_ns)
        if now_ns < self._retry_ns:
            return self._retry_ns - now_ns
        self._sender = Sender(self._new_client("", False))
        return 0

    def _on_session_error(self, error: Exception, now_ns: int) -> None:
        machine, was_requesting = self.machine, self._is_requesting
        has_announced = self._activation is not None and self._activation.has_announced
        self.close()
        reason = error.reason if isinstance(error, LogonRefused) else None
        if reason in FINAL_REFUSALS:
            raise error
        if reason == RefusalReason.SESSION_IN_USE and machine.is_candidate:
            self._request_hand_over()
        elif reason == RefusalReason.SESSION_IN_USE:
            self._become_standby()
        else:
            if self.phase is not Phase.SYNCING and not self._freeze.is_handing_over:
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
        if (wait_ns := self._takeover.until_takeover_ns(self._log_clock.at(now_ns), elapsed_ns)) <= 0:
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
        self.phase = Phase.CLAIMING
        self._sender = Sender(self._new_client(self.machine.session_name, yields))
        self._activation = Activation(self.machine, self._sender, self._label)

    def _use_session(self, sender: Sender, now_ns: int) -> float:
        if (ack := sender.poll(now_ns)) is not None:
            self._log_clock.on_ack(ack.time_ns, sender.probed_ns, now_ns)
        has_read_probe = self._has_read(sender.ack)
        if self._holder is not None:
            if not self._holder.needs_start:
                return self._holder.turn(now_ns, self._log_clock.at(now_ns), has_read_probe=has_read_probe)
            self._claim(yields=False)
        elif not has_read_probe:
            return POLL_NS if sender.ack is None else self._intervals.takeover_ns
        elif self._activation is None:
            self._on_synced(sender, now_ns)
        else:
            self._activate(self._activation, sender, now_ns)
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

    def _activate(self, activation: Activation, sender: Sender, now_ns: int) -> None:
        machine, intervals = self.machine, self._intervals
        if machine.is_candidate and not machine.can_take_over:
            self._request_hand_over()
        elif activation.step():
            writer = RecordWriter(machine, sender, intervals, activation.queue) if activation.has_announced else None
            self._activation, self._holder = None, Holder(machine, sender, writer, self._freeze, intervals)
            self.phase, self._turned_ns = Phase.ACTIVE, now_ns
            details = {"seq": machine.seq, "next_output": sender.next_output, "version": machine.version}
            log.info("service is active", service=machine.name, **details)

    def close(self) -> None:
        """Give up the session, without waiting."""
        sender, self._is_requesting = self._sender, False
        self._sender = self._activation = self._holder = None
        if sender is not None:
            sender.close()
