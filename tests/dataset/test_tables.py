"""The tables' contents: against the reference engine, from any starting point, and at the limits of their types."""

import pickle
import re
import shutil
from decimal import Decimal
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc
import pytest

from seriatim import open_journal, schemas
from seriatim.dataset import tables
from seriatim.dataset.day_report import day_report
from seriatim.dataset.tables import TABLE_NAMES
from seriatim.engine import (
    BustTrade,
    CancelOrder,
    Instrument,
    NewOrder,
    ReduceOrder,
    ReplaceOrder,
    Side,
)
from seriatim.errors import ConfigError
from seriatim.journal.format.layout import scan
from seriatim.sequencer.replica import Replica
from seriatim.tools.commands.journal.snapshot import write_snapshot
from tests.dataset.table_checks import assert_matches_the_reference, assert_same, rows_of
from tests.dataset.written_venue import INSTRUMENTS, START_NS, WrittenVenue, as_fix, write_random_venue
from tests.golden.journals import NAMES, unpacked
from tests.recorder.recorder_help import remove_segments

LOG_TABLES = "commands", "order_events", "trades", "quotes"
SEEDS = range(4)
MANUAL = Path(__file__).parents[2] / "docs/reference/tables.md"


@pytest.fixture(scope="module")
def venues(tmp_path_factory: pytest.TempPathFactory) -> list[Path]:
    return [write_random_venue(tmp_path_factory.mktemp("random") / "journal", seed) for seed in SEEDS]


def test_a_random_venue_matches_the_reference_engine(venues: list[Path]):
    assert assert_matches_the_reference(venues[0]).order_events


@pytest.mark.system
def test_random_venues_match_the_reference_engine(venues: list[Path]):
    events = [row for venue in venues for row in assert_matches_the_reference(venue).order_events]
    listed = MANUAL.read_text().partition("| `kind` | Meaning |")[2].partition("\n\n")[0]
    assert {row["kind"] for row in events} == set(re.findall(r"`(\w+)`(?=,| \|)", listed))
    assert {"added", "removed", "auction"} <= {row.get("liquidity") for row in events}
    for prefix in ("désk-", "注文-"):
        kinds = {row["kind"] for row in events if row.get("client_order_id", "").startswith(prefix)}
        assert {"filled", "replaced", "cancelled", "busted", "replace_rejected"} <= kinds


@pytest.mark.system
@pytest.mark.parametrize("golden", NAMES)
def test_released_journals_match_the_reference_engine(golden: str, tmp_path: Path):
    assert assert_matches_the_reference(unpacked(golden, tmp_path)).trades


@pytest.mark.parametrize("table", TABLE_NAMES)
def test_the_manual_lists_the_columns_in_order_with_their_types(table: str, venues: list[Path]):
    section = MANUAL.read_text().partition(f"## `{table}`\n")[2].partition("|---|---|---|\n")[2].partition("\n\n")[0]
    cells = [line.split("|")[1:3] for line in section.splitlines()]
    listed = {column: kind.strip() for columns, kind in cells for column in re.findall(r"`(\w+)`", columns)}
    schema = getattr(open_journal(venues[0]), table).schema
    assert list(listed) == schema.names
    types = {"time": "timestamp[ns, tz=UTC]", "decimal": "decimal128(38, 9)", "u32": "uint32", "u64": "uint64"}
    types["amount"] = "decimal128(38, 18)"
    types |= {"text": "string", "name": "string", "bool": "bool", "count": "int64", "bytes": "binary"}
    assert [column for column, kind in listed.items() if kind and types[kind] != str(schema.field(column).type)] == []


def test_only_ids_and_positions_are_unsigned_so_that_counts_can_be_subtracted(tmp_path: Path):
    journal = open_journal(journal_with_one_trade(tmp_path, "1", "1", 1, 1))
    results = *(getattr(journal, table) for table in TABLE_NAMES), journal.order(1).queue, day_report(journal.source)
    unsigned = {field.name for each in results for field in each.schema if pa.types.is_unsigned_integer(field.type)}
    ids = "_id", "session", "account", "instrument", "successor", "group", "reply_to", "recipient"
    ids += "posting", "withdrawal"
    assert {column for column in unsigned if not column.endswith(ids)} == {"seq", "event", "epoch", "number"}


