"""Orders and executions show their client order id and all their terms, even after a restart."""

import json

import pytest

from seriatim import administer
from seriatim.engine import SetPhase
from seriatim.schemas import TradingPhase
from tests.gateways.deployment import Deployment
from tests.gateways.http_venue import HttpClient
from tests.gateways.market_venue import open_socket
from tests.waiting import TIMEOUT_S

ORDER = {"instrument": "OAK", "side": "buy", "quantity": "9", "price": "10.00"}
TERMS = [
    {"type": "limit", "time_in_force": "gtd", "expire_time": "2100-01-01T00:00:00.000001Z", "display_quantity": "3"},
    {"post_only": True, "account": 7, "self_trade_prevention": "cancel_both", "self_trade_group": 8},
    {"type": "stop_limit", "stop_price": "11.00", "time_in_force": "day", "post_only": False},
    {"minimum_quantity": "2", "time_in_force": "ioc"},
]


@pytest.mark.system
def test_an_order_shows_all_of_its_terms_and_its_client_order_id(http: Deployment, web: HttpClient):
    placed = [web.request("POST", "/orders", {**ORDER, **terms}).body for terms in TERMS]
    for order, terms in zip(placed, TERMS, strict=True):
        assert order.items() >= {**ORDER, **terms}.items()
        assert "client_order_id" not in order
    unusual_id = '"\\\n\0é😀'.ljust(255, "😀")
    list_response = web.request(
        "POST", "/orders", [ORDER, {**ORDER, "client_order_id": "b"}], headers={"Idempotency-Key": "a"}
    )
    with_ids = [
        *(result["order"] for result in list_response.body),
        web.request("POST", "/orders", ORDER, headers={"Idempotency-Key": "clé"}).body,
        web.request("POST", "/orders", {**ORDER, "client_order_id": "c"}, headers={"Idempotency-Key": "d"}).body,
        web.request("POST", "/orders", {**ORDER, "client_order_id": unusual_id}).body,
    ]
    assert [order["client_order_id"] for order in with_ids] == ["a", "b", "clé", "c", unusual_id]
    http.crash_gateway()
    assert [web.request("GET", f"/orders/{order['id']}").body for order in placed + with_ids] == placed + with_ids


@pytest.mark.system
def test_an_execution_shows_its_client_order_id_and_liquidity(http: Deployment, web: HttpClient):
    with http.operator() as operator:
        with open_socket(web.port, "/stream", "alice") as stream:
            stream.recv(TIMEOUT_S)
            web.order("buy", 1, "10.00", client_order_id="rests")
            assert json.loads(stream.recv(TIMEOUT_S))["orders"][0]["client_order_id"] == "rests"
            web.order("sell", 2, "10.00", who="bob")
            assert json.loads(stream.recv(TIMEOUT_S))["executions"] == web.request("GET", "/executions").body
        web.order("buy", 1, "10.00", client_order_id="takes")
        administer(operator, SetPhase(TradingPhase.OPENING_AUCTION))
        web.order("sell", 1, "10.00", who="bob")
        web.order("buy", 1, "10.00", client_order_id="uncrosses")
        administer(operator, SetPhase(TradingPhase.CONTINUOUS))
        http.crash_gateway()
        executions = [
            (execution["client_order_id"], execution["liquidity"])
            for execution in web.request("GET", "/executions").body
        ]
        assert executions == [("rests", "maker"), ("takes", "taker"), ("uncrosses", "auction")]


def test_an_auction_order_is_accepted_only_during_its_auction(http: Deployment, web: HttpClient):
    with http.operator() as operator:
        for name, phase in (("opg", TradingPhase.OPENING_AUCTION), ("cls", TradingPhase.CLOSING_AUCTION)):
            body = {**ORDER, "time_in_force": name}
            assert "wrong_phase" in str(web.request("POST", "/orders", body).body)
            administer(operator, SetPhase(phase))
            assert web.request("POST", "/orders", body).body["time_in_force"] == name
            administer(operator, SetPhase(TradingPhase.CONTINUOUS))
