"""Connections that never authenticate keep nobody out, although they outnumber the file descriptors."""

import json
import socket
import ssl
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from http.client import HTTPConnection
from pathlib import Path

import pytest
from websockets.sync.client import connect

from seriatim.gateways.fix.client import FixClient
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.services import GatewayProcess
from tests.gateways.deployment import BUY, Deployment, order, request, self_signed
from tests.gateways.http.raw_client import UPGRADE, is_closed
from tests.gateways.http.web_sockets import ORDER, PLACE, call
from tests.gateways.http_venue import KEYS, HttpClient, drops, write_http_config
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

FILES_MAX, FLOOD = 256, 400
STRANGERS_MAX = FILES_MAX // 8
LIMITED_PROGRAM = (
    f"import resource; resource.setrlimit(resource.RLIMIT_NOFILE, ({FILES_MAX}, {FILES_MAX})); "
    "from seriatim.__main__ import main; main()"
)
BEARER = {"Authorization": f"Bearer {KEYS['alice']}"}


def limited(process: SupervisedProcess) -> SupervisedProcess:
    process.command[1:3] = "-c", LIMITED_PROGRAM
    return process


@contextmanager
def flood(port: int, sent: bytes = b"") -> Iterator[None]:
    """Leak connections from the clients' own address, as behind a proxy. An older one from elsewhere must survive."""
    with ExitStack() as stack:
        bystander = stack.enter_context(socket.create_connection(("127.0.0.1", port), TIMEOUT_S, ("127.0.0.2", 0)))
        leaked = []
        for _ in range(FLOOD):
            leaked.append(stack.enter_context(socket.create_connection(("127.0.0.1", port), TIMEOUT_S)))
            leaked[-1].sendall(sent)
        wait_for(lambda: sum(not is_closed(each) for each in leaked) <= STRANGERS_MAX)
        assert not is_closed(bystander)
        yield


@pytest.mark.parametrize(
    "sent",
    [
        b"",
        b"POST /orders HTTP/1.1\r\nHo",
        b"POST /orders HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer wrong\r\nContent-Length: 9\r\n\r\n{",
        b"GET /ready HTTP/1.1\r\nHost: x\r\n\r\n",
        *(f"GET {path} HTTP/1.1\r\nHost: x\r\n{UPGRADE}\r\n\r\n".encode() for path in ("/trade", "/market/stream")),
    ],
    ids=["nothing", "head", "body", "keep-alive", "websocket", "relay"],
)
def test_the_http_port_evicts_only_strangers(http: Deployment, tmp_path: Path, sent: bytes):
    config = str(write_http_config(tmp_path, f'market-listen = "127.0.0.1:{free_port()}"'))
    with limited(GatewayProcess(http.aeron_dir, "--config", config, protocol="http")) as gateway, ExitStack() as stack:
        web, url = HttpClient(gateway.port), f"ws://127.0.0.1:{gateway.port}"
        trader = stack.enter_context(connect(f"{url}/trade", proxy=None))
        assert call(trader, {"key": KEYS["alice"]}) == {"ready": True}
        relayed = stack.enter_context(connect(f"{url}/market/stream", additional_headers=BEARER, proxy=None))
        native, python = (
            stack.enter_context(closing(HTTPConnection("127.0.0.1", gateway.port, TIMEOUT_S))) for _ in range(2)
        )

        def use_all() -> None:
            for connection, method, status in ((native, "POST", 201), (python, "GET", 200)):
                connection.request(method, "/orders", json.dumps(ORDER) if method == "POST" else None, BEARER)
                with connection.getresponse() as response:
                    assert (response.status, bool(response.read())) == (status, True)
            assert call(trader, PLACE)["status"] == 201
            assert relayed.ping().wait(TIMEOUT_S)

        use_all()
        with flood(gateway.port, sent):
            use_all()
            assert web.request("DELETE", "/orders").body == {"orders": 4}


def test_both_tls_ports_evict_stalled_handshakes_and_log_each_second_once(http: Deployment, tmp_path: Path):
    self_signed(tmp_path, "venue")
    market_port, tls = free_port(), ssl.create_default_context(cafile=tmp_path / "venue.pem")
    settings = f'market-listen = "127.0.0.1:{market_port}"\n[tls]\ncertificate = "venue.pem"\nkey = "venue.key"'
    config, url = str(write_http_config(tmp_path, settings)), f"wss://127.0.0.1:{market_port}/"
    with (
        limited(GatewayProcess(http.aeron_dir, "--config", config, protocol="http")) as gateway,
        connect(url, ssl=tls, additional_headers=BEARER, proxy=None) as subscriber,
    ):
        started_at = time.monotonic()
        with flood(gateway.port, b"\x16\x03\x01"), flood(market_port, b"\x16\x03\x01"):
            assert HttpClient(gateway.port, tls=tls).request("DELETE", "/orders").status == 200
            with connect(url, ssl=tls, additional_headers=BEARER, proxy=None) as newcomer:
                assert all(each.ping().wait(TIMEOUT_S) for each in (subscriber, newcomer))
        for port in ("main", "market"):
            evictions = partial(drops, gateway, port, "too_many_unauthenticated")
            wait_for(lambda evictions=evictions: sum(each["count"] for each in evictions()) > FLOOD - STRANGERS_MAX)
            assert len(evictions()) <= time.monotonic() - started_at + 1


def test_both_fix_ports_evict_only_strangers(http: Deployment):
    market_port = free_port()
    with limited(GatewayProcess(http.aeron_dir, "--market-data", f"127.0.0.1:{market_port}")) as gateway:
        for port, kind in ((gateway.port, "8"), (market_port, "j")):
            client = partial(FixClient, "127.0.0.1", port, target="SERIATIM", timeout_s=TIMEOUT_S)
            with client(sender="EARLY") as early, flood(port), client(sender="LATE") as late:
                assert [request(each, "D", order("1", BUY, 1, "1.00")).kind for each in (early, late)] == [kind] * 2
        wait_for(lambda: "have not logged on" in "".join(list(gateway.log)))
        assert len(gateway.log) < STRANGERS_MAX * 3


def test_the_metrics_port_evicts_idle_connections(http: Deployment):
    arguments = "metrics", "--listen", f"127.0.0.1:{(port := free_port())}", "--aeron-dir", http.aeron_dir
    with limited(SupervisedProcess(arguments)) as metrics, flood(port, b"GET /ready HTT"):
        assert HttpClient(port).request("GET", "/ready").status == 200
    assert "Traceback" not in "".join(metrics.log)
