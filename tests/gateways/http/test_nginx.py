"""The guide's settings for a reverse proxy, in a real nginx."""

import json
import os
import re
import shutil
import socket
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import closing, suppress
from http.client import HTTPSConnection
from pathlib import Path

import pytest
from websockets.sync.client import connect

from seriatim._core.http_server import BODY_BYTES_MAX
from seriatim.gateways.http import exchanges, settings
from seriatim.venue.supervisor.helpers import free_port
from tests.gateways.deployment import self_signed
from tests.gateways.http.raw_client import (
    PONG,
    UNMASKED,
    VIOLATION_CLOSE,
    raw_websocket,
    read_until,
    read_while_sending,
)
from tests.gateways.http.web_sockets import BASKET, ORDER, PLACE, READY, call, live_prices
from tests.gateways.http_venue import KEYS, HttpClient
from tests.gateways.market_venue import MarketVenue, market
from tests.waiting import TIMEOUT_S, wait_for

NGINX = shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin")
GUIDE = Path(__file__).parents[3] / "docs" / "guides" / "http.md"
[SETTINGS] = re.findall(r"```nginx\n(.*?)```", GUIDE.read_text(), re.DOTALL)
BEARER = {"Authorization": f"Bearer {KEYS['alice']}"}
Proxy = tuple[int, ssl.SSLContext]

pytestmark = [pytest.mark.system, pytest.mark.skipif(NGINX is None, reason="nginx is not installed")]


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MarketVenue]:
    with market(tmp_path_factory.mktemp("venue")) as venue:
        yield venue


def is_listening(port: int) -> bool:
    with suppress(ConnectionRefusedError), socket.create_connection(("127.0.0.1", port)):
        return True
    return False


@pytest.fixture(scope="module")
def proxy(
    request: pytest.FixtureRequest, venue: MarketVenue, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Proxy]:
    """Run nginx with the guide's settings, on this test's ports. The parameter "relayed" omits the last location."""
    folder, port, text = tmp_path_factory.mktemp("nginx"), free_port(), SETTINGS
    self_signed(folder, "venue")
    replacements = {":8080;": f":{venue.web.port};", ":8081;": f":{venue.port};", "443 ssl": f"127.0.0.1:{port} ssl"}
    if getattr(request, "param", "") == "relayed":
        replacements["location = "] = "# "
    for old, new in {**replacements, "/etc/nginx": str(folder)}.items():
        assert old in text
        text = text.replace(old, new)
    paths = "".join(f"{name}_temp_path {name};" for name in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    process = "daemon off; master_process off; pid nginx.pid; error_log stderr; events {}"
    (folder / "nginx.conf").write_text(f"{process}\nhttp {{\naccess_log off; {paths}\n{text}}}")
    with subprocess.Popen([NGINX, "-p", folder, "-c", folder / "nginx.conf"]) as nginx:
        try:
            wait_for(lambda: nginx.poll() is not None or is_listening(port))
            assert nginx.poll() is None
            yield port, ssl.create_default_context(cafile=folder / "venue.pem")
        finally:
            nginx.kill()


def test_the_timeouts_agree_with_the_gateways():
    timeouts_s = {name: int(value) for name, value in re.findall(r"(\w+)_timeout (\d+)s;", SETTINGS)}
    assert timeouts_s["keepalive"] < settings.SILENCE_S
    assert timeouts_s["proxy_read"] > exchanges.PING_S


def test_requests_keep_their_headers_and_their_size(proxy: Proxy):
    web, key = HttpClient(proxy[0], tls=proxy[1]), {"Idempotency-Key": "through nginx"}
    body = json.dumps(ORDER).ljust(BODY_BYTES_MAX).encode()
    first, retry = (web.request("POST", "/venue/orders", body, headers=key) for _ in range(2))
    assert (first.status, first.body) == (201, retry.body)
    assert web.request("DELETE", "/venue/orders?instrument=OAK").body == {"orders": 1}


def test_the_page_may_connect_to_the_streams(proxy: Proxy):
    port, tls = proxy
    with closing(HTTPSConnection("127.0.0.1", port, timeout=TIMEOUT_S, context=tls)) as connection:
        connection.request("GET", "/venue/")
        policy, base = connection.getresponse().headers["Content-Security-Policy"], f"wss://127.0.0.1:{port}/venue"
        assert f" {base}/stream {base}/market/stream;" in policy


@pytest.mark.parametrize("proxy", ["direct", "relayed"], indirect=True)
def test_market_data_stream_from_the_advertised_address(proxy: Proxy):
    port, tls = proxy
    url = HttpClient(port, tls=tls).request("GET", "/venue/market").body["stream"]
    assert url == f"wss://127.0.0.1:{port}/venue/market/stream"
    with connect(url, ssl=tls, proxy=None) as client:
        assert call(client, {"key": KEYS["viewer"]})["whole"]


def test_orders_stream_and_are_cancelled_on_disconnect(venue: MarketVenue, proxy: Proxy):
    base, options = f"wss://127.0.0.1:{proxy[0]}/venue", {"ssl": proxy[1], "additional_headers": BEARER, "proxy": None}
    with connect(f"{base}/stream", **options) as stream:
        assert json.loads(stream.recv(TIMEOUT_S))["whole"]
        with connect(f"{base}/trade?cancel_on_disconnect=0", **options) as client:
            client.recv(TIMEOUT_S)
            assert [call(client, PLACE)["order"]] == json.loads(stream.recv(TIMEOUT_S))["orders"]
    wait_for(lambda: not live_prices(venue.web))


def test_a_client_that_still_sends_gets_all_responses_before_a_close(proxy: Proxy):
    with raw_websocket(proxy[0], "/venue/trade", "bob", proxy[1]) as client:
        read_until(client, READY)
        client.sendall(BASKET)
        read_until(client, b"[")
        client.sendall(UNMASKED)
        received = read_while_sending(client, PONG)
    assert (received.count(b'"status":201'), received.endswith(VIOLATION_CLOSE)) == (1_000, True)
