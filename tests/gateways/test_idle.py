"""Gateways wait until they are woken, and what they postpone meanwhile does not show in their responses."""

import asyncio
import json
import time
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import Mock

import pytest

from seriatim._common.limits import FOLLOWER_TERM_BYTES
from seriatim.client import Client
from seriatim.config import ClientConfig, RecorderConfig
from seriatim.engine import NewOrder, Side
from seriatim.gateways import market_feed
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.http.keys import ApiKey, Scope, hash_of
from seriatim.gateways.http.market_data import MarketDataServer
from seriatim.gateways.http.settings import HttpConfig
from seriatim.marketdata import Receiver
from seriatim.recorder.replay import table_source
from seriatim.venue.supervisor.helpers import free_port
from tests.gateways.deployment import SELL, Deployment, order, request
from tests.gateways.fix.market_data import TRADES_REQUEST
from tests.gateways.http.web_sockets import receive, stream
from tests.gateways.http_venue import KEYS, HttpClient, http_venue, write_http_config
from tests.gateways.market_venue import MarketVenue, Subscriber, admin, market, open_socket
from tests.idling import idling
from tests.venue import RecorderThread
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MarketVenue]:
    with market(tmp_path_factory.mktemp("idle")) as venue:
        yield venue


def pid_of(deployment: Deployment) -> int:
    assert deployment.gateway.process is not None
    return deployment.gateway.process.pid


def has_recorder_connection(deployment: Deployment) -> bool:
    lines = Path(f"/proc/{pid_of(deployment)}/maps").read_text().splitlines()
    ranges = (line.split()[0].split("-") for line in lines if ".logbuffer" in line)
    return any(int(end, 16) - int(start, 16) >= 3 * FOLLOWER_TERM_BYTES for start, end in ranges)


def test_gateways_with_silent_clients_rarely_wake_up(venue: MarketVenue):
    port, blocked = free_port(), f"aeron:udp?endpoint=127.0.0.1:{free_port()}"
    with (
        venue.deployment.another_gateway("--market-data", f"127.0.0.1:{port}") as fix,
        venue.deployment.another_gateway(protocol="grpc") as grpc,
        fix.client(),
        FixClient("127.0.0.1", port, sender="FEED", target="SERIATIM", timeout_s=TIMEOUT_S) as feed,
        Client(ClientConfig(aeron_dir=grpc.aeron_dir, ingress=blocked, fallback=f"127.0.0.1:{grpc.gateway.port}")),
        venue.subscriber(subscribe=["OAK"]) as web,
    ):
        web.receive(TIMEOUT_S)
        wait_for(lambda: request(feed, "V", TRADES_REQUEST).kind == "W")
        usages = idling([pid_of(each) for each in (fix, venue.deployment, grpc)], lambda: time.sleep(2))
    assert all(usage.wake_ups_per_s < limit for usage, limit in zip(usages, (200, 200, 90), strict=True)), usages


