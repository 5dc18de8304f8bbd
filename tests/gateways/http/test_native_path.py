"""Orders run no Python code in the gateway, and get the same responses and limits as through the application."""

import gc
import json
import select
import socket
import sys
import threading
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import closing
from dataclasses import replace
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import pytest
from websockets.exceptions import ConnectionClosed

from seriatim._core.http_server import BODY_BYTES_MAX
from seriatim.gateways.http.server import serve
from seriatim.gateways.http.settings import read_config
from seriatim.metrics.counters import counts
from tests.gateways.deployment import Deployment
from tests.gateways.http.web_sockets import ORDER, PLACE, call, live_prices, trading
from tests.gateways.http_venue import KEYS, HttpClient, http_venue
from tests.waiting import TIMEOUT_S, wait_for

BROWSER = {"Origin": "http://127.0.0.1"}
"""The application handles a request with this header."""


@pytest.fixture(scope="module")
def profiled(http: Deployment) -> Iterator[tuple[HttpClient, list[object]]]:
    """A gateway in a thread, and the code of each Python function that its event loop calls."""
    config = read_config(http.folder / "http.toml", http.aeron_dir)
    keys = tuple(replace(key, orders_per_second=999_999) for key in config.keys)
    calls, ended, started = [], threading.Event(), Future()

    def on_start(addresses: dict[str, str]) -> None:
        started.set_result(int(addresses["address"].rpartition(":")[2]))
        sys.setprofile(lambda frame, event, _: event == "call" and calls.append(frame.f_code))

    config = replace(config, listen="127.0.0.1:0", keys=keys)
    thread = threading.Thread(target=serve, args=(config, ended.is_set, on_start))
    thread.start()
    try:
        yield HttpClient(started.result(TIMEOUT_S)), calls
    finally:
        ended.set()
        thread.join(TIMEOUT_S)
        gc.unfreeze()


def wait_for_each_without_python(calls: list[object], *requests: Callable[[int], object], place: Callable[[], int]):
    """Each request gets a live order's id. Timers and a key's first request run Python, so it may take a few tries."""

    def runs_no_python(request: Callable[[int], object]) -> bool:
        order_id = place()
        calls.clear()
        request(order_id)
        place()  # covers what the gateway does after the response
        return not calls

    for request in requests:
        wait_for(lambda request=request: runs_no_python(request))


@pytest.mark.parametrize("has_key", [False, True])
def test_http_orders_run_no_python(profiled: tuple[HttpClient, list[object]], has_key: bool):
    def send(method: str, path: str, body: Any = None) -> Any:
        key = {"Idempotency-Key": str(uuid.uuid4())} if has_key else {}
        connection.request(method, path, body, {"Authorization": f"Bearer {KEYS['few']}", **key})
        response = connection.getresponse()
        assert response.status == (201 if method == "POST" else 200)
        return json.load(response)

    web, calls = profiled
    with closing(HTTPConnection("127.0.0.1", web.port, TIMEOUT_S)) as connection:
        wait_for_each_without_python(
            calls,
            lambda _: send("POST", "/orders", json.dumps([ORDER] * 3)),
            lambda _: send("POST", "/orders", iter([json.dumps(ORDER).encode()])),  # chunked
            lambda order_id: send("PATCH", f"/orders/{order_id}", '{"quantity": 4}'),
            lambda order_id: send("DELETE", f"/orders/{order_id}"),
            place=lambda: send("POST", "/orders", json.dumps(ORDER))["id"],
        )
        send("DELETE", "/orders")
        assert "cancel_orders" in [code.co_name for code in calls]


def test_websocket_orders_run_no_python(profiled: tuple[HttpClient, list[object]]):
    def send(*requests: dict[str, Any]) -> None:
        assert {response["status"] for response in call(client, requests)} <= {200, 201}

    web, calls = profiled
    with trading(web, 0, "few") as client:
        wait_for_each_without_python(
            calls,
            lambda _: send(PLACE, {**PLACE, "idempotency_key": str(uuid.uuid4())}),
            lambda order_id: send({"op": "change", "order_id": order_id, "change": {"quantity": 4}}),
            lambda order_id: send({"op": "cancel", "order_id": order_id}, {"op": "cancel_all"}),
            place=lambda: call(client, PLACE)["order"]["id"],
        )


@pytest.mark.parametrize("paths", [({}, BROWSER), (BROWSER, {})])
def test_a_retry_on_the_other_path_is_not_executed(web: HttpClient, paths: tuple[dict[str, str], ...]):
    def send_twice(method: str, path: str, body: Any = None, between: Callable[[], object] = lambda: None) -> list[Any]:
        key = {"Idempotency-Key": f"é{uuid.uuid4()}"}
        first = web.request(method, path, body, headers=key | paths[0])
        between()
        second = web.request(method, path, body, headers=key | paths[1])
        assert (first.status, first.headers.keys()) == (second.status, second.headers.keys())
        return [first.body, second.body]

    path = f"/orders/{web.order('buy', 1, '49.00').body['id']}"
    for body in (ORDER, [ORDER], [ORDER, {**ORDER, "display_quantity": 2}]):
        first, second = send_twice("POST", "/orders", body)
        assert first == second
    changes = send_twice("PATCH", path, {"quantity": 2}, lambda: web.request("PATCH", path, {"quantity": 3}))
    assert [order["quantity"] for order in changes] == ["2", "3"]
    assert [order["status"] for order in send_twice("DELETE", path)] == ["cancelled"] * 2
    assert live_prices(web) == ["50.00"] * 4


