"""Requests under an Idempotency-Key: lists, changes, and requests that an older gateway has sent."""

import hashlib
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from seriatim import Client, ClientConfig
from seriatim.client._commands import body_of
from seriatim.engine import LOGIC_VERSION, NewOrder, Side
from tests.gateways.deployment import Deployment
from tests.gateways.http_venue import HttpClient, Response, http_venue

A, B, C = ({"instrument": "OAK", "side": "buy", "quantity": lots, "price": "1.00"} for lots in (1, 2, 3))
OFF_TICK = {**A, "price": "1.001"}
DIFFERENT_REQUESTS = [[A, B, C], [A], A, [B, A], [A, C], [C, B], [OFF_TICK, B], [A, OFF_TICK]]
"""Requests that differ from [A, B]."""


def post(web: HttpClient, body: Any, key: str) -> Response:
    return web.request("POST", "/orders", body, headers={"Idempotency-Key": key})


def live_quantities(web: HttpClient) -> list[str]:
    return [order["quantity"] for order in web.request("GET", "/orders").body]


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
