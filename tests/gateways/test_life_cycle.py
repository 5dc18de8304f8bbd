"""Running gateways and subscribers follow the operator's changes to an instrument, without a disconnect."""

from collections.abc import Iterator
from decimal import Decimal
from itertools import count
from pathlib import Path

import pytest
from click.testing import CliRunner

from seriatim.gateways.fix.client import FixClient
from seriatim.tools.commands import admin as admin_commands
from seriatim.venue.supervisor.helpers import free_port
from tests.gateways.deployment import SELL, order, request
from tests.gateways.fix.market_data import TRADES_REQUEST
from tests.gateways.market_venue import MarketVenue, admin, market
from tests.waiting import TIMEOUT_S, wait_for

IDS = map(str, count())


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MarketVenue]:
    with market(tmp_path_factory.mktemp("life")) as venue:
        yield venue


def trade(venue: MarketVenue, desk: FixClient, symbol: str, quantity: int, price: str) -> None:
    """Offer 100 over FIX and buy `quantity` over HTTP, retrying until each gateway knows the instrument's terms."""
    wait_for(lambda: request(desk, "D", order(next(IDS), SELL, 100, price, symbol))[39] == "0")
    body = {"instrument": symbol, "side": "buy", "quantity": quantity, "price": price}
    wait_for(lambda: venue.web.request("POST", "/orders", body).status == 201)
    fill = desk.receive(TIMEOUT_S)
    assert (fill[55], Decimal(fill[31]), int(fill[32])) == (symbol, Decimal(price), quantity)


@pytest.mark.system
def test_clients_trade_through_a_new_tick_size_a_rename_and_a_delisting(venue: MarketVenue):
    port = free_port()
    with (
        venue.deployment.another_gateway("--market-data", f"127.0.0.1:{port}") as fix,
        fix.client(timeout_s=TIMEOUT_S) as desk,
        FixClient("127.0.0.1", port, sender="FEED", target="SERIATIM", timeout_s=TIMEOUT_S) as feed,
        venue.subscriber(subscribe=["OAK"]) as web,
    ):
        web.receive(TIMEOUT_S)
        wait_for(lambda: request(feed, "V", TRADES_REQUEST).kind == "W")
        trade(venue, desk, "OAK", 3, "10.01")
        assert "is OAK: tick size 0.005" in admin(venue, "amend OAK --tick-size 0.005 --lot-size 10")
        cancel = desk.receive(TIMEOUT_S)
        assert (cancel[39], cancel[44], "tick size" in cancel[58]) == ("4", "10.01", True)
        trade(venue, desk, "OAK", 20, "10.005")
        assert "cancelled" not in admin(venue, "amend OAK --tick-size 0.005")

        expected, oak = [("10.01", "3"), ("10.005", "20")], web.known["OAK"]
        wait_for(lambda: web.receive(TIMEOUT_S) and oak.asks == {"10.005": "80"})
        assert [(each["price"], each["quantity"]) for each in oak.trades] == expected
        updates = [wait_for(lambda: (it := feed.receive(TIMEOUT_S)).kind == "X" and it) for _ in expected]
        assert [(each[270], each[271]) for each in updates] == expected

        admin(venue, "rename OAK OAKS")
        assert desk.receive(TIMEOUT_S)[55] == "OAK"
        wait_for(lambda: web.receive(TIMEOUT_S) and (oak.phase, oak.asks) == ("closed", {}))
        trade(venue, desk, "OAKS", 10, "10.015")
        positions = venue.web.request("GET", "/positions").body
        assert [(each["instrument"], each["quantity"]) for each in positions] == [("OAKS", "33")]
        assert "renamed to 'OAKS'" in admin(venue, "phase OAK closed")

        assert "is delisted" in admin(venue, "delist OAKS --yes")
        assert "delisted" in desk.receive(TIMEOUT_S)[58]
        assert request(desk, "D", order("late", SELL, 10, "10", "OAKS"))[103] == "1"
        wait_for(lambda: "OAK" not in str(venue.web.request("GET", "/instruments").body))
        wait_for(lambda: venue.web.request("GET", "/instruments/OAKS/book").status == 404)


def test_an_import_is_idempotent_and_commands_accept_its_symbols(venue: MarketVenue, tmp_path: Path):
    (file := tmp_path / "instruments.csv").write_text("Symbol;Tick size;Lot size;ISIN\nELM;0,01;1;\n7203;0,5;100;\n")
    assert "'ISIN' is not used\n2 would be listed" in admin(venue, f"import {file} --dry-run")
    assert "2 listed, 0 unchanged" in admin(venue, f"import {file}")
    assert "has the tick size 0.5" in admin(venue, "rules symbol:7203 --tick-size 1 --collar 5")
    assert "confirm it with --yes" in admin(venue, "delist ELM")
    admin(venue, "delist ELM --yes")
    assert "0 listed, 1 unchanged" in admin(venue, f"import {file}")
    assert "is ELM" in admin(venue, "add ELM --tick-size 0.01 --lot-size 1")
    shown = CliRunner().invoke(admin_commands.command, ["show", str(venue.deployment.node.journal)]).output
    assert "delisted" in shown


def test_a_numeric_symbol_is_never_mistaken_for_an_instrument_id(venue: MarketVenue):
    for line in ("define 700 FIR", "define 701 0700"):
        admin(venue, f"{line} --tick-size 1 --lot-size 1")
    for line in ("delist 0700 --yes", "amend 0700 --lot-size 100", "rename 700 YEW"):
        assert "symbol:FIR or symbol:0700" in admin(venue, line)
    assert "701 is delisted" in admin(venue, "delist symbol:0700 --yes")
    assert "write symbol:FIR" in admin(venue, "delist 0700 --yes")
