"""Market data over WebSocket and HTTP: each subscriber gets the venue's books, whatever other clients do."""

import json
import os
import random
import re
import socket
import ssl
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import closing, suppress
from datetime import UTC, datetime
from decimal import Decimal
from email.utils import parsedate_to_datetime
from http.client import HTTPConnection, HTTPSConnection
from itertools import count
from pathlib import Path
from typing import Any

import pytest
from websockets.exceptions import ConnectionClosed, InvalidStatus
from websockets.frames import Frame, Opcode
from websockets.sync.client import connect

from seriatim.client import administer
from seriatim.engine import BustTrade, ReportTrade
from seriatim.errors import ConfigError
from seriatim.gateways.http.market_data import MarketDataServer
from seriatim.gateways.http.schema import Interval
from seriatim.gateways.http.settings import HttpConfig
from seriatim.marketdata import JournalBooks
from seriatim.schemas import Side
from seriatim.venue.supervisor.helpers import free_port
from tests.bus.bus_help import popen
from tests.gateways.deployment import self_signed
from tests.gateways.http.raw_client import is_closed
from tests.gateways.http_venue import KEYS, HttpClient, drops, http_venue
from tests.gateways.market_venue import InstrumentState, MarketVenue, Subscriber, market
from tests.waiting import TIMEOUT_S, wait_for

DROP_TIMEOUT_S = 20.0


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MarketVenue]:
    with market(tmp_path_factory.mktemp("venue")) as market_venue:
        market_venue.deployment.define(2, "ELM")
        market_venue.wait_until_published()
        yield market_venue


def node_book(venue: MarketVenue, instrument: int, depth: int) -> tuple[dict[str, str], dict[str, str]]:
    """Return the best price levels according to the node's journal."""
    with JournalBooks(venue.deployment.node.journal) as journal:
        while not journal.has_caught_up:
            journal.poll()
        sides = (journal.books.levels(instrument, side, depth) for side in (Side.BUY, Side.SELL))
        bids, asks = ({f"{row['price'] / 100:.2f}": str(row["quantity"]) for row in levels} for levels in sides)
    return bids, asks


def book_of(state: InstrumentState) -> tuple[dict[str, str], dict[str, str]]:
    return state.bids, state.asks


def trade(venue: MarketVenue, instrument: str, orders: int, seed: int) -> None:
    """Place orders of two traders at random prices, so that some of them trade."""
    rng = random.Random(seed)
    for side, who in (("buy", "alice"), ("sell", "bob")):
        batch = [
            {
                "instrument": instrument,
                "side": side,
                "quantity": rng.randint(1, 9),
                "price": f"{rng.randint(4_950, 5_050) / 100:.2f}",
            }
            for _ in range(orders)
        ]
        assert venue.web.request("POST", "/orders", batch, who=who).status == 201


@pytest.mark.system
def test_subscribers_at_any_depth_and_rate_get_the_nodes_book(venue: MarketVenue):
    with (
        venue.subscriber() as default,
        venue.subscriber(subscribe=["OAK"], depth=5, per_second=50) as quick,
        venue.subscriber(subscribe=["ELM", "OAK"], depth=100, per_second=1) as slow,
    ):
        depths = {default: 20, quick: 5, slow: 100}
        for seed in range(8):
            trade(venue, "OAK", 30, seed)
            trade(venue, "ELM", 3, seed)
            quick.receive()
        venue.wait_until_published()
        books = {depth: node_book(venue, 1, depth) for depth in depths.values()}
        for client, depth in depths.items():
            deadline = time.monotonic() + TIMEOUT_S
            while "OAK" not in client.known or book_of(client.known["OAK"]) != books[depth]:
                assert time.monotonic() < deadline, (client.known.get("OAK"), books[depth])
                client.receive()
        assert set(quick.known) == {"OAK"}
        book = venue.query("OAK/book?depth=5", who="viewer").body
        assert (dict(book["bids"]), dict(book["asks"])) == books[5]
        assert book["phase"] == quick.known["OAK"].phase == "continuous"
        statistics = venue.query("OAK/statistics").body
        assert statistics["volume"] == quick.known["OAK"].statistics["volume"]


