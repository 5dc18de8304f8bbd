"""Orders with an idempotency key."""

from typing import Any

from tests.gateways.http_venue import HttpClient, Response

A, B, C = ({"instrument": "OAK", "side": "buy", "quantity": lots, "price": "1.00"} for lots in (1, 2, 3))


def post(web: HttpClient, body: Any, key: str) -> Response:
    return web.request("POST", "/orders", body, headers={"Idempotency-Key": key})


def live_quantities(web: HttpClient) -> list[str]:
    return [order["quantity"] for order in web.request("GET", "/orders").body]
