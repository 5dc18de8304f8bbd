"""A driver on a slow link, and with a slow name server."""

import ctypes
import gc
import os
import random
import socket
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from seriatim._transport.drivers import UDP_BATCHING
from seriatim.aeron import Aeron, AeronError, DriverTimeoutError, MediaDriver, ThreadingMode, UnknownHostError
from tests.aeron.aeron_help import can_offer, offer_until_sent, receive
from tests.private_network import configure, drop, in_private_network, loopback_bytes, private_hosts, silent_name_server
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

MESSAGES = [random.Random(seed).randbytes(1_300 if seed % 4 else 1_100) for seed in range(700)]
"""Their lengths differ, so that an offloaded batch takes several sends."""
SETTINGS: dict = UDP_BATCHING | {"term_length_bytes": 4 << 20, "socket_sndbuf_bytes": 16 << 10}
"""The socket is smaller than a batch, and than the receiver's window."""
UNICAST = "aeron:udp?endpoint=127.0.0.1:9000"
DYNAMIC = "aeron:udp?control=127.0.0.1:9000|control-mode=dynamic|fc=min"
NAK = "meta l4proto udp @th,112,16 0x0200"
"""Matches Aeron's request for a retransmission, by its frame type."""
RECEIVER_HWM_TYPE_ID = 3
NXDOMAIN = b"\x81\x83"
"""The flags of a DNS response for a name that does not exist."""
LOOKUP_BYTES = 4096
"""The least that a driver allocates for a lookup, which holds a path."""


def overhead(channel: str, receivers: int, rate: str, offload: bool, after_offers: Callable[[], None]) -> float:
    """Send a burst over a slow link, and return the ratio of the link's traffic to the delivered bytes."""
    configure(f"tc qdisc add dev lo root tbf rate {rate} burst 4k limit 3m")
    with ExitStack() as stack:
        drivers = [stack.enter_context(MediaDriver(udp_offload=offload, **SETTINGS)) for _ in range(receivers + 1)]
        sender, *others = (stack.enter_context(Aeron(driver)) for driver in drivers)
        received = {aeron.add_subscription(channel, 1): [] for aeron in others}
        publication = sender.add_exclusive_publication(channel, 1)
        wait_for(lambda: can_offer(publication) and all(each.is_connected for each in received))
        for message in MESSAGES:
            offer_until_sent(lambda message=message: publication.offer(message))
        after_offers()
        before = loopback_bytes()

        def has_all() -> bool:
            for subscription, messages in received.items():
                subscription.poll(lambda data, _, messages=messages: messages.append(bytes(data)), 100)
            return all(messages == MESSAGES for messages in received.values())

        wait_for(has_all)
        return (loopback_bytes() - before) / receivers / sum(map(len, MESSAGES))


@pytest.mark.parametrize(
    ("channel", "receivers", "offload"),
    [(UNICAST, 1, False), (UNICAST, 1, True), (DYNAMIC, 3, True)],
    ids=["plain", "offload", "multi-destination"],
)
@in_private_network
def test_a_full_socket_sends_no_datagram_twice(channel: str, receivers: int, offload: bool):
    assert overhead(channel, receivers, "20mbit", offload, lambda: None) < 1.15


@pytest.mark.parametrize(("channel", "receivers"), [(UNICAST, 1), (DYNAMIC, 2)], ids=["unicast", "multi-destination"])
@in_private_network
def test_a_retransmission_continues_where_the_socket_was_full(channel: str, receivers: int):
    def heal() -> None:
        wait_for(lambda: loopback_bytes() > receivers * (128 << 10))  # a whole window is lost
        configure("nft flush ruleset")

    drop("meta length > 1000")
    assert overhead(channel, receivers, "5mbit", False, heal) < 1.3


@in_private_network
def test_one_request_repairs_a_gap_that_is_larger_than_the_socket():
    configure("tc qdisc add dev lo root tbf rate 5mbit burst 4k limit 3m")
    drop("meta length > 1000")
    drop(NAK)
    with MediaDriver(udp_offload=False, **SETTINGS) as driver, Aeron(driver) as aeron:
        subscription, publication = aeron.add_subscription(UNICAST, 1), aeron.add_exclusive_publication(UNICAST, 1)
        lost = MESSAGES[:40]
        for message in lost:
            end = offer_until_sent(lambda message=message: publication.offer(message))
        wait_for(lambda: [counter.value for counter in aeron.counters.find(RECEIVER_HWM_TYPE_ID)] == [end])
        configure(f"nft 'flush chain inet t c; add rule inet t c {NAK} quota over 100 bytes drop'")  # one has 56
        assert receive(subscription, len(lost)) == lost


