"""Order entry over HTTP: results, errors and idempotency."""

import json
import re
import socket
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from decimal import Decimal
from http.client import HTTPConnection
from pathlib import Path

import pytest

from seriatim.client import administer
from seriatim.config import ClientConfig
from seriatim.engine import AmendInstrument, Instrument
from seriatim.errors import ConfigError
from seriatim.gateways.http.server import serve
from seriatim.gateways.http.settings import HttpConfig, read_config
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.services import SMALL_LOG
from tests.bus.bus_help import has_logged
from tests.gateways.deployment import Deployment
from tests.gateways.http_venue import KEYS, HttpClient, http_venue, write_http_config
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

IDEMPOTENCY_KEY = {"Idempotency-Key": "order 17"}


def test_an_order_rests_trades_and_is_cancelled(web: HttpClient):
    resting = web.order("buy", 5, "100.50")
    assert (resting.status, resting.body["status"], resting.body["left"]) == (201, "open", "5")
    taker = web.order("sell", 2, "100.40", who="bob").body
    assert (taker["status"], taker["filled"], taker["average_price"]) == ("filled", "2", "100.50")
    path = f"/orders/{resting.body['id']}"
    assert web.request("GET", path).body["left"] == "3"
    assert web.request("PATCH", path, {"price": "100.30", "quantity": "4"}).body["left"] == "2"
    cancelled = web.request("DELETE", path).body
    assert [cancelled[name] for name in ("status", "reason", "filled")] == ["cancelled", "requested", "2"]
    assert web.request("DELETE", path).status == 404


def test_a_newly_defined_instrument_can_be_traded(http: Deployment, web: HttpClient):
    assert web.request("GET", "/instruments").body == [{"symbol": "OAK", "tick_size": "0.01", "lot_size": "1"}]
    http.define(2, "ASH")
    assert web.order("buy", 1, "50.00", instrument="ASH").status == 201
    assert [listing["symbol"] for listing in web.request("GET", "/instruments").body] == ["ASH", "OAK"]


@pytest.mark.system
def test_a_second_gateway_sees_an_order_in_a_new_instrument(tmp_path: Path):
    with (
        http_venue(tmp_path) as (deployment, web),
        deployment.another_gateway("--config", str(tmp_path / "http.toml"), protocol="http") as other,
    ):
        other_web = HttpClient(other.gateway.port)
        assert other_web.request("GET", "/orders").body == []
        deployment.define(2, "ASH")
        order = web.order("buy", 2, "50.00", instrument="ASH").body
        # The list is empty until that gateway learns that the session was taken over.
        assert wait_for(lambda: other_web.request("GET", "/orders").body) == [order]
        changed = other_web.request("PATCH", f"/orders/{order['id']}", {"price": "50.01", "quantity": 1})
        assert (changed.status, changed.body["instrument"], changed.body["left"]) == (200, "ASH", "1")


@pytest.mark.system
def test_a_second_gateways_history_has_the_orders_since_an_amendment(tmp_path: Path):
    with (
        http_venue(tmp_path) as (deployment, web),
        deployment.another_gateway("--config", str(tmp_path / "http.toml"), protocol="http") as other,
        deployment.operator() as operator,
    ):
        other_web = HttpClient(other.gateway.port)
        for old_id in 1, 2, 3:
            other_web.request("GET", "/instruments")
            terms = Instrument(old_id + 1, "OAK", Decimal("0.01") / 2**old_id, Decimal(1))
            administer(operator, AmendInstrument(old_id, terms))
            web.request("GET", "/instruments")
            order = web.order("buy", 1, "50.00", time_in_force="ioc").body
            (newest,) = other_web.request("GET", "/history/orders?instrument=OAK&limit=1").body["orders"]
            assert newest["id"] == order["id"]