def bars_of(trades: list[dict[str, Any]], interval_s: int) -> list[dict[str, str]]:
    """Aggregate trades into bars."""
    by_interval: dict[int, list[dict[str, Any]]] = defaultdict(list)
    for execution in trades:
        by_interval[int(datetime.fromisoformat(execution["time"]).timestamp()) // interval_s * interval_s].append(
            execution
        )
    return [
        {
            "time": f"{datetime.fromtimestamp(start_s, UTC):%Y-%m-%dT%H:%M:%S.%fZ}",
            "open": group[0]["price"],
            "high": max((execution["price"] for execution in group), key=Decimal),
            "low": min((execution["price"] for execution in group), key=Decimal),
            "close": group[-1]["price"],
            "volume": str(sum(int(execution["quantity"]) for execution in group)),
        }
        for start_s, group in by_interval.items()
    ]


@pytest.mark.parametrize("interval", Interval)
def test_bars_aggregate_the_trades_of_each_interval(venue: MarketVenue, interval: Interval):
    bars_path = f"ELM/bars?interval={interval}"
    trade(venue, "ELM", 40, interval)
    venue.wait_until_published()
    result, trades = venue.query(bars_path).body, venue.query("ELM/trades").body
    assert trades[-1]["number"] <= result["number"]
    assert result["bars"] == bars_of(trades, interval)
    changed = venue.query(f"{bars_path}&after={trades[-1]['number'] - 1}").body["bars"]
    assert changed[0]["time"] == result["bars"][-1]["time"]


@pytest.mark.system
def test_bars_and_statistics_drop_busted_trades_and_survive_restarts(tmp_path: Path):
    with market(tmp_path) as venue:

        def get(path: str) -> Any:
            return venue.query(f"OAK/{path}").body

        def bust(*trades: dict[str, Any]) -> None:
            """Bust trades, and check the gateway's bars and statistics against the remaining ones."""
            with venue.deployment.operator() as operator:
                for busted in trades:
                    administer(operator, BustTrade(busted["trade_id"]))
                    valid.remove(busted)
            wait_for(lambda: get("statistics").get("trades") == len(valid))
            for interval in Interval:
                assert get(f"bars?interval={interval}")["bars"] == bars_of(valid, interval)
            prices, day = [execution["price"] for execution in valid] or [None], get("statistics")
            expected = [prices[0], max(prices), min(prices), prices[-1]]
            assert [day.get(name) for name in ("open", "high", "low", "last")] == expected

        for price in ("50.00", "50.90", "50.10", "49.10", "50.20", "50.30"):
            for side, who in (("buy", "alice"), ("sell", "bob")):
                order = {"instrument": "OAK", "side": side, "quantity": 2, "price": price}
                assert venue.web.request("POST", "/orders", order, who=who).status == 201
        with venue.deployment.operator() as operator:
            for ticks in (5_200, 4_800):
                administer(operator, ReportTrade(1, ticks, 2))
        valid = wait_for(lambda: len(trades := get("trades")) == 8 and trades)
        bust(valid[1], valid[-1])
        venue.publisher.kill()
        venue.deployment.crash_gateway()
        venue.web = HttpClient(venue.deployment.gateway.port)
        venue.publisher.start()
        bust()
        bust(valid[0], valid[2])
        before = get("bars")
        bust(*valid)
        assert get(f"bars?after={before['number']}")["removed"][-1] == before["bars"][-1]["time"]


def test_a_resubscribing_client_gets_the_trades_that_it_missed(venue: MarketVenue):
    trade(venue, "ELM", 40, 1)
    with venue.subscriber(subscribe=["ELM"]) as client:
        number = client.receive()["number"]
    trade(venue, "ELM", 40, 2)
    venue.wait_until_published()  # later trades would come in a delta, which holds only 20
    missed = venue.query(f"ELM/trades?after={number}").body
    with venue.subscriber(subscribe=["ELM"], after={"ELM": number}) as client:
        assert client.receive()["trades"] == missed
    assert {"number", "trade_id", "price", "quantity", "side", "time"} == set(missed[0])


