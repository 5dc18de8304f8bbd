"""Requests under an Idempotency-Key: lists, changes, and requests that an older gateway has sent."""

import hashlib
import uuid
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from seriatim import Client, ClientConfig, administer
from seriatim.client._commands import body_of
from seriatim.engine import LOGIC_VERSION, AmendInstrument, DelistInstrument, Instrument, NewOrder, Side
from tests.gateways.deployment import Deployment
from tests.gateways.http.keyed_orders import A, B, C, live_quantities, post
from tests.gateways.http.web_sockets import call, trading
from tests.gateways.http_venue import HttpClient, http_venue
from tests.waiting import wait_for

OFF_TICK = {**A, "price": "1.001"}
DIFFERENT_REQUESTS = [[A, B, C], [A], A, [B, A], [A, C], [C, B], [OFF_TICK, B], [A, OFF_TICK]]
"""Requests that differ from [A, B]."""
INSTRUMENT_IDS = count(100, 10)


@pytest.mark.system
def test_a_different_list_that_reuses_a_key_is_refused_entirely(http: Deployment, web: HttpClient):
    first = post(web, [A, B], "pair").body
    for restarts in (False, True):
        if restarts:
            http.crash_gateway()
        for other in [*DIFFERENT_REQUESTS, [A, {**B, "client_order_id": "b"}]]:
            response = post(web, other, "pair")
            assert (response.status, response.body["error"]) == (422, "key_reused"), other
        assert post(web, [{**A, "price": 1, "type": "limit"}, B], "pair").body == first
        assert live_quantities(web) == ["1", "2"]


def test_a_list_under_the_key_of_a_single_order_is_refused_entirely(web: HttpClient):
    assert post(web, A, "single").status == 201
    assert [post(web, other, "single").status for other in ([A, B], [OFF_TICK, B], [B])] == [422] * 3
    assert post(web, {**A, "client_order_id": "other"}, "single").status == 422
    assert live_quantities(web) == ["1"]


def test_a_list_consumes_its_key_even_if_its_first_order_is_invalid(web: HttpClient):
    first = post(web, [OFF_TICK, B], "invalid first").body
    assert post(web, [A, B], "invalid first").status == 422
    assert post(web, [OFF_TICK, B], "invalid first").body == first
    assert live_quantities(web) == ["2"]


def test_only_one_of_two_racing_lists_with_the_same_key_is_executed(web: HttpClient):
    with ThreadPoolExecutor(2) as pool:
        for _ in range(10):
            responses = pool.map(post, [web] * 2, [[A, A], [A, B, B]], [str(uuid.uuid4())] * 2)
            assert (tuple(response.status for response in responses), live_quantities(web)) in [
                ((201, 422), ["1", "1"]),
                ((422, 201), ["1", "2", "2"]),
            ]
            web.request("DELETE", "/orders")


def test_a_change_or_a_cancel_under_a_key_is_executed_once(web: HttpClient):
    key = {"Idempotency-Key": "one for all"}
    path = f"/orders/{web.request('POST', '/orders', A, headers=key).body['id']}"
    assert web.request("PATCH", path, {"quantity": 5}, headers=key).body["quantity"] == "5"
    web.request("PATCH", path, {"quantity": 7})
    assert web.request("PATCH", path, {"quantity": 5}, headers=key).body["quantity"] == "7"
    assert web.request("PATCH", path, {"quantity": 6}, headers=key).status == 422
    assert [web.request("DELETE", path, headers=key).status for _ in range(2)] == [200, 200]
    web.request("POST", "/orders", [A, B])
    assert web.request("DELETE", "/orders", headers=key).body == {"orders": 2}
    web.request("POST", "/orders", C)
    assert web.request("DELETE", "/orders", headers=key).body == {"orders": 2}
    assert live_quantities(web) == ["3"]


def operate(http: Deployment, web: HttpClient, command: Any) -> None:
    """Execute an operator's command, and make the gateway look the instruments up."""
    with http.operator() as operator:
        administer(operator, command)
    web.request("GET", "/instruments")


def amendment(old_id: int, symbol: str, tick: str = "0.01", lot: str = "1") -> AmendInstrument:
    return AmendInstrument(old_id, Instrument(old_id + 1, symbol, Decimal(tick), Decimal(lot)))


