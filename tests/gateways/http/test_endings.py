"""Signs of life and closes, on every kind of connection."""

import json
import socket
import ssl
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack
from pathlib import Path

import pytest
from websockets.frames import Frame, Opcode

from tests.bus.bus_help import suspended
from tests.gateways.deployment import Deployment, self_signed
from tests.gateways.http.raw_client import (
    PONG,
    UNMASKED,
    VIOLATION_CLOSE,
    narrow_socket,
    raw_websocket,
    read_until,
    read_while_sending,
    text_frame,
)
from tests.gateways.http.web_sockets import BASKET, READY, live_prices
from tests.gateways.http_venue import HttpClient, drops, http_venue
from tests.gateways.market_venue import market
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

PINGS = Frame(Opcode.PING, bytes(125)).serialize(mask=True) * 1_000
PAGE = b"GET /page/index.html HTTP/1.1\r\nHost: venue\r\n"
Gateway = tuple[Deployment, int, ssl.SSLContext | None]


@pytest.fixture(scope="module", params=["plain", "tls"])
def gateway(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Gateway]:
    folder, settings, tls = tmp_path_factory.mktemp("life"), "", None
    if request.param == "tls":
        self_signed(folder, "venue")
        settings = '[tls]\ncertificate = "venue.pem"\nkey = "venue.key"'
        tls = ssl.create_default_context(cafile=folder / "venue.pem")
    with http_venue(folder, settings) as (deployment, web):
        yield deployment, web.port, tls


def test_only_a_client_that_neither_sends_nor_reads_loses_its_orders(gateway: Gateway):
    deployment, port, tls = gateway
    web, paths = HttpClient(port, tls=tls), {"alice": "/trade", "bob": "/stream", "slow": "/trade", "few": "/trade"}
    with ExitStack() as stack:
        clients = []
        for who, path in paths.items():
            assert web.order("buy", 1, "49.00", who=who).status == 201
            clients.append(stack.enter_context(raw_websocket(port, f"{path}?cancel_on_disconnect=0", who, tls)))
            read_until(clients[-1], b"}")
        sender, streamer, reader, silent = clients
        sender.sendall(BASKET * 20)  # more than the kernel holds, so the gateway stops processing its input
        reader.sendall(BASKET * 4)
        silent.sendall(PONG)
        deadline, rounds_left = time.monotonic() + TIMEOUT_S, 15
        while rounds_left:
            sender.sendall(text_frame(json.dumps({"op": "cancel", "order_id": 2**40})))
            streamer.sendall(text_frame("{}"))
            assert reader.recv(16_384)
            time.sleep(0.2)
            rounds_left -= bool(drops(deployment.gateway, "main", "silent"))
            assert time.monotonic() < deadline
        assert [live_prices(web, who) for who in paths] == [["49.00"]] * 3 + [[]]
        [drop] = drops(deployment.gateway, "main", "silent")
        assert drop["level"] == "warning"
        assert (drop["count"], drop["address"]) == (1, "{}:{}".format(*silent.getsockname()))
        assert read_while_sending(silent, PONG).endswith((1011).to_bytes(2) + b"keepalive ping timeout")


@pytest.mark.parametrize(
    "last", [PAGE + b"Connection: close\r\n\r\n", PAGE + b"\r\nnot HTTP\r\n"], ids=["close", "400"]
)
def test_a_client_that_still_sends_gets_all_responses_before_a_close(gateway: Gateway, last: bytes):
    with narrow_socket(*gateway[1:]) as client:
        client.sendall((PAGE + b"\r\n") * 20 + last)
        assert read_while_sending(client, b"\r\n").count(b"</html>") == 21


@pytest.mark.parametrize(
    ("last", "close"),
    [(UNMASKED, VIOLATION_CLOSE), (Frame(Opcode.CLOSE, b"").serialize(mask=True), b"\x88\x00")],
    ids=["violation", "close"],
)
def test_a_websocket_that_still_sends_gets_all_responses_before_a_close(gateway: Gateway, last: bytes, close: bytes):
    _, port, tls = gateway
    with raw_websocket(port, "/trade", "alice", tls) as client:
        read_until(client, READY)
        client.sendall(BASKET)
        read_until(client, b"[")
        client.sendall(last)
        received = read_while_sending(client, PONG)
    assert (received.count(b'"status":201'), received.endswith(close)) == (1_000, True)


