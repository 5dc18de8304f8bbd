"""Senders without a key cannot choose how much memory a node takes."""

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from seriatim import Client
from seriatim.aeron import Aeron, MediaDriver
from seriatim.config import INGRESS_STREAM
from seriatim.schemas import Challenge, Connect
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.node import SupervisedNode
from tests.aeron.aeron_help import offer_until_sent
from tests.bus.bus_help import external_driver, has_logged, small_node
from tests.bus.raw_connection import RawConnection
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

SILENT_MAX, PER_HOST_MAX = 16, 64


@pytest.fixture
def node(tmp_path: Path) -> Iterator[SupervisedNode]:
    ingress = f"aeron:udp?endpoint=127.0.0.1:{free_port()}"
    with external_driver() as folder, small_node(tmp_path / "journal", folder, ingress=ingress) as started:
        yield started


@pytest.fixture
def stranger() -> Iterator[Aeron]:
    with MediaDriver(term_length_bytes=1 << 20) as driver, Aeron(driver) as aeron:
        yield aeron


def buffers(node: SupervisedNode, kind: str) -> int:
    return len(list(Path(node.aeron_dir, kind).iterdir()))


def test_oversized_terms_are_refused_only_on_a_server_s_stream(node: SupervisedNode, stranger: Aeron):
    channel = f"{node.ingress}|term-length=32m"
    with stranger.add_exclusive_publication(channel, INGRESS_STREAM), Aeron(node.aeron_dir) as program:
        wait_for(lambda: has_logged(node, "refused a stream", "term-length=1m"))
        assert buffers(node, "images") == 0
        with program.add_subscription(node.ingress, 7), stranger.add_exclusive_publication(channel, 7) as own:
            wait_for(lambda: own.is_connected)
        with stranger.add_exclusive_publication(f"{node.ingress}|term-length=16m", INGRESS_STREAM) as default:
            wait_for(lambda: default.is_connected)


def test_silent_streams_are_limited_and_keep_nobody_out(node: SupervisedNode, stranger: Aeron, aeron_dir: str):
    streams = [stranger.add_exclusive_publication(node.ingress, INGRESS_STREAM) for _ in range(2 * SILENT_MAX)]
    wait_for(lambda: has_logged(node, "refused a stream", "too many"))
    with Client(node.client_config(aeron_dir=aeron_dir, timeout_s=TIMEOUT_S)):
        assert buffers(node, "images") <= SILENT_MAX + 1 < len(streams)


def test_only_streams_that_have_not_logged_on_are_counted(node: SupervisedNode, stranger: Aeron, aeron_dir: str):
    with ExitStack() as stack:
        stack.enter_context(Client(node.client_config(aeron_dir=aeron_dir, timeout_s=TIMEOUT_S)))
        channel = f"{node.ingress}|term-length=64k"
        for _ in range(PER_HOST_MAX):
            stream = stack.enter_context(stranger.add_exclusive_publication(channel, INGRESS_STREAM))
            offer_until_sent(lambda stream=stream: stream.offer(b"not silent"))
        assert not has_logged(node, "refused a stream")
        stack.enter_context(stranger.add_exclusive_publication(channel, INGRESS_STREAM))
        wait_for(lambda: has_logged(node, "refused a stream", "too many"))


def test_repeated_connects_do_not_pile_up_response_streams(node: SupervisedNode, stranger: Aeron):
    egress = f"aeron:udp?endpoint=127.0.0.1:{free_port()}"
    connection = RawConnection(stranger, node.ingress, egress)
    for number in range(1, 13):
        fields = {"response_stream": connection.stream, "protocol_version": 2, "response_channel": egress}
        connection.send(Connect(correlation_id=number, **fields).encode())
        assert connection.receive(Challenge).correlation_id == number
        assert buffers(node, "publications") <= 6