def test_a_recorder_wakes_drop_copies_and_the_streams_of_other_gateways(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(table_source, "RECORDER_HOLD_S", 1_000_000)
    monkeypatch.setattr(table_source, "chunk_messages", responses := Mock(wraps=table_source.chunk_messages))
    (tmp_path / "fix.toml").write_text('[client.DESK]\n[client.AUDIT]\ndrop-copy-of = ["DESK"]\n')
    with http_venue(tmp_path) as (deployment, web):
        assert web.order("buy", 1, "10").status == 201
        deployment.recorder.terminate(TIMEOUT_S)
        config = RecorderConfig(journal=deployment.node.journal, log=tmp_path / "own", aeron_dir=deployment.aeron_dir)
        with (
            RecorderThread(config),
            deployment.another_gateway("--config", str(tmp_path / "fix.toml")) as fix,
            deployment.another_gateway("--config", str(tmp_path / "http.toml"), protocol="http") as http,
            fix.client("AUDIT") as audit,
            fix.client() as desk,
            stream(HttpClient(http.gateway.port)) as updates,
        ):
            assert len(receive(updates)["orders"]) == 1
            before, started_at = responses.call_count, time.monotonic()
            time.sleep(3)
            assert (responses.call_count - before) / (time.monotonic() - started_at) < 15  # one poller makes 20
            desk.send("D", order("crosses", SELL, 1, "10"))
            assert [audit.receive()[150] for _ in range(2)] == ["0", "F"]
            assert receive(updates)["orders"][0]["status"] == "filled"


def test_an_unused_gateway_leaves_the_recorder_and_yet_its_first_order_follows_an_amendment(
    venue: MarketVenue, tmp_path: Path
):
    venue.deployment.define(2, "ELM")
    with (
        venue.deployment.another_gateway() as fix,
        venue.deployment.another_gateway("--config", str(write_http_config(tmp_path)), protocol="http") as http,
    ):
        wait_for(lambda: not has_recorder_connection(http) and not has_recorder_connection(fix))
        assert "tick size 0.005" in admin(venue, "amend ELM --tick-size 0.005")
        with fix.client("FIRST") as desk:
            assert request(desk, "D", order("first", SELL, 1, "10.005", "ELM"))[39] == "0"
        body = {"instrument": "ELM", "side": "buy", "quantity": 1, "price": "9.005"}
        assert HttpClient(http.gateway.port).request("POST", "/orders", body).status == 201


@pytest.mark.parametrize("stall_s", [0.005, 0.05, 0.5])
def test_a_gateway_does_not_sleep_through_the_burst_after_a_stall_of_a_busy_feed(stall_s: float):
    def interval_after(silence_s: float) -> float:
        batch_s = market_feed.next_batch_s(market_feed.BATCH_S, 0.1, 2_000)
        while (silence_s := silence_s - batch_s) > 0:
            batch_s = market_feed.next_batch_s(batch_s, batch_s, 0)
        return batch_s

    assert interval_after(stall_s) < 0.003 + stall_s / 10
    assert interval_after(stall_s + 2) == market_feed.BATCH_S


def test_a_query_and_a_subscriber_do_not_wait_for_the_next_batch_of_the_feed(
    venue: MarketVenue, monkeypatch: pytest.MonkeyPatch
):
    for name in ("BATCH_S", "BATCH_PACKETS", "BATCH_GROWTH", "CATCH_UP_TIMEOUT_S", "RETRY_S"):
        monkeypatch.setattr(market_feed, name, 1_000_000)
    aeron_dir, port = venue.deployment.aeron_dir, free_port()
    key = ApiKey(name="viewer", hash=hash_of(KEYS["viewer"]), scopes=frozenset([Scope.READ]))
    config = HttpConfig(venue=ClientConfig(aeron_dir=aeron_dir), keys=(key,), market_listen=f"127.0.0.1:{port}")

    def bid(price: int) -> None:
        client.call(NewOrder(price, 1, Side.BUY, quantity=1, price=price))
        wait_for(lambda: witness.poll() is not None and price in witness.levels(1, Side.BUY)["price"])

    with (
        MarketDataServer(config) as server,
        Receiver(aeron_dir=aeron_dir) as witness,
        venue.deployment.operator() as client,
    ):
        asyncio.run(server.query("OAK", lambda gateway, name: gateway.bars(name, 60, 0), needs_history=True))
        bid(101)
        book = json.loads(asyncio.run(server.query("OAK", lambda gateway, name: gateway.book(name, 1))))
        assert book["bids"] == [["1.01", "1"]]
        with open_socket(port, "/", "viewer") as socket:
            socket.send('{"subscribe":["OAK"]}')
            (web := Subscriber(socket)).receive(TIMEOUT_S)
            bid(102)
            wait_for(lambda: web.receive(TIMEOUT_S) and "1.02" in web.known["OAK"].bids)
