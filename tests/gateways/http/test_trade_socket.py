"""Order entry over the WebSocket, cancel-on-disconnect, and the example bot, which uses both."""

import json
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from websockets.exceptions import ConnectionClosed
from websockets.frames import Frame, Opcode
from websockets.sync.client import connect

from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.engine import CancelOrder, NewOrder, Side
from tests.bus.bus_help import run_command
from tests.gateways.deployment import Deployment
from tests.gateways.http.web_sockets import ORDER, PLACE, call, live_prices, trading
from tests.gateways.http_venue import KEYS, HttpClient, http_venue
from tests.gateways.market_venue import open_socket
from tests.waiting import TIMEOUT_S, wait_for

BOT = Path(__file__).parents[3] / "examples" / "http_bot.py"


def test_requests_that_arrive_with_the_key_and_the_close_are_executed(web: HttpClient):
    assert web.order("buy", 1, "1.00").status == 201
    frames = [Frame(Opcode.TEXT, json.dumps(each).encode()) for each in ({"key": KEYS["alice"]}, {"op": "cancel_all"})]
    with connect(f"ws://127.0.0.1:{web.port}/trade", proxy=None) as client:
        client.socket.sendall(b"".join(frame.serialize(mask=True) for frame in (*frames, Frame(Opcode.CLOSE, b""))))
        wait_for(lambda: live_prices(web) == [])


def test_each_response_shows_the_order_as_its_request_left_it(http: Deployment, web: HttpClient):
    with trading(web) as client:
        http.define(2, "ELM")
        order = call(client, {"op": "place", "order": {**ORDER, "instrument": "ELM"}})["order"]
        assert web.request("GET", "/orders").body == [order]
        cancel = {"op": "cancel", "order_id": order["id"]}
        change = {**cancel, "id": 'a"é', "op": "change", "change": {"quantity": 4}}
        in_elm = {"op": "cancel_all", "instrument": "ELM"}
        changed, cancelled, second_cancel, _, *rest = call(
            client, [change, cancel, cancel, PLACE, in_elm, {"op": "cancel_all"}]
        )
    assert changed == {"id": 'a"é', "status": 200, "order": {**order, "quantity": "4", "left": "4"}}
    assert cancelled["order"] == web.request("GET", f"/orders/{order['id']}").body
    assert second_cancel == {"status": 404, "problem": web.request("DELETE", f"/orders/{order['id']}").body}
    assert rest == [{"status": 200, "orders": 0}, {"status": 200, "orders": 1}]


def test_an_invalid_request_does_not_affect_other_requests(web: HttpClient):
    invalid = [
        {"op": "buy"},
        {"op": "place"},
        {"op": "cancel_all", "symbol": "ELM"},
        {"op": "cancel_all", "order_id": 1},
        {"op": "cancel_all", "instrument": None},
        {"op": "cancel", "order_id": -1},
        {**PLACE, "idempotency_key": "\0"},
        {"op": "place", "order": {**ORDER, "price": None}},
    ]
    with trading(web) as client:
        responses = call(client, [{"id": index, **each} for index, each in enumerate([PLACE, *invalid])])
        assert [(each["id"], each["status"]) for each in responses] == list(enumerate([201] + [422] * len(invalid)))
        for message in ("", "{", "7", "[" * 10_000, [], [PLACE] * 1_001, {**PLACE, "id": "x" * 256}):
            assert call(client, message)["status"] == 422
        client.send(b"{}")
        with pytest.raises(ConnectionClosed, match="invalid_request"):
            client.recv(TIMEOUT_S)
    assert live_prices(web) == ["50.00"]


def test_a_cancel_by_client_order_id_finds_orders_that_are_live_in_flight_or_in_its_list(web: HttpClient):
    place = {"op": "place", "order": {**ORDER, "client_order_id": "é"}}
    cancel = {"op": "cancel", "client_order_id": "é"}
    ended = {"op": "place", "order": {**ORDER, "client_order_id": "é", "time_in_force": "ioc"}}
    web.order("buy", 1, "49.00", client_order_id="é", who="bob")
    with trading(web) as client:
        call(client, [place, PLACE])
        client.send(json.dumps(place))
        call(client, [place, ended, cancel, cancel, place, cancel, {**cancel, "order_id": 1}])
        newest, _, three, none, _, one, both = json.loads(client.recv(TIMEOUT_S))
    assert (three["orders"], none["status"], one["orders"], both["status"]) == (3, 404, 1, 422)
    assert three["order"] == web.request("GET", f"/orders/{newest['order']['id']}").body
    assert (live_prices(web), live_prices(web, "bob")) == (["50.00"], ["49.00"])


