"""Sinks on a funded venue, with the engine and the journal's tables as oracles."""

import random
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from decimal import Decimal
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any

import duckdb
import psycopg
import pytest

from seriatim import open_journal
from seriatim.config import IPC, RecorderConfig
from seriatim.engine import BustTrade, Deposit, Funds, NewOrder, SetPhase, Side, TradingPhase
from seriatim.errors import ConfigError
from seriatim.journal.format.layout import segment_path
from seriatim.recorder.event_log import EventLog, Events
from seriatim.recorder.event_log.layout import segments
from seriatim.sinks.cluster_source import ClusterRecorders
from seriatim.sinks.postgres import PostgresStore
from seriatim.sinks.postgres_connection import connect, transaction, translated_errors
from seriatim.sinks.runner import run_sink
from seriatim.sinks.source import LocalSource, journal_id_of
from seriatim.sinks.store import Checkpoint, StoreUnavailable
from seriatim.tools.commands.journal.snapshot import write_snapshot
from tests.dataset.written_venue import OPERATOR
from tests.recorder.recorder_help import remove_segments
from tests.recorder.tail_venue import LosingRecorder
from tests.sinks.funded_venue import LABEL, UNBALANCED, FundedVenue, assert_has_funds, query
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.redis_server import RedisServer
from tests.sinks.sink_thread import sink_thread
from tests.sinks.store_readers import ParquetReader, PostgresReader, RedisReader, write
from tests.venue import RecorderThread
from tests.waiting import wait_for

KEY = b"the operator's key"
DATABASES = count()
TENANTS = "SELECT DISTINCT tenant FROM balances WHERE tenant IS NOT NULL"
HISTORY = (
    "SELECT seq, posting, kind, owner, account, asset, amount, balance, trade_id, instrument, source, number "
    "FROM postings ORDER BY 1, 2",
    "SELECT seq, kind, source, number, withdrawal, owner, account, translate(to_owner, '\t\n', '??'), to_account, "
    "translate(asset, '\t\n', '??'), amount, reject_reason, session FROM transfers ORDER BY 1",
    "SELECT trade_id, buy_fee, sell_fee FROM trades WHERE quantity > 0 ORDER BY 1",
)


@pytest.fixture
def store(postgres: PostgresServer) -> PostgresReader:
    return PostgresReader(postgres, f"funds_{next(DATABASES)}", "ENCODING 'UTF8' LOCALE 'C' TEMPLATE template0")


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> FundedVenue:
    return FundedVenue(tmp_path_factory.mktemp("funded")).fund().trade(500).trade(500)


def from_journal(venue: FundedVenue, text: str) -> list[tuple[Any, ...]]:
    journal = open_journal(venue.folder)
    with duckdb.connect() as connection:
        for name in ("postings", "transfers", "trades"):
            connection.register(name, getattr(journal, name))
        return connection.sql(text).fetchall()


def assert_has_history(store: PostgresReader, venue: FundedVenue) -> None:
    assert_has_funds(store, venue.funds())
    assert dict(query(store, "SELECT source, count(*) FROM transfers GROUP BY 1")) == venue.transfers
    for text in HISTORY:
        assert query(store, text) == from_journal(venue, text)


@contextmanager
def remote_sink(venue: FundedVenue, store: PostgresReader, aeron_dir: str) -> Iterator[Callable[[], None]]:
    log, open_store = venue.record(), partial(PostgresStore, store.address)
    recorders = ClusterRecorders(journal=journal_id_of(log), channels=(IPC,), aeron_dir=aeron_dir, key=KEY)
    with RecorderThread(RecorderConfig(journal=venue.folder, log=log, aeron_dir=aeron_dir, key=KEY)):
        yield lambda: run_sink(recorders, "test", open_store, lambda: False, aeron_dir=aeron_dir, once=True)


def write_as_older_sink(log: Path, store: PostgresReader, is_done: Callable[[Checkpoint], bool]) -> None:
    """Leave the database as the migration leaves that of a sink without funds."""
    with closing(LocalSource(log, "test")) as source, PostgresStore(store.address, source.journal) as opened:
        cursor = source.cursor(opened.checkpoint)
        while not is_done(opened.checkpoint) and (batch := cursor.read(20)):
            opened.write(batch[0].with_attribution(b""), batch[1])
    query(store, "UPDATE place SET funds_at = NULL RETURNING seq")