@pytest.mark.system
def test_the_first_subscriber_gets_earlier_trades(tmp_path: Path):
    with market(tmp_path) as venue:
        trade(venue, "OAK", 20, 1)
        venue.wait_until_published()
        with venue.subscriber(subscribe=["OAK"]) as client:
            assert client.receive()["trades"]


def test_a_client_can_replace_its_subscription(venue: MarketVenue):
    with venue.subscriber(subscribe=["OAK"]) as client:
        assert client.receive()["instrument"] == "OAK"
        client.connection.send(json.dumps({"subscribe": ["ELM"]}))
        while (message := client.receive())["instrument"] != "ELM":
            pass
        assert message["whole"]


def read_forever(client: Subscriber) -> None:
    while True:
        client.receive()


def closed_with(client: Subscriber) -> tuple[int, str]:
    """Read until the gateway closes the WebSocket, and return the close code and reason."""
    with pytest.raises(ConnectionClosed) as closed:
        read_forever(client)
    assert closed.value.rcvd is not None
    return closed.value.rcvd.code, closed.value.rcvd.reason


@pytest.mark.parametrize(
    ("first", "code", "why"),
    [
        ("{}", 1008, "no_key"),
        ('{"key": "srt_eve"}', 1008, "no_key"),
        ("", 1008, "invalid_request"),
        ("[" * 10_000, 1008, "invalid_request"),
        (b"\0\1\2", 1008, "invalid_request"),
        ('{"key": "srt_viewer", "depth": 0}', 1008, "invalid_request"),
        ('{"key": "srt_viewer", "subscribe": ["OAK", "YEW"]}', 1008, "unknown_instrument: YEW"),
        (json.dumps({"key": "srt_viewer", "after": {"樫" * 99: 1}}), 1008, f"unknown_instrument: {'樫' * 16}"),
        ("x" * 1_000_000, 1009, "invalid_request"),
    ],
)
def test_an_invalid_subscription_is_closed_with_a_code(venue: MarketVenue, first: str | bytes, code: int, why: str):
    with venue.socket("") as client:
        client.send(first)
        assert closed_with(Subscriber(client)) == (code, why)


def test_a_subscriber_needs_a_valid_key(venue: MarketVenue):
    with pytest.raises(InvalidStatus) as refused, venue.socket("srt_eve"):
        pass
    assert refused.value.response.status_code == 401
    with venue.socket("") as client:
        client.send('{"key": "srt_viewer"}')
        assert Subscriber(client).receive()["whole"]


def send_raw(venue: MarketVenue, sent: bytes) -> bytes:
    """Send raw bytes and return everything received until the gateway closes the connection."""
    with socket.create_connection(("127.0.0.1", venue.port), 30) as client:
        client.sendall(sent)
        client.shutdown(socket.SHUT_WR)
        response = b""
        while chunk := client.recv(4_096):
            response += chunk
        return response


@pytest.mark.parametrize(
    ("start", "pattern"),
    [
        ("GET / HTTP/1.1", "400 .*}"),
        ("GET / HTTP/1.1\r\nHost: x\r\nHost: y", "400 .*}"),
        ("GET / HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer srt_eve", "401 .*\r\nWWW-Authenticate: Bearer\r\n.*}"),
        ("POST / HTTP/1.1\r\nHost: x", "405 .*\r\nAllow: GET, HEAD\r\n.*}"),
        ("HEAD / HTTP/1.1\r\nHost: x", "426 .*\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n.*\r\n\r\n"),
    ],
)
def test_a_refusal_has_the_standard_headers(venue: MarketVenue, start: str, pattern: str):
    response = send_raw(venue, f"{start}\r\n\r\n".encode()).decode()
    assert re.fullmatch(f"HTTP/1.1 {pattern}", response, re.DOTALL)
    date = parsedate_to_datetime(re.search("\r\ndate: (.*)\r\n", response)[1])
    assert abs(date.timestamp() - time.time()) < TIMEOUT_S


