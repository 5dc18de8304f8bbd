"""Client isolation: every order gets a response within a bound, whatever other clients do.

`seriatim bench neighbours` measures the slowdown. The bound here only has to distinguish slow from stalled on any
machine: Aeron's own timeout for a dead client's resources is 10 s.
"""

from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim.client import Client
from seriatim.tools.bench.load import load, trading
from seriatim.tools.bench.neighbours import (
    NEIGHBOURS,
    Neighbour,
    await_disconnected,
    connections,
    define_instruments,
    started,
)
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import counters, external_driver, small_node
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.soak

BOUND_S = 5.0
LIVENESS_NS = 2_000_000_000
"""The driver's client liveness timeout. Each test waits this long for a killed neighbour to time out."""
LOAD_S = 4.0
"""The duration of each load; longer than the driver's client liveness timeout."""


@pytest.fixture(scope="module")
def shared_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SupervisedNode]:
    """A node shared with each kind of noisy neighbour."""
    directory: Path = tmp_path_factory.mktemp("crowded")
    with (
        external_driver(client_liveness_timeout_ns=LIVENESS_NS) as aeron_dir,
        small_node(directory / "journal", aeron_dir) as venue,
    ):
        with Client(venue.client_config()) as client:
            define_instruments(client)
        yield venue


@pytest.mark.parametrize("kind", NEIGHBOURS, ids=lambda kind: kind.runs)
def test_every_order_gets_a_timely_response_beside_a_noisy_neighbour(kind: Neighbour, shared_node: SupervisedNode):
    with Client(shared_node.client_config(timeout_s=TIMEOUT_S)) as client:
        with started(kind, shared_node.aeron_dir) as process:
            result = load(client, 1, LOAD_S, trading())
            assert process.poll() is None or kind.then is not None or kind.runs == "connecting"
        assert result.commands == client.answered == client.next_number - 1
        assert result.commands > 1
        assert result.latencies_ns.max() < BOUND_S * 1e9
        await_disconnected(shared_node.aeron_dir)
        assert connections(shared_node.aeron_dir) == 1


def test_two_flooding_clients_do_not_starve_a_third(shared_node: SupervisedNode):
    flood = next(kind for kind in NEIGHBOURS if kind.runs == "flooding")
    with Client(shared_node.client_config(timeout_s=TIMEOUT_S)) as client:
        with started(flood, shared_node.aeron_dir), started(flood, shared_node.aeron_dir):
            before = counters(shared_node.aeron_dir)["commands"]
            result = load(client, 1, LOAD_S, trading())
            flood_commands = counters(shared_node.aeron_dir)["commands"] - before - result.commands
        assert result.latencies_ns.max() < BOUND_S * 1e9
        assert flood_commands > result.commands, "the neighbours did flood"
        await_disconnected(shared_node.aeron_dir)
