"""The fills, summary and plot of a backtest, on journals whose totals are worked out on paper."""

from decimal import Decimal, localcontext
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from seriatim import open_journal
from seriatim.dataset.backtesting.result import RECORDING_USER, Backtest, parse_fee_rate
from seriatim.engine import (
    AmendInstrument,
    BustTrade,
    CancelOrder,
    DelistInstrument,
    Instrument,
    NewOrder,
    SetPhase,
    Side,
    TradingPhase,
)
from seriatim.errors import ConfigError
from tests.dataset.timed_journals import SECOND, START_NS, entry, opening, write

OPERATOR, MARKET, FIRST, SECOND_SESSION = 1, 2, 3, 4
USERS = {OPERATOR: "", MARKET: RECORDING_USER, FIRST: "", SECOND_SESSION: "desk"}
BID, ASK = (MARKET, NewOrder(1, 1, Side.BUY, 100, 990)), (MARKET, NewOrder(2, 1, Side.SELL, 100, 1_011))
BUY_TEN = FIRST, NewOrder(1, 1, Side.BUY, 10, 1_011)
DAY = (
    *(BID, ASK, BUY_TEN),
    (SECOND_SESSION, NewOrder(1, 1, Side.SELL, 4, 990)),
    *((FIRST, NewOrder(2, 1, Side.BUY, 50, 1_011)), (OPERATOR, BustTrade(3))),
    *((FIRST, NewOrder(3, 1, Side.BUY, 2, 1_010)), (SECOND_SESSION, NewOrder(2, 1, Side.SELL, 1, 1_010))),
    *((FIRST, NewOrder(3, 1, Side.BUY, 1, 1)), (FIRST, NewOrder(4, 99, Side.BUY, 1, 1))),
    *((FIRST, CancelOrder(77)), (MARKET, CancelOrder(77)), (FIRST, NewOrder(5, 2, Side.BUY, 1, 1))),
)
"""Buys 10 at 10.11, sells 4 at 9.90, has a trade busted, trades 1 with itself at 10.10, and leaves the best bid."""


def result_of(folder: Path, *commands: tuple[int, Any], fee_rate: float = 0) -> Backtest:
    entries = [entry(START_NS + SECOND * at, *command) for at, command in enumerate(commands, 1)]
    journal, recorded = (
        open_journal(write(folder / name, opening(users=USERS) + [each for each in entries if each.session in senders]))
        for name, senders in (("result", USERS), ("recorded", [MARKET]))
    )
    return Backtest(journal=journal, recorded=recorded, hash="", fee_rate=parse_fee_rate(fee_rate))


@pytest.mark.parametrize(("fee_rate", "fees", "profit"), [(0.001, "0.1609", "-1.6309"), (-0.01, "-1.609", "0.139")])
def test_the_summary_totals_all_sessions_at_the_recorded_mid(tmp_path: Path, fee_rate: float, fees: str, profit: str):
    result = result_of(tmp_path, *DAY, fee_rate=fee_rate)
    with localcontext(prec=2):  # the caller's context must not round the amounts
        assert {symbol: " ".join(map(str, totals)) for symbol, totals in result.summary.items()} == {
            "ELM": "1 0 0 0 0 0 None 0 0",
            "OAK": f"6 1 4 11 5 6 10.005 {fees} {profit}",
        }
    assert result.fills["trade_id"].to_pylist() == [1, 2, 4, 4]
    assert result.rejects == {"duplicate_cl_ord_id": 1, "unknown_instrument": 1, "unknown_order": 1}


@pytest.mark.parametrize("is_crossed", [False, True])
def test_without_a_mid_the_last_recorded_trade_is_the_mark(tmp_path: Path, is_crossed: bool):
    trade = MARKET, NewOrder(3, 1, Side.SELL, 100, 990)
    auction = (MARKET, SetPhase(TradingPhase.CLOSING_AUCTION)), (MARKET, NewOrder(4, 1, Side.BUY, 1, 5_000))
    totals = result_of(tmp_path, BID, ASK, trade, BUY_TEN, *auction * is_crossed).summary["OAK"]
    assert (totals.mark_price, totals.profit) == (Decimal("9.9"), Decimal("-2.1"))


def test_tiny_amounts_are_exact_and_a_position_without_a_mark_has_no_profit(tmp_path: Path):
    terms = MARKET, Instrument(3, "TINY", Decimal("1e-12"), Decimal("1e-8"))
    orders = ((session, NewOrder(1, 3, side, 3, 7)) for session, side in ((MARKET, Side.BUY), (FIRST, Side.SELL)))
    totals = result_of(tmp_path, terms, *orders, fee_rate=0.1).summary["TINY"]
    assert (totals.position, totals.fees, totals.profit) == (Decimal("-3e-8"), Decimal("21e-21"), None)


def test_totals_follow_an_amendment_and_not_a_reused_symbol(tmp_path: Path):
    changes = DelistInstrument(2), AmendInstrument(1, Instrument(3, "ELM", Decimal(1), Decimal(2)))
    orders = NewOrder(8, 3, Side.BUY, 9, 11), NewOrder(9, 3, Side.SELL, 9, 13)
    later = *((MARKET, each) for each in (*changes, *orders)), (FIRST, NewOrder(7, 3, Side.SELL, 1, 11))
    summary = result_of(tmp_path, ASK, BUY_TEN, (FIRST, NewOrder(2, 2, Side.BUY, 1, 1)), *later).summary
    assert list(summary) == ["ELM", "ELM (2)"]
    assert (summary["ELM"].orders, summary["ELM"].position, summary["ELM"].profit) == (2, 8, Decimal("16.9"))


@pytest.mark.parametrize("rate", ["1bp", "nan", float("inf"), 1, -2, None])
def test_an_invalid_fee_rate_is_refused(rate: Any):
    with pytest.raises(ConfigError, match="fraction of the traded value"):
        parse_fee_rate(rate)


@pytest.mark.system
def test_the_plot_ends_at_the_totals_of_the_summary(tmp_path: Path):
    figure = result_of(tmp_path, *DAY, fee_rate=0.001).plot(tmp_path / "plot.html", zone="New York")
    (_, buys, sells), (position,), (gross, net) = (
        [np.asarray(line.get_ydata()).tolist() for line in panel.lines] for panel in figure.axes
    )
    assert (buys, sells) == (pytest.approx([10.11, 10.10]), pytest.approx([9.9, 10.10]))
    assert position == [0, 10, 6, 5, 6, 6]
    assert (net[0], gross[-1], net[-1]) == pytest.approx((0, -1.47, -1.6309))
    assert "<title>Backtest of OAK from 2026-01-05 09:30" in (tmp_path / "plot.html").read_text()


@pytest.mark.system
def test_a_program_without_orders_has_empty_results_and_a_plot(tmp_path: Path):
    result = result_of(tmp_path, BID)
    assert (result.summary, result.rejects, len(result.fills)) == ({}, {}, 0)
    assert result.plot(tmp_path / "plot.png").get_suptitle().endswith(" 0 fills")