def test_protocol_errors_are_refused_without_affecting_subscribers(venue: MarketVenue):
    with venue.subscriber(subscribe=["OAK"]) as client:
        client.receive()
        assert send_raw(venue, b"GET / HTTP/1.1\r\nHost: x\r\n\r\n").startswith(b"HTTP/1.1 426 ")
        assert send_raw(venue, b"\x16\x03\x01" + os.urandom(1_000)).startswith(b"HTTP/1.1 400 ")
        assert send_raw(venue, b"GET / HTTP/1.1\r\nX: " + b"x" * 100_000).startswith(b"HTTP/1.1 431 ")
        with venue.socket() as unmasked:
            unmasked.socket.sendall(Frame(Opcode.TEXT, b"{}").serialize(mask=False))
            assert closed_with(Subscriber(unmasked))[0] == 1002
        trade(venue, "OAK", 5, 3)
        client.receive()


@pytest.mark.system
@pytest.mark.timeout(120)
def test_only_slow_consumers_and_half_open_connections_are_dropped(venue: MarketVenue):
    partial_head = b"GET / HTTP/1.1\r\nHost: x\r\n"  # and nothing more
    with (
        venue.subscriber(subscribe=["OAK"]) as client,
        socket.create_connection(("127.0.0.1", venue.port)) as half_open,
        socket.create_connection(("127.0.0.1", venue.port)) as slow_consumer,
    ):
        half_open.sendall(partial_head)
        key = b"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nAuthorization: Bearer srt_viewer\r\n\r\n"
        slow_consumer.sendall(
            partial_head + b"Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" + key
        )
        assert slow_consumer.recv(4_096).startswith(b"HTTP/1.1 101 ")
        slow_consumer.sendall(Frame(Opcode.TEXT, b"{}").serialize(mask=True))
        started_at, seeds, still_open = time.monotonic(), count(), [half_open, slow_consumer]
        while still_open:
            trade(venue, "OAK", 5, next(seeds))
            client.receive()
            time.sleep(0.2)
            open_for_s = time.monotonic() - started_at  # before the check, so that a delay of this test does not count
            still_open = [other for other in still_open if not is_closed(other)]
            assert not still_open or open_for_s < DROP_TIMEOUT_S + 2, still_open
    for why in ("no_key", "(silent|slow_consumer)"):
        wait_for(lambda why=why: drops(venue.deployment.gateway, "market", why))


@pytest.mark.system
def test_books_are_cleared_while_there_is_no_publisher(tmp_path: Path):
    with market(tmp_path) as venue:
        trade(venue, "OAK", 5, 1)
        with venue.subscriber() as client:
            while not client.known.get("OAK", InstrumentState()).bids:
                client.receive()
            venue.publisher.kill()
            while client.known["OAK"].phase != "unknown":
                client.receive()
            assert not client.known["OAK"].bids
            assert venue.web.request("GET", "/instruments/OAK/book").status == 503
            venue.publisher.start()
            while client.known["OAK"].phase != "continuous":
                client.receive()
            assert client.known["OAK"].bids
            popen(venue.deployment.gateway).terminate()
            assert closed_with(client) == (1013, "come_again")


def first_byte_over_tls(port: int, context: ssl.SSLContext) -> bytes:
    """Return the first byte of a response, or nothing if the client is refused."""
    with socket.create_connection(("127.0.0.1", port), 30) as plain, suppress(OSError):
        client = context.wrap_socket(plain, server_hostname="127.0.0.1")
        client.sendall(b"GET /ready HTTP/1.1\r\nHost: x\r\n\r\n")
        return client.recv(1)
    return b""


