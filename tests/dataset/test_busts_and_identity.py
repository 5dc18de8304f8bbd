"""A journal's readers omit busted trades, follow amendments, and tell apart two instruments with one symbol."""

import json
import runpy
from dataclasses import replace
from decimal import Decimal
from pathlib import Path

import numpy as np
import pytest

from seriatim import open_journal
from seriatim.dataset.market_series import market_series
from seriatim.engine import AmendInstrument, BustTrade, DelistInstrument, Instrument, NewOrder, Side
from seriatim.errors import ConfigError
from tests.command_line import output_of
from tests.dataset.timed_journals import OAK, scripted, write
from tests.examples.questions_guide import ROOT, Day

AMENDMENT_SEQ = 15


def trade(instrument: int, lots: int, ticks: int) -> list[tuple[int, NewOrder]]:
    return [(session, NewOrder(1, instrument, side, lots, ticks)) for session, side in ((2, Side.BUY), (4, Side.SELL))]


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """OAK gets other sizes and becomes ASH, ELM is delisted, and new instruments take both symbols."""
    entries = scripted(
        (3, NewOrder(1, 1, Side.BUY, 7, 901)),
        *(*trade(1, 100, 1_000), *trade(1, 500, 100_000), *trade(2, 30, 4)),
        (1, AmendInstrument(1, Instrument(3, "OAK", Decimal("0.025"), Decimal(10)))),
        (3, NewOrder(2, 3, Side.BUY, 2, 361)),
        *trade(3, 5, 520),
        (1, AmendInstrument(3, Instrument(4, "ASH", Decimal(1), Decimal(1)))),
        *((1, DelistInstrument(2)), (1, replace(OAK, id=0)), (1, replace(OAK, id=5, symbol="ELM"))),
        *(*trade(4, 50, 11), *trade(4, 9, 1), *trade(0, 1, 700), *trade(5, 2, 800)),
        *((1, BustTrade(2)), (1, BustTrade(6))),
    )
    return write(tmp_path_factory.mktemp("identity") / "journal", entries)


@pytest.mark.parametrize(
    ("symbol", "until", "prices", "volume"),
    [
        (None, None, [10, 13, 11], 200),
        ("ASH", None, [10, 13, 11], 200),
        ("OAK", None, [7], 1),
        ("ELM", None, [8], 2),
        ("OAK", AMENDMENT_SEQ - 1, [10], 100),
        ("OAK", AMENDMENT_SEQ + 4, [10, 13], 150),
    ],
)
def test_a_plot_has_the_valid_trades_of_one_instrument(folder: Path, symbol, until, prices, volume):
    series = market_series(open_journal(folder, until=until), symbol)
    for each in (series.last, series.high, series.low):
        assert each[~np.isnan(each)].tolist() == prices
    assert (series.trades, series.volume.sum()) == (len(prices), volume)


def test_a_plots_depth_keeps_its_prices_and_quantities_across_amendments(folder: Path):
    series = market_series(open_journal(folder), "ASH")
    terms, rows = series.instrument, set(series.depth[["price", "quantity"]].tolist())
    levels = {(terms.to_price(ticks), terms.to_quantity(lots)) for ticks, lots in rows}
    assert levels == {(Decimal("9.01"), 7), (10, 100), (1_000, 500), (Decimal("9.025"), 20), (13, 50), (11, 50), (1, 9)}


def test_a_plot_refuses_sizes_without_a_common_unit(tmp_path: Path):
    amend = AmendInstrument(1, replace(OAK, id=3, lot_size=Decimal("1e-8")))
    entries = scripted((2, NewOrder(1, 1, Side.BUY, 10**12, 1)), (1, amend), *trade(3, 1, 1))
    with pytest.raises(ConfigError, match=r"lot sizes of OAK.*--until"):
        market_series(open_journal(write(tmp_path / "journal", entries)))


def test_a_diff_totals_the_valid_trades_of_each_instrument(folder: Path):
    journal = open_journal(folder)
    assert {name: each[2:] for name, each in journal.diff(journal).a.totals.items()} == {
        "ASH": (3, 200, 11, 10, 13, 11),
        "ELM #2": (1, 3, 2, 2, 2, 2),
        "OAK": (1, 1, 7, 7, 7, 7),
        "ELM": (1, 2, 8, 8, 8, 8),
    }
    periods = journal.between(until=AMENDMENT_SEQ - 1).diff(journal.between(AMENDMENT_SEQ))
    assert set(periods.a.totals) == {"ASH", "ELM #2"}
    assert periods.b.totals["ASH"][2:] == (2, 100, 12, 11, 13, 11)


def test_a_state_and_the_instruments_table_lead_from_any_id_to_the_current_one(folder: Path):
    journal = open_journal(folder)
    assert journal.instruments.select("current_id", "current_symbol").to_arrow().to_pydict() == {
        "current_id": [0, 4, 2, 4, 4, 5],
        "current_symbol": ["OAK", "ASH", "ELM", "ASH", "ASH", "ELM"],
    }
    assert journal.at().book(1).symbol == "ASH"
    held = [(each.symbol, each.quantity) for each in journal.at().positions if each.session == 2]
    assert held == [("OAK", 1), ("ASH", 200), ("ELM", 3), ("ELM", 2)]


@pytest.mark.parametrize(("name", "trade_ids"), [("ASH", [1, 2, 4, 5, 6, 2, 6]), ("OAK", [7]), ("2", [3])])
def test_the_trades_of_a_symbol_are_those_of_its_instrument(folder: Path, name: str, trade_ids: list[int]):
    lines = output_of("trades", folder, "--once", "--json", "--instrument", name).splitlines()
    assert [json.loads(line)["trade_id"] for line in lines] == trade_ids


@pytest.mark.system
def test_the_manuals_queries_count_the_valid_trades_of_each_instrument(folder: Path, monkeypatch, capsys):
    bars = [(bar["symbol"], bar["high"], bar["volume"]) for bar in Day(folder, []).rows("One-minute bars")]
    assert bars == [("ASH", "13", "200"), ("ELM", "2", "3"), ("ELM", "8", "2"), ("OAK", "7", "1")]
    assert [row["fills"] for row in Day(folder, []).rows("Cancel-to-trade ratio by user")] == [6, 6]
    monkeypatch.setenv("JOURNAL", str(folder))
    runpy.run_path(str(ROOT / "examples/journal_notebook.py"))
    assert {"ASH traded most: 200", "seq 10 traded 100"} <= set(capsys.readouterr().out.splitlines())
