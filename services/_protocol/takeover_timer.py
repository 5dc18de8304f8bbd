"""Decides when a standby takes the session over."""

import math

from seriatim.services._protocol.intervals import Intervals
from seriatim.services._protocol.machine import ServiceMachine
from seriatim.services._service import TIME_NS_MAX

TURNS_PER_TAKEOVER = 4
"""A takeover needs this many turns, so that a copy that was suspended reads the log first."""
RECORD_TIMEOUT_FACTOR = 4
"""Factor on the takeover timeout if only a record is overdue. No user waits for that."""
BACKOFF_MAX = 16
"""Limit of the factor on the takeover timeout. It doubles with each claim that is displaced before it can send.
Otherwise, on a slow venue, the copies could displace each other forever."""


class TakeoverTimer:
    """Measures how long an output, a timer or a record has been overdue without a sign of the active copy."""

    def __init__(self, machine: ServiceMachine, intervals: Intervals) -> None:
        self._machine, self._intervals = machine, intervals
        self._overdue_ns: int | None = None
        """None if it waits for nothing."""
        self.waiting_since_ns = -math.inf
        """The log time at which the wait began."""
        self._backoff, self._is_urgent = 1, False
        self._progress = machine.outputs.logged, machine.probe_seq

    def begin(self) -> None:
        """Start the wait over."""
        self._overdue_ns = None

    def back_off(self) -> None:
        """Wait longer before the next takeover."""
        self._backoff = min(2 * self._backoff, BACKOFF_MAX)

    def on_batch(self) -> None:
        """Note a sign of the active copy in the last batch. A probe may be that of a claim which is then displaced."""
        machine, (logged, probe_seq) = self._machine, self._progress
        self._progress = machine.outputs.logged, machine.probe_seq
        if machine.outputs.logged > logged or machine.rejects:
            self._overdue_ns, self._backoff = None, 1
        elif machine.probe_seq > probe_seq:
            self._overdue_ns = None

    def is_idle(self, log_now_ns: float) -> bool:
        """True if the active copy owes nothing."""
        return not self._machine.outputs and self._awaited_timer_ns > log_now_ns and not self._awaits_record

    @property
    def _awaited_timer_ns(self) -> float:
        """The time from which the holder is expected to fire a timer. The standby's own timer may be the wrong one."""
        machine, settled = self._machine, self._machine.recorded.settled
        if settled.seq and machine.last_input <= settled.seq:
            return max(machine.next_timer_ns, math.inf if settled.next_timer == TIME_NS_MAX else settled.next_timer)
        return machine.next_timer_ns

    @property
    def _awaits_record(self) -> bool:
        machine = self._machine
        return machine.is_frozen or (machine.log_version > 0 and machine.unsettled_seq > machine.recorded.settled.seq)

    def until_takeover_ns(self, log_now_ns: float, elapsed_ns: int) -> float:
        """Count a turn, and return the time until the next one; at most 0 to take over."""
        machine, takeover_ns = self._machine, self._intervals.takeover_ns
        until_timer_ns = math.inf if machine.is_frozen else self._awaited_timer_ns - log_now_ns
        was_urgent, self._is_urgent = self._is_urgent, bool(machine.outputs) or until_timer_ns <= 0
        if not (self._is_urgent or self._awaits_record):
            self._overdue_ns, self._backoff = None, 1
            return until_timer_ns
        interval_ns = takeover_ns // TURNS_PER_TAKEOVER
        request, frozen_ns = machine.recorded.hand_over_request, machine.recorded.handed_over_at_ns
        hand_over_ns = self._intervals.hand_over_ns(machine.recorded.stored.size_bytes)
        if request is not None and request.time_ns <= frozen_ns and log_now_ns < frozen_ns + hand_over_ns:
            self._overdue_ns = None
            return takeover_ns
        if self._overdue_ns is None or self._is_urgent > was_urgent:
            self._overdue_ns, self.waiting_since_ns = 0, log_now_ns
        else:
            self._overdue_ns += min(elapsed_ns, interval_ns)
        timeout_ns = self._backoff * takeover_ns * (1 if self._is_urgent else RECORD_TIMEOUT_FACTOR)
        return min(interval_ns, timeout_ns - self._overdue_ns, math.inf if self._is_urgent else until_timer_ns)
