"""Checks a service's code, and its outputs in the log, against one replay without faults."""

import sys
from collections.abc import Callable, Generator
from contextlib import contextmanager
from itertools import zip_longest
from types import FrameType
from typing import Any, Self

from seriatim.errors import ServiceDiverged, ServiceFailed
from seriatim.services._context import ACTIVE
from seriatim.services._machine import ServiceMachine, _describe_input
from seriatim.services._outputs import Outputs, describe
from seriatim.simulator._log import SimulatedLog

WALL_CLOCKS = {"time", "time_ns", "datetime.now", "datetime.utcnow", "datetime.today", "date.today"}
"""Qualified names of built-in functions."""


class Replay:
    """Executes the log without a runner or an output queue, so that it shares none of their bugs."""

    def __init__(self, machine: ServiceMachine, log: SimulatedLog) -> None:
        self.machine, self.log = machine, log
        self.computed, self.logged = Outputs([], []), Outputs([], [])
        self.numbers: list[int] = []
        """The numbers of the logged outputs."""
        self._failure: ServiceFailed | None = None

    def catch_up(self) -> Self:
        """Execute the rest of the log as one batch. Raises ServiceFailed."""
        if self._failure is not None:
            raise self._failure
        if (start := self.log.index_after(self.machine.seq)) < len(self.log):
            batch, position = self.log.read(start, len(self.log))
            try:
                _extend(self.computed, self.machine.execute(batch, position))
            except ServiceFailed as error:
                self._failure = error
                raise
            logged, numbers = self.machine.logged_in(batch)
            _extend(self.logged, logged)
            self.numbers += numbers
        return self

    def misnumbering(self) -> str | None:
        """Describe the first output that the log has lost or repeated."""
        for expected, (number, seq) in enumerate(zip(self.numbers, self.logged.seqs, strict=True), 1):
            if number != expected:
                return f"seq {seq} has output {number} of service {self.machine.name}, instead of output {expected}"
        return None


def check_service(new_machine: Callable[[], ServiceMachine], log: SimulatedLog) -> None:
    """Raise ServiceFailed if the service reads the wall clock, depends on its restores, or differs from the log."""
    replay = Replay(new_machine(), log)
    with _forbid_wall_clock(replay.machine):
        replay.catch_up()
    name, computed = replay.machine.name, replay.computed
    if difference := _difference(computed, _replay_with_restores(new_machine, log)):
        blame = f"the snapshot of service {name} is incomplete. Save and restore all of its state. After a restore"
        if unstable := _difference(computed, Replay(new_machine(), log).catch_up().computed):
            difference = unstable
            blame = f"service {name} depends on more than the log, such as randomness or a global. In a second replay"
        raise ServiceDiverged(f"{blame}, {difference[0]}", difference[1])
    count = len(replay.numbers)
    logged = Outputs(replay.logged.commands, computed.seqs[:count] + replay.logged.seqs[len(computed.seqs) :])
    if difference := _difference(Outputs(computed.commands[:count], computed.seqs[:count]), logged):
        raise ServiceDiverged(f"service {name} differs from its replay. In the log, {difference[0]}", difference[1])


def _replay_with_restores(new_machine: Callable[[], ServiceMachine], log: SimulatedLog) -> Outputs:
    """After each command that runs a callback, continue with a new instance that is restored from a snapshot."""
    machine, outputs = new_machine(), Outputs([], [])
    for index in range(log.index_after(machine.seq), len(log)):
        try:
            _extend(outputs, machine.execute(*log.read(index, index + 1)))
        except ServiceFailed as error:
            text = f"the snapshot of service {machine.name} is incomplete. Only after a restore, {error}"
            raise ServiceDiverged(text, error.seq) from error
        has_run_callback = hasattr(machine._context, "cause")
        if has_run_callback and (snapshot := machine.snapshot()) is not None:
            machine = new_machine()
            machine.restore(snapshot)
    return outputs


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
def _forbid_wall_clock(machine: ServiceMachine) -> Generator[None]:
    """Raise ServiceDiverged if the service's own package reads the wall clock in a callback. A logger may read it.

    Comparing outputs would miss a coarse clock, because all simulated copies run within the same second.
    """
    packages = {base.__module__.partition(".")[0] for base in type(machine.service).__mro__} - {"seriatim"}
    errors: list[ServiceDiverged] = []

    def on_call(frame: FrameType, event: str, function: Any) -> None:
        if event != "c_call" or function.__qualname__ not in WALL_CLOCKS or errors or not (context := ACTIVE.context):
            return
        if frame.f_globals.get("__name__", "").partition(".")[0] in packages:
            text = (
                f"service {machine.name} reads the wall clock in {_describe_input(context.cause)}: "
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
