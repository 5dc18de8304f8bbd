"""Reported trades in each reader of a journal."""

from decimal import Decimal
from pathlib import Path

import numpy as np
import pytest

from seriatim import open_journal, schemas
from seriatim.dataset.market_series import market_series
from seriatim.dataset.tables import Table
from seriatim.engine import BustTrade, NewOrder, ReportExecution, ReportTrade, Side, TradeKind
from seriatim.marketdata.journal_books import JournalBooks
from seriatim.schemas import MarketFlags, Roles
from tests.command_line import output_of
from tests.dataset.written_venue import INSTRUMENTS, WrittenVenue

EXCHANGE, TRADER, FIRST_SEQ = 1, 2, 4
DAY = [
    (EXCHANGE, INSTRUMENTS[0]),
    (EXCHANGE, ReportTrade(1, 1_000, 40, TradeKind.AUCTION)),
    (EXCHANGE, NewOrder(501, 1, Side.BUY, 30, 990)),
    (TRADER, NewOrder(1, 1, Side.SELL, 10, 990)),
    (EXCHANGE, ReportExecution(501, 20)),
    (EXCHANGE, ReportTrade(1, 990, 25, TradeKind.ICEBERG, Side.SELL)),
    (EXCHANGE, ReportTrade(1, 5_000, 7, price_offset=25)),
    (EXCHANGE, BustTrade(4)),
    (EXCHANGE, ReportTrade(1, 1_012, 25, TradeKind.HIDDEN, Side.BUY, price_offset=-50)),
    (TRADER, ReportTrade(1, 1, 1)),
    (TRADER, ReportExecution(1, 1)),
]


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    venue = WrittenVenue(tmp_path_factory.mktemp("reported"))
    with venue.epoch():
        venue.log_on(EXCHANGE)
        venue.log_on(TRADER, "bob", roles=Roles.TRADE)
        for session, command in DAY:
            venue.send(session, command)
            venue.end_block(10**9)
    return venue.folder


def rows(table: Table, *columns: str) -> list[tuple[object, ...]]:
    return [tuple(row.values()) for row in table.select(*columns).to_arrow().to_pylist()]


def test_the_table_has_exact_prices_the_kind_and_no_parties(folder: Path):
    assert rows(open_journal(folder).trades, "price", "quantity", "aggressor", "reported", "buy_client_order_id") == [
        (10, 40, None, "auction", None),
        (Decimal("9.9"), 10, "sell", None, "501"),
        (Decimal("9.9"), 25, "sell", "iceberg", None),
        (Decimal("50.0025"), 7, None, "other", None),
        (Decimal("50.0025"), -7, None, "other", None),
        (Decimal("10.115"), 25, "buy", "hidden", None),
    ]


def test_reports_need_the_administer_role(folder: Path):
    last = rows(open_journal(folder).commands, "command", "quantity", "reject_reason")[-3:]
    assert last[:2] == [("report_trade", 25, None), ("report_trade", 1, "not_allowed")]
    assert last[2] == ("report_execution", None, "not_allowed")


def test_the_day_report_counts_them(folder: Path):
    lines = output_of("journal", "report", folder, "--csv").splitlines()
    assert [line.split(",", 4)[4] for line in lines] == [
        "open,high,low,close,volume,trades,vwap,reported_volume",
        "10,10.115,9.9,10.115,100,4,9.9938,90",
    ]


def test_a_plot_extends_to_trades_before_the_first_quote_and_after_the_last(folder: Path):
    series = market_series(open_journal(folder))
    traded = series.volume > 0
    assert series.volume[traded].tolist() == [40, 10, 25, 25]
    assert series.reported_volume[traded].tolist() == [40, 0, 25, 25]


def test_an_order_ends_as_executed_and_only_its_matched_part_is_a_position(folder: Path):
    last = output_of("journal", "order", folder, "501").splitlines()[-1]
    assert (last.split()[3], last.endswith("20 in a reported trade")) == ("executed", True)
    assert [(held.session, held.quantity) for held in open_journal(folder).at().positions] == [(1, 10), (2, -10)]


def test_a_bust_follows_its_trade_when_an_earlier_report_is_omitted(folder: Path):
    altered = open_journal(folder).without(FIRST_SEQ + 1)
    assert rows(altered.trades, "trade_id", "quantity") == [(1, 10), (2, 25), (3, 7), (3, -7), (4, 25)]


def test_the_feed_publishes_them_at_the_nearest_tick(folder: Path):
    with JournalBooks(folder) as source:
        updates = np.concatenate([source.poll().copy() for _ in DAY])
    trades = updates[updates["kind"] == schemas.Traded.TEMPLATE_ID]
    assert trades[["price", "side"]].tolist() == [(1_000, 0), (990, 2), (990, 2), (5_000, 0), (1_012, 1)]
    assert np.flatnonzero(trades["flags"] & MarketFlags.AUCTION).tolist() == [0]
    day = source.books.statistics(1)
    assert (day.open, day.high, day.last, day.volume, day.trades) == (1_000, 1_012, 1_012, 100, 4)
