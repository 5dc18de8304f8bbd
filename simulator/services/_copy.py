"""A simulated process that runs one copy of a service."""

import math
from collections.abc import Callable
from random import Random
from typing import TYPE_CHECKING

from seriatim.services._machine import ServiceMachine, ServiceSnapshot
from seriatim.services._runner import Phase, Runner
from seriatim.simulator.client import SimulatedClient

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue

SNAPSHOT_PROBABILITY = 0.2
SNAPSHOTS_KEPT = 8
PHASE_TEXTS = {
    Phase.SYNCING: "has lost its session",
    Phase.STANDBY: "stands by",
    Phase.CLAIMING: "claims the session",
    Phase.ACTIVE: "is active",
}


class Copy:
    """Drives the production `Runner`. Its link and its snapshots outlast a kill."""

    def __init__(self, venue: "SimulatedVenue", label: str, new_machine: Callable[[], ServiceMachine]) -> None:
        self._venue, self.label, self._new_machine = venue, label, new_machine
        self._log, self._random = venue._log, Random(venue.native.random())
        self._link = venue.native.add_client(False, venue._timing.timeout_s, venue._timing.reconnect_s)
        venue._timeline.labels[self._link] = label
        self._has_faults = bool(venue._services.faults)
        self._runner: Runner | None = None
        self._snapshots: list[ServiceSnapshot] = []
        self._next_index = 0
        self._turn_ns: float = 0
        self._stopped_until_ns: float = 0
        self._lags_until_ns = 0
        self.active_since_ns = 0
        self.activations = self.restores = 0

    @property
    def is_stopped(self) -> bool:
        """True while it is killed or hangs."""
        return self._stopped_until_ns > 0

    @property
    def is_active(self) -> bool:
        """True if it runs, and has not noticed a successor."""
        return not self.is_stopped and self._runner is not None and self._runner.phase is Phase.ACTIVE

    @property
    def is_idle(self) -> bool:
        """True if it waits only for an input, a timer or `heal`."""
        if self.is_stopped or self._runner is None:
            return self._stopped_until_ns == math.inf
        return self._next_index >= len(self._log) and self._runner.is_idle

    @property
    def wake_ns(self) -> float:
        """The time of its next step, unless the log grows before."""
        if self.is_stopped:
            return self._stopped_until_ns
        return min(self._turn_ns, self._lags_until_ns) if self._next_index < len(self._log) else self._turn_ns

    def step(self, now_ns: int) -> None:
        """Read one batch, and give the runner a turn."""
        self._stopped_until_ns = 0
        runner = self._runner or self._start()
        if self._next_index < len(self._log) and now_ns >= self._lags_until_ns:
            self._read(runner)
        phase = runner.phase
        self._turn_ns = now_ns + runner.turn()
        if runner.phase is not phase:
            self._venue._timeline.note(self.label, PHASE_TEXTS[runner.phase])
            if runner.phase is Phase.ACTIVE:
                self.activations += 1
                self.active_since_ns = now_ns

    def _start(self) -> Runner:
        machine, text = self._new_machine(), "starts"
        if self._snapshots:
            machine.restore(self._snapshots[-1])
            self.restores += 1
            text = f"starts from its snapshot at seq {machine.seq}"
        self._venue._timeline.note(self.label, text)
        self._next_index = self._log.index_after(machine.seq)
        takeover_ns = self._random.randint(*self._venue._timing.takeover_ns)
        self._runner = Runner(machine, self._new_client, self._venue.native.now_ns, takeover_ns)
        return self._runner

    def _new_client(self, name: str, yields: bool) -> SimulatedClient:
        return SimulatedClient(self._venue, self._link, name=name, yields=yields)

    def _read(self, runner: Runner) -> None:
        start, end = self._log.index_after(runner.machine.seq), len(self._log)
        if start < end:  # otherwise the log has not reached the service's `from_seq`
            if self._has_faults and self._random.getrandbits(1):
                end = self._random.randint(start + 1, end)
            runner.apply(*self._log.read(start, end))
            if self._random.random() < SNAPSHOT_PROBABILITY and (snapshot := runner.machine.snapshot()):
                self._snapshots = [*self._snapshots, snapshot][-SNAPSHOTS_KEPT:]
        self._next_index = end

    def kill(self, until_ns: float) -> None:
        """End the process, and restart it at this time. Its commands in transit may still arrive."""
        if self._runner is not None:
            self._runner.close()
        self._runner = None
        self.hang(until_ns)

    def roll_back(self, until_ns: int) -> None:
        """Kill it, and delete its newest snapshots, perhaps all."""
        self.kill(until_ns)
        del self._snapshots[self._random.randrange(len(self._snapshots) or 1) :]

    def hang(self, until_ns: float) -> None:
        """Give the runner no turn. Its client keeps the logon alive, and resends its commands."""
        self._stopped_until_ns = max(self._stopped_until_ns, until_ns)

    def lag(self, until_ns: int) -> None:
        """Give the runner turns, but no batch."""
        self._lags_until_ns = until_ns

    def heal(self) -> None:
        """End its faults."""
        self._stopped_until_ns = self._lags_until_ns = self._turn_ns = 0