def test_commands_and_order_events_agree(venues: list[Path]):
    journal = open_journal(venues[0])
    commands = {row["seq"]: row for row in rows_of(journal.commands)}
    compared = set[str]()
    for event in (row for row in rows_of(journal.order_events) if row["event"] == 0):
        command, kind = commands[event["seq"]], event["kind"]
        if command["command"].endswith("_order"):
            columns = {column: column for column in ("order_id", "session", "user", "session_name")}
            if kind in ("accepted", "rejected"):
                terms = "client_order_id", "account", "symbol", "side", "ord_type", "price", "stop_price", "quantity"
                columns |= {column: column for column in terms}
            elif kind in ("cancelled", "reduced", "replaced"):
                own_id = "orig_client_order_id" if kind == "replaced" else "client_order_id"
                columns |= {"symbol": "symbol", "orig_client_order_id": own_id}
            assert [command.get(column) for column in columns] == [event.get(column) for column in columns.values()]
            compared.add(kind)
    assert compared >= {"accepted", "rejected", "cancelled", "reduced", "replaced", "cancel_rejected"}
    assert {"open_epoch", "open_session", "close_session", "tick", "bust_trade", "mass_cancel"} <= {
        row["command"] for row in commands.values()
    }


def test_every_command_of_the_schema_has_its_name(tmp_path: Path):
    templates = [id_ for id_ in schemas.TEMPLATES if 10 <= id_ < 20 or 60 <= id_ < 70 or 110 <= id_ <= 112]
    templates.remove(schemas.Origin.TEMPLATE_ID)
    with (venue := WrittenVenue(tmp_path / "journal")).epoch():
        venue.log_on(1)
        for template in [*templates, 999]:
            header = schemas.Tick().encode()
            venue.send_bytes(1, header[:2] + template.to_bytes(2, "little") + header[4:])
    names = [re.sub("(?<=.)([A-Z])", r"_\1", schemas.TEMPLATES[id_].__name__).lower() for id_ in templates]
    expected = ["open_epoch", "open_session", *(each.removesuffix("_extended") for each in names), "unknown"]
    assert open_journal(venue.folder).commands.to_arrow()["command"].to_pylist() == expected


def between(table: pa.Table, since: int, until: int) -> list[dict[str, Any]]:
    return rows_of(table.filter((pc.field("seq") >= since) & (pc.field("seq") <= until)))


@pytest.mark.system
@pytest.mark.parametrize("snapshots", ["none", "with a ledger", "without a ledger"])
def test_a_range_matches_the_same_slice_of_the_whole_table(snapshots: str, venues: list[Path], tmp_path: Path):
    folder = Path(shutil.copytree(venues[1], tmp_path / "journal"))
    whole = {table: getattr(open_journal(folder), table).to_arrow() for table in LOG_TABLES}
    for seq in range(300, len(whole["commands"]), 450):
        if snapshots != "none":
            path = Path(write_snapshot(folder, at_seq=seq)["snapshot"])
        if snapshots == "without a ledger":
            journal_id = open_journal(folder).source.journal_id
            with Replica.load(path.read_bytes(), journal_id) as replica:
                path.write_bytes(replica.save(journal_id))
        part = open_journal(folder, seq + 77, seq + 400)
        for table, rows in whole.items():
            assert_same(rows_of(getattr(part, table)), between(rows, seq + 77, seq + 400))


def test_a_journal_with_an_omitted_command_has_tables_too(venues: list[Path]):
    journal = open_journal(venues[2])
    altered = journal.without(rows_of(journal.trades)[3]["seq"])
    whole, since = altered.order_events.to_arrow(), journal.last_seq // 2
    assert [row["seq"] for row in rows_of(whole) if row.get("reason") == "skipped"] == [
        rows_of(journal.trades)[3]["seq"]
    ]
    assert_same(rows_of(altered.between(since).order_events), between(whole, since, journal.last_seq))