def test_each_key_has_its_own_orders_executions_and_positions(web: HttpClient):
    number = max((row["number"] for row in web.request("GET", "/executions").body), default=0)
    before = {row["instrument"]: int(row["quantity"]) for row in web.request("GET", "/positions").body}
    order = web.order("buy", 7, "99.00").body
    assert web.request("GET", f"/orders/{order['id']}", who="bob").status == 404
    assert web.request("DELETE", f"/orders/{order['id']}", who="bob").status == 404
    web.order("sell", 3, "99.00", who="bob")
    (execution,) = web.request("GET", f"/executions?after={number}").body
    assert [execution[name] for name in ("side", "price", "quantity")] == ["buy", "99.00", "3"]
    [position] = web.request("GET", "/positions").body
    assert (position["instrument"], position["quantity"]) == ("OAK", str(before.get("OAK", 0) + 3))


def test_a_retry_with_a_key_is_executed_once_and_gets_the_original_response(web: HttpClient):
    first = web.order("buy", 4, "98.00", headers=IDEMPOTENCY_KEY)
    web.order("sell", 4, "98.00", who="bob")
    retry = web.order("buy", 4, "98.00", headers=IDEMPOTENCY_KEY)
    assert (first.status, retry.status) == (201, 201)
    assert retry.body == first.body
    assert web.request("GET", f"/orders/{first.body['id']}").body["status"] == "filled"
    other = web.order("buy", 5, "98.00", headers=IDEMPOTENCY_KEY)
    assert (other.status, other.body["error"]) == (422, "key_reused")
    assert web.order("buy", 4, "98.00", headers=IDEMPOTENCY_KEY, who="bob").body["id"] != first.body["id"]


def test_explicit_defaults_make_the_same_order(web: HttpClient):
    order, key = {"instrument": "OAK", "side": "buy", "quantity": 1, "price": 97}, {"Idempotency-Key": "in full"}
    defaults = {"type": "limit", "time_in_force": "gtc", "self_trade_prevention": "none", "self_trade_group": 0}
    first = web.request("POST", "/orders", order, headers=key)
    assert first.status == 201
    assert web.request("POST", "/orders", {**order, **defaults}, headers=key).body == first.body


@pytest.mark.parametrize(
    ("prevention", "new", "old"),
    [
        ("none", ("filled", "3", None), ("open", "2", None)),
        ("cancel_newest", ("cancelled", "0", "self_trade"), ("open", "5", None)),
        ("cancel_oldest", ("open", "0", None), ("cancelled", "0", "self_trade")),
        ("cancel_both", ("cancelled", "0", "self_trade"), ("cancelled", "0", "self_trade")),
        ("decrement", ("cancelled", "0", "self_trade"), ("open", "2", None)),
    ],
)
def test_each_self_trade_prevention_mode_applies(web: HttpClient, prevention: str, new: tuple, old: tuple):
    resting = web.order("sell", 5, "92.00").body
    entered = web.order("buy", 3, "92.00", type="limit", self_trade_prevention=prevention).body
    assert tuple(entered.get(name) for name in ("status", "filled", "reason")) == new
    resting = web.request("GET", f"/orders/{resting['id']}").body
    assert tuple(resting.get(name) for name in ("status", "left", "reason")) == old


def test_orders_of_different_self_trade_groups_trade_with_each_other(web: HttpClient):
    prevention = {"self_trade_prevention": "cancel_newest"}
    web.order("sell", 5, "91.00", self_trade_group=7)
    assert web.order("buy", 1, "91.00", self_trade_group=7, **prevention).body["reason"] == "self_trade"
    assert web.order("buy", 1, "91.00", self_trade_group=8, **prevention).body["status"] == "filled"


def test_a_one_order_list_and_a_single_order_are_the_same_request(web: HttpClient):
    order, key = {"instrument": "OAK", "side": "buy", "quantity": 1, "price": 97}, {"Idempotency-Key": "alone"}
    (first,) = web.request("POST", "/orders", [order], headers=key).body
    assert web.request("POST", "/orders", order, headers=key).body == first["order"]
    assert web.request("POST", "/orders", {**order, "price": 96}, headers=key).status == 422


def test_a_mass_cancel_responds_when_all_orders_are_gone(web: HttpClient):
    order = {"instrument": "OAK", "side": "buy", "quantity": 1, "price": 97}
    assert web.request("POST", "/orders", [order] * 900).status == 201
    assert web.request("DELETE", "/orders").body == {"orders": 900}
    assert web.request("GET", "/orders").body == []


