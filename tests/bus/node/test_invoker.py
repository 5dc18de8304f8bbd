"""Nodes and clients send and receive for their embedded drivers."""

import os
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim import Client, ClientConfig, Node
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.node import UDP_INGRESS
from tests.bus.bus_help import instrument, order, small_config
from tests.driver_thread import DriverThread, embedded_driver
from tests.waiting import TIMEOUT_S, wait_for

Venue = tuple[Client, dict[str, DriverThread]]


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Venue]:
    journal: Path = tmp_path_factory.mktemp("invoker") / "journal"
    ingress, key = UDP_INGRESS.format(port=free_port()), os.urandom(32)
    with (
        embedded_driver() as of_node,
        embedded_driver() as of_client,
        Node(small_config(journal, of_node.dir, ingress=(ingress,), key=key)),
        Client(ClientConfig(aeron_dir=of_client.dir, ingress=ingress, key=key, timeout_s=TIMEOUT_S)) as client,
    ):
        client.call(instrument())
        yield client, {"node": of_node, "client": of_client}


@pytest.mark.parametrize("side", ["node", "client"])
def test_a_udp_order_does_not_need_the_thread_of_an_embedded_driver(venue: Venue, side: str):
    client, threads = venue

    def bypasses_the_thread() -> bool:
        time.sleep(0.005)  # so that the thread is parked, and cannot serve the order within one run
        before = threads[side].runs()
        client.call(order(client.next_number))
        return threads[side].runs() == before

    wait_for(lambda: all(bypasses_the_thread() for _ in range(3)))
