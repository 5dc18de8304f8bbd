"""The campaign passes with the real runner, and fails with each planted bug."""

import inspect
import textwrap
from collections import Counter

import pytest

from seriatim.errors import ServiceDiverged
from seriatim.services._execution.dispatcher import Dispatcher
from seriatim.services._execution.executor import Executor
from seriatim.services._execution.outputs import OutputQueue
from seriatim.services._protocol.holder import Holder
from seriatim.services._protocol.machine import ServiceMachine
from seriatim.services._protocol.record_writer import RecordWriter
from seriatim.services._protocol.runner import Runner
from seriatim.services._protocol.sender import Sender
from seriatim.simulator import InvariantViolation, SimulatedVenue
from tests.simulator.service_campaign import exercise, run_seed

SOAK = [pytest.param(range(first, first + 500), marks=pytest.mark.soak) for first in range(0, 10_000, 500)]
BUGS = {
    "sends an output again": (Sender, "send", "number_outputs(outputs,", "number_outputs([outputs[0], *outputs[:-1]],"),
    "skips an output": (Sender, "send", "self.next_output += count", "self.next_output += count + (count > 2)"),
    "takes over without reading the log": (Runner, "_use_session", "self._has_read(sender.ack)", "bool(sender.ack)"),
    "never takes over": (Runner, "_stand_by", "self._claim(yields=False)", "return math.inf"),
    "yields to a hung copy": (Runner, "_stand_by", "yields=False", "yields=True"),
    "does not wake an idle log": (Holder, "turn", "sender.probe()", "return math.inf"),
    "restores no pending outputs": (ServiceMachine, "restore", "snapshot.pending", "Outputs([], [])"),
    "restores no timers": (Executor, "restore", "Timers(snapshot.timers, snapshot.repeating)", "Timers()"),
    "fires timers only after a batch": (Dispatcher, "run", "timers.next_ns <= item.time_ns", "False"),
}
DEPLOYMENT_BUGS = {
    "ignores settled inputs": (OutputQueue, "check_settled", "if len(self) and", "if False and"),
    "repeats the old version's inputs": (OutputQueue, "drop_settled", "settled_seq, self._head)", "0, self._head)"),
    "keeps the order of its sets": (Executor, "_run", "isinstance(record.fields, ServiceMark)", "False"),
    "stores outputs that follow its last snapshot": (ServiceMachine, "freeze", ".copy()", ""),
    "settles outputs that are not logged": (RecordWriter, "_settle", "machine.outputs.logged >=", "math.inf >="),
}
"""By name: a class, its method, a text in that method, and the replacement."""


@pytest.mark.parametrize("seeds", [range(12), *SOAK], ids=lambda seeds: f"{seeds.start}-{seeds.stop}")
def test_the_logged_outputs_equal_a_replay_without_faults(seeds):
    totals = sum(map(run_seed, seeds), Counter())
    print(dict(totals))
    assert all(totals[name] >= len(seeds) / 3 for name in ("takeovers", "restores", "failovers", "fills", "outputs"))


@pytest.mark.parametrize("seeds", [range(8), *SOAK], ids=lambda seeds: f"{seeds.start}-{seeds.stop}")
def test_each_output_is_logged_once_through_deployments(seeds):
    totals = sum((run_seed(seed, "deployment_campaign") for seed in seeds), Counter())
    print(dict(totals))
    exercised = "upgrade", "wrong standbys that stopped", "lost disks", "restart_one", "skip_poison"
    assert all(totals[name] >= len(seeds) / 8 for name in exercised)


@pytest.mark.parametrize("nodes", [1, 3])
def test_the_same_seed_gives_the_same_run(nodes):
    def history():
        with SimulatedVenue(5, nodes=nodes) as venue:
            return exercise(venue), venue.outcome.trace, venue.timeline()

    assert history() == history()


@pytest.mark.parametrize("bug", [*BUGS, *(pytest.param(bug, marks=pytest.mark.system) for bug in DEPLOYMENT_BUGS)])
def test_a_planted_bug_is_found(bug, monkeypatch):
    owner, name, old, new = (BUGS | DEPLOYMENT_BUGS)[bug]
    method, scope = getattr(owner, name), {}
    source = inspect.getsource(method)
    assert source.count(old) == 1
    source = source.replace(old, new).replace("super().", f"super({owner.__name__}, self).")
    exec(textwrap.dedent(source), method.__globals__, scope)
    monkeypatch.setattr(owner, name, scope[name])
    with pytest.raises((InvariantViolation, ServiceDiverged, AssertionError)) as raised:
        [run_seed(seed, "service_campaign" if bug in BUGS else "deployment_campaign") for seed in range(200)]
    print(raised.value, *raised.value.__notes__)