def test_a_body_with_a_byte_order_mark_is_read(web: HttpClient):
    body = json.dumps({"instrument": "OAK", "side": "buy", "quantity": 1, "price": 97})
    assert web.request("POST", "/orders", body.encode("utf-8-sig")).status == 201
    assert "UTF-8" in web.request("POST", "/orders", body.encode("utf-16")).body["message"]


def test_a_list_gets_a_result_for_each_order(web: HttpClient):
    order = {"instrument": "OAK", "side": "buy", "quantity": 1, "price": 97}
    invalid = [{**order, "price": "97.001"}, {**order, "instrument": "ELM"}, {**order, "side": "long"}]
    sent = [order, *invalid[:2], order]
    responses = web.request("POST", "/orders", sent, headers={"Idempotency-Key": "list"})
    assert [result["status"] for result in responses.body] == [201, 409, 404, 201]
    assert web.request("POST", "/orders", sent, headers={"Idempotency-Key": "list"}).body == responses.body
    assert len(web.request("GET", "/orders").body) == 2
    assert web.request("POST", "/orders", [order, invalid[2]]).status == 422, "no order of an invalid list is sent"
    assert web.request("DELETE", "/orders?instrument=OAK").body == {"orders": 2}


def test_concurrent_orders_all_succeed(web: HttpClient):
    with ThreadPoolExecutor(20) as pool:
        responses = list(
            pool.map(lambda index: web.order("buy", 1, "96.00", who=("alice", "bob")[index % 2]), range(400))
        )
    assert [response.status for response in responses] == [201] * 400
    assert len({response.body["id"] for response in responses}) == 400


@pytest.mark.parametrize(
    ("order", "status", "error"),
    [
        ({"instrument": "ELM"}, 404, "unknown_instrument"),
        ({"price": "100.505"}, 409, "invalid_price"),
        ({"quantity": 0}, 409, "invalid_quantity"),
        ({"price": "-1"}, 409, "invalid_price"),
        ({"price": "1e999999999"}, 409, "invalid_price"),
        ({"account": True}, 422, "invalid_request"),
        ({"price": None}, 422, "invalid_request"),
        ({"quantity": 0.5}, 409, "invalid_quantity"),
        ({"quantity": f"1.{'0' * 99}1"}, 409, "invalid_quantity"),
        ({"quantity": "1e29"}, 409, "invalid_quantity"),
        ({"quantity": "1e30"}, 409, "invalid_quantity"),
        ({"expire_time": "9999-01-01T00:00:00Z", "time_in_force": "gtd"}, 409, "out_of_range"),
        ({"quantity": "NaN"}, 422, "invalid_request"),
        ({"side": "long"}, 422, "invalid_request"),
        ({"colour": "red"}, 422, "invalid_request"),
        ({"expire_time": "2020-01-01T00:00:00"}, 422, "invalid_request"),
        ({"expire_time": "2020-01-01T00:00:00Z", "time_in_force": "gtd"}, 409, "invalid_expire_time"),
        ({"post_only": True, "time_in_force": "ioc"}, 409, "invalid_instructions"),
        ({"self_trade_prevention": "decrement", "time_in_force": "fok"}, 409, "invalid_instructions"),
        ({"self_trade_prevention": "cancel"}, 422, "invalid_request"),
        ({"self_trade_group": -1}, 422, "invalid_request"),
        ({"type": "market"}, 422, "invalid_request"),
    ],
)
def test_an_invalid_order_is_refused_with_the_reason(web: HttpClient, order: dict, status: int, error: str):
    body = {"instrument": "OAK", "side": "buy", "quantity": 1, "price": "95.00", **order}
    response = web.request("POST", "/orders", body)
    assert (response.status, response.body["error"]) == (status, error)
    assert response.body["message"]