def test_postgres_has_the_engines_funds_and_the_journals_postings(venue: FundedVenue, store: PostgresReader):
    write(venue.record(), store)
    assert_has_history(store, venue)
    assert len(query(store, "SELECT DISTINCT kind FROM postings")) == 7
    assert len(query(store, "SELECT DISTINCT kind, reject_reason IS NULL FROM transfers")) == 10
    assert query(store, TENANTS) == [(LABEL,)]
    charged = "SELECT fee_asset, sum(fee) FROM executions WHERE NOT busted AND fee_asset IS NOT NULL"
    received = "SELECT asset, sum(amount) FROM postings WHERE owner = 'venue fees' AND trade_id IS NOT NULL"
    assert dict(query(store, f"{charged} GROUP BY 1")) == dict(query(store, f"{received} GROUP BY 1"))


@pytest.mark.system
def test_a_label_is_escaped_in_another_server_encoding(venue: FundedVenue, postgres: PostgresServer):
    write(venue.record(), store := PostgresReader(postgres, "euc", "ENCODING 'EUC_KR' LOCALE 'C' TEMPLATE template0"))
    assert query(store, TENANTS) == [("\\u6ce8\\u6587 'a\\N",)]


@pytest.mark.system
def test_a_transaction_on_a_closed_connection_does_not_count_as_committed(store: PostgresReader):
    with pytest.raises(StoreUnavailable), translated_errors(), transaction(connection := connect(store.address)):
        connection.close()


@pytest.mark.system
@pytest.mark.parametrize("seed", [1, 2])
def test_two_failing_sinks_keep_the_postings_balanced_after_every_batch(
    tmp_path: Path, store: PostgresReader, seed: int
):
    venue, rng = FundedVenue(tmp_path, seed).fund().trade(400), random.Random(seed)

    class FailingStore(PostgresStore):
        events_max = 23

        def _advance_checkpoint(self, checkpoint: Checkpoint) -> None:
            assert not self._connection.execute(UNBALANCED).rowcount
            super()._advance_checkpoint(checkpoint)
            if rng.random() < 0.05:
                self._connection.close()

        def write(self, events: Events, checkpoint: Checkpoint) -> None:
            super().write(events, checkpoint)
            if rng.random() < 0.05:
                raise StoreUnavailable("the commit's response was lost")

    log, open_store = venue.record(), partial(FailingStore, store.address)
    with sink_thread(log, open_store) as first, sink_thread(venue.record("other"), open_store) as second:
        wait_for(lambda: venue.seq in (first.metric("seq"), second.metric("seq")))
    assert_has_history(store, venue)


@pytest.mark.system
def test_uncommitted_funds_continue_in_a_log_that_is_rebuilt_from_a_snapshot(tmp_path: Path, store: PostgresReader):
    log = (venue := FundedVenue(tmp_path).fund()).record()
    write_snapshot(venue.folder)
    with closing(LosingRecorder(RecorderConfig(journal=venue.folder, log=log, aeron_dir=str(log / "none")))) as losing:
        losing.start()
        venue.trade(200)
        wait_for(lambda: (losing.do_work(), losing.state.seq == venue.seq)[1])
        write(log, store)
    with EventLog(log) as stored:
        assert stored.next_seq < venue.seq
    assert_has_history(store, venue)
    write(venue.trade(200).record(), store)
    assert_has_history(store, venue)


