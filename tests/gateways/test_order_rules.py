"""Order minimums and the cancels after a bust, as the clients of both gateways see them."""

from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path

import pytest

from seriatim.client import administer
from seriatim.engine import Asset, BustTrade, Deposit, FundedInstrument, Instrument, SetInstrumentRules, tenant_owner
from seriatim.venue.supervisor.helpers import free_port
from tests.bus.bus_help import run_command
from tests.gateways.deployment import BUY, SELL, LongTimeoutClient, order
from tests.gateways.exchange import Exchange, key
from tests.gateways.market_venue import MarketVenue, market
from tests.waiting import wait_for

pytestmark = pytest.mark.system

FUNDING = (
    Asset("OAK", 0),
    Asset("USD", 2),
    FundedInstrument(Instrument(1, "OAK", Decimal("0.01"), Decimal(1)), "OAK", "USD"),
)


@pytest.fixture
def venue(tmp_path: Path) -> Iterator[MarketVenue]:
    with market(tmp_path) as venue:
        yield venue


def execute(venue: MarketVenue, *commands: object) -> None:
    with venue.deployment.operator() as operator:
        for command in commands:
            administer(operator, command)


def listed_sizes(client: LongTimeoutClient) -> list[tuple[int, str]]:
    client.send("x", {320: "OAK", 559: 0, 55: "OAK"})
    return [(tag, value) for tag, value in client.receive().fields if tag in (561, 562, 58)]


def test_the_gateways_publish_and_report_the_current_minimums(venue: MarketVenue):
    web, port = venue.web, free_port()
    lot, quantity, value = (561, "1"), (562, "5"), (58, "minimum order value 10.5")
    with venue.deployment.another_gateway("--market-data", f"127.0.0.1:{port}") as fix:
        execute(venue, SetInstrumentRules(instrument=1, order_quantity_min=5, order_value_min=1_050))
        assert "OAK 5 10.50" in " ".join(run_command("admin", "show", fix.node.journal).split())
        oak = {"symbol": "OAK", "tick_size": "0.01", "lot_size": "1"}
        assert oak | {"min_quantity": "5", "min_value": "10.5"} in web.request("GET", "/instruments").body
        with LongTimeoutClient("127.0.0.1", port, sender="WATCHER", target="SERIATIM") as watcher:
            assert listed_sizes(watcher) == [lot, quantity, value]
            with fix.client(version="FIX.5.0SP2") as trader:
                assert listed_sizes(trader) == [quantity, lot, value]
                for lots, name in (4, "quantity"), (5, "value"):
                    refused = web.order("buy", lots, "2")
                    assert (refused.status, refused.body["error"]) == (409, f"{name}_below_minimum")
                    trader.send("D", order(name, BUY, lots, "2"))
                    report = trader.receive()
                    assert (report[39], report[103], f"minimum order {name}" in report[58]) == ("8", "13", True)
                execute(venue, SetInstrumentRules(instrument=1))
                assert listed_sizes(trader) == [lot]
            wait_for(lambda: listed_sizes(watcher) == [lot])
        assert oak in web.request("GET", "/instruments").body


def test_an_uncovered_order_leaves_the_public_book(venue: MarketVenue):
    alice, bob = map(tenant_owner, ("http alice", "http bob"))
    execute(venue, *FUNDING, Deposit("bank", 1, alice, "USD", 10), Deposit("bank", 2, bob, "OAK", 1))
    for who, side, price in ("bob", "sell", "10"), ("alice", "buy", "10"), ("alice", "sell", "20"):
        assert venue.web.order(side, 1, price, who=who).status == 201
    wait_for(lambda: "20.00" in str(venue.query("OAK/book").body["asks"]))
    execute(venue, BustTrade(1))
    wait_for(lambda: not venue.query("OAK/book").body["asks"])


@pytest.mark.parametrize("logic_version", ["8", "9"])
def test_both_parties_get_the_cancels_of_a_bust_or_of_the_upgrade_after_it(tmp_path: Path, logic_version: str):
    alice = tenant_owner("http alice", "gateway")
    with (
        Exchange(tmp_path, key("alice", "alice"), node_options=("--logic-version", logic_version)) as exchange,
        exchange.firm("FIRM") as firm,
    ):
        for command in (*FUNDING, Deposit("bank", 1, alice, "USD", 10), Deposit("bank", 2, "firm", "OAK", 1)):
            exchange.administer(command)
        exchange.web.order("buy", 1, "10")
        firm.send("D", order("sale", SELL, 1, "10"))
        firm.send("D", order("bid", BUY, 1, "5"))
        assert [firm.receive()[150] for _ in range(3)] == ["0", "F", "0"]
        offer = exchange.web.order("sell", 1, "20").body
        exchange.administer(BustTrade(1))
        assert firm.receive()[150] == "H"
        if logic_version == "8":
            exchange.restart_node("--logic-version", "9")
        cancel = wait_for(lambda: (message := firm.receive()).get(150) == "4" and message)
        assert (cancel[11], cancel[39], cancel[151], "bust" in cancel[58]) == ("bid", "4", "0", True)
        wait_for(lambda: exchange.web.request("GET", f"/orders/{offer['id']}").body.get("status") == "cancelled")
        assert [Decimal(it["available"]) for it in exchange.web.request("GET", "/balances").body] == [0, 10]