def test_live_orders_are_listed_and_cancelled_by_filters(http: Deployment, web: HttpClient):
    def listed(query: str) -> list[int]:
        return [int(order["quantity"]) for order in web.request("GET", f"/orders?{query}").body]

    http.define(3, "FIR")
    web.order("buy", 1, "1.00", client_order_id="a")
    web.order("sell", 2, "90.00", client_order_id="ab", account=7)
    web.order("buy", 3, "1.00", client_order_id="a", instrument="FIR")
    queries = "instrument=OAK", "side=sell", "account=0", "client_order_id=a", "client_order_id=a&instrument=FIR"
    assert list(map(listed, queries)) == [[1, 2], [2], [1, 3], [1, 3], [3]]
    for method in ("GET", "DELETE"):
        refused = "instrument=YEW&client_order_id=a", "instrument=", "client_order_id=", "symbol=OAK"
        assert [web.request(method, f"/orders?{query}").status for query in refused] == [404, 404, 422, 422]
        assert web.request(method, "/orders?client_order_id=").body["message"].startswith("client_order_id: ")
    for query, count, left in [("a&instrument=FIR", 1, [1, 2]), ("a", 1, [2]), ("a", 0, [2])]:
        assert (web.request("DELETE", f"/orders?client_order_id={query}").body, listed("")) == ({"orders": count}, left)


@pytest.mark.parametrize("has_recorder", [True, pytest.param(False, marks=pytest.mark.system)])
def test_unknown_symbols_do_not_stall_a_connection(http: Deployment, web: HttpClient, has_recorder: bool):
    symbol = f"NEW{has_recorder}"
    unknown = {"op": "place", "order": {**ORDER, "instrument": symbol}}
    with trading(web, 0) as client:
        if not has_recorder:
            wait_for(lambda: web.request("GET", "/instruments").body)  # a new gateway may not know OAK yet
            http.recorder.kill()
        try:
            for request in [*[unknown] * 300, PLACE]:
                client.send(json.dumps(request))
            wait_for(lambda: live_prices(web))
            status = 404 if has_recorder else 503
            assert [json.loads(client.recv(TIMEOUT_S))["status"] for _ in range(301)] == [status] * 300 + [201]
            assert call(client, {"op": "cancel_all", "instrument": symbol})["status"] == status
            assert web.request("POST", "/orders", unknown["order"]).status == status
            for method, path in [("DELETE", "/orders"), ("GET", "/orders"), ("GET", "/history/orders")]:
                assert web.request(method, f"{path}?instrument={symbol}").status == status
        finally:
            if not has_recorder:
                http.recorder.start()
        http.define(4 + has_recorder, symbol)
        wait_for(lambda: call(client, unknown)["status"] == 201)
    wait_for(lambda: not live_prices(web))


def test_the_grace_period_is_that_of_the_last_open_connection(web: HttpClient):
    with trading(web, 0) as client:
        with trading(web, 3_600):
            pass
        call(client, PLACE)
    wait_for(lambda: not live_prices(web))


def test_reads_follow_a_session_that_another_client_holds(http: Deployment, web: HttpClient):
    with Client(ClientConfig(aeron_dir=http.aeron_dir), name="http viewer", tenant="http viewer") as holder:
        holder.call(NewOrder(1, 1, Side.BUY, 1, 100))
        with open_socket(web.port, "/stream", "viewer") as stream:
            assert len(json.loads(stream.recv(TIMEOUT_S))["orders"]) == 1
            holder.call(CancelOrder(1))
            assert live_prices(web, "viewer") == []
            assert json.loads(stream.recv(TIMEOUT_S))["orders"][0]["status"] == "cancelled"


