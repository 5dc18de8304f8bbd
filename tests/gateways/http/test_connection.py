"""HTTP framing, pipelining and timeouts. The fast path for orders must be indistinguishable from the application."""

import json
import re
import select
import socket
import ssl
import time
import uuid
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from tests.gateways.deployment import self_signed
from tests.gateways.http_venue import KEYS, HttpClient, drops, http_venue
from tests.waiting import TIMEOUT_S, wait_for

HOST = "Host: venue\r\n"
HEADERS = f"{HOST}Authorization: Bearer {KEYS['alice']}\r\n"
READY = f"GET /ready HTTP/1.1\r\n{HOST}\r\n".encode()
ORIGIN = "Origin: http://127.0.0.1\r\n"
"""A request with this header skips the fast path."""


@pytest.fixture(scope="module")
def web(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HttpClient]:
    with http_venue(tmp_path_factory.mktemp("web"), "silence-s = 5") as (_, web):
        web.order("buy", 1, "1.00")
        yield web


def post_request(body: str, extra: str = "", version: str = "1.1") -> bytes:
    length = len(body.encode())
    return f"POST /orders HTTP/{version}\r\n{HEADERS}{extra}Content-Length: {length}\r\n\r\n{body}".encode()


def order(price: str, extra: str = "", version: str = "1.1") -> bytes:
    return post_request(json.dumps({"instrument": "OAK", "side": "buy", "quantity": 1, "price": price}), extra, version)


def exchange(web: HttpClient, chunks_to_send: list[bytes], count: int) -> list[tuple[int, str, dict]]:
    """Send the chunks and return the status, head and body of `count` responses."""
    responses, text = [], ""
    with socket.create_connection(("127.0.0.1", web.port), 20) as client:
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for chunk in chunks_to_send:
            client.sendall(chunk)
        while len(responses) < count:
            received = client.recv(1 << 16).decode()
            assert received, f"the gateway has closed the connection after {responses}, {text}"
            text += received
            while response := re.match(r"HTTP/1.1 (\d+) (.*?)\r\n\r\n", text, re.DOTALL):
                length = int(re.search(r"content-length: (\d+)", response[2])[1])
                if len(text) < response.end() + length:
                    break
                responses.append((int(response[1]), response[2], json.loads(text[response.end() :][:length])))
                text = text[response.end() + length :]
        if "connection: close" in responses[-1][1]:
            assert client.recv(1) == b""
    return responses


def test_pipelined_requests_get_their_responses_in_order(web: HttpClient):
    query = f"GET /orders HTTP/1.1\r\n{HEADERS}\r\n".encode()
    responses = exchange(
        web, [order("2.00") + query + order("2.01") + order("2.02", ORIGIN) + query + order("2.03")], 6
    )
    assert [status for status, _, _ in responses] == [201, 200, 201, 201, 200, 201]
    placed = [body["price"] for _, _, body in responses if isinstance(body, dict)]
    assert placed == ["2.00", "2.01", "2.02", "2.03"]
    assert [live_order.get("price") for live_order in responses[4][2]][-3:] == placed[:3]


@pytest.mark.parametrize("size", [1, 7, 100, 170])
def test_a_fragmented_order_is_placed(web: HttpClient, size: int):
    data = order("3.00")
    responses = exchange(web, [data[start : start + size] for start in range(0, len(data), size)] + [data], 2)
    assert [(status, body["price"]) for status, _, body in responses] == [(201, "3.00")] * 2


def test_a_connection_without_keep_alive_is_closed_after_the_response(web: HttpClient):
    for request in (order("4.00", "Connection: close\r\n"), order("4.00", version="1.0")):
        ((status, head, _),) = exchange(web, [request], 1)
        assert (status, "connection: close" in head) == (201, True)


def test_a_client_that_is_refused_early_can_finish_its_body(web: HttpClient):
    ((status, _, _),) = exchange(web, [post_request(" " * (32 << 20), "Connection: close\r\n")], 1)
    assert status == 413


H2C = "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABkAAQAAP__\r\n"


