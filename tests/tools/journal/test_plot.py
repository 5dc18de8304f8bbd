"""`seriatim journal plot`. Its series are compared with the reference engine."""

import json
from decimal import Decimal
from pathlib import Path
from xml.etree import ElementTree as ET

import numpy as np
import pytest
from matplotlib.image import imread

from seriatim import open_journal
from seriatim.dataset.market_series import market_series
from seriatim.engine import CancelOrder, Filled, Instrument, NewOrder, Side
from tests.command_line import error_of, output_of
from tests.dataset.scripted_day import OPERATOR, Script, trading_day


@pytest.mark.system
@pytest.mark.parametrize("since", [None, "10:15"])
def test_each_interval_has_the_book_and_the_trades_of_the_reference_engine(tmp_path: Path, since: str | None):
    history = []

    def observe(script: Script, events: list) -> None:
        book = [(side, price, lots) for side in Side for price, lots, _ in script.engine.levels(1, side, 99)]
        history.append((script.seq, script.time_ns, book, [event for event in events if isinstance(event, Filled)]))

    journal = open_journal(trading_day(1000, observe).write(tmp_path), since)
    series, trades = market_series(journal), 0
    assert 300 < len(series.volume) <= 750
    for sample, (start_ns, end_ns) in enumerate(zip(series.edges_ns, series.edges_ns[1:], strict=False)):
        book = [book for _, time_ns, book, _ in history if time_ns < end_ns][-1]
        assert series.depth[series.depth["sample"] == sample][["side", "price", "quantity"]].tolist() == book
        fills = [fill for _, time_ns, _, fills in history if start_ns <= time_ns < end_ns for fill in fills]
        prices, trades = [fill.price / 100 for fill in fills] or [np.nan], trades + len(fills)
        actual = [each[sample] for each in (series.last, series.high, series.low, series.volume)]
        expected = [prices[-1], max(prices), min(prices), sum(fill.quantity for fill in fills)]
        assert actual == pytest.approx(expected, nan_ok=True)
    assert series.trades == trades == sum(len(fills) for seq, _, _, fills in history if seq >= journal.first_seq) > 50


@pytest.mark.system
def test_the_default_is_a_png_named_after_the_journal(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    trading_day(300).write(tmp_path / "monday")
    monkeypatch.chdir(tmp_path)
    result = json.loads(output_of("journal", "plot", "monday", "--zone", "New York", "--since", "5:00", "--json"))
    assert (result["file"], result["symbol"]) == ("monday.png", "OAK")
    assert result["start"].startswith("2026-01-05 05:00:")
    assert len(np.unique(imread("monday.png")[::4, ::4].reshape(-1, 4), axis=0)) > 100


@pytest.mark.system
@pytest.mark.parametrize("is_cancelled", [False, True])
def test_a_single_order_is_drawn_and_its_symbol_is_escaped(tmp_path: Path, is_cancelled: bool):
    script, symbol = Script(), "<b>$\\x$--></b>"
    script.send(OPERATOR, Instrument(2, symbol, Decimal("1E-8"), Decimal("1E-8")))
    script.send(OPERATOR, NewOrder(1, 2, Side.BUY, 1, 1))
    if is_cancelled:
        script.send(OPERATOR, CancelOrder(1))
    output_of("journal", "plot", script.write(tmp_path / "journal"), tmp_path / "page.html")
    page = (tmp_path / "page.html").read_text()
    assert "<title>&lt;b&gt;$\\x$--&gt;&lt;/b&gt; from 2026-01-05 09:30:00 UTC, 0 trades</title>" in page
    assert "<b>" not in page
    assert ET.fromstring(page[page.index("<svg") : page.index("</svg>") + 6]).tag.endswith("svg")


def test_an_invalid_plot_request_fails_and_writes_nothing(tmp_path: Path):
    empty, day, path = Script().write(tmp_path / "empty"), trading_day(100).write(tmp_path / "day"), tmp_path / "p.png"
    assert "no book changed" in error_of("journal", "plot", empty, path)
    assert "OAK did not change" in error_of("journal", "plot", empty, path, "--symbol", "OAK")
    assert "did you mean 'OAK'" in error_of("journal", "plot", day, path, "--symbol", "oak")
    assert ".png or .html" in error_of("journal", "plot", day, tmp_path / "p.jpg", code=2)
    assert "no/p.png" in error_of("journal", "plot", day, tmp_path / "no/p.png")
    assert sorted(path.name for path in tmp_path.iterdir()) == ["day", "empty"]
