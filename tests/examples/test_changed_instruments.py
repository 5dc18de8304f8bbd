"""The shipped programs count no busted trade, and tell an instrument from its symbol."""

import os
import runpy
import subprocess
import sys
from dataclasses import replace
from decimal import Decimal
from pathlib import Path

import pytest

from seriatim.client import administer
from seriatim.engine import AmendInstrument, BustTrade, DelistInstrument, NewOrder, Side
from seriatim.journal import JournalReader
from seriatim.marketdata import MarketReplica
from seriatim.marketdata.journal_books import FEED, books_of
from seriatim.tools.commands.admin.instrument_names import BySymbol
from seriatim.tools.commands.book import journal_books
from seriatim.tools.commands.market_source import Selection
from tests.dataset.scripted_day import OAK, OPERATOR, Script
from tests.gateways.http_venue import KEYS
from tests.gateways.market_venue import market
from tests.waiting import wait_for

EXAMPLES = Path(__file__).parents[2] / "examples"


@pytest.fixture(scope="module")
def journal(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """OAK trades 5 and 90, becomes OAKS, and trades 4. A new OAK trades 7. Then the 90 are busted."""
    script = Script()
    sides = {script.log_on("alice"): Side.BUY, script.log_on("bob"): Side.SELL}

    def trade(instrument: int, quantity: int, price: int = 100) -> None:
        for session, side in sides.items():
            script.send(session, NewOrder(script.seq, instrument, side, quantity, price))

    trade(1, 5)
    trade(1, 90, 77_700)
    script.send(OPERATOR, AmendInstrument(1, replace(OAK, id=3, symbol="OAKS")))
    script.send(OPERATOR, replace(OAK, id=2))
    trade(3, 4)
    trade(2, 7)
    script.send(OPERATOR, BustTrade(2))
    return script.write(tmp_path_factory.mktemp("renamed"), block_commands=2)


def test_the_notebook_sums_the_valid_trades_of_an_instrument(journal: Path, monkeypatch: pytest.MonkeyPatch, capsys):
    monkeypatch.setenv("JOURNAL", str(journal))
    runpy.run_path(str(EXAMPLES / "journal_notebook.py"))
    figures, found, _ = capsys.readouterr().out.partition(" traded 5\n")
    assert found
    assert "OAKS traded most: 9\n" in figures
    assert "777.0" not in figures


def test_a_live_view_stays_with_the_instrument_that_had_the_symbol_at_its_start(journal: Path):
    before, after = (journal_books(journal, None, seq)[0] for seq in (5, None))
    selection = Selection(before, (BySymbol("OAK"),))
    assert selection.current(after) == (3,)
    assert [each for each in (1, 2, 3) if selection.includes(after, each)] == [1, 3]


def test_a_restarted_publishers_snapshots_link_the_ids(journal: Path):
    with JournalReader(journal) as reader, MarketReplica(FEED) as first:
        for block in reader:
            first.apply_with_packets(block.data)
        with MarketReplica.load(first.save(reader.meta.cluster_id), reader.meta.cluster_id) as second:
            assert list(map(books_of(second).current, (1, 2, 3, 4))) == [3, 2, 3, None]


@pytest.mark.system
def test_the_http_bot_requotes_after_a_bust_and_an_amendment(tmp_path: Path):
    def await_quotes(*prices: str) -> None:
        def quotes() -> list[str]:
            book = venue.query("OAK/book").body
            return [price for side in ("bids", "asks") for price, _ in book.get(side, [])]

        wait_for(lambda: quotes() == list(prices))

    with market(tmp_path) as venue, venue.deployment.operator() as operator:
        venue.web.order("buy", 30, "100.00")
        venue.web.order("sell", 30, "100.00", who="bob")
        administer(operator, DelistInstrument(1))  # its position is not the next OAK's
        administer(operator, replace(OAK, id=20))
        wait_for(lambda: venue.web.request("GET", "/positions").body[0].get("delisted"))
        wait_for(lambda: "OAK" in str(venue.web.request("GET", "/instruments").body))
        command = [sys.executable, EXAMPLES / "http_bot.py", f"http://127.0.0.1:{venue.web.port}", "OAK", "100.00"]
        with subprocess.Popen(command, env={**os.environ, "SERIATIM_API_KEY": KEYS["alice"], "no_proxy": "*"}) as bot:
            try:
                await_quotes("99.95", "100.05")
                venue.web.order("sell", 10, "99.95", who="bob")
                await_quotes("99.94", "100.04")
                administer(operator, BustTrade(2))
                await_quotes("99.95", "100.05")
                administer(operator, AmendInstrument(20, replace(OAK, id=21, tick_size=Decimal("0.03"))))
                await_quotes("99.84", "100.14")
            finally:
                bot.kill()
