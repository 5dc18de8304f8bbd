"""Every route and both ports apply the same rules to an API key, an idempotency key and a symbol."""

import json
import uuid
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection

import pytest

from seriatim._core.http_server import message_key
from seriatim.gateways.http.keys import hash_of
from tests.gateways.http_venue import KEYS
from tests.gateways.market_venue import MarketVenue, market, open_socket
from tests.waiting import TIMEOUT_S

ORDER = {"instrument": "OAK", "side": "buy", "quantity": 1, "price": "1.00", "time_in_force": "ioc"}
PATHS = {}, {"Origin": "http://127.0.0.1"}
"""The dispatcher serves a request without `Origin`, and the application one with it."""
ACCENTED = "srt_clé"


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MarketVenue]:
    keys = f'[key.accented]\nhash = "{hash_of(ACCENTED)}"\n[key.empty]\nhash = "{hash_of("")}"'
    with market(tmp_path_factory.mktemp("rules"), keys) as venue:
        assert venue.web.request("POST", "/orders", ORDER).status == 201
        yield venue


@pytest.mark.parametrize("secret", ["srt_plain", ACCENTED, "ключ"])
def test_a_key_in_a_message_has_the_hash_that_the_commands_store(secret: str):
    assert message_key(secret).hex() == hash_of(secret)


@pytest.mark.parametrize(
    ("secret", "is_valid"),
    [(KEYS["alice"], True), (f"  {KEYS['alice']}", True), (f"{KEYS['alice']}\xa0", False), (ACCENTED, True)],
)
def test_a_header_is_accepted_everywhere_or_nowhere(venue: MarketVenue, secret: str, is_valid: bool):
    header = {"Authorization": f"Bearer {secret}"}
    statuses = [venue.web.request("POST", "/orders", ORDER, headers=header | path).status for path in PATHS * 2]
    assert statuses == [201 if is_valid else 401] * 4
    upgrade = {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13"}
    with closing(HTTPConnection("127.0.0.1", venue.port, TIMEOUT_S)) as connection:
        connection.request("GET", "/", headers=header | upgrade | {"Sec-WebSocket-Key": "A" * 22 + "=="})
        assert connection.getresponse().status == (101 if is_valid else 401)


def test_a_key_in_the_first_message_is_accepted_on_both_ports(venue: MarketVenue):
    for port, path, field in (venue.web.port, "/trade", "ready"), (venue.port, "/", "instrument"):
        with open_socket(port, path, "") as client:
            client.send(json.dumps({"key": ACCENTED}))
            assert field in json.loads(client.recv(TIMEOUT_S))


def test_a_request_without_a_key_does_not_pass_for_an_empty_key(venue: MarketVenue):
    assert venue.web.request("GET", "/key", who="").body["error"] == "no_key"


@pytest.mark.parametrize("path", PATHS)
def test_a_symbol_with_padding_is_unknown_on_every_route(venue: MarketVenue, path: dict[str, str]):
    placed = venue.web.request("POST", "/orders", {**ORDER, "instrument": "OAK\0"}, headers=path)
    others = [venue.web.request("GET", f"{route}?instrument=OAK%00") for route in ("/orders", "/history/orders")]
    assert [each.body["error"] for each in (placed, *others)] == ["unknown_instrument"] * 3


def test_a_list_with_a_refused_order_has_the_same_response_on_both_paths(venue: MarketVenue):
    for paths in PATHS, PATHS[::-1]:
        key, orders = {"Idempotency-Key": str(uuid.uuid4())}, [ORDER, {**ORDER, "price": "1.001"}]
        first, retry = (venue.web.request("POST", "/orders", orders, headers=key | path) for path in paths)
        assert [each["status"] for each in first.body] == [201, 409]
        assert (first.status, first.body, first.headers.keys()) == (retry.status, retry.body, retry.headers.keys())
