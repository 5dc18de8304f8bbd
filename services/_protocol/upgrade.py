"""A new version's side of an upgrade: its preconditions, and its wait for the state of the old one."""

from seriatim.errors import ServiceFailed
from seriatim.schemas import ManageService, ServiceAction
from seriatim.services._execution.records import encode_record
from seriatim.services._protocol.errors import drops_snapshot, lacks_snapshot
from seriatim.services._protocol.intervals import Intervals
from seriatim.services._protocol.machine import ServiceMachine

REQUESTS_MAX = 3
"""The old version pauses for each request, so one that cannot hand over is not asked for ever."""


def check_upgrade(machine: ServiceMachine) -> None:
    """Raise ServiceFailed if a candidate could not continue the old version, or never hand over itself."""
    recorded, is_restored = machine.recorded, machine.restored_seq > 0
    may_be_handled = is_restored and (machine.is_outdated or not recorded.handed_over_at_ns)
    if machine.stops_before is not None and not may_be_handled:
        raise machine.stops_before.error  # otherwise that input is the old version's
    has_timers = machine.has_timers or recorded.has_snapshots
    if has_timers and recorded.settled.seq and not (is_restored or recorded.mark_seq):
        raise lacks_snapshot(machine)
    if machine.snapshot() is None and is_restored:
        raise drops_snapshot(machine)


class HandOverWait:
    """Tells a candidate when to ask again, and when to give up."""

    def __init__(self, machine: ServiceMachine, intervals: Intervals) -> None:
        self._machine, self._intervals = machine, intervals
        self._requests = self._request_seq = self._progress_at_ns = 0
        self._progress: object = None
        self._has_holder = False

    def request(self) -> bytes:
        """The command that asks for the state. Raises ServiceFailed if another request would be in vain."""
        machine, old = self._machine, max(self._machine.log_version, 1)
        if self._requests >= (REQUESTS_MAX if self._has_holder else 1):
            cause = (
                "its `snapshot` fails; see its log"
                if self._has_holder
                else "none runs, or it hangs, waits for a rate limit, or is of release 0.4.0"
            )
            raise ServiceFailed(
                f"version {machine.version} of service {machine.name} cannot take over, because no copy of version "
                f"{old} has handed over its state: {cause}. Run version {old} on this release, and start this one "
                f"again. If that version is broken, first deploy a fix that keeps its logic_version and its outputs",
                machine.seq,
            )
        self._requests += 1
        fields = {"user": machine.user, "name": machine.name, "new_name": "", "seq": 0, "callback": 0}
        return encode_record(ManageService(action=ServiceAction.HAND_OVER, logic_version=machine.version, **fields))

    def begin(self, now_ns: int) -> None:
        """Note that the machine has read the request."""
        self._request_seq, self._has_holder = self._machine.read_seq, False
        self._progress, self._progress_at_ns = self._holder_progress(), now_ns

    def remaining_ns(self, now_ns: int) -> int:
        """The time until the request counts as failed. It starts over while the holder works towards the hand-over."""
        machine = self._machine
        if (progress := self._holder_progress()) != self._progress:
            self._progress, self._has_holder = progress, True
            if machine.recorded.settled.seq < self._request_seq or machine.recorded.handed_over_at_ns:
                self._progress_at_ns = now_ns
        return self._progress_at_ns + 3 * self._intervals.hand_over_ns(0) // 2 - now_ns

    def _holder_progress(self) -> object:
        return (
            self._machine.recorded.settled.seq,
            self._machine.recorded.settled_at_ns,
            self._machine.output_seq if self._machine.log_version else 0,
        )
