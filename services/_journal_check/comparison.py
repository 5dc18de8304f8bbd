"""Runs a service against a journal, and lists where its outputs differ from the logged ones."""

import time
from bisect import bisect_right
from collections import deque
from collections.abc import Iterator
from itertools import islice, zip_longest
from pathlib import Path

from seriatim._common.log import Log
from seriatim.config import ClientConfig
from seriatim.recorder.event_log import Events
from seriatim.recorder.follow.bus import BusFollower
from seriatim.recorder.follow.subscription import follow_bus
from seriatim.services._execution.executor import cut
from seriatim.services._execution.outputs import Outputs, describe, is_same_command
from seriatim.services._protocol.machine import ServiceMachine

log = Log("seriatim.service")

LOOKAHEAD = 64
"""After a difference, this many outputs are searched for one that is equal again."""
WAIT_S = 0.1
IN_FLIGHT_S = 2.0
"""Time that a running service gets to send its outputs for the journal's last inputs. It covers a takeover."""


def compare_outputs(
    machine: ServiceMachine, journal: Path, key: bytes, after_seq: int = 0, version: int = 0
) -> Iterator[str]:
    """Yield one line for each difference, up to the journal's current end. The inputs are the logged ones, so they
    include the effects of the old outputs. With `after_seq`, only the outputs of the `version` that took over there
    are compared.

    Raises ServiceFailed, and the errors of `follow`.
    """
    comparison = OutputComparison(after_seq, version, machine.outputs.computed)
    from_seq = machine.service.from_seq if machine.position is None else 1
    with follow_bus(from_seq, after=machine.position, journal=journal, config=ClientConfig(key=key)) as follower:
        end_seq = follower.end_seq
        while follower.next_seq <= end_seq:
            _read_batch(follower, machine, comparison)
            yield from comparison.differences(LOOKAHEAD)
        later_count, deadline = 0, time.monotonic() + IN_FLIGHT_S
        while len(comparison.computed) - later_count > len(comparison.logged) and time.monotonic() < deadline:
            later_count += _read_batch(follower, machine, comparison)
    if comparison.computed and not (comparison.has_logged or machine.outputs.logged):
        yield f"the journal has no output of service {machine.name}: if it has run, check its name and its user"
    if not (comparison.computed or comparison.has_logged):
        log.warning("nothing was compared, because the service has no output after the start; pass older snapshots")
    yield from comparison.differences(1)
    for _ in range(min(later_count, len(comparison.computed))):
        comparison.computed.pop()  # these may be in flight now
    yield from comparison.differences(0)


def _read_batch(follower: BusFollower, machine: ServiceMachine, comparison: "OutputComparison") -> int:
    """Add the outputs of the next batch, if one arrives, and return the number of computed ones."""
    if not isinstance(batch := follower.wait(WAIT_S), Events) or follower.position is None:
        return 0
    later = batch
    if batch.rows["seq"][0] <= comparison.after_seq:
        earlier, end, later = cut(batch, follower.position, comparison.after_seq)
        machine.execute(earlier, end)
    computed = machine.execute(later, follower.position) if len(later) else Outputs([], [])
    logged, numbers = machine.logged_in(batch)
    count = bisect_right(numbers, comparison.restored_outputs)
    if comparison.after_seq:
        is_earlier = machine.log_version < comparison.version
        count = len(numbers) if is_earlier else max(count, bisect_right(numbers, machine.earlier_outputs))
    comparison.add(computed, Outputs(logged.commands[count:], logged.seqs[count:]))
    return len(computed.commands)


class OutputComparison:
    """Aligns two streams of outputs, so that one added or dropped output is one difference."""

    def __init__(self, after_seq: int, version: int, restored_outputs: int) -> None:
        self.after_seq, self.version = after_seq, version
        self.restored_outputs = restored_outputs
        """The number of outputs before the snapshot. The log may show them later, but other code has computed them."""
        self.computed: deque[tuple[bytes, int]] = deque()
        self.logged: deque[tuple[bytes, int]] = deque()
        self.has_logged = False

    def add(self, computed: Outputs, logged: Outputs) -> None:
        """Append to both streams."""
        self.computed += zip(*computed, strict=True)
        self.logged += zip(*logged, strict=True)
        self.has_logged = self.has_logged or bool(logged.commands)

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