@pytest.mark.parametrize(
    ("order", "message"),
    [
        ({"type": "market", "price": 95}, "type: .*market .*not have a price"),
        ({"type": "limit"}, "type: .*limit .*needs a price"),
        ({"type": "limit", "price": 95, "stop_price": 95}, "type: .*limit .*not have a stop_price"),
        ({"type": "stop_limit", "price": 95}, "type: .*stop limit .*needs a stop_price"),
        ({"type": None}, "type: .*null"),
        ({"type": "LIMIT", "price": 95}, "type: .*'limit', 'market', 'stop' or 'stop_limit'"),
        ({"self_trade_prevention": "cancel"}, "self_trade_prevention: .*'none', 'cancel_newest'"),
        ({"symbol": "OAK", "qty": 1}, "symbol: .*instrument; qty: .*quantity"),
        ({"timeInForce": "gtc"}, "timeInForce: .*time_in_force"),
        ({"clOrdId": "mine"}, "clOrdId: .*client_order_id"),
        ({"client_order_id": 7}, "client_order_id: .*string"),
        ({"leverage": 10}, "leverage: .*instrument, side, quantity, price,"),
    ],
)
def test_an_order_in_another_exchanges_format_is_refused_with_a_correction(web: HttpClient, order: dict, message: str):
    response = web.request("POST", "/orders", {"instrument": "OAK", "side": "buy", "quantity": 1, **order})
    assert response.status == 422
    assert re.match(message, response.body["message"])


def test_an_order_in_the_query_string_is_refused_with_a_hint(web: HttpClient):
    assert "in the body" in web.request("POST", "/orders?instrument=OAK&side=buy&quantity=1").body["message"]


@pytest.mark.parametrize("body", [b"", b"{", b"\xff\xfe", b"null", b"[]", b"[" * 100_000, b'{"instrument": "\\ud800"}'])
def test_a_malformed_body_is_refused(web: HttpClient, body: bytes):
    assert web.request("POST", "/orders", body).status == 422


@pytest.mark.parametrize(
    ("path", "body"),
    [
        ("/orders?symbol=ELM", None),
        ("/orders?instrument=OAK&side=buy", None),
        ("/orders?instrument=ELM&instrument=OAK", None),
        ("/orders", {"instrument": "ELM"}),
        ("/orders/", None),
        ("/orders/0", None),
    ],
)
def test_an_invalid_filter_or_id_cancels_nothing(web: HttpClient, path: str, body: dict | None):
    order_id = web.order("buy", 1, "90.00").body["id"]
    assert web.request("DELETE", path, body).status in (404, 422)
    assert web.request("GET", f"/orders/{order_id}").body["status"] == "open"


def test_a_missing_key_or_scope_is_refused(web: HttpClient):
    assert web.request("GET", "/orders", who="").headers["www-authenticate"] == "Bearer"
    assert web.request("GET", "/orders", who="", headers={"Authorization": "Bearer srt_eve"}).status == 401
    assert web.request("GET", "/orders", who="", headers={"Authorization": f"Basic {KEYS['alice']}"}).status == 401
    assert web.request("GET", "/orders", who="viewer").status == 200
    assert web.order("buy", 1, "95.00", who="viewer").status == 403


@pytest.mark.system
def test_an_oversized_body_is_refused_and_a_slow_one_blocks_no_other_client(web: HttpClient):
    assert web.request("POST", "/orders", b" " * (2 << 20)).status == 413
    with socket.create_connection(("127.0.0.1", web.port)) as slow:
        slow.sendall(f"POST /orders HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {KEYS['alice']}\r\n".encode())
        slow.sendall(b"Content-Length: 100\r\n\r\n{")
        assert web.order("buy", 1, "95.00").status == 201
        slow.settimeout(TIMEOUT_S)
        assert b"".join(iter(lambda: slow.recv(100), b"")).startswith(b"HTTP/1.1 408")


def test_the_request_rate_of_a_key_is_limited(web: HttpClient):
    started_at, served, refused = time.monotonic(), 0, []
    while len(refused) < 6:
        if (response := web.request("GET", "/orders", who="slow")).status == 429:
            refused.append(response)
        else:
            served += 1
        assert served <= 5 + 5 * (time.monotonic() - started_at)
    assert served >= 5
    assert {response.headers["retry-after"] for response in refused} == {"1"}
    time.sleep(1)
    assert web.request("GET", "/orders", who="slow").status == 200