@pytest.mark.parametrize("restarts", [False, pytest.param(True, marks=pytest.mark.system)])
def test_a_retry_gets_its_first_response_after_any_instrument_change(http: Deployment, web: HttpClient, restarts: bool):
    first_id = next(INSTRUMENT_IDS)
    http.define(first_id, symbol := f"S{first_id}")
    order = {**A, "instrument": symbol}
    orders = [order, {**order, "price": "1.005"}, {**order, "instrument": f"{symbol}X"}]

    def send_all() -> list[Any]:
        key = {"Idempotency-Key": symbol}
        with trading(web) as client:
            return [
                post(web, order, symbol).body,
                post(web, [order], f"{symbol} alone").body,
                post(web, orders, f"{symbol} list").body,
                call(client, {"op": "place", "order": order, "idempotency_key": f"{symbol} é"}),
                web.request("DELETE", f"/orders?instrument={symbol}&client_order_id={symbol}", headers=key).body,
                web.request("DELETE", f"/orders?instrument={symbol}", headers=key).body,
            ]

    first = send_all()
    assert ([each["status"] for each in first[2]], first[4:]) == ([201, 409, 404], [{"orders": 1}, {"orders": 3}])
    for change, status in [
        (amendment(first_id, symbol, tick="0.005"), 201),
        (amendment(first_id + 1, symbol, lot="10"), 409),
        (amendment(first_id + 2, f"{symbol}X"), 404),
        (DelistInstrument(first_id + 3), 404),
        (Instrument(first_id + 4, symbol, Decimal(1), Decimal(1)), 201),
    ]:
        operate(http, web, change)
        if restarts:
            http.crash_gateway()
        fresh, key = {**order, "client_order_id": symbol}, str(uuid.uuid4())
        with trading(web) as client:
            assert call(client, {"op": "place", "order": fresh, "idempotency_key": key})["status"] == status
        assert post(web, fresh, key).status == status
        assert send_all() == first, change
        assert post(web, {**order, "quantity": 10}, symbol).body["error"] == "key_reused"
        assert live_quantities(web) == ["1"] * (status == 201)
        if status != 201:
            assert post(web, {**A, "time_in_force": "ioc"}, key).status == 201  # the refusal left the key free


@pytest.mark.system
def test_a_symbol_that_no_recorder_can_verify_is_refused_only_until_one_can(tmp_path: Path):
    def statuses(orders: list[Any], key: str | None) -> list[int]:
        reply = web.request("POST", "/orders", orders) if key is None else post(web, orders, key)
        return [each["status"] for each in reply.body]

    new, renamed = {**B, "instrument": "ELM"}, {**C, "instrument": "FIR"}
    with http_venue(tmp_path) as (deployment, web):
        deployment.define(2, "FIR")
        originals = [(renamed, "single"), ([new, renamed], "list")]
        first = [post(web, *request).body for request in originals]
        assert [each["status"] for each in first[1]] == [404, 201]
        operate(deployment, web, amendment(2, "YEW"))
        deployment.recorder.kill()
        deployment.define(4, "ELM")
        deployment.define(5, "FIR")
        assert [post(web, *request).body for request in originals] == first
        assert statuses([new, {**A, "time_in_force": "ioc"}], None) == [503, 201]
        assert statuses([new, A], "outage") == statuses([new, A], "outage") == [503, 201]
        # A key in use may be that of the same order, in an instrument that only another gateway knows.
        assert [post(web, {**renamed, "quantity": 4}, key).status for key in ("free", "single")] == [503, 503]
        deployment.recorder.start()
        wait_for(lambda: statuses([new, A], "outage") == [201, 201])
        assert [post(web, {**renamed, "quantity": 4}, key).status for key in ("free", "single")] == [201, 422]
        assert [post(web, *request).body for request in originals] == first
        assert live_quantities(web) == ["1", "2", "4"]


def send_in_old_encoding(client: Client, lots: int, key: str) -> int:
    """Send an order in the encoding of gateways that predate client order ids, and return its id."""
    cl_ord_id = int.from_bytes(hashlib.sha256(key.encode()).digest()[:8], "little") | 1 << 63
    body = body_of(NewOrder(cl_ord_id, 1, Side.BUY, lots, 100))
    return int(client.call(body[:6] + (5).to_bytes(2, "little") + body[8:], key=key)["order_id"][0])


@pytest.mark.system
@pytest.mark.parametrize("logic_version", [6, LOGIC_VERSION])
def test_a_request_that_an_older_gateway_has_sent_is_not_executed_again(tmp_path: Path, logic_version: int):
    with http_venue(tmp_path, logic_version=logic_version) as (deployment, web):
        with Client(ClientConfig(aeron_dir=deployment.aeron_dir), name="http alice") as client:
            sent = [(3, "single"), (1, "pair"), (2, "pair\x001"), (2, "invalid first\x001")]
            single, *pair, second = (send_in_old_encoding(client, lots, key) for lots, key in sent)
        for _ in range(2):  # an API key's first order goes through the application, later ones take the fast path
            assert post(web, C, "single").body["id"] == single
            assert [result["order"]["id"] for result in post(web, [A, B], "pair").body] == pair
            assert post(web, [OFF_TICK, B], "invalid first").body[1]["order"]["id"] == second
        assert {post(web, other, "pair").status for other in DIFFERENT_REQUESTS if other not in (A, [A])} == {422}
        assert {post(web, other, "single").status for other in (A, [C, A])} == {422}
        assert live_quantities(web) == ["3", "1", "2", "2"]
        if logic_version == LOGIC_VERSION:
            operate(deployment, web, amendment(1, "OAK", lot="2"))
            assert post(web, C, "single").body["id"] == single
            assert [result["order"]["id"] for result in post(web, [A, B], "pair").body] == pair
