"""UDP offloads (GSO and GRO) reduce the packet count, and data arrives intact whichever end enables them."""

import json
import random
import socket
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

from seriatim.aeron import Aeron, Channel, MediaDriver
from tests.aeron.aeron_help import offer_until_sent, receive
from tests.waiting import wait_for

BATCHING = {"sender_io_vector_capacity": 32, "max_messages_per_send": 32, "term_length_bytes": 1 << 20}
GRO_OPTION, SEGMENT_OPTION = 104, 103  # Linux's UDP_GRO and UDP_SEGMENT
FRAGMENT_PAYLOAD_BYTES = 1_376


def has_offloads() -> bool:
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        try:
            probe.setsockopt(socket.IPPROTO_UDP, GRO_OPTION, 1)
        except OSError:
            return False
    return True


pytestmark = pytest.mark.skipif(not has_offloads(), reason="the kernel has no UDP offloads")


def connect(stack: ExitStack, udp_offload: bool) -> Aeron:
    return stack.enter_context(Aeron(stack.enter_context(MediaDriver(udp_offload=udp_offload, **BATCHING))))


def transfer(sender_offloads: bool, receiver_offloads: bool) -> dict[str, int]:
    """Send messages of all sizes between two drivers. Count their fragments and this namespace's packets."""
    rng, fragments = random.Random(1), 0
    with ExitStack() as stack:
        subscription = connect(stack, receiver_offloads).add_subscription(Channel.udp("127.0.0.1:0"), 1)
        channel = wait_for(lambda: subscription.resolved_channel)
        publication = connect(stack, sender_offloads).add_exclusive_publication(channel, 1)
        for _ in range(20):
            messages = [rng.randbytes(rng.randint(1, rng.choice((1_400, 100_000)))) for _ in range(4)]
            for message in messages:
                offer_until_sent(lambda message=message: publication.offer(message))
            count = sum(-(-len(message) // FRAGMENT_PAYLOAD_BYTES) for message in messages)
            assert b"".join(receive(subscription, count)) == b"".join(messages)
            fragments += count
    [loopback] = (line for line in Path("/proc/net/dev").read_text().splitlines() if "lo:" in line)
    return {"fragments": fragments, "packets": int(loopback.split()[2])}


def transfer_in_namespace(mtu: int, sender_offloads: bool, receiver_offloads: bool) -> dict[str, int]:
    code = "import json, tests.aeron.test_aeron_offload as t; "
    code += f"print(json.dumps(t.transfer({sender_offloads}, {receiver_offloads})))"
    script = f'ip link set lo up mtu {mtu} || exit 77; exec "$@"'
    command = ["unshare", "-Urn", "sh", "-c", script, "sh", sys.executable, "-c", code]
    result = subprocess.run(command, capture_output=True, text=True, check=False, cwd=Path(__file__).parents[2])
    if result.returncode == 77 or "unshare failed" in result.stderr:
        pytest.skip("needs a network namespace, and iproute2")
    assert result.returncode == 0, result.stderr
    return json.loads(result.stdout)


@pytest.mark.system
@pytest.mark.parametrize("receiver_offloads", [True, False])
def test_runs_of_datagrams_cross_the_stack_as_one_packet(receiver_offloads: bool):
    counts = transfer_in_namespace(1_500, True, receiver_offloads)
    assert counts["packets"] < counts["fragments"] / 2


def test_a_receiver_with_offload_reads_single_datagrams():
    transfer(False, True)


def test_a_sender_falls_back_to_single_datagrams_if_they_exceed_the_path_mtu():
    counts = transfer_in_namespace(1_280, True, True)
    assert counts["packets"] > counts["fragments"]


def test_coalesced_datagrams_of_an_odd_length_are_split():
    with MediaDriver(udp_offload=True) as driver, Aeron(driver) as aeron, socket.socket(type=socket.SOCK_DGRAM) as peer:
        subscription = aeron.add_subscription(Channel.udp("127.0.0.1:0"), 1)
        host, port = wait_for(lambda: subscription.resolved_endpoint).split(":")
        [invalid] = (counter.id for counter in driver.counters() if counter.label == "Invalid packets")
        peer.setsockopt(socket.IPPROTO_UDP, SEGMENT_OPTION, 33)
        peer.sendto(b"\xff" * (33 * 9 + 20), (host, int(port)))
        wait_for(lambda: driver.counters().value(invalid) == 10)