@pytest.mark.parametrize(
    "trades", [pytest.param(5_000, marks=pytest.mark.system), pytest.param(100_000, marks=pytest.mark.soak)]
)
def test_a_remote_sink_splits_a_large_auction(
    tmp_path: Path, store: PostgresReader, aeron_dir: str, monkeypatch: pytest.MonkeyPatch, trades: int
):
    monkeypatch.setattr(PostgresStore, "events_max", trades // 7)
    with (venue := FundedVenue(tmp_path).fund()).day():
        venue.send(OPERATOR, SetPhase(TradingPhase.PRE_OPEN))
        venue.send(2, NewOrder(venue.seq, 1, Side.BUY, trades, 100))
        for number in range(trades):
            venue.send(OPERATOR, NewOrder(venue.seq, 1, Side.SELL, 1, 100))
            if number % 100 == 0:
                venue.end_block()
        venue.send(OPERATOR, SetPhase(TradingPhase.CONTINUOUS))
    auction = f"SELECT count(*), count(DISTINCT xmin::text) >= 7 FROM postings WHERE seq = {venue.seq}"
    with remote_sink(venue.trade(100), store, aeron_dir) as run:
        run()
    assert query(store, auction) == [(8 * trades, True)]
    assert_has_funds(store, venue.funds())


@pytest.mark.system
@pytest.mark.parametrize("truncated", ["journal", "log"])
def test_a_new_store_on_a_truncated_log_begins_with_opening_postings(
    tmp_path: Path, store: PostgresReader, truncated: str
):
    venue = FundedVenue(tmp_path).fund().trade(200)
    while truncated == "log" and len(segments(venue.trade(500).record())) < 2:
        assert venue.seq < 20_000
    write_snapshot(venue.folder)
    funds = venue.trade(200).funds()
    if truncated == "journal":
        remove_segments(venue.folder, 1)
    log = venue.record()
    if truncated == "log":
        segment_path(log, 1).unlink()
    write(log, store)
    assert_has_funds(store, funds)
    assert query(store, "SELECT count(DISTINCT seq) FROM postings WHERE kind = 'opening'") == [(1,)]
    assert query(store, TENANTS) == [(LABEL,)]


def test_a_restore_names_the_lost_transfers_and_a_rollback_undoes_them(tmp_path: Path, store: PostgresReader):
    unfunded = (lost := FundedVenue(tmp_path)).branch(tmp_path / "unfunded")
    restored = lost.fund().trade(100).branch(tmp_path / "restored")
    write(lost.trade(200).record(), store)
    numbers = f"bank {restored.transfers['bank'] + 1} to {lost.transfers['bank']}"
    with restored.day(), unfunded.epoch(skip_to=1 << 21):
        pass
    with pytest.raises(ConfigError, match=numbers):
        write(restored.record(), store)
    assert_has_funds(store, lost.funds())
    write(restored.record(), store, "--rollback")
    assert_has_history(store, restored)
    write(restored.trade(100).record(), store)
    assert_has_history(store, restored)
    write(unfunded.record(), store, "--rollback")
    assert_has_funds(store, Funds())
    assert query(store, "SELECT * FROM transfers") == []


@pytest.mark.system
def test_funds_that_an_older_sink_skipped_are_loaded_locally_and_stop_a_remote_sink(
    tmp_path: Path, store: PostgresReader, aeron_dir: str
):
    restored = (venue := FundedVenue(tmp_path).fund()).branch(tmp_path / "restored")
    write_as_older_sink(venue.trade(400).record(), store, lambda at: at.event > 10)  # within the auction
    assert query(store, "SELECT index > 10 FROM place") == [(True,)]
    with remote_sink(venue, store, aeron_dir) as run, pytest.raises(ConfigError, match="older sink"):
        run()
    assert_has_funds(store, Funds())
    write(venue.record(), store)
    assert_has_funds(store, venue.funds())
    write(restored.trade(600).record(), store, "--rollback")  # to before the opening postings
    assert_has_funds(store, restored.funds())


@pytest.mark.system
def test_a_remote_sink_continues_an_older_sink_from_before_the_funds_and_then_stops_it(
    tmp_path: Path, store: PostgresReader, aeron_dir: str
):
    write_as_older_sink((venue := FundedVenue(tmp_path)).record(), store, lambda _: False)
    with remote_sink(venue.fund().trade(200), store, aeron_dir) as run:
        run()
    assert_has_history(store, venue)
    with pytest.raises(psycopg.errors.CheckViolation):
        query(store, "UPDATE place SET index = index + 1")


@pytest.mark.system
def test_redis_and_parquet_have_the_fee_of_each_execution(venue: FundedVenue, tmp_path: Path):
    sides = (f"SELECT seq, trade_id, '{side}', quantity, {side}_fee FROM trades" for side in ("buy", "sell"))
    expected = sorted(from_journal(venue, " UNION ALL ".join(sides)))
    write(venue.record(), parquet := ParquetReader(tmp_path))
    assert sorted(parquet.fetch_all("SELECT seq, trade_id, side, quantity, fee FROM executions")) == expected
    with RedisServer() as server:
        write(venue.record(), redis := RedisReader(server, 0))
        rows = []
        for key, entry in redis.redis.xrange("{seriatim}:executions"):
            amounts = (Decimal(entry[name]) if name in entry else None for name in ("quantity", "fee"))
            rows.append((int(key.partition("-")[0]), int(entry["trade_id"]), entry["side"], *amounts))
    assert sorted(rows) == expected


def test_a_bust_releases_the_hold_of_the_order_that_it_cancels(store: PostgresReader, tmp_path: Path):
    venue = FundedVenue(tmp_path).fund()
    with venue.day():
        venue.transfer(Deposit, "", "DAI", 1, 9)
        venue.send(2, NewOrder(1, 1, Side.SELL, 1, 100))
        venue.send(OPERATOR, NewOrder(2, 1, Side.BUY, 1, 100, account=9))
        venue.send(OPERATOR, NewOrder(3, 1, Side.SELL, 1, 200, account=9))
        venue.send(OPERATOR, BustTrade(2))
    write(venue.record(), store)
    assert_has_history(store, venue)
    assert query(store, "SELECT total, held FROM balances WHERE account = 9 ORDER BY asset") == [(0, 0), (1, 0)]