@pytest.mark.system
def test_a_second_gateway_answers_reads_alike_and_cancels_nothing(tmp_path: Path):
    with (
        http_venue(tmp_path) as (http, web),  # its trades would change the positions on the shared venue
        http.another_gateway("--config", str(http.folder / "http.toml"), protocol="http") as other,
    ):
        second = HttpClient(other.gateway.port)
        with trading(web, 0) as client:
            for lots in (1, 2):
                order_id = call(client, {**PLACE, "idempotency_key": f"read {lots}"})["order"]["id"]
                web.order("sell", lots, "50.00", who="bob")
                for path in ("/orders", f"/orders/{order_id}", "/positions", "/executions", "/history/executions"):
                    assert second.request("GET", path).body == web.request("GET", path).body
            assert [gateway.request("GET", "/outcomes/1").status for gateway in (second, web)] == [503, 200]
            assert call(client, {"op": "cancel_all"})["orders"] == 2
        wait_for(lambda: second.request("GET", "/outcomes/1").status == 200)
        with open_socket(second.port, "/stream", "bob") as stream:  # it stays open when its gateway gets the session
            stream.recv(TIMEOUT_S)
            for gateway in (web, second):
                order = gateway.order("buy", 1, "1.00", who="bob").body
                assert json.loads(stream.recv(TIMEOUT_S))["orders"] == [order]


def test_an_order_can_be_retried_on_either_route(web: HttpClient):
    with trading(web) as client:
        first, second = call(client, [{**PLACE, "idempotency_key": "é"}] * 2)
    retried = web.request("POST", "/orders", ORDER, headers={"Idempotency-Key": "é".encode().decode("latin-1")})
    assert first["order"] == second["order"] == retried.body


def test_pipelined_lists_are_executed_and_answered_in_order(web: HttpClient):
    request = {"op": "place", "order": {**ORDER, "time_in_force": "ioc"}}
    with trading(web, who="slow") as client:
        for start in range(0, 4_000, 1_000):
            client.send(json.dumps([{"id": start + index, **request} for index in range(1_000)]))
        responses = [each for _ in range(4) for each in json.loads(client.recv(TIMEOUT_S))]
    first = responses[0]["order"]["id"]
    assert [(each["id"], each["order"]["id"] - first) for each in responses] == list(enumerate(range(4_000)))


def test_cancels_are_exempt_from_the_rate_limit(web: HttpClient):
    with trading(web, who="few") as client:
        assert call(client, PLACE)["status"] == 201
        *refused, cancelled = call(client, [*[PLACE] * 6, {"op": "cancel_all"}])
    assert ({each["problem"]["error"] for each in refused}, cancelled["orders"]) == ({"too_many_orders"}, 1)


@pytest.mark.parametrize(
    ("path", "who", "reason"),
    [
        ("/trade", "viewer", "not_allowed"),
        ("/stream?cancel_on_disconnect=0", "viewer", "not_allowed"),
        ("/trade?cancel_on_disconnect=true", "alice", "0 to 3600 seconds"),
        ("/trade?cursor=0-0", "alice", "unknown parameter"),
    ],
)
def test_a_connection_is_refused_with_its_reason(web: HttpClient, path: str, who: str, reason: str):
    with open_socket(web.port, path, who) as client, pytest.raises(ConnectionClosed, match=f"1008.*{reason}"):
        client.recv(TIMEOUT_S)


def test_orders_are_cancelled_unless_a_cancel_on_disconnect_socket_reconnects_in_time(web: HttpClient):
    web.order("buy", 1, "49.00", who="bob")
    with trading(web, 3_600) as client:
        call(client, PLACE)
    with open_socket(web.port, "/stream?cancel_on_disconnect=0", "alice") as stream:
        assert len(json.loads(stream.recv(TIMEOUT_S))["orders"]) == 1
        with trading(web, 0) as client:
            call(client, PLACE)
        with trading(web, 1):
            assert live_prices(web) == ["50.00"] * 2
    wait_for(lambda: not live_prices(web))
    assert live_prices(web, "bob") == ["49.00"]