def test_each_order_of_a_list_counts_towards_the_order_rate(web: HttpClient):
    order = {"instrument": "OAK", "side": "buy", "quantity": 1, "price": 80}
    too_long = web.request("POST", "/orders", [order] * 6, who="few")
    assert (too_long.status, too_long.body["error"]) == (422, "too_many_orders")
    started_at = time.monotonic()
    responses = [web.request("POST", "/orders", body, who="few") for body in [[order] * 5] * 5 + [order] * 15]
    allowed = 5 + 5 * (time.monotonic() - started_at)
    assert responses[0].status == 201
    assert {(result.status, result.body["error"]) for result in responses if result.status != 201} == {
        (429, "too_many_orders")
    }
    assert 5 <= web.request("DELETE", "/orders", who="few").body["orders"] <= allowed


@pytest.mark.parametrize("who", ["slow", "few"])
def test_no_rate_limit_keeps_a_client_from_cancelling(web: HttpClient, who: str):
    placed = []
    for _ in range(200):
        response = web.order("buy", 1, "80.00", who=who)
        if response.status == 201:
            placed.append(response.body["id"])
        elif placed:
            break
        else:
            time.sleep(0.05)
    assert response.status == 429
    assert [web.request("DELETE", f"/orders/{order_id}", who=who).status for order_id in placed] == [200] * len(placed)
    assert {web.request("DELETE", "/orders", who=who).status for _ in range(20)} == {200}


@pytest.fixture(scope="module")
def crashing(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Deployment, HttpClient]]:
    """A venue for the tests that kill its processes. Each test restarts what it kills, and only one test trades."""
    with http_venue(tmp_path_factory.mktemp("crashing")) as venue_and_client:
        yield venue_and_client


@pytest.mark.system
def test_killing_gateway_and_node_loses_and_duplicates_nothing(crashing: tuple[Deployment, HttpClient]):
    deployment, web = crashing
    first = web.order("buy", 4, "98.00", headers=IDEMPOTENCY_KEY)
    assert web.request("GET", "/ready", who="").status == 200
    web.order("sell", 1, "98.00", who="bob")
    deployment.crash_gateway()
    assert web.order("buy", 4, "98.00", headers=IDEMPOTENCY_KEY).body == first.body
    assert [execution["quantity"] for execution in web.request("GET", "/executions").body] == ["1"]
    assert web.request("GET", f"/orders/{first.body['id']}").body["left"] == "3"
    deployment.node.kill()
    deadline = time.monotonic() + TIMEOUT_S
    while (unreachable := web.order("buy", 1, "97.00")).status == 504 and time.monotonic() < deadline:
        pass
    assert (unreachable.status, unreachable.body["error"]) == (503, "venue_away")
    assert unreachable.headers["retry-after"] == "1"
    assert web.request("GET", "/ready", who="").status == 503
    assert web.request("POST", "/orders", [{"instrument": "OAK", "side": "buy", "quantity": 1}]).status == 503
    deployment.node.start()
    wait_for(lambda: web.order("buy", 4, "98.00", headers=IDEMPOTENCY_KEY).body == first.body)
    assert web.request("DELETE", f"/orders/{first.body['id']}").body["filled"] == "1"


@pytest.mark.system
def test_the_outcome_of_a_timed_out_request_can_be_queried(crashing: tuple[Deployment, HttpClient]):
    deployment, web = crashing
    assert web.order("buy", 1, "94.00").status == 201
    deployment.venue.pause_node()
    late = web.order("buy", 2, "94.00", client_order_id="late")
    assert (late.status, late.body["error"]) == (504, "outcome_unknown")
    deployment.node.kill()
    deployment.node.start()
    (path,) = re.findall(r"GET (/outcomes/\S+)", late.body["message"])
    deadline = time.monotonic() + TIMEOUT_S
    while (settled := web.request("GET", path)).status in (503, 504) and time.monotonic() < deadline:
        time.sleep(0.1)
    assert (settled.status, settled.body["executed"]) == (200, True)
    order = web.request("GET", f"/orders/{settled.body['order_id']}").body
    assert (order["quantity"], order["client_order_id"]) == ("2", "late")
    assert web.request("GET", "/outcomes/1000000").status == 404