@pytest.mark.system
def test_both_ports_require_a_trusted_client_certificate(tmp_path: Path):
    for name in ("venue", "desk"):
        self_signed(tmp_path, name)
    port = free_port()
    tls = '[tls]\ncertificate = "venue.pem"\nkey = "venue.key"\nauthorities = "desk.pem"'
    with http_venue(tmp_path, f'market-listen = "127.0.0.1:{port}"\n{tls}') as (_, web):
        trusted, anonymous = (ssl.create_default_context(cafile=tmp_path / "venue.pem") for _ in range(2))
        trusted.load_cert_chain(tmp_path / "desk.pem", tmp_path / "desk.key")
        with closing(HTTPSConnection("127.0.0.1", web.port, timeout=TIMEOUT_S, context=trusted)) as connection:
            connection.request("GET", "/market", headers={"Authorization": f"Bearer {KEYS['viewer']}"})
            address = json.loads(connection.getresponse().read())["stream"]
        assert address == f"wss://127.0.0.1:{port}/"
        with connect(address, ssl=trusted, proxy=None) as client:
            client.send("{}")
            assert closed_with(Subscriber(client)) == (1008, "no_key")
        assert [first_byte_over_tls(target_port, anonymous) for target_port in (web.port, port)] == [b"", b""]
        assert first_byte_over_tls(port, trusted)


def test_the_market_routes_return_the_stream_address_and_validate_input(venue: MarketVenue):
    assert venue.web.request("GET", "/market").body == {"stream": f"ws://127.0.0.1:{venue.port}/"}
    assert venue.query("YEW/book").status == 404
    assert venue.web.request("GET", "/instruments/OAK/book?depth=0").status == 422
    assert venue.web.request("GET", "/instruments/OAK/bars?interval=7").status == 422
    assert venue.web.request("GET", "/instruments/OAK/book", who="").status == 401


@pytest.mark.parametrize(
    ("headers", "base"),
    [
        ({"Host": "venue.example"}, "ws://venue.example"),
        ({"Host": "localhost:1"}, "ws://localhost:1"),
        ({"Host": "venue.example", "X-Forwarded-Proto": "https"}, "wss://venue.example"),
        ({"X-Forwarded-Host": "a.example:8443, b", "X-Forwarded-Prefix": "/venue/"}, "ws://a.example:8443/venue"),
        ({"Forwarded": 'for=192.0.2.1;Proto=https;host="[2001:db8::1]:8443", host=b'}, "wss://[2001:db8::1]:8443"),
        ({"Host": "venue.example", "X-Forwarded-Host": "a; script-src *"}, "ws://venue.example"),
    ],
)
def test_the_stream_address_follows_the_proxy_headers(venue: MarketVenue, headers: dict[str, str], base: str):
    assert venue.web.request("GET", "/market", headers=headers).body == {"stream": f"{base}/market/stream"}
    with closing(HTTPConnection("127.0.0.1", venue.web.port, timeout=TIMEOUT_S)) as connection:
        connection.request("GET", "/", headers=headers)
        assert f" {base}/stream {base}/market/stream;" in connection.getresponse().headers["Content-Security-Policy"]


def test_the_main_port_relays_market_data(venue: MarketVenue):
    with connect(f"ws://127.0.0.1:{venue.web.port}/market/stream", proxy=None) as client:
        client.send(json.dumps({"key": KEYS["viewer"], "subscribe": ["OAK"]}))
        subscriber = Subscriber(client)
        assert subscriber.receive()["whole"]
        client.send(json.dumps({"subscribe": ["NONE"]}))
        assert closed_with(subscriber) == (1008, "unknown_instrument: NONE")


def test_the_stream_refuses_parameters(venue: MarketVenue):
    with pytest.raises(InvalidStatus, match="422"), connect(f"ws://127.0.0.1:{venue.port}/?depth=5", proxy=None):
        pass


@pytest.mark.system
def test_market_url_overrides_the_advertised_stream_address(tmp_path: Path):
    settings = f'market-listen = "127.0.0.1:{free_port()}"\nmarket-url = "wss://prices.example/live"'
    with http_venue(tmp_path, settings) as (_, web):
        assert web.request("GET", "/market").body == {"stream": "wss://prices.example/live"}
    with pytest.raises(ConfigError, match="market-url"):
        HttpConfig(market_url="https://prices.example/")
    with pytest.raises(ConfigError, match="market-listen"):
        MarketDataServer(HttpConfig(listen="127.0.0.1:1", market_url="wss://prices.example/")).__enter__()
