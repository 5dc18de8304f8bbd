"""Node and driver die together at each stage of a connection. The client raises bus errors, never Aeron errors."""

import os
import signal
import time
from pathlib import Path

import pytest

from seriatim.client import Client, Link
from seriatim.config import ClientConfig
from seriatim.engine import EventKind
from seriatim.errors import Disconnected, NoAnswer, OutcomeUnknown
from seriatim.venue.supervisor.helpers import freeze
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import instrument, order, popen, small_node
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system


@pytest.fixture
def disposable_node(journal: Path):
    """A node with an embedded driver, for tests that kill it."""
    with small_node(journal) as venue:
        yield venue


def test_a_node_that_dies_between_connect_and_logon_raises_a_bus_error(disposable_node: SupervisedNode):
    with Link(disposable_node.client_config(timeout_s=5.0)) as link:
        disposable_node.kill()
        with pytest.raises((Disconnected, NoAnswer)):
            link.session()


def test_a_client_reconnects_after_kills_and_a_pause_and_gives_up_in_time(disposable_node: SupervisedNode):
    with Client(disposable_node.client_config(timeout_s=8.0, reconnect_s=5.0)) as client:
        client.call(instrument())
        disposable_node.kill()
        disposable_node.start()
        assert client.call(order(1))["kind"].tolist() == [EventKind.ACCEPTED]
        freeze(popen(disposable_node))
        with pytest.raises(OutcomeUnknown):
            client.call(order(2))
        os.kill(popen(disposable_node).pid, signal.SIGCONT)  # the node exits: its driver has timed out
        disposable_node.kill()
        disposable_node.start()
        assert client.outcome(3, timeout_s=TIMEOUT_S).number == 3
        assert client.call(order(3))["kind"].tolist() == [EventKind.ACCEPTED]
    with Client(disposable_node.client_config(reconnect_s=5.0)) as client:
        client.call(order(1))
        disposable_node.kill()
        start_s = time.monotonic()
        with pytest.raises(Disconnected):
            poll_for(client, 20)
        with pytest.raises((Disconnected, OutcomeUnknown)):
            client.call(order(2))
        assert time.monotonic() - start_s < 20
        disposable_node.start()
        assert client.call(order(3))["kind"].tolist() == [EventKind.ACCEPTED]


def poll_for(client: Client, bound_s: float) -> None:
    """Poll for `bound_s`. `poll` never blocks, so detecting a silent node takes many calls."""
    deadline_s = time.monotonic() + bound_s
    while time.monotonic() < deadline_s:
        client.poll()
        time.sleep(0.01)


def test_an_incomplete_cnc_file_is_reported_as_a_missing_driver(tmp_path: Path):
    """Aeron's own error for an incomplete CnC file never reaches the caller."""
    directory = tmp_path / "begun"
    directory.mkdir()
    (directory / "cnc.dat").write_bytes(bytes(4_096))
    config = ClientConfig(aeron_dir=str(directory), timeout_s=0.3)
    with pytest.raises(Disconnected, match="no media driver in"):
        Client(config).connect()
