"""The private WebSocket for a client's orders and executions."""

import json
from contextlib import suppress

import pytest
from websockets.exceptions import ConnectionClosed

from seriatim.client import Client
from seriatim.config import ClientConfig
from tests.bus.bus_help import order as bus_order
from tests.gateways.deployment import Deployment
from tests.gateways.http.web_sockets import receive, stream
from tests.gateways.http_venue import KEYS, HttpClient


def test_a_client_gets_a_snapshot_and_then_updates(web: HttpClient):
    order = web.order("buy", 5, "50.00").body
    with stream(web) as client, stream(web, who="bob") as other_client:
        snapshot = receive(client)
        assert (snapshot["orders"], snapshot["executions"]) == ([order], [])
        assert receive(other_client)["orders"] == []  # a later snapshot would omit the order that fills at once
        web.order("sell", 2, "50.00", who="bob")
        update = receive(client)
        assert (update["orders"][0]["left"], update["executions"][0]["quantity"]) == ("3", "2")
        assert update["number"] == snapshot["number"] + 1 == update["executions"][0]["number"]
        web.request("DELETE", f"/orders/{order['id']}")
        assert receive(client)["orders"][0]["status"] == "cancelled"
        received = receive(other_client)["orders"]
        assert received
        assert order["id"] not in {entry["id"] for entry in received}


def test_a_reconnecting_client_gets_the_executions_that_it_missed(web: HttpClient):
    with stream(web) as client:
        last = receive(client)["number"]
    web.order("buy", 4, "51.00")
    web.order("sell", 4, "51.00", who="bob")
    with stream(web, f"?after={last}") as client:
        assert [entry["quantity"] for entry in receive(client)["executions"]] == ["4"]


def test_a_browser_sends_its_key_first_and_invalid_keys_are_refused(web: HttpClient):
    with stream(web, who="") as client:
        client.send(json.dumps({"key": KEYS["viewer"]}))
        assert receive(client)["orders"] == []
    for first in (json.dumps({"key": "srt_eve"}), "{", "[]", json.dumps({"key": None})):
        with stream(web, who="") as client:
            client.send(first)
            with pytest.raises(ConnectionClosed) as closed:
                receive(client)
        assert closed.value.rcvd is not None
        assert closed.value.rcvd.code == 1008


def test_an_unknown_parameter_is_refused(web: HttpClient):
    with stream(web, "?since=4") as client, pytest.raises(ConnectionClosed, match="unknown parameter 'since'"):
        receive(client)


@pytest.mark.system
def test_a_client_reconnects_after_a_crash_of_the_gateway_and_misses_nothing(http: Deployment, web: HttpClient):
    web.order("buy", 5, "50.00")
    with stream(web) as client:
        last = receive(client)["number"]
        http.gateway.kill()
        with pytest.raises(ConnectionClosed):
            receive(client)
    http.gateway.start()
    web.order("sell", 2, "50.00", who="bob")
    with stream(web, f"?after={last}") as client:
        received = receive(client)
        while not received["executions"]:
            received = receive(client)
        assert received["executions"][0]["quantity"] == "2"


@pytest.mark.parametrize(("query", "first"), [("?after=1&after=2", {}), ("", {"after": 1})])
def test_a_parameter_that_the_stream_would_ignore_is_refused(web: HttpClient, query: str, first: dict[str, int]):
    with stream(web, query, who="") as client:
        with suppress(ConnectionClosed):
            client.send(json.dumps({"key": KEYS["alice"], **first}))
        with pytest.raises(ConnectionClosed, match="invalid_request"):
            receive(client)


@pytest.mark.system
def test_a_slow_consumer_is_asked_to_reconnect_and_blocks_no_other_client(web: HttpClient):
    order = {"instrument": "OAK", "side": "buy", "quantity": 1, "price": "40.00", "time_in_force": "ioc"}
    with stream(web, buffer_bytes=1 << 16) as slow_consumer:  # its library reads a few messages ahead, and no more
        for _ in range(50):
            assert web.request("POST", "/orders", [order] * 1_000).status == 201
        with stream(web) as client:
            last = receive(client)["number"]
        received = [receive(slow_consumer)["number"]]
        with pytest.raises(ConnectionClosed) as closed:
            received += (receive(slow_consumer)["number"] for _ in range(last))
        assert received[-1] < last
        assert closed.value.rcvd is not None
        assert closed.value.rcvd.code == 1013


@pytest.mark.system
def test_a_stream_of_a_session_held_elsewhere_is_closed_without_a_recorder(http: Deployment, web: HttpClient):
    http.define(2, "ELM")
    with Client(ClientConfig(aeron_dir=http.aeron_dir), name="http few", tenant="http few") as elsewhere:
        elsewhere.call(bus_order(1, instrument=2))
    http.recorder.kill()
    try:
        with stream(web, who="few") as client, pytest.raises(ConnectionClosed, match="1013"):
            receive(client)
    finally:
        http.recorder.start()
