"""Parked nodes and clients are woken when work arrives. Peers without wake-up support are still served."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from seriatim.aeron import Aeron, Counter
from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.engine import EventKind
from seriatim.schemas import Side
from seriatim.sequencer.node import Node
from seriatim.sequencer.node import resources as node
from tests.bus.bus_help import NO_IDLE_TICKS_NS, instrument, order, small_config

pytestmark = pytest.mark.system

PARK_MAX_S = 20.0
"""Maximum park time of the node in these tests; the default is 1 ms."""
UNTIL_PARKED_S = 4.5
"""The park time doubles each round, so a 4.2 s park begins after 4.2 s without input."""
WOKEN_WITHIN_S = 3.5
"""Longer than any disk write, but shorter than the 3.9 s after which the node would wake by itself."""
UNKNOWN_COUNTER_TYPE = 1_001


@contextmanager
def parking_node(
    journal: Path, aeron_dir: str, durability: str = "fsync", park_max_s: float = PARK_MAX_S
) -> Iterator[ClientConfig]:
    """Run a node that parks for a long time when idle, and yield its client settings."""
    timing = {"park_max_ns": round(park_max_s * 1e9), "tick_interval_ns": NO_IDLE_TICKS_NS}  # a tick would end a park
    with Node(small_config(journal, aeron_dir, durability=durability, **timing)):
        yield ClientConfig(aeron_dir=aeron_dir)


@pytest.mark.parametrize("durability", ["relaxed", "fsync"])
def test_an_order_wakes_a_parked_node(durability: str, journal: Path, aeron_dir: str):
    with parking_node(journal, aeron_dir, durability) as config, Client(config) as client:
        client.call(instrument())
        time.sleep(UNTIL_PARKED_S)
        start_s = time.monotonic()
        assert client.call(order(1))["kind"].tolist() == [EventKind.ACCEPTED]
        assert time.monotonic() - start_s < WOKEN_WITHIN_S


def test_a_parked_node_stops_promptly(journal: Path, aeron_dir: str):
    with parking_node(journal, aeron_dir) as config:
        with Client(config) as client:
            client.call(instrument())
        time.sleep(UNTIL_PARKED_S)
        start_s = time.monotonic()
    assert time.monotonic() - start_s < WOKEN_WITHIN_S


def test_wait_returns_on_an_event_or_a_timeout(journal: Path, aeron_dir: str):
    with parking_node(journal, aeron_dir) as config, Client(config) as maker, Client(config) as taker:
        taker.call(instrument())
        maker.call(order(1, Side.SELL))
        start_s = time.monotonic()
        assert not maker.wait(0.05)
        assert 0.05 <= time.monotonic() - start_s < 5
        taker.call(order(1, Side.BUY))
        assert maker.wait(5)
        assert maker.wait(0)
        assert maker.poll()["kind"].tolist() == [EventKind.FILLED]
        assert not maker.wait(0)


def test_a_node_without_wake_up_support_is_served_by_polling(
    journal: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch
):
    def add_unknown_counter(aeron: Aeron) -> Counter:
        return aeron.add_counter(UNKNOWN_COUNTER_TYPE, "not known to the other side")

    monkeypatch.setattr(node, "add_asleep_counter", add_unknown_counter)
    with parking_node(journal, aeron_dir, park_max_s=0.001) as config, Client(config) as client:
        client.call(instrument())
        for number in range(1, 20):
            time.sleep(0.01)
            assert client.call(order(number))["kind"].tolist() == [EventKind.ACCEPTED]
