"""A simulated process that runs one copy of a service."""

import math
from collections.abc import Callable
from random import Random
from typing import TYPE_CHECKING

from seriatim._core import bus
from seriatim.errors import ServiceFailed
from seriatim.recorder.service_table import ServiceEntry
from seriatim.schemas import ServiceState
from seriatim.services._execution.records import StateAssembler, records_among
from seriatim.services._execution.snapshot_format import ServiceSnapshot, decode_snapshot
from seriatim.services._protocol.errors import Reread, Restart
from seriatim.services._protocol.intervals import Intervals
from seriatim.services._protocol.life_cycle import LifeCycle
from seriatim.services._protocol.machine import ServiceMachine
from seriatim.services._protocol.runner import Phase, Runner
from seriatim.services._service import Service
from seriatim.simulator.client import SimulatedClient

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue

TAKEOVERS_PER_MARK = 5
"""Snapshots are far more frequent than in production, so that restores meet the other faults."""
SNAPSHOTS_KEPT = 8
PHASE_TEXTS = {
    Phase.SYNCING: "has lost its session",
    Phase.STANDBY: "stands by",
    Phase.CLAIMING: "claims the session",
    Phase.ACTIVE: "is active",
}


class Copy:
    """Drives the production `Runner` and `LifeCycle`. Its link and its snapshots outlast a kill.

    The log's retention is as strict as it may be: nothing is left before the seq that the service needs.
    """

    def __init__(self, venue: "SimulatedVenue", name: str, number: int, factory: Callable[[], Service]) -> None:
        self._venue, self.name, self._factory = venue, name, factory
        self.label = label = f"{name} {number}"
        self.version, self.has_exited = factory().logic_version, False
        self.may_fail = False
        """True to log a failure and exit with `error`, as a process does. Otherwise the test gets the error at once."""
        self.error: Exception | None = None
        self.old_entry: ServiceEntry | None = None
        """An outdated entry of the table, for its next start."""
        self._life_cycle = LifeCycle(factory)
        self._is_ending = False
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
        try:
            self._step(runner, now_ns)
        except Reread:
            runner.close()
            self._run(runner.machine)
        except (Restart, ServiceFailed) as error:
            if isinstance(error, ServiceFailed) and not self.may_fail:
                raise
            self._life_cycle.learn(runner.machine, error)
            self._discard()
            if self._is_ending:
                self.exit("has stopped")

    def _step(self, runner: Runner, now_ns: int) -> None:
        if self._next_index < len(self._log) and now_ns >= self._lags_until_ns:
            is_truncated, self._lags_until_ns = self._lags_until_ns and self._lacks_history(runner.machine), 0
            if is_truncated and self._random.getrandbits(1):
                self._venue._timeline.note(self.label, "discards its state, because the history after it is gone")
                self._life_cycle.forget_history(is_start_unusable=False)
                self._discard()
                return
            self._read(runner)
        phase = runner.phase
        self._turn_ns = now_ns + runner.turn()
        if runner.phase is not phase:
            self._venue._timeline.note(self.label, PHASE_TEXTS[runner.phase])
            if runner.phase is Phase.ACTIVE:
                self.activations += 1
                self.active_since_ns = now_ns
        if self._is_ending and runner.has_ended:
            self.exit("has stopped")

    def _lacks_history(self, machine: ServiceMachine) -> bool:
        return machine.seq < self._log.service(self.name).state_seq

    def _start(self) -> Runner:
        entry, self.old_entry = self.old_entry or self._log.service(self.name), None
        machine, text = self._life_cycle.new_machine(entry, lambda _: reversed(self._snapshots), self._fetch), "starts"
        machine.admit()  # the test has named each of its services
        if machine.seq < entry.state_seq:
            raise self._venue._violation(f"{self.label} needs history before seq {entry.state_seq}, which may be gone")
        if (start := self._life_cycle.start) is not None:
            self.restores += 1
            text = f"starts from {'its' if start in self._snapshots else 'the stored'} snapshot at seq {machine.seq}"
        self._venue._timeline.note(self.label, text)
        return self._run(machine)

    def _run(self, machine: ServiceMachine) -> Runner:
        self._next_index, self._turn_ns = self._log.index_after(machine.seq), 0
        takeover_ns = self._random.randint(*self._venue._timing.takeover_ns)
        intervals = Intervals(takeover_ns, TAKEOVERS_PER_MARK * takeover_ns)
        self._runner = Runner(machine, self._new_client, self._venue.native.now_ns, intervals, self.label)
        return self._runner

    def _fetch(self, entry: ServiceEntry) -> ServiceSnapshot:
        batch, _ = self._log.read(self._log.index_after(entry.state_part_seq - 1), len(self._log))
        records, assembler = (
            records_among(bus.probes(batch.rows, batch.commands), entry.session, "", ""),
            StateAssembler(),
        )
        contents = (assembler.add(it.fields, it.trailer) for it in records if isinstance(it.fields, ServiceState))
        return decode_snapshot(next(filter(None, contents)))[1]

    def _new_client(self, name: str, yields: bool) -> SimulatedClient:
        return SimulatedClient(self._venue, self._link, name=name, yields=yields)

    def _read(self, runner: Runner) -> None:
        machine = runner.machine
        start, end = self._log.index_after(machine.read_seq), len(self._log)
        if start < end:  # otherwise the log has not reached the service's `from_seq`
            if self._has_faults and self._random.getrandbits(1):
                end = self._random.randint(start + 1, end)
            runner.apply(*self._log.read(start, end))
            if (snapshot := machine.agreed_snapshot) and snapshot not in self._snapshots[-1:]:
                self._snapshots = [*self._snapshots, snapshot][-SNAPSHOTS_KEPT:]
        self._next_index = end

    def _discard(self) -> None:
        if self._runner is not None:
            self._runner.close()
        self._runner, self._turn_ns = None, 0

    def stop(self) -> None:
        """Have it exit as on SIGTERM."""
        self._is_ending, self._turn_ns = True, 0
        if self._runner is None:
            self.exit("has stopped")
        else:
            self._runner.stop()

    def exit(self, text: str) -> None:
        """End the process for good."""
        self._venue._timeline.note(self.label, text)
        self.kill(math.inf)
        self.has_exited = True

    def kill(self, until_ns: float) -> None:
        """End the process, and restart it at this time. Its commands in transit may still arrive."""
        self._discard()
        self._life_cycle, self.has_exited = LifeCycle(self._factory), self.has_exited or self._is_ending
        self.hang(math.inf if self.has_exited else until_ns)

    def roll_back(self, until_ns: int) -> None:
        """Kill it, and delete its newest snapshots, perhaps all. Its recorder may then show an old table."""
        self.kill(until_ns)
        del self._snapshots[self._random.randrange(len(self._snapshots) or 1) :]
        if self._random.getrandbits(1):
            self.old_entry = self._log.service(self.name)

    def hang(self, until_ns: float) -> None:
        """Give the runner no turn. Its client keeps the logon alive, and resends its commands."""
        self._stopped_until_ns = max(self._stopped_until_ns, until_ns)

    def lag(self, until_ns: int) -> None:
        """Give the runner turns, but no batch."""
        self._lags_until_ns = until_ns

    def heal(self) -> None:
        """End its faults."""
        if not self.has_exited:
            self._stopped_until_ns = self._lags_until_ns = self._turn_ns = 0