@pytest.mark.parametrize("size", [9, 1_000])
@pytest.mark.parametrize("offer", [H2C, H2C + ORIGIN, "Connection: upgrade\r\nUpgrade: TLS/1.2\r\n"])
def test_an_upgrade_offer_is_ignored(web: HttpClient, offer: str, size: int):
    body = json.dumps([{"instrument": "OAK", "side": "buy", "quantity": 1, "price": "4.51"}])
    chunks = f"Transfer-Encoding: chunked\r\n\r\n{len(body):x}\r\n{body}\r\n0\r\n\r\n"
    others = f"POST /orders HTTP/1.1\r\n{HEADERS}{offer}{chunks}GET /ready HTTP/1.1\r\n{HEADERS}{offer}\r\n"
    data = order("4.50", offer) + others.encode()
    single, batch, ready = exchange(web, [data[start : start + size] for start in range(0, len(data), size)], 3)
    assert (single[2]["price"], batch[2][0]["order"]["price"], ready[2]) == ("4.50", "4.51", {"ready": True})


def read_to_end(web: HttpClient, request: str) -> str:
    with socket.create_connection(("127.0.0.1", web.port), TIMEOUT_S) as client:
        client.sendall(request.encode())
        return b"".join(iter(lambda: client.recv(1 << 16), b"")).decode()


@pytest.mark.parametrize("rest", [b"", order("4.57")[:9], order("4.57")[:-1], order("4.57", ORIGIN)[:-1]])
def test_a_client_that_closes_its_side_gets_the_responses_to_its_complete_requests(web: HttpClient, rest: bytes):
    with socket.create_connection(("127.0.0.1", web.port), TIMEOUT_S) as client:
        client.sendall(order("4.55") + order("4.56", ORIGIN) + READY + rest)
        client.shutdown(socket.SHUT_WR)
        responses = b"".join(iter(lambda: client.recv(1 << 16), b"")).decode()
    assert re.findall(r"HTTP/1.1 (\d+)", responses) == ["201", "201", "200"]


CHUNKED = "Transfer-Encoding: chunked\r\n"
LAST = f"GET /ready HTTP/1.1\r\n{HOST}Connection: close\r\n\r\n"


@pytest.mark.parametrize(
    "rest",
    [
        *(f"Content-Length: {length}\r\n\r\n{{}}" for length in ("", "+2", "-2", "2, 2", "0x2", "9" * 20)),
        *(f"{CHUNKED}\r\n{chunk}0\r\n\r\n" for chunk in ("\r\n", "2\n{}\r\n", "1\r\n{}\r\n", "2;a\nb\r\n{}\r\n")),
        f"{CHUNKED}\r\n1{'0' * 16}\r\n\r\n",
        f"{CHUNKED}\r\n0\r\n",
        f"{CHUNKED}Content-Length: 5\r\n\r\n0\r\n\r\n",
        f"{CHUNKED}{CHUNKED}\r\n0\r\n\r\n",
        "Transfer-Encoding: identity\r\n\r\n",
        "Content-Length: 2\r\nContent-Length: 2\r\n\r\n{}",
        "Content-Length : 2\r\n\r\n{}",
        "X: a\nContent-Length: 2\r\n\r\n{}",
        "X: a\r\n Content-Length: 2\r\n\r\n{}",
    ],
)
def test_ambiguous_framing_ends_the_connection(web: HttpClient, rest: str):
    responses = read_to_end(web, f"POST /orders HTTP/1.1\r\n{HEADERS}{rest}{LAST}")
    assert re.findall(r"HTTP/1.1 (\d+)", responses) == ["400"]


UPGRADE = f"{HOST}Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"


