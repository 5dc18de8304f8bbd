"""Trades that were matched elsewhere, and the orders that took part in them."""

from collections.abc import Callable

import pytest

from seriatim.engine import (
    BustTrade,
    DelistInstrument,
    FieldOutOfRangeError,
    ReportAggressor,
    ReportExecution,
    ReportTrade,
    SetLastPrice,
    Side,
    TradeKind,
    TradingPhase,
)
from tests.engine.harness import ME, EngineHarness


def test_a_reported_trade_takes_a_trade_id_and_leaves_books_and_stops_alone(harness: EngineHarness):
    harness.trade(100)
    harness.sell(1, 5, 101)
    harness.buy(2, 5, stop_price=102)
    assert harness.do(ReportTrade(1, 105, 7)) == ["done: 141 for 1", "trade 2 reported: 7 @ 105"]
    assert harness.buy(3, 5, stop_price=102) == ["3 accepted"]
    assert harness.book(Side.SELL) == [(101, 5)]


@pytest.mark.parametrize("phase", TradingPhase)
def test_it_is_accepted_in_every_phase_and_busted_once_after_a_snapshot(harness: EngineHarness, phase: TradingPhase):
    harness.phase(phase)
    harness.do(ReportTrade(1, 100, 7, price_offset=-50))
    loaded = EngineHarness(type(harness.engine).load(harness.engine.snapshot()))
    assert loaded.do(BustTrade(1)) + loaded.do(BustTrade(1)) == ["reported trade 1 busted", "rejected: UNKNOWN_TRADE"]


def test_an_invalid_report_is_rejected(harness: EngineHarness):
    harness.do(DelistInstrument(2))
    for report, reason in [
        (ReportTrade(2, 100, 1), "INSTRUMENT_DELISTED"),
        (ReportTrade(3, 100, 1), "UNKNOWN_INSTRUMENT"),
        (ReportTrade(1, 100, 1, TradeKind.MATCHED), "MALFORMED"),
        (ReportTrade(1, 0, 1), "INVALID_PRICE"),
        (ReportTrade(1, 100, 1, price_offset=51), "INVALID_PRICE"),
        (ReportTrade(1, 100, 1, price_offset=-128), "INVALID_PRICE"),
        (ReportTrade(1, 100, 0), "INVALID_QUANTITY"),
    ]:
        assert harness.do(report) == [f"rejected: {reason}"]


def test_an_execution_reduces_the_senders_order_and_keeps_its_priority(harness: EngineHarness):
    harness.buy(1, 5, 100)
    harness.buy(2, 5, 100)
    assert harness.do(ReportExecution(1, 2)) == ["rejected: UNKNOWN_ORDER"]
    assert harness.do(ReportExecution(1, 2), ME) == ["1 reduced by 2 to 3: EXECUTED"]
    assert harness.queue(Side.BUY, 100) == [(1, 3), (2, 5)]
    assert harness.do(ReportExecution(1, 9), ME) == ["1 cancelled 3: EXECUTED"]


def test_logic_version_7_has_no_reports(new_harness: Callable[..., EngineHarness]):
    harness = new_harness(logic_version=7)
    assert harness.do(ReportTrade(1, 100, 1)) == harness.do(ReportExecution(1, 1)) == ["rejected: UNKNOWN_COMMAND"]
    harness.engine.follow_logic(8)
    harness.do(ReportTrade(1, 100, 1))
    with pytest.raises(FieldOutOfRangeError):
        harness.engine.follow_logic(7)


def test_a_last_price_triggers_stops_without_a_trade(harness: EngineHarness):
    harness.sell(1, 5, 103)
    harness.buy(2, 2, stop_price=102)
    assert harness.do(SetLastPrice(1, 101)) == ["done: 143 for 1"]
    assert harness.book(Side.SELL) == [(103, 5)]
    harness.do(SetLastPrice(1, 102))
    assert harness.book(Side.SELL) == [(103, 3)]


@pytest.mark.parametrize(
    ("price", "quantity", "bids", "asks"),
    [
        (100, 4, [(105, 1), (100, 5)], [(95, 4)]),
        (100, 99, [(100, 2)], []),
        (101, 99, [(100, 5)], [(95, 3)]),
        (106, 99, [(105, 5), (100, 5)], [(95, 8)]),
    ],
)
def test_a_crossed_book_trades_at_a_given_price(
    harness: EngineHarness, price: int, quantity: int, bids: list[tuple], asks: list[tuple]
):
    harness.phase(TradingPhase.PRE_OPEN)
    harness.buy(1, 5, 100)
    harness.buy(2, 5, 105)
    harness.sell(3, 8, 95)
    harness.do(SetLastPrice(1, price, quantity))
    assert (harness.book(Side.BUY), harness.book(Side.SELL)) == (bids, asks)


def test_the_stops_that_an_aggressor_reaches_wait_for_a_last_price(harness: EngineHarness):
    harness.sell(1, 5, 103)
    harness.buy(2, 2, stop_price=102)
    harness.do(ReportAggressor(3, 1, Side.BUY, 1, 103))
    assert harness.book(Side.SELL) == [(103, 4)]
    harness.do(SetLastPrice(1, 0))
    assert harness.book(Side.SELL) == [(103, 2)]


def test_an_invalid_last_price_is_rejected(harness: EngineHarness, new_harness: Callable[..., EngineHarness]):
    assert harness.do(SetLastPrice(3, 100)) == ["rejected: UNKNOWN_INSTRUMENT"]
    assert harness.do(SetLastPrice(1, 0, 5)) == ["rejected: INVALID_PRICE"]
    assert harness.do(SetLastPrice(1, 100, -1)) == ["rejected: INVALID_QUANTITY"]
    assert new_harness(logic_version=8).do(SetLastPrice(1, 100)) == ["rejected: UNKNOWN_COMMAND"]
