"""The end-of-day report and the other readers of a journal in which instruments are amended."""

import json
from dataclasses import replace
from datetime import date, time
from decimal import Decimal
from pathlib import Path

import pytest
from click.testing import CliRunner

from seriatim import open_journal
from seriatim.cluster.admin.generation import replayed_instruments
from seriatim.dataset import tables
from seriatim.dataset.day_report import day_report
from seriatim.dataset.playing.playback import _playable
from seriatim.engine import AmendInstrument, BustTrade, DelistInstrument, Instrument, NewOrder, Side, TradingPhase
from seriatim.engine.calendar_commands import AssignCalendar
from seriatim.engine.calendars import Calendar
from seriatim.errors import ConfigError, InvalidMoment
from seriatim.schemas import OpenSession, Roles
from seriatim.tools.commands import book
from seriatim.tools.commands.book import journal_books
from seriatim.tools.commands.journal.report import report_command
from tests.dataset.timed_journals import ELM, Entry, entry, ns, opening, scripted, write

ALWAYS_OPEN = Calendar("us", "America/New_York", {1: {time(): TradingPhase.CONTINUOUS}})


def trade(time_ns: int, instrument: int, lots: int, ticks: int) -> list[Entry]:
    sides = (2, Side.BUY), (4, Side.SELL)
    return [entry(time_ns, session, NewOrder(1, instrument, side, lots, ticks)) for session, side in sides]


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A journal around 1 November 2026, which has 25 hours in New York. OAK is amended at noon."""
    start, noon, end = map(ns, ("2026-11-01T04:00Z", "2026-11-01T17:00Z", "2026-11-02T05:00Z"))
    entries = [
        *opening(start - 10**9),
        *(entry(start - 10**9, 1, command) for command in ALWAYS_OPEN.commands()),
        *(entry(start - 10**9, 1, AssignCalendar(instrument=each, calendar="us")) for each in (1, 2)),
        *trade(start - 1, 1, 1, 500),
        *trade(start, 1, 2, 1_000),
        *trade(noon, 1, 4, 9_900),
        *trade(noon, 1, 8, 900),
        entry(noon, 1, AmendInstrument(1, Instrument(3, "=OAK", Decimal("0.005"), Decimal(100)))),
        *trade(noon, 3, 1, 2_201),
        *trade(end - 1, 3, 2, 2_101),
        *trade(end, 3, 4, 4_000),
        entry(end, 1, BustTrade(3)),
        entry(end, 1, DelistInstrument(2)),
    ]
    return write(tmp_path_factory.mktemp("report") / "journal", entries, block_frames=3)


def report(folder: Path, *options: str) -> list[str]:
    return CliRunner().invoke(report_command, [str(folder), *options], catch_exceptions=False).stdout.splitlines()


def test_a_report_covers_the_calendar_day_across_an_amendment_and_omits_a_trade_busted_later(folder: Path):
    assert report(folder, "--day", "2026-11-01", "--csv") == [
        "day,zone,instrument,symbol,open,high,low,close,volume,trades,vwap,reported_volume",
        "2026-11-01,America/New_York,3,'=OAK,10,11.005,9,10.505,310,4,10.62419,0",
        "2026-11-01,America/New_York,2,ELM,,,,,0,0,,0",
    ]


def test_a_report_defaults_to_the_last_day_and_uses_historical_symbols(folder: Path):
    (row,) = map(json.loads, report(folder, "--zone", "UTC", "--json"))
    assert (row["day"], row["open"], row["close"], row["volume"]) == ("2026-11-02", "10.505", "20", "600")
    assert report(folder, "--day", "2026-10-31")[-1].split()[2:] == ["1", "OAK", "5", "5", "5", "5", "1", "1", "5", "0"]
    with pytest.raises(InvalidMoment, match="from 2026-10-31 to 2026-11-02"):
        day_report(open_journal(folder).source, date(2026, 11, 3))


def test_a_batch_is_held_back_for_as_long_as_its_trades_can_be_busted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(tables, "BATCH_BYTES", 1)
    monkeypatch.setattr("seriatim.dataset._valid_trades.TRADES_RETAINED", 2)
    monday, tuesday = ns("2026-01-05T12:00Z"), ns("2026-01-06T12:00Z")
    entries, later = opening(monday), trade(tuesday, 1, 1, 700)
    trades = [trade(monday, 1, 1, ticks) for ticks in (200, 100, 900)]
    for segment in (*trades, later, [entry(tuesday, 1, BustTrade(3))], later, later):
        entries += segment
        write(tmp_path / "journal", entries)
    assert report(tmp_path / "journal", "--day", "2026-01-05", "--csv")[-1] == "2026-01-05,UTC,1,OAK,2,2,1,1,2,2,1.5,0"


def test_history_keeps_its_prices_and_positions_add_up(folder: Path):
    journal = open_journal(folder)
    trades = journal.trades.select("symbol", "price", "quantity").to_arrow().to_pylist()
    assert [tuple(row.values()) for row in trades[-2:]] == [("=OAK", 20, 400), ("OAK", 99, -4)]
    assert [(held.symbol, held.quantity) for held in journal.at().positions] == [("=OAK", 711), ("=OAK", -711)]
    statuses = journal.instruments.select("status", "successor").to_arrow().to_pydict()
    assert statuses == {"status": ["amended", "delisted", "listed"], "successor": [3, None, None]}


@pytest.mark.parametrize("from_engine", [False, True])
def test_a_late_receiver_finds_only_listed_symbols(folder: Path, from_engine: bool):
    books, _ = journal_books(folder, None, open_journal(folder).last_seq if from_engine else None)
    assert [books.find(symbol) for symbol in ("OAK", "=OAK", "ELM")] == [None, 3, None]


def test_a_cluster_recovery_halts_no_retired_id(folder: Path):
    assert [each.terms.id for each in replayed_instruments(folder, b"")[1]] == [3]


def test_a_trader_can_neither_amend_nor_delist(tmp_path: Path):
    logon = OpenSession(session=5, session_epoch=1, instance=1, user="trader", roles=Roles.TRADE)
    amend = AmendInstrument(1, Instrument(3, "OAK", Decimal(1), Decimal(1)))
    journal = open_journal(write(tmp_path / "journal", scripted((0, logon), (5, amend), (5, DelistInstrument(1)))))
    assert journal.commands.to_arrow()["reject_reason"].to_pylist()[-2:] == ["not_allowed"] * 2


@pytest.mark.parametrize("listed", ["2026-01-01T12:00Z", "2026-01-05T12:00Z"])
@pytest.mark.parametrize("when", ["2026-01-06T03:00Z", "2026-01-20T12:00Z"])
def test_a_days_report_outlasts_a_delisting_and_a_change_of_calendar(tmp_path: Path, listed: str, when: str):
    start, evening = ns(listed), ns("2026-01-06T02:00Z")
    calendars = *ALWAYS_OPEN.commands(), *replace(ALWAYS_OPEN, name="jp", zone="Asia/Tokyo").commands()
    entries = [
        *opening(start),
        *(entry(start, 1, each) for each in (*calendars, AssignCalendar(1, "us"), AssignCalendar(2, "us"))),
        *trade(evening, 1, 1, 500),
        *trade(evening, 2, 10, 4),
        entry(ns(when), 1, DelistInstrument(2)),
        entry(ns("2026-01-21T12:00Z"), 1, AssignCalendar(1, "jp")),
    ]
    assert report(write(tmp_path / "journal", entries), "--day", "2026-01-05", "--csv")[1:] == [
        "2026-01-05,America/New_York,2,ELM,2,2,2,2,1,1,2,0",
        "2026-01-05,America/New_York,1,OAK,5,5,5,5,1,1,5,0",
    ]


@pytest.fixture(scope="module")
def relisted(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A journal in which ELM is delisted, and another instrument takes its symbol under a lower id."""
    entries = scripted((1, DelistInstrument(2)), (1, replace(ELM, id=0)))
    return write(tmp_path_factory.mktemp("relisted") / "journal", entries)


def books_shown(folder: Path, *options: str) -> list[int]:
    result = CliRunner().invoke(book.command, [str(folder), "--once", "--json", *options], catch_exceptions=False)
    return [json.loads(line)["instrument"] for line in result.stdout.splitlines()]


def test_the_book_of_a_retired_id_is_shown_only_on_request(folder: Path, relisted: Path):
    assert books_shown(folder) == [3]
    assert "ELM" not in CliRunner().invoke(book.command, [str(folder)], catch_exceptions=False).stdout
    assert books_shown(folder, "--instrument", "ELM") == [2]
    assert books_shown(relisted, "--instrument", "ELM") == [0]


def test_a_playback_refuses_a_symbol_that_does_not_cover_its_range(folder: Path, relisted: Path):
    for path, symbols in ((folder, ["OAK"]), (folder, ["=OAK"]), (relisted, [])):
        journal = open_journal(path)
        with pytest.raises(ConfigError, match="play each part"):
            _playable(journal.source, journal.at().engine.settings().instrument_table(), symbols)