@pytest.mark.parametrize(
    ("request_text", "pattern"),
    [
        (f"\r\nGET http://venue/r%65ady? HTTP/1.1\r\n{HOST}X:\r\n\r\n{LAST}", "200.*200"),
        (f"HEAD /nothing HTTP/1.1\r\n{HOST}\r\n{LAST}", "404[^{]*HTTP/1.1 200"),
        (f"HEAD /ready HTTP/1.1\r\n{HOST}\r\n{LAST}", "200[^{]*content-length: 14\r\n\r\nHTTP/1.1 200"),
        (f"GET /trade HTTP/1.1\r\n{UPGRADE.replace('13', '8')}\r\n", "400.*Sec-WebSocket-Version: 13\r\n.*"),
        (f"GET /ready HTTP/1.1\r\n{HOST}{CHUNKED}\r\n2;a=b\r\n{{}}\r\n0\r\nX: y\r\n\r\n{LAST}", "200.*200"),
        (f"GET /orders?client_order_id=é HTTP/1.1\r\n{HOST}\r\n", "400"),
        ("GET /ready HTTP/1.0\r\n\r\n", "200"),
        ("GET /ready HTTP/1.1\r\nHost: [::1]:8080\r\nConnection: close\r\n\r\n", "200"),
        (f"GET /ready HTTP/1.0\r\n{HOST}{HOST}\r\n", "400"),
        *((order("4.58").decode().replace(HOST, hosts), "400") for hosts in ("", HOST * 2, "Host: a@b/c\r\n")),
        *((LAST.replace("venue", host), "400") for host in ("a:b", "a:1:2", "[::1", "::1", "a]", "[::1]x")),
        *((LAST.replace("venue", host), "200") for host in ("", "a:", "10.0.0.1", "a1:80", "[::1]")),
        (f"GET /trade HTTP/1.1\r\n{UPGRADE}\r\n", "400"),
        (f"GET /trade HTTP/1.1\r\n{UPGRADE}Sec-WebSocket-Key: {'!' * 22}==\r\n\r\n", "400"),
        (f"GET /nothing HTTP/1.1\r\n{UPGRADE}Sec-WebSocket-Key: {'A' * 22}==\r\n\r\n", "403"),
        pytest.param("GET /ready HTTP/1.1\r\nX: ".ljust(1 << 16, "x"), "431", id="long head"),
        pytest.param("GET /ready?".ljust(1 << 16, "x"), "414", id="long target"),
    ],
)
def test_unusual_requests_get_their_status(web: HttpClient, request_text: str, pattern: str):
    assert re.match(f"HTTP/1.1 {pattern} ", read_to_end(web, request_text), re.DOTALL)


@pytest.mark.parametrize("rest", ["\r\n", f"{HOST}X : y\r\n\r\n", f"{HOST}X: y\n\r\n"])
def test_only_the_refusal_of_a_head_request_has_no_body(web: HttpClient, rest: str):
    assert re.fullmatch("HTTP/1.1 400 .*\r\n\r\n", read_to_end(web, f"HEAD / HTTP/1.1\r\n{rest}"), re.DOTALL)
    assert read_to_end(web, f"HEAD /ready HTTP/1.1\r\n{HOST}\r\nGET / HTTP/1.1\r\n{rest}").endswith("received.")


def test_a_405_lists_the_methods_that_the_path_has(web: HttpClient):
    paths = web.request("GET", "/openapi.json").body["paths"]
    for path, operations in (paths | {path: ["get"] for path in ("/", "/page/main.js", "/openapi.json")}).items():
        methods = {*map(str.upper, operations), *["HEAD"] * ("get" in operations)}
        response = web.request("PUT", re.sub(r"{.*?}", "1", path))
        assert (path, response.status, response.headers["allow"]) == (path, 405, ", ".join(sorted(methods)))


@pytest.mark.parametrize("extra", ["", ORIGIN])
def test_a_client_may_wait_for_100_continue(web: HttpClient, extra: str):
    head, separator, body = order("4.60", f"Expect: 100-continue\r\n{extra}").partition(b"\r\n\r\n")
    with socket.create_connection(("127.0.0.1", web.port), TIMEOUT_S) as client:
        client.sendall(head + separator)
        assert client.recv(1 << 16) == b"HTTP/1.1 100 Continue\r\n\r\n"
        client.sendall(body)
        assert client.recv(1 << 16).startswith(b"HTTP/1.1 201")


def left_open(port: int, cases: dict[str, tuple[bytes, bytes]], timeout_s: float) -> list[str]:
    """Return the names of the cases whose connection stays open. A case is (bytes sent once, bytes sent repeatedly)."""
    with ExitStack() as stack:
        clients = {stack.enter_context(socket.create_connection(("127.0.0.1", port))): name for name in cases}
        for client, name in clients.items():
            client.sendall(cases[name][0])
        deadline = time.monotonic() + timeout_s
        while clients and time.monotonic() < deadline:
            for client in select.select(list(clients), [], [], 0.2)[0]:
                is_open = False
                with suppress(ConnectionError):
                    is_open = bool(client.recv(1 << 16))
                if not is_open:
                    del clients[client]
            for client, name in clients.items():
                with suppress(ConnectionError):
                    client.sendall(cases[name][1])
        return list(clients.values())


