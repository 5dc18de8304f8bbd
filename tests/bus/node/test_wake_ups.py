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
from tests.idling import thread_wake_ups_per_s

pytestmark = pytest.mark.system

PARK_S = 0.1
"""The time after which an idle node wakes by itself."""
UNKNOWN_COUNTER_TYPE = 1_001


@contextmanager
def parking_node(journal: Path, aeron_dir: str, durability: str = "fsync") -> Iterator[ClientConfig]:
    """Run a node whose parks no tick ends, and yield its client settings."""
    with Node(small_config(journal, aeron_dir, durability=durability, tick_interval_ns=NO_IDLE_TICKS_NS)):
        yield ClientConfig(aeron_dir=aeron_dir)


@pytest.mark.parametrize("durability", ["relaxed", "fsync"])
def test_an_order_wakes_a_parked_node(durability: str, journal: Path, aeron_dir: str):
    with parking_node(journal, aeron_dir, durability) as config, Client(config) as client:
        client.call(instrument())
        assert thread_wake_ups_per_s("seriatim-agent") < 4 / PARK_S
        waits_s = []
        for number in range(1, 40):
            time.sleep(PARK_S / 10)
            start_s = time.monotonic()
            assert client.call(order(number))["kind"].tolist() == [EventKind.ACCEPTED]
            waits_s.append(time.monotonic() - start_s)
        assert sorted(waits_s)[len(waits_s) // 4] < PARK_S / 2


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
    with parking_node(journal, aeron_dir) as config, Client(config) as client:
        client.call(instrument())
        for number in range(1, 20):
            time.sleep(0.01)
            assert client.call(order(number))["kind"].tolist() == [EventKind.ACCEPTED]