@pytest.mark.system
def test_a_missing_recorder_is_reported_and_the_gateway_recovers(crashing: tuple[Deployment, HttpClient]):
    deployment, web = crashing
    assert web.order("buy", 1, "50.00").status == 201
    deployment.recorder.kill()
    deployment.define(77, "ELM")
    for refused in (web.order("buy", 1, "50.00", instrument="ELM"), web.request("GET", "/orders", who="admin")):
        assert (refused.status, refused.body["error"]) == (503, "venue_away")
        assert "recorder" in refused.body["message"]
    assert web.request("GET", "/instruments").status == 503
    for action in ("halt", "resume"):
        assert web.request("POST", f"/admin/{action}", {"instrument": "ELM"}, who="admin").status == 200
    for symbol in ("X" * 40, "É", "ELM\0"):
        assert web.request("POST", "/admin/halt", {"instrument": symbol}, who="admin").status in (422, 503)
    assert web.order("buy", 1, "50.00").status == 201
    deployment.recorder.start()
    assert web.request("GET", "/orders", who="admin").status == 200
    wait_for(lambda: web.order("buy", 1, "50.00", instrument="ELM").status == 201)


@pytest.mark.system
def test_a_starting_gateway_waits_for_a_recorder(crashing: tuple[Deployment, HttpClient]):
    deployment, web = crashing
    gateway = deployment.gateway
    deployment.recorder.kill()
    gateway.spawn()
    wait_for(lambda: has_logged(gateway, "cannot start yet", "seriatim recorder") or not gateway.is_running)
    deployment.recorder.start()
    assert gateway.wait_ready(TIMEOUT_S)
    assert web.order("buy", 1, "50.00").status == 201


def test_a_starting_gateway_waits_for_a_leader_until_it_is_stopped(crashing: tuple[Deployment, HttpClient]):
    members = [f"aeron:udp?endpoint=127.0.0.1:{free_port()}" for _ in range(3)]
    venue = ClientConfig(aeron_dir=crashing[0].aeron_dir, members=members, timeout_s=0.1)
    stops = iter([False, False, True])
    serve(HttpConfig(venue=venue, listen="127.0.0.1:0"), lambda: next(stops), pytest.fail)
    assert list(stops) == []


def test_concurrent_queries_of_one_outcome_all_get_a_response(crashing: tuple[Deployment, HttpClient]):
    deployment, web = crashing
    assert web.order("buy", 1, "50.00", who="bob").status == 201
    with ExitStack() as stack:
        connections = [stack.enter_context(closing(HTTPConnection("127.0.0.1", web.port, 20))) for _ in range(2)]
        deployment.venue.pause_node()
        for connection in connections:
            connection.request("GET", "/outcomes/1", headers={"Authorization": f"Bearer {KEYS['bob']}"})
        for _ in range(5):  # the gateway has read both queries by then
            web.request("GET", "/key")
        deployment.venue.resume_node()
        first, second = (connection.getresponse().read() for connection in connections)
    assert first == second


@pytest.mark.system
def test_a_relaxed_node_is_refused(tmp_path: Path):
    http = "--config", write_http_config(tmp_path)
    with Venue(tmp_path, node=("--durability", "relaxed"), recorder=SMALL_LOG, http=http) as venue:
        refused = HttpClient(venue.http.port).request("GET", "/orders")
        assert (refused.status, "relaxed" in refused.body["message"]) == (503, True)


def test_a_key_with_a_user_needs_a_venue_key_file(tmp_path: Path):
    config = write_http_config(tmp_path)
    config.write_text(config.read_text().replace("[key.alice]", '[key.alice]\nuser = "alice"'))
    with pytest.raises(ConfigError, match="no key-file, which users require"):
        read_config(config, "driver")


@pytest.mark.system
def test_concurrent_first_requests_of_many_keys_all_succeed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Each logon briefly holds the link exclusively."""
    key_names = [f"desk{number}" for number in range(24)]
    for who in key_names:
        monkeypatch.setitem(KEYS, who, f"srt_{who}")
    with http_venue(tmp_path) as (_, web), ThreadPoolExecutor(len(key_names)) as pool:
        responses = list(pool.map(lambda who: web.order("buy", 1, "96.00", who=who), key_names * 4))
    assert [response.status for response in responses] == [201] * len(responses), responses