def test_a_connection_that_completes_no_request_is_closed(web: HttpClient):
    cases = {
        "nothing": (b"", b""),
        "half a head": (b"GET /ready HTTP/1.1\r\nHo", b""),
        "an endless header": (b"GET /ready HTTP/1.1\r\nX: ", b"x"),
        "an endless header of an order": (b"POST /orders HTTP/1.1\r\nX: ", b"x"),
        "empty lines": (b"", b"\r\n"),
        "empty lines after an order": (order("7.50"), b"\r\n"),
        "an endless body": (f"POST /orders HTTP/1.1\r\n{HEADERS}Content-Length: 9999\r\n\r\n".encode(), b" "),
        "an endless body after a refusal": (b"POST /orders HTTP/1.1\r\nHost: x\r\nContent-Length: 9999\r\n\r\n", b" "),
    }
    assert left_open(web.port, cases, 30) == []


@pytest.mark.system
def test_a_connection_that_completes_no_tls_handshake_is_closed(tmp_path: Path):
    self_signed(tmp_path, "venue")
    with http_venue(tmp_path, 'silence-s = 1\n[tls]\ncertificate = "venue.pem"\nkey = "venue.key"') as (_, web):
        assert left_open(web.port, {"nothing": (b"", b""), "a record": (b"\x16\x03\x01\x02\x00", b"\x01")}, 20) == []


@pytest.mark.system
def test_a_client_that_never_reads_is_disconnected(tmp_path: Path):
    def is_reset() -> bool:
        with suppress(ConnectionError):
            client.sendall(b"\r\n")
            return False
        return True

    with (
        http_venue(tmp_path, "silence-s = 1") as (deployment, web),
        socket.create_connection(("127.0.0.1", web.port), TIMEOUT_S) as client,
    ):
        client.sendall(b"GET /page/index.html HTTP/1.1\r\nHost: x\r\n\r\n" * 3_000)
        wait_for(is_reset)
        wait_for(lambda: drops(deployment.gateway, "main", "slow_consumer"))


@pytest.mark.system
def test_an_idle_tls_client_is_no_request_in_progress(tmp_path: Path):
    self_signed(tmp_path, "venue")
    context = ssl.create_default_context(cafile=tmp_path / "venue.pem")
    context.check_hostname = False
    with (
        http_venue(tmp_path, '[tls]\ncertificate = "venue.pem"\nkey = "venue.key"') as (deployment, web),
        context.wrap_socket(socket.create_connection(("127.0.0.1", web.port), TIMEOUT_S)) as client,
    ):
        client.sendall(READY)
        assert client.recv(1 << 16).startswith(b"HTTP/1.1 200")
        assert deployment.gateway.terminate(TIMEOUT_S)
    assert "cut off" not in deployment.gateway.log_tail()


@pytest.mark.system
def test_a_refused_websocket_is_no_error_of_the_gateway(tmp_path: Path):
    with http_venue(tmp_path) as (deployment, web):
        request = f"GET /stream?after=x HTTP/1.1\r\n{UPGRADE}Sec-WebSocket-Key: {'A' * 22}==\r\n\r\n"
        assert read_to_end(web, request).startswith("HTTP/1.1 403 ")
    assert "request failed" not in "".join(deployment.gateway.log)


@pytest.mark.system
def test_a_client_that_waits_for_the_venue_does_not_time_out(tmp_path: Path):
    with http_venue(tmp_path, "silence-s = 1") as (deployment, web):
        first = web.order("buy", 1, "8.00")
        assert (first.status, first.body["status"]) == (201, "open")
        deployment.venue.pause_node()  # before connecting, because pausing may take longer than silence-s
        with socket.create_connection(("127.0.0.1", web.port)) as client:
            client.sendall(order("8.00"))
            assert select.select([client], [], [], 1.5)[0] == []  # a longer pause would end the node
            deployment.venue.resume_node()
            assert client.recv(1 << 16).startswith(b"HTTP/1.1 201")


