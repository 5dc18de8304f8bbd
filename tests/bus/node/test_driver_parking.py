"""A media driver with sockets parks when it is idle, and publishers in other processes wake it."""

import os
import select
import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from seriatim.aeron import Aeron
from seriatim.client import Client
from seriatim.tools.bench.usage import cpu_s
from seriatim.venue.supervisor.driver import fresh_aeron_dir
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.node import UDP_INGRESS
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.bus.bus_help import counters, instrument, order, popen, small_node, suspended
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

PARKED_COUNTER_TYPE_ID = 5306


@contextmanager
def driver_process() -> Iterator[tuple[SupervisedProcess, str]]:
    """Run a driver, and yield its process and directory."""
    folder = fresh_aeron_dir()
    try:
        with SupervisedProcess(("driver", "--aeron-dir", folder)) as driver:
            yield driver, folder
    finally:
        shutil.rmtree(folder, ignore_errors=True)


@pytest.fixture(scope="module")
def standalone() -> Iterator[tuple[SupervisedProcess, str]]:
    with driver_process() as running:
        yield running


def test_a_udp_client_wakes_its_parked_driver(standalone: tuple[SupervisedProcess, str], journal: Path):
    driver, folder = standalone

    def is_woken_by_an_order() -> bool:
        with suspended(driver):  # otherwise it would read the FIFO first
            if not counters(folder, PARKED_COUNTER_TYPE_ID)["sender parked"] or select.select([fifo], [], [], 0)[0]:
                return False
            client.submit(order(client.next_number))
            client.poll()
            assert select.select([fifo], [], [], 0)[0]
            return True

    with (
        small_node(journal, ingress=UDP_INGRESS.format(port=free_port())) as node,
        Client(node.client_config(aeron_dir=folder, timeout_s=TIMEOUT_S)) as client,
        open(os.open(f"{folder}/sender-wakeup", os.O_RDONLY | os.O_NONBLOCK), "rb") as fifo,
    ):
        client.call(instrument())
        wait_for(is_woken_by_an_order)


@pytest.mark.parametrize("sizes", [[800, 900], [800, 900, 1_000], [800, 1_200] * 10], ids=len)
def test_a_driver_finishes_sending_to_a_killed_receiver_and_notices_its_loss(
    standalone: tuple[SupervisedProcess, str], sizes: list[int]
):
    """Datagrams of growing length cannot be offloaded as one GSO batch, and the kernel refuses every second send."""
    driver, folder = standalone
    channel = f"aeron:udp?endpoint=127.0.0.1:{free_port()}|term-length=256k|mtu=1408"
    with driver_process() as (peer, peer_folder), Aeron(folder) as aeron:
        publication = aeron.add_publication(channel, 1)
        with Aeron(peer_folder) as subscriber, subscriber.add_subscription(channel, 1):
            wait_for(lambda: publication.offer(b"connected") > 0)
            peer.kill()
        with suspended(driver):  # so that the driver finds all messages in one batch
            assert all(publication.offer(bytes(size)) > 0 for size in sizes)
        wait_for(lambda: not publication.is_connected)


def test_absent_receivers_do_not_keep_a_driver_awake(standalone: tuple[SupervisedProcess, str]):
    """Each absent receiver leaves a socket error pending. Two are needed: with one socket, Aeron's read clears it."""
    driver, folder = standalone
    with (
        Aeron(folder) as aeron,
        aeron.add_publication(f"aeron:udp?endpoint=127.0.0.1:{free_port()}|term-length=64k", 1),
        aeron.add_publication(f"aeron:udp?endpoint=127.0.0.1:{free_port()}|term-length=64k", 1),
    ):
        start_s, start_cpu_s = time.monotonic(), cpu_s(popen(driver).pid)
        time.sleep(3)
        assert cpu_s(popen(driver).pid) - start_cpu_s < 0.35 * (time.monotonic() - start_s)
