"""No value that the venue accepts stops a sink, and each is stored exactly."""

import json
from decimal import Decimal
from itertools import count, product
from pathlib import Path
from typing import Any

import pyarrow.parquet as pq
import pytest

from seriatim import engine, open_journal
from seriatim.dataset.sql import run_query
from seriatim.dataset.tables import TABLE_NAMES
from seriatim.engine import Asset, Deposit, FundedInstrument, Instrument, NewOrder, OrdType, Side, TimeInForce
from seriatim.engine.amounts import EXACT
from seriatim.errors import QueryFailed, SeriatimError
from tests.bus.bus_help import run_command
from tests.dataset.written_venue import OPERATOR
from tests.sinks.funded_venue import FundedVenue, assert_has_funds, query
from tests.sinks.golden_stores import unpack
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.redis_server import RedisServer
from tests.sinks.store_readers import ParquetReader, PostgresReader, RedisReader, write

MOST = 10**12
"""Of ticks, and of lots."""
FINE, HUGE = ("1e-18", "9.223372036854775807"), "9223372036854775807e18"
DAY_NS = 86_400 * 10**9


class ExtremeVenue(FundedVenue):
    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.trades = [(Decimal(37), Decimal("0.001"))]
        """Price and quantity of each trade."""

    def cross(self, tick: str, lot: str, *counts: int, assets: tuple[str, ...] = ()) -> None:
        """List an instrument, and trade each count of lots at that count of ticks."""
        terms = Instrument(2**20 - self.seq, f"{self.seq}".rjust(16, "%"), Decimal(tick), Decimal(lot))
        self.send(OPERATOR, FundedInstrument(terms, *assets, "-0.1", "0.1") if assets else terms)
        for size, side in product(counts, Side):
            order = NewOrder(2**64 - self.seq, terms.id, side, size, size, account=2**32 - 1)
            self.send(OPERATOR, order, b"11=\xff\0\n\\\x01")
        self.trades += [(EXACT.multiply(terms.tick_size, it), EXACT.multiply(terms.lot_size, it)) for it in counts]
        stop = terms.id, Side.BUY, max(counts), None, OrdType.STOP, TimeInForce.GOOD_TILL_DATE
        self.send(OPERATOR, NewOrder(self.seq, *stop, stop_price=max(counts), expire_time_ns=2**63 - 1))

    def go_to_extremes(self, *sizes: str) -> None:
        self.time_ns = 2**63 - 2 * DAY_NS
        with self.day():
            for tick, lot in product(sizes, repeat=2):
                self.cross(tick, lot, MOST, MOST - 1, 1)
            for name, decimals, supply in (("WEI", 18, 10**14), ("WHOLE", 0, 10**18)):
                self.send(OPERATOR, Asset(name, decimals))
                for amount in (supply, "1e127", "1e-128", -(2**127)):
                    self.transfer(Deposit, "", name, amount, 2**32 - 1)
            self.transfer(engine.SettleWithdrawal, 2**64 - 1, True)
            self.cross("9e17", "1", 1, assets=("WEI", "WHOLE"))
            self.cross("1e-18", "1", MOST - 1, assets=("WHOLE", "WEI"))


def parquet_trades(store: ParquetReader) -> list[tuple[Decimal, ...]]:
    """Return price and quantity of each trade, and check that all files have one schema."""
    assert len({str(pq.read_schema(path)) for path in store.folder.glob("trades/**/*.parquet")}) == 1
    rows: list[Any] = store.fetch_all("SELECT seq, price, quantity FROM trades")
    if (overflow := store.folder / "overflow/trades").exists():
        texts = store.fetch_all(f"SELECT seq, price, quantity FROM '{overflow}/**/*.parquet'")
        assert sorted(row[0] for row in texts) == sorted(row[0] for row in rows if None in row)
        rows = [row for row in rows if None not in row] + texts
    return [(Decimal(price), Decimal(quantity)) for _, price, quantity in sorted(rows) if Decimal(quantity) > 0]


@pytest.mark.system
def test_every_store_has_the_extremes_exactly(tmp_path: Path, postgres: PostgresServer):
    (venue := ExtremeVenue(tmp_path)).go_to_extremes(*FINE, HUGE)
    with RedisServer() as server:
        parquet, redis = ParquetReader(tmp_path / "tables"), RedisReader(server, 0)
        stores = parquet, redis, (database := PostgresReader(postgres, "extremes"))
        for store in stores:
            write(venue.record(), store)
        venue.time_ns += DAY_NS
        with venue.day():
            for trade_id in range(1, len(venue.trades) + 1):
                venue.send(OPERATOR, engine.BustTrade(trade_id))
            venue.send(OPERATOR, engine.MassCancel())
        for store in stores:
            write(venue.record(), store)
        entries = [(Decimal(each["price"]), Decimal(each["quantity"])) for each in redis._stream("trades")]
    assert entries == venue.trades + [(price, quantity.copy_negate()) for price, quantity in venue.trades]
    assert (
        query(database, "SELECT price, quantity FROM executions WHERE side = 'buy' ORDER BY trade_id") == venue.trades
    )
    assert_has_funds(database, venue.funds())
    write(venue.record(), parquet, "--merge-after", "1")
    assert parquet_trades(parquet) == venue.trades
    assert parquet.fetch_all("SELECT DISTINCT count(*) FROM trades GROUP BY trade_id, day") == [(2,)]
    assert parquet.fetch_all("SELECT max(fee) FROM executions") == [(9 * 10**16,)]