def test_a_request_that_passes_to_the_application_counts_once(web: HttpClient):
    def post(price: str) -> Any:
        orders = [{**ORDER, "price": price, "time_in_force": "ioc"}] * 5  # all that this key may send in a second
        response = web.request("POST", "/orders", orders, who="few", headers={"Idempotency-Key": "counted"})
        return response.status != 429 and response

    assert wait_for(lambda: post("1.00")).status == 201
    assert wait_for(lambda: post("2.00")).body["error"] == "key_reused"


def test_websocket_responses_keep_their_order_across_both_paths(web: HttpClient):
    ioc = {**ORDER, "time_in_force": "ioc"}
    cases = [*[(ioc, 201)] * 300, ({**ioc, "instrument": "YEW"}, 404), ({}, 422)] * 2
    with trading(web) as client:
        for index, (order, _) in enumerate(cases):
            client.send(json.dumps({"id": index, "op": "place", "order": order}))
        responses = [json.loads(client.recv(TIMEOUT_S)) for _ in cases]
    assert [(each["id"], each["status"]) for each in responses] == list(enumerate(status for _, status in cases))


def test_a_websocket_message_may_be_fragmented_up_to_the_size_limit(web: HttpClient):
    text = json.dumps(PLACE).ljust(BODY_BYTES_MAX)
    with trading(web) as client:
        client.send([text[:9], text[9:]])
        assert json.loads(client.recv(TIMEOUT_S))["status"] == 201
        client.socket.sendall(b"\x81\xff" + (BODY_BYTES_MAX + 1).to_bytes(8) + bytes(4))
        with pytest.raises(ConnectionClosed, match="1009"):
            client.recv(TIMEOUT_S)


@pytest.mark.system
def test_a_shutdown_completes_the_orders_in_progress_and_closes_websockets(http: Deployment):
    with http.another_gateway("--config", str(http.folder / "http.toml"), protocol="http") as other:
        web, body = HttpClient(other.gateway.port), json.dumps(ORDER).encode()
        with trading(web, who="slow") as client, closing(HTTPConnection("127.0.0.1", web.port, TIMEOUT_S)) as slow:
            headers = {"Authorization": f"Bearer {KEYS['slow']}", "Content-Length": len(body), "Expect": "100-continue"}
            slow.request("POST", "/orders", None, headers)
            assert slow.sock.recv(100).startswith(b"HTTP/1.1 100 ")
            other.gateway.process.terminate()
            with pytest.raises(ConnectionClosed, match="1012"):
                client.recv(TIMEOUT_S)
            slow.send(body)
            with slow.getresponse() as response:
                assert (response.status, response.headers["Connection"]) == (201, "close")


@pytest.mark.system
def test_a_shutdown_responds_to_the_websocket_orders_in_flight(tmp_path: Path):
    with http_venue(tmp_path) as (http, web), trading(web) as client, trading(web) as idle:
        assert call(client, PLACE)["status"] == 201
        http.venue.pause_node()
        client.send(json.dumps(PLACE))
        assert client.ping().wait(TIMEOUT_S)
        http.gateway.process.terminate()
        with pytest.raises(ConnectionClosed, match="1012"):
            idle.recv(TIMEOUT_S)
        client.send(json.dumps(PLACE))  # too late
        http.venue.resume_node()
        assert json.loads(client.recv(TIMEOUT_S))["status"] == 201
        with pytest.raises(ConnectionClosed, match="1012"):
            client.recv(TIMEOUT_S)


@pytest.mark.system
def test_the_metrics_count_each_request_once(tmp_path: Path):
    def totals() -> tuple[dict[str, int], int]:
        own = [(each.name, dict(each.labels), each.value) for each in counts(http.aeron_dir) if each.who == "http"]
        timed = sum(value for name, labels, value in own if name == "request ns" and labels["le"] != "sum")
        return {labels["status"]: value for name, labels, value in own if name == "requests"}, timed

    with http_venue(tmp_path) as (http, web):
        for quantity in (1, 1, 1, 2):
            web.order("buy", quantity, "1.00", headers={"Idempotency-Key": "same"})
        wait_for(lambda: totals() == ({"201": 3, "422": 1}, 4))


@pytest.mark.system
def test_a_client_that_does_not_read_is_paused_and_loses_nothing(web: HttpClient):
    request = b"GET /page/index.html HTTP/1.1\r\nHost: x\r\nX: %b\r\n\r\n" % (b"x" * 30_000)
    with socket.create_connection(("127.0.0.1", web.port), TIMEOUT_S) as client:
        sent = 0
        while select.select([], [client], [], 1)[1]:
            sent += client.send(request[sent % len(request) :])
            assert sent < 200 << 20
        assert web.order("buy", 1, "1.00").status == 201
        with client.makefile("rb") as responses:
            for _ in range(sent // len(request)):
                assert b"HTTP/1.1 200 OK\r\n" in responses
