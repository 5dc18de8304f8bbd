"""A driver on a slow link, and with a slow name server."""

import random
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import pytest

from seriatim._transport.drivers import UDP_BATCHING
from seriatim.aeron import Aeron, AeronError, MediaDriver, ThreadingMode, UnknownHostError
from tests.aeron.aeron_help import can_offer, offer_until_sent, receive
from tests.private_network import configure, drop, in_private_network, loopback_bytes, private_hosts, silent_name_server
from tests.waiting import wait_for

pytestmark = pytest.mark.system

MESSAGES = [random.Random(seed).randbytes(1_300 if seed % 4 else 1_100) for seed in range(700)]
"""Their lengths differ, so that an offloaded batch takes several sends."""
SETTINGS: dict = UDP_BATCHING | {"term_length_bytes": 4 << 20, "socket_sndbuf_bytes": 16 << 10}
"""The socket is smaller than a batch, and than the receiver's window."""
UNICAST = "aeron:udp?endpoint=127.0.0.1:9000"
DYNAMIC = "aeron:udp?control=127.0.0.1:9000|control-mode=dynamic|fc=min"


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
