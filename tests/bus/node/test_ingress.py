"""Only one node may use each ingress channel of a media driver."""

from collections.abc import Callable
from pathlib import Path

import pytest
import structlog

from seriatim.client import Client
from seriatim.config import IPC, ClientConfig, NodeConfig
from seriatim.engine import EventKind
from seriatim.errors import ConfigError, IngressTaken
from seriatim.sequencer.node import Node
from seriatim.sequencer.service.channel_lock import address, has_fixed_address
from seriatim.venue.supervisor.helpers import free_port
from tests.bus.bus_help import instrument, order, small_config, small_node
from tests.waiting import wait_for

KEY = b"a key for channels that are not IPC"


@pytest.fixture(autouse=True)
def _log_to_the_standard_output() -> None:
    """Reset logging for in-process nodes: an earlier command-line test may have left it writing to a closed stream."""
    structlog.reset_defaults()


@pytest.fixture
def config(tmp_path: Path, aeron_dir: str) -> Callable[..., NodeConfig]:
    """A factory of node settings, each with its own journal on the shared driver."""
    return lambda name, *ingress: small_config(tmp_path / name, aeron_dir, ingress=ingress, key=KEY)


@pytest.mark.parametrize("same_channel", [IPC, "aeron:ipc?alias=second"])
def test_a_second_node_on_a_channel_is_refused_with_a_hint(config, aeron_dir: str, same_channel: str):
    with Node(config("one", IPC)):
        with pytest.raises(IngressTaken, match="another channel"):
            Node(config("two", same_channel)).start()
        with Client(ClientConfig(key=KEY, aeron_dir=aeron_dir)) as client:
            client.call(instrument())
            assert client.call(order(1))["kind"].tolist() == [EventKind.ACCEPTED]
    with Node(config("two", same_channel)), Client(ClientConfig(key=KEY, aeron_dir=aeron_dir)) as client:
        assert client.call(instrument())["kind"].tolist() == [EventKind.INSTRUMENT_DEFINED]


def test_a_duplicate_ingress_channel_is_refused(config):
    with pytest.raises(ConfigError, match="given twice"):
        Node(config("one", IPC, IPC)).start()


def test_nodes_on_different_channels_share_a_driver(config, aeron_dir: str):
    channels = [f"aeron:udp?endpoint=127.0.0.1:{free_port()}" for _ in range(2)]
    with Node(config("one", channels[0])), Node(config("two", channels[1])):
        for channel in channels:
            with Client(ClientConfig(key=KEY, aeron_dir=aeron_dir, ingress=channel)) as client:
                assert client.session == 1
        with pytest.raises(IngressTaken):
            Node(config("three", channels[1].replace("127.0.0.1", "localhost"))).start()


@pytest.mark.system
def test_a_killed_node_restarts_at_once(tmp_path: Path, aeron_dir: str):
    with small_node(tmp_path / "journal", aeron_dir) as venue:
        with Client(venue.client_config()) as client:
            client.call(instrument())
        venue.kill()
        venue.start()
        with Client(venue.client_config()) as client:
            assert wait_for(lambda: client.call(order(1)))["kind"].tolist() == [EventKind.ACCEPTED]


def test_equivalent_channels_have_the_same_address():
    assert address("aeron:udp?endpoint=localhost:40001") == address("aeron:udp?alias=a|endpoint=127.0.0.1:40001")
    assert address("aeron:udp?endpoint=127.0.0.1:40001") != address("aeron:udp?endpoint=127.0.0.1:40002")
    assert address("aeron:ipc") == address("aeron:ipc?alias=a|term-length=64k")
    assert has_fixed_address("aeron:ipc")
    assert not has_fixed_address("aeron:udp?endpoint=127.0.0.1:0")
