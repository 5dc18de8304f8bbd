"""Pinning a node's agent thread to a dedicated core."""

import os
import threading
from pathlib import Path

import pytest

from seriatim import Node, NodeConfig
from seriatim.errors import ConfigError
from seriatim.venue.supervisor.driver import fresh_aeron_dir
from seriatim.venue.supervisor.node import SupervisedNode
from tests.waiting import wait_for

CORES = os.sched_getaffinity(0)
CORE = max(CORES)
needs_two_cores = pytest.mark.skipif(len(CORES) < 2, reason="needs at least two cores")


def threads(pid: int) -> set[int]:
    return {int(path.name) for path in Path(f"/proc/{pid}/task").iterdir()}


@needs_two_cores
def test_only_the_agent_runs_on_the_pinned_core_and_the_callers_affinity_is_unchanged(journal: Path):
    before = threads(os.getpid())
    with Node(NodeConfig(journal=journal, aeron_dir=fresh_aeron_dir(), core=CORE)):
        wait_for(lambda: {CORE} in map(os.sched_getaffinity, threads(os.getpid()) - before))
        cores = {thread: os.sched_getaffinity(thread) for thread in threads(os.getpid()) - before}
        (agent,) = (t.native_id for t in threading.enumerate() if t.name == "seriatim-agent" and t.native_id in cores)
        assert cores.pop(agent) == {CORE}
        assert len(cores) >= 3
        assert all(affinity == CORES - {CORE} for affinity in cores.values())
        assert os.sched_getaffinity(0) == CORES


@pytest.mark.system
@needs_two_cores
def test_the_core_option_pins_one_thread(journal: Path):
    with SupervisedNode(journal, options=("--core", str(CORE))) as venue:
        wait_for(lambda: {CORE} in map(os.sched_getaffinity, threads(venue.process.pid)))
        assert [os.sched_getaffinity(thread) for thread in threads(venue.process.pid)].count({CORE}) == 1


@pytest.mark.parametrize("core", [-1, "0", 100_000, 1 << 70])
def test_an_invalid_core_is_refused_without_side_effects(journal: Path, core):
    with pytest.raises(ConfigError, match="core"):
        Node(NodeConfig(journal=journal, aeron_dir=fresh_aeron_dir(), core=core)).start()
    assert not journal.exists()
    assert os.sched_getaffinity(0) == CORES