def test_a_bust_names_a_trade_from_before_the_range_and_its_expired_session(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    with (venue := WrittenVenue(tmp_path / "journal")).epoch():
        venue.log_on(1)
        venue.log_on(2, "carol", "http")
        venue.send(1, INSTRUMENTS[0])
        venue.send(2, NewOrder(1, 1, Side.SELL, 1, 5), b"oid=web")
        venue.send(1, NewOrder(1, 1, Side.BUY, 1, 5))
        venue.close(2)
        venue.end_block()
        venue.close(2, schemas.SessionEnd.EXPIRED)
    since = venue.seq + 1
    for command in NewOrder(2, 1, Side.BUY, 1, 5), BustTrade(1), CancelOrder(2):
        with venue.epoch():
            venue.log_on(1)
            venue.send(1, command)
    monkeypatch.setattr(tables, "BATCH_BYTES", 1)  # so that a row is returned before the scan meets the bust
    part = open_journal(venue.folder, since)
    rows = [tuple(row.values()) for row in rows_of(part.order_events.select("kind", "client_order_id"))]
    assert rows == [("accepted", "2"), ("busted", "1"), ("busted", "web"), ("cancelled", "2")]
    assert rows_of(part.trades.select("sell_user")) == [{"sell_user": "carol"}]


def test_a_truncated_journal_has_the_terms_and_ids_of_older_orders(tmp_path: Path):
    with (venue := WrittenVenue(tmp_path / "journal")).epoch():
        venue.log_on(1, "desk", "DESK")
        venue.send(1, INSTRUMENTS[0])
        venue.send(1, *as_fix(NewOrder(1, 1, Side.SELL, 10, 500, account=7), 1))
        venue.send(1, *as_fix(ReplaceOrder(2, 1, 501, 10), 2))
        venue.send(1, NewOrder(3, 1, Side.SELL, 1, 502), b"oid=web")
        venue.send(1, ReplaceOrder(33, 3, 502, 1))  # the HTTP client's id survives a new cl_ord_id
        venue.send(1, NewOrder(4, 1, Side.BUY, 1, 501), b"oid=ended")
    path = Path(write_snapshot(venue.folder)["snapshot"])
    with venue.epoch():
        venue.log_on(2)
        venue.send(2, NewOrder(5, 1, Side.BUY, 10, 502))
        venue.send(2, BustTrade(1))
    remove_segments(venue.folder, 1)
    assert len(scan(venue.folder).segments) == 1

    def sellers() -> list[tuple[Any, ...]]:
        columns = "quantity", "sell_client_order_id", "sell_user", "sell_session_name", "sell_account"
        return [
            tuple(row.values()) for row in open_journal(venue.folder).trades.select(*columns).to_arrow().to_pylist()
        ]

    assert sellers() == [
        (9, "désk-2", "desk", "DESK", 7),
        (1, "web", "desk", "DESK", 0),
        (-1, "désk-2", "desk", "DESK", 7),
    ]
    assert rows_of(open_journal(venue.folder).trades)[-1]["buy_client_order_id"] == "ended"
    journal_id = open_journal(venue.folder).source.journal_id
    with Replica.load(path.read_bytes(), journal_id) as replica:
        path.write_bytes(replica.save(journal_id))  # without the ledger
    assert [row[:2] for row in sellers()] == [(9, None), (1, None), (-1, None)]


def test_sessions_have_their_logons_and_outlast_their_expiry(tmp_path: Path):
    with (venue := WrittenVenue(tmp_path / "journal")).epoch():
        venue.log_on(1)
        venue.log_on(2, "alice", "bot")
        venue.send(1, INSTRUMENTS[0])
        venue.send(1, NewOrder(1, 1, Side.BUY, 1, 5))
        venue.send(2, NewOrder(1, 1, Side.SELL, 1, 5))
        venue.end_block()
        venue.close(2)
        venue.end_block()
        venue.close(2, schemas.SessionEnd.EXPIRED)
        venue.send(1, BustTrade(1))
    with venue.epoch():
        venue.end_block()
        venue.log_on(1)
    journal, times = open_journal(venue.folder), [START_NS + 1_000 * block for block in range(5)]
    assert [tuple(row.values()) for row in rows_of(journal.sessions)] == [
        (1, "operator", "logged_on", 2, 3, times[0], times[4], times[3]),
        (2, "alice", "bot", "expired", 1, 1, times[0], times[0], times[1]),
    ]
    assert [row["sell_user"] for row in rows_of(journal.trades)] == ["alice", "alice"]
    assert [tuple(row.values()) for row in rows_of(journal.between(9, 9).sessions)] == [
        (1, "operator", "logged_on", 0, 1)
    ]
    assert rows_of(journal.between(until=1).sessions) == rows_of(journal.between(until=3).instruments) == []


def journal_with_one_trade(folder: Path, tick: str, lot: str, ticks: int, lots: int) -> Path:
    with (venue := WrittenVenue(folder / "journal")).epoch():
        venue.log_on(1)
        venue.send(1, Instrument(2**20 - 1, "SIXTEEN-LETTERS!", Decimal(tick), Decimal(lot)))
        for side in Side.BUY, Side.SELL:
            venue.send(1, NewOrder(2**64 - side, 2**20 - 1, side, lots, ticks))
    return venue.folder


@pytest.mark.parametrize(
    ("tick", "lot", "ticks", "lots", "decimals"),
    [
        ("0.01", "1e-8", 6_700_000, 10**12, 9),
        ("1e-18", "1e-18", 999_999_999_999, 1, 18),
        ("1e-12", "0.5", 3_000, 2, 9),
        ("99e15", "9223372036854775807", 10**12, 10**10, 9),
        ("1e18", "1", 10**12, 1, 0),
    ],
)
def test_decimals_are_exact(tick: str, lot: str, ticks: int, lots: int, *, decimals: int, tmp_path: Path):
    (trade,) = rows_of(open_journal(journal_with_one_trade(tmp_path, tick, lot, ticks, lots), decimals=decimals).trades)
    for column, size, count in (("price", tick, ticks), ("quantity", lot, lots)):
        numerator, denominator = Decimal(size).as_integer_ratio()
        assert (
            trade[column].as_integer_ratio()[0] * denominator == count * numerator * trade[column].as_integer_ratio()[1]
        )
    assert (trade["symbol"], trade["buy_client_order_id"]) == ("SIXTEEN-LETTERS!", str(2**64 - 1))


@pytest.mark.parametrize(
    ("tick", "message"),
    [("1e-10", "SIXTEEN-LETTERS! .*9 decimal"), ("1e18", "more than 38 digits")],
)
def test_a_value_that_does_not_fit_fails_only_its_column(tick: str, message: str, tmp_path: Path):
    journal = open_journal(journal_with_one_trade(tmp_path, tick, "1", 10**12 - 1, 1), decimals=9)
    for table in LOG_TABLES:
        with pytest.raises(ConfigError, match=message):
            getattr(journal, table).to_arrow()
    assert rows_of(journal.trades.select("quantity")) == [{"quantity": 1}]


@pytest.mark.parametrize("trades", [2, 4])  # the sum of four wraps around in 128 bits, to 38 digits
def test_a_day_report_refuses_a_volume_that_does_not_fit(trades: int, tmp_path: Path):
    with (venue := WrittenVenue(tmp_path / "journal")).epoch():
        venue.log_on(1)
        venue.send(1, Instrument(1, "FINE", Decimal("1e-18"), Decimal(1)))
        venue.send(1, Instrument(2, "BULK", Decimal(1), Decimal("9e7")))
        for number, side in enumerate([Side.BUY, Side.SELL] * trades, 1):
            venue.send(1, NewOrder(number, 2, side, 10**12, 1))
    with pytest.raises(ConfigError, match="volume of BULK has more than 38 digits"):
        day_report(open_journal(venue.folder).source)


def test_a_rejected_order_cannot_make_a_table_unreadable(tmp_path: Path):
    with (venue := WrittenVenue(tmp_path / "journal")).epoch():
        venue.log_on(1)
        venue.send(1, NewOrder(1, 1, Side.BUY, 1, 1))
        venue.send(1, Instrument(1, "BIG", Decimal("1e15"), Decimal(1)))
        venue.send(1, NewOrder(2, 1, Side.BUY, 3, 2**63 - 1))
        venue.send(1, ReduceOrder(2, -(2**63) + 1), b"11=\xff\xfe")
        venue.send(1, CancelOrder(2), b"oid=\xff")
    journal = open_journal(venue.folder)
    assert rows_of(journal.order_events.select("symbol", "price", "quantity", "reason")) == [
        {"reason": "unknown_instrument"},
        {"symbol": "BIG", "quantity": 3, "reason": "invalid_price"},
        *[{"reason": "unknown_order"}] * 2,
    ]
    assert len(rows_of(journal.commands)) == 7


def test_a_command_with_more_trades_than_the_engine_keeps_has_all_accounts(tmp_path: Path):
    with (venue := WrittenVenue(tmp_path / "journal")).epoch():
        venue.log_on(1)
        venue.send(1, INSTRUMENTS[0])
        for account in range(1, 67):
            venue.send(1, NewOrder(account, 1, Side.SELL, 1_000, 5, account=account, display_quantity=1))
        venue.send(1, NewOrder(99, 1, Side.BUY, 66_000, 5))
    journal = open_journal(venue.folder)
    trades = journal.trades.select("sell_order_id", "sell_account").to_arrow()
    assert len(trades) == 66_000
    assert trades["sell_account"].to_pylist() == trades["sell_order_id"].to_pylist()


def test_a_table_can_be_sent_to_another_process(venues: list[Path]):
    prices = open_journal(venues[0]).trades.select("price")
    assert pickle.loads(pickle.dumps(prices)).to_arrow() == prices.to_arrow()


def test_select_and_decimals_are_checked(venues: list[Path]):
    trades = open_journal(venues[0]).trades
    assert trades.select("price", "seq").to_arrow() == trades.to_arrow().select(["price", "seq"])
    for columns, message in (
        ((), "at least one"),
        (("seq", "seq"), "only once"),
        (("px",), "no column 'px'; it has seq"),
    ):
        with pytest.raises(ConfigError, match=message):
            trades.select(*columns)
    with pytest.raises(ConfigError, match="from 0 to 18"):
        open_journal(venues[0], decimals=19)