def test_the_journals_tables_have_the_decimals_of_the_finest_instrument(tmp_path: Path):
    (venue := ExtremeVenue(tmp_path)).go_to_extremes(*FINE)
    tables = {name: getattr(open_journal(venue.folder), name).to_arrow() for name in TABLE_NAMES}
    assert [tuple(row.values()) for row in tables["trades"].select(["price", "quantity"]).to_pylist()] == venue.trades
    assert "0.000000000000000001" in run_command("journal", "sql", venue.folder, "SELECT min(price) FROM trades")


@pytest.mark.parametrize(
    ("first_tick", "options", "decimals"), [("1", (), 10), ("1", ("--decimals", "9"), 9), ("1e16", (), 9)]
)
def test_a_directory_gains_decimals_unless_they_are_fixed_or_its_values_too_large(
    tmp_path: Path, first_tick: str, options: tuple[str, ...], decimals: int
):
    venue, store, files = ExtremeVenue(tmp_path), ParquetReader(tmp_path / "tables"), set[Path]()
    for tick, ticks in ((first_tick, MOST), ("1e-10", 123_456)):
        files = set(store.folder.rglob("*.parquet"))
        with venue.day():
            venue.cross(tick, "1", ticks)
        write(venue.record(), store, *options)
    assert parquet_trades(store) == venue.trades
    assert store.fetch_all("SELECT DISTINCT typeof(price) FROM orders") == [(f"DECIMAL(38,{decimals})",)]
    assert (store.folder / "overflow").exists() == (decimals == 9)
    assert files < set(store.folder.rglob("*.parquet"))


@pytest.mark.parametrize(("ticks", "places"), [(10**7, 9), (1, 16)])
def test_only_a_column_whose_values_need_it_gains_decimals(tmp_path: Path, ticks: int, places: int):
    with (venue := ExtremeVenue(tmp_path)).day():
        venue.send(OPERATOR, Instrument(21, "UNUSED", Decimal("1e-18"), Decimal(1)))
        venue.cross("1", "1", 2000)
        venue.cross("1e-16", "1", ticks)
    trades = open_journal(venue.folder).trades.to_arrow()
    assert [trades[name].type.scale for name in ("price", "quantity")] == [places, 9]
    assert "4000000" in run_command("journal", "sql", venue.folder, "SELECT sum(price * quantity) FROM trades", "--csv")


def test_an_overflow_in_a_query_suggests_a_cast(tmp_path: Path):
    with (venue := ExtremeVenue(tmp_path)).day():
        venue.cross("1", "1", MOST)
    source, sql = open_journal(venue.folder).source, "SELECT sum(price * quantity) FROM trades"
    with pytest.raises(QueryFailed, match="price::DOUBLE"), run_query(source, sql) as rows:
        list(rows or ())


@pytest.mark.parametrize(("given", "decimals"), [("first", "8"), ("later", "9"), ("to 0.4.0", "9")])
def test_given_decimals_outlast_a_run_without_them(tmp_path: Path, given: str, decimals: str):
    venue, store = ExtremeVenue(tmp_path), ParquetReader(tmp_path / "tables")
    if given == "later":
        write(venue.record(), store)
    write(venue.record(), store, "--decimals", decimals)
    if given == "to 0.4.0":
        fields = json.loads((manifest := store.folder / "place.json").read_text())
        manifest.write_text(json.dumps({name: value for name, value in fields.items() if name != "may_widen"}))
    with venue.day():
        venue.cross("1e-16", "1", 1)
    write(venue.record(), store)
    write(venue.record(), store, "--decimals", decimals)
    assert parquet_trades(store) == venue.trades


def test_a_rollback_removes_overflow_rows(tmp_path: Path):
    venue, store = ExtremeVenue(tmp_path), ParquetReader(tmp_path / "tables")
    for each, options in ((venue.branch(tmp_path / "lost"), ()), (venue, ("--rollback",))):
        with each.day():
            each.cross(HUGE, "1", 1 + len(options))
        write(each.record(), store, *options)
    assert parquet_trades(store) == venue.trades


@pytest.mark.system
def test_gaining_decimals_survives_a_crash_at_any_rename(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    venue, rename = ExtremeVenue(tmp_path), Path.replace
    early = venue.record("early")
    with venue.day():
        venue.cross("1e-10", "1", 1)

    def crashing(path: Path, target: Path) -> Path:
        if store.folder in path.parents and next(renames) == crash_at:
            raise SeriatimError("crash")
        return rename(path, target)

    for crash_at in range(7):
        write(early, store := ParquetReader(tmp_path / f"tables-{crash_at}"))
        log, renames = venue.record(), count()
        with monkeypatch.context() as patch:
            patch.setattr(Path, "replace", crashing)
            with pytest.raises(SeriatimError, match="crash"):
                write(log, store)
        write(log, store)
        assert parquet_trades(store) == venue.trades


def test_a_stored_directory_with_overflow_rows_continues(tmp_path: Path):
    """`golden/overflow` has a log with three days, and a Parquet directory for the first two."""
    store = ParquetReader(unpack("overflow", tmp_path) / "tables")
    write(tmp_path / "log", store)
    assert [price for price, _ in parquet_trades(store)] == [37, Decimal(HUGE), Decimal("1e-10"), Decimal(HUGE)]
