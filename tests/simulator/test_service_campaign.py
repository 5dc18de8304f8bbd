"""The campaign passes with the real runner, and fails with each planted bug."""

import inspect
import textwrap
from collections import Counter

import pytest

from seriatim.errors import ServiceDiverged
from seriatim.services._machine import ServiceMachine
from seriatim.services._runner import Runner
from seriatim.services._sender import Sender
from seriatim.simulator import InvariantViolation, SimulatedVenue
from tests.simulator.service_campaign import exercise, run_seed

SOAK = [pytest.param(range(first, first + 500), marks=pytest.mark.soak) for first in range(0, 10_000, 500)]
BUGS = {
    "sends an output again": (Sender, "send", "number_outputs(outputs,", "number_outputs([outputs[0], *outputs[:-1]],"),
    "skips an output": (Sender, "send", "self.next_output += count", "self.next_output += count + (count > 2)"),
    "takes over without reading the log": (Runner, "_use_session", "self._has_read(sender.ack)", "bool(sender.ack)"),
    "never takes over": (Runner, "_stand_by", "self._claim(yields=False)", "return math.inf"),
    "yields to a hung copy": (Runner, "_stand_by", "yields=False", "yields=True"),
    "does not wake an idle log": (Runner, "_use_session", "sender.probe()", "return math.inf"),
    "restores no pending outputs": (ServiceMachine, "restore", "snapshot.pending", "Outputs([], [])"),
    "restores no timers": (ServiceMachine, "restore", "Timers(snapshot.timers)", "Timers()"),
    "fires timers only after a batch": (ServiceMachine, "_dispatch", "self._fire_timers(item.time_ns)", "pass"),
}
"""By name: a class, its method, a text in that method, and the replacement."""


@pytest.mark.parametrize("seeds", [range(12), *SOAK], ids=lambda seeds: f"{seeds.start}-{seeds.stop}")
def test_the_logged_outputs_equal_a_replay_without_faults(seeds):
    totals = sum(map(run_seed, seeds), Counter())
    print(dict(totals))
    assert all(totals[name] >= len(seeds) / 3 for name in ("takeovers", "restores", "failovers", "fills", "outputs"))


@pytest.mark.parametrize("nodes", [1, 3])
def test_the_same_seed_gives_the_same_run(nodes):
    def history():
        with SimulatedVenue(5, nodes=nodes) as venue:
            return exercise(venue), venue.outcome.trace, venue.timeline()

    assert history() == history()


@pytest.mark.parametrize("bug", BUGS)
def test_a_planted_bug_is_found(bug, monkeypatch):
    owner, name, old, new = BUGS[bug]
    method, scope = getattr(owner, name), {}
    source = inspect.getsource(method)
    assert source.count(old) == 1
    exec(textwrap.dedent(source.replace(old, new)), method.__globals__, scope)
    monkeypatch.setattr(owner, name, scope[name])
    with pytest.raises((InvariantViolation, ServiceDiverged, AssertionError)) as raised:
        list(map(run_seed, range(200)))
    print(raised.value, *raised.value.__notes__)
