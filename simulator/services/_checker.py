"""Checks a service's code, and its outputs in the log, against one replay without faults."""

import sys
from collections.abc import Callable, Generator, Mapping
from contextlib import contextmanager
from itertools import zip_longest
from types import FrameType
from typing import Any, Self

from seriatim._core import bus
from seriatim.errors import ServiceDiverged, ServiceFailed
from seriatim.recorder.service_table import ServiceEntry
from seriatim.schemas import ServiceStarted
from seriatim.services._execution.context import ACTIVE
from seriatim.services._execution.dispatcher import describe_input
from seriatim.services._execution.executor import Executor
from seriatim.services._execution.outputs import Outputs, describe
from seriatim.services._execution.records import records_among
from seriatim.services._execution.sets import rebuild_sets
from seriatim.services._service import Service
from seriatim.simulator._log import SimulatedLog

WALL_CLOCKS = {"time", "time_ns", "datetime.now", "datetime.utcnow", "datetime.today", "date.today"}
"""Qualified names of built-in functions."""


class Replay:
    """Executes the log without a runner or an output queue, so that it shares none of their bugs.

    `versions` has a function for each `logic_version`, which creates an instance. `between` gets the executor after
    each command that has run a callback, and returns the one to continue with.
    """

    def __init__(
        self,
        name: str,
        versions: Mapping[int, Callable[[], Service]],
        log: SimulatedLog,
        between: Callable[["Replay"], Executor] | None = None,
    ) -> None:
        self.name, self.versions, self.log, self._between = name, versions, log, between
        self._takeovers: dict[int, int] = {}
        """The seq after which each version handles the inputs."""
        self._scanned = 0
        self._reset(ServiceEntry(name, ""))

    def _reset(self, entry: ServiceEntry) -> None:
        self._skips, self._stops = entry.skips, entry.stops
        self._failure: ServiceFailed | None = None
        self.machine = self.new_executor(min(self.versions))
        self.computed, self.logged = Outputs([], []), Outputs([], [])
        self.numbers: list[int] = []
        """The numbers of the logged outputs."""

    def new_executor(self, version: int) -> Executor:
        """An executor with a new instance."""
        return Executor(self.versions[version](), self.name, skips=self._skips, stops=self._stops)

    def catch_up(self) -> Self:
        """Execute the rest of the log. Raises ServiceFailed."""
        entry = self.log.service(self.name)
        if self._find_takeovers(entry.session) or (entry.skips, entry.stops) != (self._skips, self._stops):
            self._reset(entry)
        if self._failure is not None:
            raise self._failure
        try:
            for version, seq in self._takeovers.items():
                if version > self.machine.version:
                    self._execute(self.log.index_after(seq))
                    self._switch(version)
            self._execute(len(self.log))
        except ServiceFailed as error:
            self._failure = error
            raise
        return self

    def _find_takeovers(self, session: int) -> bool:
        """Return True if the log has a new one."""
        count, start = len(self._takeovers), self._scanned
        if len(self.versions) > 1 and session and start < len(self.log):
            batch, self._scanned = self.log.read(start, len(self.log))[0], len(self.log)
            for record in records_among(bus.probes(batch.rows, batch.commands), session, self.name, ""):
                if isinstance(record.fields, ServiceStarted):
                    self._takeovers.setdefault(record.fields.logic_version, record.fields.seq)
        return len(self._takeovers) > count

    def _execute(self, end: int) -> None:
        while (start := self.log.index_after(self.machine.seq)) < end:
            batch, position = self.log.read(start, start + 1 if self._between else end)
            trigger_seq = self.machine.trigger_seq
            _extend(self.computed, self.machine.execute(batch, position))
            logged, numbers = self.machine.logged_in(batch)
            _extend(self.logged, logged)
            self.numbers += numbers
            if self._between and self.machine.trigger_seq != trigger_seq:
                self.machine = self._between(self)

    def _switch(self, version: int) -> None:
        old, self.machine = self.machine, self.new_executor(version)
        if (snapshot := old.snapshot()) is not None:
            self.machine.restore(snapshot)
        elif (start := self.log.index_after(self.machine.seq)) < (end := self.log.index_after(old.seq)):
            self.machine.execute(*self.log.read(start, end))

    def misnumbering(self) -> str | None:
        """Describe the first output that the log has lost or repeated."""
        for expected, (number, seq) in enumerate(zip(self.numbers, self.logged.seqs, strict=True), 1):
            if number != expected:
                return f"seq {seq} has output {number} of service {self.name}, instead of output {expected}"
        return None


