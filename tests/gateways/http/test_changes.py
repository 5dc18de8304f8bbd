"""PATCH and DELETE act on the order in the URL, even on a node that is pinned to logic version 6."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from seriatim import administer
from seriatim.engine import LOGIC_VERSION, BustTrade, NewOrder, Side
from tests.gateways.deployment import Deployment
from tests.gateways.http_venue import HttpClient
from tests.waiting import wait_for

in_both_versions = pytest.mark.parametrize("http", [6, LOGIC_VERSION], indirect=True)
needs_version_6 = pytest.mark.parametrize("http", [6], indirect=True)
needs_current_logic = pytest.mark.parametrize("http", [LOGIC_VERSION], indirect=True)


@pytest.mark.system
@in_both_versions
def test_a_request_for_an_ended_order_leaves_new_orders_alone_after_a_restart(http: Deployment, web: HttpClient):
    for _ in range(5):
        assert web.order("buy", 1, "99.005").status == 409
    old_order_path = f"/orders/{web.order('buy', 1, '99.00').body['id']}"
    assert web.request("DELETE", old_order_path).status == 200
    http.crash_gateway()
    new_orders = [web.order("sell", 10, "101.00").body for _ in range(15)]
    assert web.request("PATCH", old_order_path, {"price": "99.00", "quantity": 500}).status == 404
    assert web.request("DELETE", old_order_path).status == 404
    assert web.request("GET", "/orders").body == new_orders


@pytest.mark.system
@in_both_versions
def test_a_cancel_that_races_a_change_cancels_the_order(web: HttpClient):
    with ThreadPoolExecutor(4) as pool:
        for _ in range(25):
            path = f"/orders/{web.order('buy', 1, '50.00').body['id']}"
            changes = [pool.submit(web.request, "PATCH", path, {"price": 51, "quantity": lots}) for lots in (2, 3, 4)]
            assert pool.submit(web.request, "DELETE", path).result().status == 200
            assert {change.result().status for change in changes} <= {200, 404}
    assert web.request("GET", "/orders").body == []


@needs_current_logic
def test_a_change_keeps_omitted_fields(web: HttpClient):
    path = f"/orders/{web.order('buy', 5, '50.00', client_order_id='mine').body['id']}"
    web.order("sell", 2, "50.00", who="bob")
    for change, terms in [({"price": "49.00"}, ["49.00", "5", "3"]), ({"quantity": 4}, ["49.00", "4", "2"])]:
        order = web.request("PATCH", path, change).body
        assert [order[name] for name in ("price", "quantity", "left", "client_order_id")] == [*terms, "mine"]
    refused = [{}, {"price": None}, {"side": "sell"}, {"stop_price": 1}, {"price": "1.001"}]
    assert [web.request("PATCH", path, change).status for change in refused] == [422, 422, 422, 409, 409]


@needs_current_logic
def test_a_stop_order_gets_a_new_stop_price(web: HttpClient):
    order = {"instrument": "OAK", "side": "buy", "quantity": 1, "stop_price": 900}
    path = f"/orders/{web.request('POST', '/orders', order).body['id']}"
    for change, expected in [({"stop_price": 901}, "901.00"), ({"price": 902}, "902.00"), ({"quantity": 2}, "902.00")]:
        changed = web.request("PATCH", path, change).body
        assert (changed["stop_price"], changed.get("price")) == (expected, None)


@needs_current_logic
def test_a_new_quantity_does_not_count_a_busted_trade(http: Deployment, web: HttpClient):
    path = f"/orders/{web.order('buy', 10, '50.00').body['id']}"
    web.order("sell", 4, "50.00", who="bob")
    with http.operator() as operator:
        administer(operator, BustTrade(web.request("GET", "/executions").body[-1]["trade_id"]))
    for change, lots in [({"price": 49}, "6"), ({"quantity": 8}, "8"), ({"quantity": 3}, "3")]:
        order = web.request("PATCH", path, change).body
        assert (order["quantity"], order["filled"], order["left"]) == (lots, "0", lots)
    bust = web.request("GET", "/executions").body[-1]
    assert (bust["busted"], bust["liquidity"]) == (True, "maker")


@needs_current_logic
def test_retries_and_history_account_for_busts(http: Deployment, web: HttpClient):
    def bust(index: int) -> None:
        executions = web.request("GET", "/executions").body
        with http.operator() as operator:
            administer(operator, BustTrade(executions[index]["trade_id"]))
        wait_for(lambda: web.request("GET", "/executions").body != executions)

    order_id = web.order("buy", 10, "50.00").body["id"]
    path, key = f"/orders/{order_id}", {"Idempotency-Key": "before the bust"}
    web.order("sell", 4, "50.00", who="bob")
    web.request("PATCH", path, {"quantity": 9}, headers=key)
    zero = web.request("PATCH", path, {"quantity": 0}).body
    bust(-1)
    assert web.request("PATCH", path, {"quantity": 9}, headers=key).body["left"] == "5"
    assert web.request("PATCH", path, {"quantity": 0}).body == zero
    web.order("sell", 2, "50.00", who="bob")
    web.request("PATCH", path, {"price": 40})
    web.order("sell", 3, "40.00", who="bob")
    bust(-2)
    order = web.request("GET", path).body
    assert (order["filled"], order["average_price"]) == ("3", "40.00")
    assert web.request("GET", f"/history/orders?order_id={order_id}&status={order['status']}").body["orders"] == [order]


@needs_version_6
def test_a_change_needs_price_and_quantity_under_logic_version_6(web: HttpClient):
    order = web.order("buy", 5, "50.00").body
    path = f"/orders/{order['id']}"
    assert [web.request("PATCH", path, change).status for change in ({"price": 49}, {"quantity": 4})] == [409, 409]
    assert web.request("GET", "/orders").body == [order]
    changed = web.request("PATCH", path, {"price": 49, "quantity": 4}).body
    assert (changed["price"], changed["quantity"]) == ("49.00", "4")


@needs_version_6
def test_a_shared_symbol_resolves_to_the_lowest_instrument_id(http: Deployment, web: HttpClient):
    for number in (9, 5, 7):
        http.define(number, "ELM")
    assert [listing["symbol"] for listing in web.request("GET", "/instruments").body] == ["ELM", "OAK"]
    order = {"instrument": "ELM", "side": "buy", "quantity": 1, "price": 1}
    assert [web.request("POST", "/orders", body).status for body in (order, order, [order])] == [201] * 3
    with http.operator() as other:
        assert other.call(NewOrder(1, 5, Side.SELL, 2, 100))["leaves"][-1] == 0
    assert web.request("DELETE", "/orders?instrument=ELM").body == {"orders": 1}
