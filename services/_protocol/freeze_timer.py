"""Limits how long a copy stays frozen to hand over to a new version, or to log a failure."""

import math
from collections.abc import Callable

from seriatim._common.log import Log
from seriatim.services._protocol.errors import Reread, skippable
from seriatim.services._protocol.intervals import Intervals
from seriatim.services._protocol.machine import ServiceMachine

log = Log("seriatim.service")


class FreezeTimer:
    """The deadline of a hand-over, or of the attempt to log a failure. `clock_ns` is monotonic."""

    def __init__(self, machine: ServiceMachine, intervals: Intervals, clock_ns: Callable[[], int]) -> None:
        self._machine, self._intervals, self._clock_ns = machine, intervals, clock_ns
        self.until_ns = math.inf
        """Infinite unless it runs."""
        self._logged = 0

    @property
    def is_handing_over(self) -> bool:
        """True if the machine has frozen at the request of a new version."""
        return self.until_ns < math.inf and self._machine.stops_before is None

    def on_batch(self, *, has_synced: bool) -> None:
        """Start if the machine has frozen before its failure. Until the copy has synced, each batch starts it over."""
        machine = self._machine
        is_failing = machine.stops_before is not None and machine.is_frozen and not machine.is_candidate
        if is_failing and (not has_synced or self.until_ns == math.inf):
            self._restart(machine.recorded.stored.size_bytes)

    def accept_request(self, now_ns: int) -> None:
        """For the holder: freeze the machine if a new version has asked for that, unless the request is too old."""
        machine, recorded = self._machine, self._machine.recorded
        if (request := recorded.hand_over_request) is None or machine.is_frozen:
            return
        recorded.hand_over_request, timeout_ns = None, self._intervals.hand_over_ns(recorded.stored.size_bytes)
        if machine.position and (machine.position.time_ns or 0) < request.time_ns + timeout_ns:
            machine.freeze()
            self.until_ns = now_ns + timeout_ns
            log.info("service hands over to a new version", service=machine.name, seq=machine.seq)

    def extend(self, state_bytes: int, *, is_uploading: bool) -> None:
        """For the holder: start over while it uploads its state, or if the log has shown more of its outputs."""
        logged, self._logged = self._logged, self._machine.outputs.logged
        if self.until_ns < math.inf and (is_uploading or self._logged > logged):
            self._restart(state_bytes)

    def _restart(self, state_bytes: int) -> None:
        self.until_ns = self._clock_ns() + self._intervals.hand_over_ns(state_bytes)

    def check(self, now_ns: int, *, is_active: bool, has_ended: bool) -> None:
        """For a frozen machine: raise its failure once that is logged or overdue, and Reread if a hand-over has failed.
        A copy `has_ended` if it has nothing more to send.
        """
        machine, is_over = self._machine, now_ns >= self.until_ns or self._machine.is_overtaken
        if machine.is_candidate:
            return
        if (failure := machine.stops_before) is not None:
            if machine.is_failure_logged and (not is_active or has_ended or is_over):
                raise skippable(machine, failure)
            if is_over or has_ended:
                raise failure.error
        elif self.is_handing_over and (is_over or (has_ended and machine.snapshot_error)):
            log.warning("no new version has taken over; service continues", service=machine.name, seq=machine.seq)
            raise Reread