@pytest.mark.smoke
def test_cancel_on_disconnect_survives_a_gateway_crash_and_spares_later_orders(http: Deployment, web: HttpClient):
    with trading(web, 0, "bob") as client:
        call(client, PLACE)
    wait_for(lambda: not live_prices(web, "bob"))
    web.order("buy", 1, "49.00", who="bob")
    with trading(web, 0) as no_grace, trading(web, 3_600, "few") as long_grace:
        order_id = call(no_grace, PLACE)["order"]["id"]
        call(long_grace, PLACE)
        http.crash_gateway()
    wait_for(lambda: not live_prices(web))
    assert [live_prices(web, who) for who in ("alice", "bob", "few")] == [[], ["49.00"], ["50.00"]]
    assert web.request("GET", f"/orders/{order_id}").body["reason"] == "disconnected"
    web.order("buy", 1, "48.00")
    assert http.gateway.terminate(TIMEOUT_S)
    http.gateway.start()
    assert [live_prices(web, who) for who in ("alice", "bob", "few")] == [["48.00"], ["49.00"], ["50.00"]]
    web.request("DELETE", "/orders", who="few")


@pytest.mark.system
def test_a_gateway_that_takes_over_a_session_keeps_cancel_on_disconnect(http: Deployment, web: HttpClient):
    config = "--config", str(http.folder / "http.toml")
    with http.another_gateway(*config, protocol="http") as other, trading(web, 1) as client:
        call(client, PLACE)
        assert HttpClient(other.gateway.port).order("buy", 1, "49.00").status == 201
        wait_for(lambda: not live_prices(HttpClient(other.gateway.port)))
        with pytest.raises(ConnectionClosed, match="1013"):
            client.recv(TIMEOUT_S)


@pytest.mark.system
def test_the_example_bot_requotes_loses_its_orders_while_it_hangs_and_comes_back(web: HttpClient):
    command = [sys.executable, BOT, f"http://127.0.0.1:{web.port}", "OAK", "100.00"]
    environment = {**os.environ, "SERIATIM_API_KEY": KEYS["alice"], "no_proxy": "*"}
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as bot:
        try:
            wait_for(lambda: live_prices(web) == ["99.95", "100.05"])
            web.order("sell", 10, "99.95", who="bob")
            wait_for(lambda: live_prices(web) == ["99.94", "100.04"])
            bot.send_signal(signal.SIGSTOP)
            web.order("buy", 10, "100.04", who="bob")
            wait_for(lambda: not live_prices(web))
            bot.send_signal(signal.SIGCONT)
            wait_for(lambda: live_prices(web) == ["99.95", "100.05"])
        finally:
            bot.kill()
        assert bot.communicate()[0].splitlines()[-1] == "position 0 realized 0.90"
    wait_for(lambda: not live_prices(web))


@pytest.mark.system
def test_a_request_is_answered_without_a_node_and_its_retry_is_executed_once(http: Deployment, web: HttpClient):
    request = {**PLACE, "idempotency_key": "outage"}
    with trading(web) as client:
        http.node.kill()
        assert call(client, request)["problem"]["error"] in ("outcome_unknown", "venue_away")
        http.node.start()
        wait_for(lambda: call(client, request)["status"] == 201)
    assert live_prices(web) == ["50.00"]


@pytest.mark.system
def test_a_refused_connection_cancels_nothing(http: Deployment, web: HttpClient):
    web.order("buy", 1, "49.00")
    http.node.stop()
    wait_for(lambda: web.request("GET", "/ready").status == 503)
    with pytest.raises(ConnectionClosed, match="1013"), trading(web, 0):
        pass
    http.node.start()
    wait_for(lambda: web.request("GET", "/ready").status == 200)
    with trading(web, 0):
        assert live_prices(web) == ["49.00"]
    wait_for(lambda: not live_prices(web))


@pytest.mark.system
def test_only_a_gateway_that_serves_the_session_stops_the_venues_grace_period(http: Deployment, web: HttpClient):
    def is_counting_down() -> bool:
        settings = json.loads(run_command("admin", "show", http.node.journal, "--json"))
        return any(each.get("grace_until_ns") for each in settings["limits"])

    with trading(web, 3_600) as client:
        call(client, PLACE)
        http.node.stop(), http.node.start()
        wait_for(lambda: call(client, PLACE)["status"] == 201)
        wait_for(lambda: not is_counting_down())
        assert http.gateway.terminate(TIMEOUT_S)
    http.gateway.start()
    wait_for(is_counting_down)
    with Client(ClientConfig(aeron_dir=http.aeron_dir), name="http alice", tenant="http alice") as unconfirmed:
        unconfirmed.call(CancelOrder(2**40))
        assert is_counting_down()
    assert live_prices(web)
    assert is_counting_down()
    web.order("buy", 1, "49.00")
    wait_for(lambda: not is_counting_down())
