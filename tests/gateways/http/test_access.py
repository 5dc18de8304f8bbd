"""Market data without a key, and the operator's requests."""

import json
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import pytest
from starlette.requests import Request
from websockets.exceptions import ConnectionClosed

from seriatim.gateways.http.errors import HttpError
from seriatim.gateways.http.public import PublicRequests
from seriatim.gateways.http.settings import PublicAccess
from tests.gateways.http.web_sockets import PLACE, call, live_prices, trading
from tests.gateways.http_venue import Response
from tests.gateways.market_venue import MarketVenue, market, open_socket
from tests.waiting import TIMEOUT_S, wait_for


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MarketVenue]:
    settings = 'origins = ["https://desk.example"]\n[public]\nconnections-per-address = 1'
    with market(tmp_path_factory.mktemp("public"), settings) as venue:
        yield venue


def test_only_market_data_is_public_and_keys_are_exempt_from_the_public_rate_limit(venue: MarketVenue):
    web = venue.web
    for path in ("/instruments", "/market", "/tickers", "/instruments/OAK/book", "/instruments/OAK/bars"):
        wait_for(lambda path=path: web.request("GET", path, who="").status == 200)
    for path in ("/orders", "/positions", "/history/orders", "/activity", "/key"):
        assert web.request("GET", path, who="").status == 401
    assert web.request("GET", "/tickers", headers={"Authorization": "Bearer revoked"}).status == 401
    assert any(web.request("GET", "/market", who="").status == 429 for _ in range(2_000))
    assert web.request("GET", "/market").status == 200
    assert {} in web.request("GET", "/openapi.json").body["paths"]["/tickers"]["get"]["security"]


def test_a_page_of_another_origin_can_read_the_headers_of_a_refusal(venue: MarketVenue):
    def get(who: str) -> Response:
        return venue.web.request("GET", "/key", who=who, headers={"Origin": "https://desk.example"})

    limited = wait_for(lambda: (response := get("slow")).status == 429 and response)
    for response, name in ((limited, "retry-after"), (get(""), "www-authenticate")):
        assert name in response.headers.keys() & response.headers["access-control-expose-headers"].lower().split(", ")


def test_requests_are_limited_by_network_and_in_total(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("time.monotonic_ns", lambda: 10**12)
    limits, served = PublicRequests(PublicAccess(requests_per_second=3, requests_per_second_per_address=1)), []
    for host in ("192.0.2.1", "::ffff:192.0.2.1", "2001:db8::1", "2001:db8::2", "192.0.2.2", "192.0.2.3"):
        with suppress(HttpError):
            limits.take(Request({"type": "http", "client": (host, 1)}))
            served.append(host)
    assert served == ["192.0.2.1", "2001:db8::1", "192.0.2.2"]


def test_subscribers_without_a_key_are_limited(venue: MarketVenue):
    def subscribe(who: str = "", **request: Any) -> str:
        with venue.socket(who) as client:
            try:
                return call(client, request)["instrument"]
            except ConnectionClosed as closed:
                return closed.rcvd.reason

    assert (
        subscribe(depth=21) == subscribe(per_second=11) == "no_key: depth above 20 or per_second above 10 needs a key"
    )
    assert subscribe(key="revoked") == "no_key"
    with venue.socket("") as first:
        assert call(first, {})["whole"]
        assert (subscribe(), subscribe("viewer", depth=21)) == ("too_many_connections", "OAK")
        with open_socket(venue.port, "/", "", source="127.0.0.2") as from_elsewhere:
            assert call(from_elsewhere, {})["whole"]
    wait_for(lambda: subscribe() == "OAK")


def test_an_operator_halts_and_resumes(venue: MarketVenue):
    web = venue.web
    web.order("buy", 1, "49.00")
    assert web.request("POST", "/admin/halt", {"all": True}).status == 403
    for body in (b"", {}, {"instrument": None}, {"all": False}, {"symbol": "OAK"}, {"all": True, "instrument": "OAK"}):
        assert web.request("POST", "/admin/halt", body, who="admin").status == 422
    assert web.request("POST", "/admin/halt", {"instrument": "OAK"}, who="admin").status == 200
    assert web.order("buy", 1, "49.00").status == 409
    wait_for(lambda: '"phase": "halt", "bid": "49.00"' in json.dumps(web.request("GET", "/tickers").body))
    assert web.request("POST", "/admin/resume", {"all": True}, who="admin").status == 200
    assert web.order("buy", 1, "49.00").status == 201


def test_an_operator_disables_and_enables_another_key(venue: MarketVenue):
    def admin(action: str, **target: str) -> dict[str, Any]:
        return venue.web.request("POST", f"/admin/{action}", target, who="admin").body

    assert admin("disable", key="admin")["error"] == "own_user"
    assert admin("disable", key="eve")["error"] == admin("disable", key="few")["error"] == "unknown_key"
    assert admin("disable", user="misspelt")["sessions"] == 0
    with trading(venue.web, 3_600, "bob") as client:
        call(client, PLACE)
        assert admin("disable", key="bob")["sessions"] == 1
        with pytest.raises(ConnectionClosed):
            client.recv(TIMEOUT_S)
    assert venue.web.order("buy", 1, "49.00", who="bob").body["error"] == "user_disabled"
    admin("enable", key="bob")
    assert live_prices(venue.web, "bob") == []
