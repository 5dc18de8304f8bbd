"""Runs a service against a journal, and lists where its outputs differ from the logged ones."""

from collections import deque
from collections.abc import Iterator
from itertools import islice, zip_longest
from pathlib import Path

from seriatim.config import ClientConfig
from seriatim.recorder.event_log import Events
from seriatim.recorder.follow.subscription import follow_bus
from seriatim.services._machine import ServiceMachine
from seriatim.services._outputs import Outputs, describe, is_same_command

LOOKAHEAD = 64
"""After a difference, this many outputs are searched for one that is equal again."""
WAIT_S = 1.0


def compare_outputs(machine: ServiceMachine, journal: Path, key: bytes) -> Iterator[str]:
    """Yield one line for each difference, up to the journal's current end. The inputs are the logged ones, so they
    include the effects of the old outputs. Raises ServiceFailed, and the errors of `follow`.
    """
    comparison, logged_count = OutputComparison(), machine.outputs.logged
    comparison.add(machine.outputs.pending(), Outputs([], []))
    from_seq = machine.service.from_seq if machine.position is None else 1
    with follow_bus(from_seq, after=machine.position, journal=journal, config=ClientConfig(key=key)) as follower:
        end_seq = follower.end_seq
        while follower.next_seq <= end_seq:
            if isinstance(batch := follower.wait(WAIT_S), Events) and follower.position is not None:
                computed, (logged, _) = machine.execute(batch, follower.position), machine.logged_in(batch)
                comparison.add(computed, logged)
                logged_count += len(logged.commands)
                yield from comparison.differences(LOOKAHEAD)
    if comparison.computed and not logged_count:
        yield f"the journal has no output of service {machine.name}: if it has run, check its name and its user"
    yield from comparison.differences(0)


class OutputComparison:
    """Aligns two streams of outputs, so that one added or dropped output is one difference."""

    def __init__(self) -> None:
        self.computed: deque[tuple[bytes, int]] = deque()
        self.logged: deque[tuple[bytes, int]] = deque()

    def add(self, computed: Outputs, logged: Outputs) -> None:
        """Append to both streams."""
        self.computed += zip(*computed, strict=True)
        self.logged += zip(*logged, strict=True)

    def differences(self, reserve: int) -> Iterator[str]:
        """Compare outputs while both streams have at least `reserve`."""
        computed, logged = self.computed, self.logged
        while (computed or logged) and min(len(computed), len(logged)) >= reserve:
            surplus = self._surplus()
            if surplus > 0:
                command, cause = computed.popleft()
                where = "" if logged else ", after the last logged output"
                yield f"input at seq {cause}: adds {describe(command)}{where}"
            elif surplus < 0:
                command, seq = logged.popleft()
                yield f"output at seq {seq}: drops {describe(command)}"
            else:
                (new, cause), (old, seq) = computed.popleft(), logged.popleft()
                if not is_same_command(new, old):
                    yield f"input at seq {cause}: sends {describe(new)} instead of {describe(old)} (seq {seq})"

    def _surplus(self) -> int:
        """Positive if the first computed output has no counterpart, negative if the first logged one has none."""
        if not self.computed or not self.logged:
            return len(self.computed) - len(self.logged)
        (new, cause), (old, seq) = self.computed[0], self.logged[0]
        if seq <= cause:
            return -1
        if is_same_command(new, old):
            return 0
        later = zip_longest(islice(self.computed, 1, LOOKAHEAD), islice(self.logged, 1, LOOKAHEAD), fillvalue=(b"", 0))
        for (later_new, later_cause), (later_old, _) in later:
            if is_same_command(later_new, later_old):
                break
            if is_same_command(later_new, old) and later_cause < seq:
                return 1
            if is_same_command(new, later_old):
                return -1
        return 0
