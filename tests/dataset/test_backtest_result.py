"""The fills, summary and plot of a backtest, on journals whose totals are worked out on paper."""

from decimal import Decimal, localcontext
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from seriatim import open_journal
from seriatim.dataset.backtesting.costs import CostSchedule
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


def result_of(folder: Path, *commands: tuple[int, Any], **costs: Any) -> Backtest:
    entries = [entry(START_NS + SECOND * at, *command) for at, command in enumerate(commands, 1)]
    journal, recorded = (
        open_journal(write(folder / name, opening(users=USERS) + [each for each in entries if each.session in senders]))
        for name, senders in (("result", USERS), ("recorded", [MARKET]))
    )
    return Backtest(journal=journal, recorded=recorded, hash="", costs=CostSchedule(**costs))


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


@pytest.mark.parametrize(
    ("costs", "fees", "profit"),
    [
        ({"maker_fee_rate": -0.001, "taker_fee_rate": "0.003"}, "0.3033 0.1188 0.0303 -0.0101", "-1.9123"),
        ({"maker_fee_per_lot": -0.002, "taker_fee_per_lot": 0.003}, "0.03 0.012 0.003 -0.002", "-1.513"),
        ({"multiplier": 50, "fee_per_lot": 0.85, "taker_fee_rate": 0.001}, "13.555 5.38 1.355 0.85", "-94.64"),
        ({"fee_per_lot": {None: 1, "ELM": 9}, "maker_fee_per_lot": {"OAK": 0}}, "10 4 1 0", "-16.47"),
        ({"taker_fee_per_lot": 9, "fee_per_lot": {"OAK": 1}, "multiplier": {"ELM": 5}}, "10 4 1 1", "-17.47"),
    ],
)
def test_each_fill_pays_the_fees_of_its_role_and_symbol(tmp_path: Path, costs: dict, fees: str, profit: str):
    result, expected = result_of(tmp_path, *DAY, **costs), list(map(Decimal, fees.split()))
    with localcontext(prec=2):
        fills, totals = result.fills, result.summary["OAK"]
    assert fills["liquidity"].to_pylist() == ["removed", "removed", "removed", "added"]
    assert fills["fee"].to_pylist() == expected
    assert (totals.position, totals.fees, totals.profit) == (6, sum(expected), Decimal(profit))


def test_a_fill_in_an_auction_pays_the_takers_fees(tmp_path: Path):
    auction, trading = ((MARKET, SetPhase(each)) for each in (TradingPhase.PRE_OPEN, TradingPhase.CONTINUOUS))
    result = result_of(tmp_path, auction, BUY_TEN, ASK, trading, maker_fee_per_lot=-1, taker_fee_per_lot=2)
    assert result.fills.select(["liquidity", "fee"]).to_pylist() == [{"liquidity": "auction", "fee": 20}]


def test_a_lot_is_the_lot_size_at_the_fill_and_costs_follow_a_renamed_instrument(tmp_path: Path):
    amendment = MARKET, AmendInstrument(1, Instrument(3, "ASH", Decimal(1), Decimal(100)))
    later = (MARKET, NewOrder(8, 3, Side.BUY, 9, 11)), (FIRST, NewOrder(7, 3, Side.SELL, 3, 11))
    day = ASK, BUY_TEN, amendment, *later
    fills = result_of(tmp_path, *day, fee_per_lot={"OAK": 0.5}).fills
    assert (fills["quantity"].to_pylist(), fills["fee"].to_pylist()) == ([10, 300], [5, Decimal("1.5")])
    with pytest.raises(ConfigError, match="another of its symbols"):
        CostSchedule(multiplier={"OAK": 2, "ASH": 3}).check_symbols(open_journal(tmp_path / "recorded"))


@pytest.mark.parametrize("rate", [1 / 3_000, Decimal.from_float(0.0001), "1e-150"])
def test_a_rate_with_many_digits_gives_fees_that_add_up(tmp_path: Path, rate: Any):
    result = result_of(tmp_path, *DAY, fee_rate=rate)
    with localcontext(prec=200):
        assert sum(result.fills["fee"].to_pylist()) == result.summary["OAK"].fees
        assert abs(result.summary["OAK"].fees - Decimal("160.9") * Decimal(str(rate))) < Decimal("1e-70")


@pytest.mark.parametrize(
    ("costs", "message"),
    [
        ({"fee_rate": 0, "maker_fee_rate": 0.1}, "contradicts the maker fee rate"),
        ({"fee_per_lot": {"OAK": 1}, "taker_fee_per_lot": {"OAK": 2}}, "contradicts the taker fee per lot of OAK"),
        ({"taker_fee_rate": {"OAK": 2}}, "the taker fee rate of OAK is 2"),
        ({"multiplier": {1: 50}}, "keys must be symbols"),
        *(({"multiplier": each}, "above 0") for each in (0, -5, "nan", True, [50], {"OAK": None})),
        *(({"fee_per_lot": each}, "amount of currency") for each in ("$1", "inf", "1e99")),
    ],
)
def test_invalid_or_contradictory_costs_are_refused(costs: dict, message: str):
    with pytest.raises(ConfigError, match=message):
        CostSchedule(**costs)


@pytest.mark.parametrize("rate", ["1bp", "nan", float("inf"), 1, -2, None])
def test_an_invalid_fee_rate_is_refused(rate: Any):
    with pytest.raises(ConfigError, match="fraction of the traded value"):
        parse_fee_rate(rate)


@pytest.mark.system
def test_the_plot_ends_at_the_totals_of_the_summary(tmp_path: Path):
    figure = result_of(tmp_path, *DAY, fee_rate=0.001, maker_fee_per_lot=-1, multiplier=10).plot(
        tmp_path / "plot.html", zone="New York"
    )
    (_, buys, sells), (position,), (gross, net) = (
        [np.asarray(line.get_ydata()).tolist() for line in panel.lines] for panel in figure.axes
    )
    assert (buys, sells) == (pytest.approx([10.11, 10.10]), pytest.approx([9.9, 10.10]))
    assert position == [0, 10, 6, 5, 6, 6]
    assert (net[0], gross[-1], net[-1]) == pytest.approx((0, -14.7, -15.309))
    assert "<title>Backtest of OAK from 2026-01-05 09:30" in (tmp_path / "plot.html").read_text()


@pytest.mark.system
def test_a_program_without_orders_has_empty_results_and_a_plot(tmp_path: Path):
    result = result_of(tmp_path, BID)
    assert (result.summary, result.rejects, len(result.fills)) == ({}, {}, 0)
    assert result.plot(tmp_path / "plot.png").get_suptitle().endswith(" 0 fills")
