"""Short frames have the bytes that the protocol reference gives, and are used only where both ends know them."""

import json
import os
import struct
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from seriatim.aeron import Aeron
from seriatim.client import Client
from seriatim.config import INGRESS_STREAM, IPC
from seriatim.gateways.grpc.outstanding import frame_offsets
from seriatim.journal.format.block import crc32c
from seriatim.schemas import Accepted, Command, Event, Filled, Heartbeat, SessionOpened, Side, decode
from seriatim.tools.commands.keygen import write_tls_files
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.node import UDP_INGRESS, SupervisedNode
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.services import GatewayProcess
from tests.bus.bus_help import flow, instrument, order, send_all, small_node
from tests.bus.raw_connection import frame, raw_connections
from tests.waiting import TIMEOUT_S, wait_for

PYTHONS = {"old": os.environ.get("SERIATIM_PREVIOUS_PYTHON", ""), "new": sys.executable}
ORDERS = 2_000
TRADE = f"""
import json, sys, numpy, structlog
from seriatim import Client
from seriatim.config import ClientConfig
from seriatim.engine import NewOrder, Side, command_row
structlog.configure(logger_factory=structlog.PrintLoggerFactory(sys.stderr))
with Client(ClientConfig(**json.loads(sys.argv[1]))) as client:
    orders = [NewOrder(n, 1, Side.BUY if n % 2 else Side.SELL, 1, 1) for n in range(1, {ORDERS + 1})]
    client.send(numpy.concatenate([command_row(0, each) for each in orders]))
    batches = client.events(until=lambda _: client.answered == {ORDERS})
    print(json.dumps([row for rows in batches for row in rows[["kind", "number", "index", "cl_ord_id"]].tolist()]))
"""

pytestmark = pytest.mark.system


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SupervisedNode]:
    with small_node(tmp_path_factory.mktemp("node") / "journal") as running:
        running.administer(instrument(), instrument(2))
        yield running


def self_trades(orders: int) -> list[list[int]]:
    """The template, command number, index and order of each event, if a session alternately buys and sells."""
    accepted, filled = Accepted.TEMPLATE_ID, Filled.TEMPLATE_ID
    events: list[list[int]] = []
    for buy, sell in zip(range(1, orders, 2), range(2, orders + 1, 2), strict=True):
        events += [accepted, buy, 0, buy], [accepted, sell, 0, sell], [filled, 0, 1, buy], [filled, sell, 1, sell]
    return events


def padded(data: bytes) -> bytes:
    return data + bytes(-len(data) % 8)


def short_command(body: bytes) -> bytes:
    return padded(struct.pack("<HBBI", len(body) - 8, body[2], 128 + body[0], crc32c(0, body)) + body[8:])


def read_events(message: bytes) -> Iterator[tuple[bool, bool, list[int]]]:
    """Yield whether each event is short, whether it ends a response, and the fields of `self_trades`."""
    base = None
    while message:
        length, template, flags, step, index, version = struct.unpack_from("<H4BH", message)
        if flags & 128:
            assert isinstance(base, Event)
            body = decode(struct.pack("<4H", length, template, 5301, version) + message[8:])
            yield True, bool(flags & 1), [template, base.number + step if flags & 2 else 0, index, body.cl_ord_id]
        elif isinstance(base := decode(message), Event):
            body, length = decode(message, 48), length + base.body_length
            yield False, bool(base.flags & 1), [body.TEMPLATE_ID, base.number, base.index, body.cl_ord_id]
        message = message[8 + length + -length % 8 :]


@pytest.mark.parametrize("trailer", [b"", b"shortevt", b"whatever"])
def test_a_client_written_from_the_reference_gets_short_events_only_on_request(node: SupervisedNode, trailer: bytes):
    first, *others = (order(n, Side.BUY if n % 2 else Side.SELL, instrument=2).encode() for n in range(1, 11))
    with raw_connections(node.aeron_dir) as connect:
        raw, received = connect(), bytearray()
        raw.connect(trailer=trailer)
        raw.send(raw.logon_message())
        raw.send(padded(frame(raw.receive(SessionOpened), 1, first)) + b"".join(map(short_command, others)))
        wait_for(lambda: received.extend(b"".join(raw.poll_bytes())) or len([*read_events(bytes(received))]) == 20)
    is_short, is_last, events = map(list, zip(*read_events(bytes(received)), strict=True))
    assert (events, is_last) == (self_trades(10), [True, False, False, True] * 5)
    assert is_short == [False] + [trailer == b"shortevt"] * 19
    relayed = bytes(received) + Heartbeat(time=1, seq=1).encode()
    assert max(frame_offsets(relayed)) == len(received), "the gRPC gateway finds the frame after them"


def test_the_client_requests_short_events_and_sends_short_commands(node: SupervisedNode):
    sent: list[bytes] = []
    with Aeron(node.aeron_dir) as aeron:
        ingress = aeron.add_subscription(IPC, INGRESS_STREAM)
        with Client(node.client_config(timeout_s=TIMEOUT_S)) as client:
            send_all(client, flow(1, 100))
            wait_for(lambda: ingress.poll(lambda data, _: sent.append(bytes(data))) and max(map(len, sent)) > 1_000)
    assert sent[0].startswith(b"shortevt", decode(sent[0]).encoded_length)
    assert isinstance(decode(batch := max(sent, key=len)), Command)
    assert len(batch) <= 40 + 100 * 48


def start(stack: ExitStack, release: str, process: SupervisedProcess) -> None:
    stack.callback(process.close)
    process.command[0] = PYTHONS[release]
    process.spawn()
    wait_for(lambda: any(' started"' in line for line in list(process.log)))


@pytest.mark.skipif(not PYTHONS["old"], reason="SERIATIM_PREVIOUS_PYTHON is not set")
@pytest.mark.parametrize("release", PYTHONS)
@pytest.mark.parametrize("route", ["tls", "old gateway", "new gateway"])
def test_both_releases_clients_get_the_same_events_from_a_node(tmp_path: Path, release: str, route: str):
    udp = UDP_INGRESS.format(port=free_port())
    with ExitStack() as stack:
        if route == "tls":
            tls = write_tls_files(tmp_path / "tls")
            start(stack, release, node := small_node(tmp_path / "journal", None, *tls.server_options, ingress=udp))
            settings = {"tls_ca_file": str(tls.ca), "key_file": str(node.key_file)}
        else:
            start(stack, release, node := small_node(tmp_path / "journal"))
            start(stack, route.removesuffix(" gateway"), gateway := GatewayProcess(node.aeron_dir, protocol="grpc"))
            settings = {"fallback": f"127.0.0.1:{gateway.port}"}
        node.administer(instrument())
        config = json.dumps({"aeron_dir": node.aeron_dir, "ingress": udp, "timeout_s": TIMEOUT_S, **settings})
        for python in PYTHONS.values():
            output = subprocess.check_output([python, "-I", "-c", TRADE, config], timeout=TIMEOUT_S)
            assert json.loads(output) == self_trades(ORDERS)