@pytest.mark.parametrize("mode", [ThreadingMode.SHARED, ThreadingMode.DEDICATED], ids=["shared", "dedicated"])
@in_private_network
def test_a_slow_lookup_delays_no_other_channel(tmp_path: Path, mode: ThreadingMode):
    hosts = private_hosts(tmp_path)
    hosts.write_text("127.0.0.9 moving vanishing\n")
    with MediaDriver(threading_mode=mode, timer_interval_ns=100_000_000) as driver, Aeron(driver) as aeron:
        with pytest.raises(UnknownHostError):
            aeron.add_publication("aeron:udp?endpoint=absent:9000", 1)
        moving, _ = (aeron.add_publication(f"aeron:udp?endpoint={name}:9000", 1) for name in ("moving", "vanishing"))
        with silent_name_server():
            hosts.write_text("127.0.0.1 moving\n")
            for address in ("endpoint=silent:9000", "control=silent:9000", "endpoint=127.0.0.1:9|interface=silent"):
                with pytest.raises(AeronError), Aeron(driver, driver_timeout_ms=2_000) as impatient:
                    impatient.add_subscription(f"aeron:udp?{address}", 1)
            subscription = aeron.add_subscription("aeron:udp?endpoint=moving:9000", 1)
            offer_until_sent(lambda: moving.offer(b"to the new address"))
            assert receive(subscription, 1) == [b"to the new address"]


def assert_a_new_stream_works(aeron: Aeron) -> None:
    subscription = aeron.add_subscription(UNICAST, 2)
    publication = aeron.add_publication(UNICAST, 2)
    offer_until_sent(lambda: publication.offer(b"not delayed"))
    assert receive(subscription, 1) == [b"not delayed"]


def await_query(name_server: socket.socket) -> None:
    name_server.settimeout(TIMEOUT_S)
    name_server.recv(512)


@in_private_network
def test_a_slow_lookup_of_a_destination_delays_no_other_channel(tmp_path: Path):
    private_hosts(tmp_path)
    with MediaDriver() as driver, Aeron(driver) as aeron, silent_name_server() as name_server:
        with Aeron(driver, driver_timeout_ms=2_000) as impatient:
            publication = impatient.add_publication("aeron:udp?control-mode=manual|term-length=64k", 1)
            with pytest.raises(DriverTimeoutError):
                publication.add_destination("aeron:udp?endpoint=silent:9001")
        await_query(name_server)
        assert_a_new_stream_works(aeron)


@pytest.mark.parametrize("peer", ["receiver", "sender"])
@in_private_network
def test_a_slow_lookup_of_a_silent_peer_delays_no_other_channel(tmp_path: Path, peer: str):
    hosts = private_hosts(tmp_path)
    hosts.write_text("127.0.0.9 vanishing\n")
    with MediaDriver() as driver, Aeron(driver) as aeron, silent_name_server() as name_server:
        if peer == "receiver":
            stream = aeron.add_publication("aeron:udp?endpoint=vanishing:9001|term-length=64k", 1)
        else:
            stream = aeron.add_subscription("aeron:udp?control=vanishing:9001|control-mode=dynamic", 1)
        with stream:
            hosts.write_text("")
            await_query(name_server)
            assert_a_new_stream_works(aeron)


def allocated_bytes() -> int:
    """The bytes in use in all of glibc's heaps."""

    class Statistics(ctypes.Structure):
        _fields_ = [("before", ctypes.c_size_t * 7), ("uordblks", ctypes.c_size_t), ("after", ctypes.c_size_t * 2)]

    return ctypes.CFUNCTYPE(Statistics)(("mallinfo2", ctypes.CDLL(None)))().uordblks


def close_a_driver_during_lookups(count: int) -> None:
    """Close a driver while `count` lookups are unfinished, and then let them end."""

    def look_up(index: int) -> None:
        with pytest.raises(DriverTimeoutError):
            impatient.add_publication(f"aeron:udp?endpoint=silent{index}:9001", 1)

    def deny_names() -> bool:
        with suppress(BlockingIOError):
            query, sender = name_server.recvfrom(512, socket.MSG_DONTWAIT)
            name_server.sendto(query[:2] + NXDOMAIN + query[4:], sender)
        return set(os.listdir("/proc/self/task")) <= threads

    threads = set(os.listdir("/proc/self/task"))
    with silent_name_server() as name_server:
        with (
            MediaDriver() as driver,
            Aeron(driver, driver_timeout_ms=2_000) as impatient,
            ThreadPoolExecutor(count) as pool,
        ):
            list(pool.map(look_up, range(count)))
        wait_for(deny_names)
    gc.collect()


@in_private_network
def test_a_closed_driver_frees_its_unfinished_lookups(tmp_path: Path):
    private_hosts(tmp_path)
    close_a_driver_during_lookups(100)  # fills the caches of Python and of the C library
    before = allocated_bytes()
    close_a_driver_during_lookups(100)
    assert allocated_bytes() - before < 100 * LOOKUP_BYTES / 2
