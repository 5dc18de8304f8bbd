"""Clients of the WebSockets `/trade` and `/stream`."""

import json
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import Any

from websockets.sync.client import ClientConnection

from tests.gateways.http.raw_client import text_frame
from tests.gateways.http_venue import HttpClient
from tests.gateways.market_venue import open_socket
from tests.waiting import TIMEOUT_S, wait_for

ORDER = {"instrument": "OAK", "side": "buy", "quantity": 5, "price": "50.00"}
PLACE = {"op": "place", "order": ORDER}
BASKET = text_frame(json.dumps([{"op": "place", "order": {**ORDER, "time_in_force": "ioc"}}] * 1_000))
"""Its response has about 300 KB."""
READY = b'{"ready":true}'


@contextmanager
def trading(web: HttpClient, grace_s: int | None = None, who: str = "alice") -> Iterator[ClientConnection]:
    with open_socket(
        web.port, "/trade" if grace_s is None else f"/trade?cancel_on_disconnect={grace_s}", who
    ) as client:
        assert json.loads(client.recv(TIMEOUT_S)) == {"ready": True}
        yield client


def call(client: ClientConnection, message: Any) -> Any:
    client.send(message if isinstance(message, str) else json.dumps(message))
    return json.loads(client.recv(TIMEOUT_S))


def live_prices(web: HttpClient, who: str = "alice") -> list[str]:
    response = wait_for(lambda: (each := web.request("GET", "/orders", who=who)).status == 200 and each)
    return [order["price"] for order in response.body]


def stream(
    web: HttpClient, query: str = "", who: str = "alice", buffer_bytes: int = 0
) -> AbstractContextManager[ClientConnection]:
    return open_socket(web.port, f"/stream{query}", who, buffer_bytes)


def receive(client: ClientConnection) -> dict[str, Any]:
    return json.loads(client.recv(timeout=TIMEOUT_S))