NUMBERS = ["0", "1", "5", "-1", "7.0", "5.01", "5.001", "1e0", "1e2", "1e-2", "0.1e1", "1E30", f"1.{'0' * 18}1"]
NUMBER_STRINGS = ["5", "5.01", "5.", ".5", "+5", " 5", "5_0", "1e1", "0x5", "", "-0", "५", "NaN", "5.0100", "9" * 40]
WRONG_TYPES = ["null", "true", "[1]", "{}"]
AMOUNTS = st.sampled_from(["1", "5"]) | st.sampled_from([*NUMBERS, *map(json.dumps, NUMBER_STRINGS), *WRONG_TYPES])
BODIES = st.fixed_dictionaries(
    {"quantity": AMOUNTS, "instrument": st.just('"OAK"') | st.sampled_from(['"OAK "', '"oak"', '"\\u004fAK"', "1"])},
    optional={
        "price": AMOUNTS,
        "side": st.just('"buy"') | st.sampled_from(['"sell "', "1"]),
        "time_in_force": st.sampled_from(['"gtc"', '"day"', '"ioc"', '"fok"', '"gtd"', '"GTC"', "1"]),
        "account": st.sampled_from(["0", "7", "-1", "1.0", "4294967296", "true", '"7"']),
        "post_only": st.sampled_from(["true", "false", "0"]),
        "type": st.sampled_from(['"limit"', '"market"', '"stop"', '"stop_limit"', '"LIMIT"', "null"]),
        "stop_price": AMOUNTS,
        "display_quantity": AMOUNTS,
        "minimum_quantity": AMOUNTS,
        "self_trade_prevention": st.sampled_from(
            ['"none"', '"cancel_newest"', '"cancel_oldest"', '"cancel_both"', '"decrement"', '"Decrement"', "1", "null"]
        ),
        "self_trade_group": st.sampled_from(["0", "7", "-1", "4294967296", "true", '"7"']),
        "colour": st.just("1"),
    },
)
PLAIN = {"instrument": '"OAK"', "side": '"buy"', "quantity": "1", "price": '"5.00"'}


@pytest.mark.system
@settings(max_examples=200, suppress_health_check=[HealthCheck.function_scoped_fixture], deadline=None)
@example(PLAIN, [])
@example(PLAIN, ["price"])
@example({**PLAIN, "type": '"limit"', "self_trade_prevention": '"decrement"', "self_trade_group": "7"}, [])
@example({**PLAIN, "stop_price": '"6.00"', "type": '"stop_limit"', "display_quantity": "1"}, [])
@example({**PLAIN, "minimum_quantity": "1", "self_trade_prevention": '"cancel_both"'}, [])
@given(BODIES, st.lists(st.sampled_from(["price", "quantity", "side"]), max_size=1))
def test_fast_path_and_application_respond_alike(web: HttpClient, fields: dict[str, str], duplicated: list[str]):
    """Both requests have the same Idempotency-Key, so the venue compares their commands too."""
    members = [*((name, "6") for name in duplicated), *fields.items()]
    members_json, key = (
        ", ".join(f'"{name}": {value}' for name, value in members),
        f"Idempotency-Key: {uuid.uuid4()}\r\n",
    )
    fast_path, application = (
        (status, sorted(re.findall(r"^([\w-]+):", head, re.MULTILINE)), body)
        for status, head, body in exchange(
            web, [post_request(f"{{{members_json}}}", key + extra) for extra in ("", ORIGIN)], 2
        )
    )
    assert fast_path == application


def test_a_client_that_disconnects_before_the_response_has_placed_its_order(web: HttpClient):
    with socket.create_connection(("127.0.0.1", web.port), 20) as client:
        client.sendall(order("6.00"))
    exchange(web, [order("6.01")], 1)
    assert {"6.00", "6.01"} <= {live_order.get("price") for live_order in web.request("GET", "/orders").body}


@pytest.mark.system
def test_orders_reset_the_idle_timeout(web: HttpClient):
    with socket.create_connection(("127.0.0.1", web.port), 20) as client:
        for _ in range(25):
            client.sendall(order("7.00"))
            assert client.recv(1 << 16).startswith(b"HTTP/1.1 201")
            time.sleep(0.25)  # in total longer than silence-s
        assert client.recv(1) == b""