def check_service(name: str, versions: Mapping[int, Callable[[], Service]], log: SimulatedLog) -> None:
    """Raise ServiceFailed if the service reads the wall clock, depends on its restores, or differs from the log."""
    replay = Replay(name, versions, log)
    with _forbid_wall_clock(name, [type(new()) for new in versions.values()]):
        replay.catch_up()
    computed = replay.computed
    try:
        restored = Replay(name, versions, log, _restored).catch_up().computed
    except ServiceFailed as error:
        text = f"the snapshot of service {name} is incomplete. Only after a restore, {error}"
        raise (error if isinstance(error, _SnapshotFailed) else ServiceDiverged(text, error.seq)) from error.__cause__
    if difference := _difference(computed, restored):
        blame = f"the snapshot of service {name} is incomplete. Save and restore all of its state. After a restore"
        if unstable := _difference(computed, Replay(name, versions, log).catch_up().computed):
            difference = unstable
            blame = f"service {name} depends on more than the log, such as randomness or a global. In a second replay"
        if unstable or _difference(Replay(name, versions, log, _with_rebuilt_sets).catch_up().computed, restored):
            raise ServiceDiverged(f"{blame}, {difference[0]}", difference[1])
    count = len(replay.numbers)
    logged = Outputs(replay.logged.commands, computed.seqs[:count] + replay.logged.seqs[len(computed.seqs) :])
    if difference := _difference(Outputs(computed.commands[:count], computed.seqs[:count]), logged):
        raise ServiceDiverged(f"service {name} differs from its replay. In the log, {difference[0]}", difference[1])


class _SnapshotFailed(ServiceFailed):
    """`snapshot` or `restore` itself has raised."""


def _restored(replay: Replay) -> Executor:
    """A new instance that is restored from a snapshot."""
    try:
        if (snapshot := replay.machine.snapshot()) is None:
            return replay.machine
        (executor := replay.new_executor(replay.machine.version)).restore(snapshot)
    except ServiceFailed as error:
        raise _SnapshotFailed(str(error), error.seq) from error.__cause__
    rebuild_sets(executor.service)
    return executor


def _with_rebuilt_sets(replay: Replay) -> Executor:
    """A restore may change the order of a set, as a mark does in every copy."""
    rebuild_sets(replay.machine.service)
    return replay.machine


def _difference(expected: Outputs, actual: Outputs) -> tuple[str, int] | None:
    """A description of the first output that differs, and the seq of its input."""
    for number, pair in enumerate(zip_longest(zip(*expected, strict=True), zip(*actual, strict=True)), 1):
        if pair[0] != pair[1]:
            seq = min(output[1] for output in pair if output)
            right, wrong = (describe(output[0]) if output and output[1] == seq else "absent" for output in pair)
            return f"output {number}, for the input at seq {seq} or its timer, is {wrong}, instead of {right}", seq
    return None


def _extend(outputs: Outputs, more: Outputs) -> None:
    outputs.commands.extend(more.commands)
    outputs.seqs.extend(more.seqs)


@contextmanager
def _forbid_wall_clock(name: str, classes: list[type]) -> Generator[None]:
    """Raise ServiceDiverged if the service's own package reads the wall clock in a callback. A logger may read it.

    Comparing outputs would miss a coarse clock, because all simulated copies run within the same second.
    """
    packages = {base.__module__.partition(".")[0] for each in classes for base in each.__mro__} - {"seriatim"}
    errors: list[ServiceDiverged] = []

    def on_call(frame: FrameType, event: str, function: Any) -> None:
        if event != "c_call" or function.__qualname__ not in WALL_CLOCKS or errors or not (context := ACTIVE.context):
            return
        if frame.f_globals.get("__name__", "").partition(".")[0] in packages:
            text = (
                f"service {name} reads the wall clock in {describe_input(context.cause)}: "
                f"{frame.f_code.co_filename}:{frame.f_lineno} calls {function.__qualname__}(). Use self.now_ns"
            )
            errors.append(ServiceDiverged(text, context.cause.seq))

    if sys.getprofile() is None:  # a native profiler could not be put back
        sys.setprofile(on_call)
    try:
        yield
    finally:
        if sys.getprofile() is on_call:
            sys.setprofile(None)
    if errors:
        raise errors[0]