@pytest.mark.serial
def test_a_starved_gateway_keeps_its_media_driver_through_a_long_duty_cycle(tmp_path: Path):
    with http_venue(tmp_path) as (deployment, web), ThreadPoolExecutor(8) as pool, ExitStack() as stack:
        path = "/trade?cancel_on_disconnect=0"
        clients = [stack.enter_context(raw_websocket(web.port, path, "alice")) for _ in range(8)]
        for client in clients:
            read_until(client, READY)
        assert web.order("buy", 1, "49.00", who="alice").status == 201
        with suspended(deployment.gateway):
            sending = [pool.submit(client.sendall, BASKET * 7) for client in clients]
            wait(sending, 0.2)  # the kernel buffers them, so that one cycle takes all
        for _ in range(200):  # two liveness timeouts, with a fifteenth of a core
            with suspended(deployment.gateway):
                time.sleep(0.02)
            time.sleep(0.001)
        assert live_prices(web, "alice") == ["49.00"], deployment.gateway.log_tail()


def test_a_half_close_discards_no_message(tmp_path: Path):
    with http_venue(tmp_path) as (_, web), raw_websocket(web.port, "/trade", "alice") as client:
        read_until(client, READY)
        client.sendall(BASKET * 20 + Frame(Opcode.CLOSE, b"").serialize(mask=True))
        client.shutdown(socket.SHUT_WR)
        assert b"".join(iter(lambda: client.recv(1 << 16), b"")).endswith(b"\x88\x00")


def test_a_shutdown_delivers_the_responses_of_a_client_that_still_sends(gateway: Gateway):
    deployment, _, tls = gateway
    with (
        deployment.another_gateway("--config", str(deployment.folder / "http.toml"), protocol="http") as other,
        raw_websocket(other.gateway.port, "/trade", "bob", tls) as client,
    ):
        read_until(client, READY)
        client.sendall(BASKET)
        read_until(client, b"[")
        other.gateway.process.terminate()
        received = read_while_sending(client, PONG)
    assert (received.count(b'"status":201'), received.endswith((1012).to_bytes(2))) == (1_000, True)


def test_a_failed_handshake_or_an_invalid_request_is_logged(gateway: Gateway):
    deployment, port, tls = gateway
    with socket.create_connection(("127.0.0.1", port), TIMEOUT_S) as client:
        client.sendall(b"neither TLS nor HTTP\r\n\r\n")
        address, why = "{}:{}".format(*client.getsockname()), "tls_failed: .*SSL" if tls else "invalid_request"
        wait_for(lambda: address in [each["address"] for each in drops(deployment.gateway, "main", why)])


def test_the_relay_closes_without_a_reset_and_drops_a_client_that_does_not_read(tmp_path: Path):
    with market(tmp_path) as venue:
        with raw_websocket(venue.web.port, "/market/stream", "viewer") as client:
            client.sendall(UNMASKED)
            assert read_while_sending(client, PONG) == VIOLATION_CLOSE
            for _ in range(3):
                time.sleep(0.05)
                client.sendall(PONG)
        with raw_websocket(venue.web.port, "/market/stream", "viewer") as client:
            for _ in range(100):  # more pongs than the kernel holds
                client.sendall(PINGS)
            wait_for(lambda: drops(venue.deployment.gateway, "main", "slow_consumer"))


def test_a_subscriber_that_pings_faster_than_it_reads_is_dropped(tmp_path: Path):
    def outpace_the_pongs() -> None:
        for _ in range(500):
            client.sendall(PINGS)
            client.recv(1_024)

    with (
        market(tmp_path) as venue,
        raw_websocket(venue.port, "/", "viewer") as client,
        pytest.raises(ConnectionError),
    ):
        outpace_the_pongs()
