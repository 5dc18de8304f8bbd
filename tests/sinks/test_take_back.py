"""Rollback after a restore (`--take-back`) in Redis and Parquet: its effect on readers, and its crash safety."""

from collections import Counter
from contextlib import suppress
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow.parquet as pq
import pytest
from redis import Redis

from seriatim.engine import InstrumentTable, instrument_of
from seriatim.engine.order_state import accepts, states_after
from seriatim.errors import ConfigError
from seriatim.recorder.event_log import Events
from seriatim.sinks import history, redis, redis_values
from seriatim.sinks.parquet import ParquetStore
from seriatim.sinks.store import START, Baseline, Checkpoint, LiveOrder, StoreBusy, StoreUnavailable
from tests.sinks.batches import over_days, split_batches
from tests.sinks.redis_server import RedisServer, open_store
from tests.sinks.store_readers import (
    ParquetReader,
    RedisReader,
    events_of,
    expected_contents,
    files_in,
    hashes_of,
    write_batch,
)

TRADES = "{seriatim}:trades"


def between(events: Events, first_seq: int, end_seq: int = 2**63) -> Events:
    return Events(events.rows[(events.rows["seq"] >= first_seq) & (events.rows["seq"] < end_seq)], events.listings)


def baseline_at(events: Events, seq: int) -> Baseline:
    """Compute the state before a command."""
    rows = between(events, 1, seq).rows
    states, positions = states_after(rows, []), Counter[tuple[int, int, int]]()
    accepted = accepts(rows)[["order_id", *LiveOrder._fields[1:]]].tolist()
    orders = [LiveOrder(states[order_id], *terms) for order_id, *terms in accepted if states[order_id].leaves]
    executions = history.executions(rows)
    columns = (executions[name].tolist() for name in ("session", "instrument", "side", "quantity"))
    for session, instrument, side, lots in zip(*columns, strict=True):
        positions[session, 0, instrument] += lots if side == "buy" else -lots
    return Baseline(Checkpoint(seq, 0, "a proof"), list(map(instrument_of, events.listings)), orders, dict(positions))


@pytest.mark.system
def test_a_consumer_group_that_follows_the_guide_ends_with_the_correct_trades(log: Path):
    """The store is rolled back three times: to seq 600, 300 and 800."""
    events, trades = between(events_of(log), 1, 1_000), list[tuple[int, dict[str, str]]]()
    with RedisServer() as server, open_store(f"{server.address}/1") as plain:
        client, truth = server.client(0), server.client(1)
        client.xgroup_create(TRADES, "readers", "$", mkstream=True)
        for seq in (1, 600, 300, 800):
            with open_store(server.address) as store:
                if seq > 1:
                    store.reset(baseline_at(events, seq))
                write_batch(store, between(events, seq))
            for entry_id, entry in client.xreadgroup("readers", "one", {TRADES: ">"})[0][1]:
                if entry.get("what") == "restored":
                    trades = [(at, trade) for at, trade in trades if at <= int(entry["last_seq"])]
                else:
                    trades.append((int(entry_id.partition("-")[0]) % 10**15, entry))
        write_batch(plain, events)
        assert trades == [(int(entry_id.partition("-")[0]), entry) for entry_id, entry in truth.xrange(TRADES)]
        assert RedisReader(server, 0).contents() == RedisReader(server, 1).contents()
        assert hashes_of(client) == hashes_of(truth)


def test_an_interrupted_redis_take_back_blocks_writes_until_it_is_repeated(log: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(redis, "CHUNK", 50)
    events, xdel = between(events_of(log), 1, 1_000), Redis.xdel
    baseline = baseline_at(events, 500)

    def crash_after(*arguments: Any) -> None:
        xdel(*arguments)
        raise KeyboardInterrupt

    with RedisServer() as server, open_store(f"{server.address}/1") as plain:
        with open_store(server.address) as store, monkeypatch.context() as patch:
            write_batch(store, events)
            with pytest.raises(ConfigError, match="without positions"):
                store.reset(baseline._replace(positions=None))
            patch.setattr(Redis, "xdel", crash_after)
            with pytest.raises(KeyboardInterrupt):
                store.reset(baseline)
        with open_store(server.address) as store:
            with pytest.raises(ConfigError, match="was interrupted"):
                write_batch(store, between(events_of(log), 1_000, 1_010))
            with pytest.raises(ConfigError, match="was interrupted"):
                store.reset(baseline_at(events, 501))
            store.reset(baseline)
        with open_store(server.address) as store:
            store.check()
            assert store.checkpoint == baseline.checkpoint
        write_batch(plain, between(events, 1, 500))
        assert RedisReader(server, 0).contents() == RedisReader(server, 1).contents()
        assert hashes_of(server.client(0)) == hashes_of(server.client(1))


def test_redis_resets_are_exclusive_and_an_overtaken_reset_fails(log: Path, monkeypatch: pytest.MonkeyPatch):
    """Two new sinks on truncated logs both load a baseline. The first stalls for longer than its lease."""
    events, live_order_fields = between(events_of(log), 1, 1_000), redis_values.live_order_fields
    with RedisServer() as server, open_store(server.address) as slow, open_store(server.address) as fast:
        client, expected = server.client(0), dict[str, Any]()

        def overtake(*arguments: Any) -> Any:
            monkeypatch.undo()
            with pytest.raises(StoreBusy, match="another sink is resetting"):
                fast.reset(baseline_at(events, 600))
            client.delete(redis.RESET_LEASE)
            fast.reset(baseline_at(events, 600))
            write_batch(fast, between(events, 600))
            expected.update(hashes_of(client))
            return live_order_fields(*arguments)

        monkeypatch.setattr(redis_values, "live_order_fields", overtake)
        with pytest.raises(StoreUnavailable):
            slow.reset(baseline_at(events, 500))
        assert hashes_of(client) == expected != {}


@pytest.mark.system
def test_a_parquet_take_back_survives_crashes_and_reuses_no_name(
    log: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    events = over_days(events_of(log), 3)
    baseline = baseline_at(events, 1_000)
    with ParquetStore(tmp_path, "a journal", merge_after_days=2) as store:
        for part in split_batches(events, 5):
            write_batch(store, part)
    before, steps_left = files_in(tmp_path), 0

    def crashing(operation: Any) -> Any:
        def step(*arguments: Any, **options: Any) -> Any:
            nonlocal steps_left
            if (steps_left := steps_left - 1) < 0:
                raise KeyboardInterrupt
            return operation(*arguments, **options)

        return step

    with monkeypatch.context() as patch:
        for name in ("replace", "unlink"):
            patch.setattr(Path, name, crashing(getattr(Path, name)))
        for steps_left in range(0, 1_000, 9):  # noqa: B007 - `step` counts it down
            with suppress(KeyboardInterrupt), ParquetStore(tmp_path, "a journal") as store:
                if store.checkpoint != baseline.checkpoint:
                    store.reset(baseline)
                break
    kept = history.trades(between(events, 1, 1_000).rows)["trade_id"]
    assert np.array_equal(np.sort(pq.read_table(tmp_path / "trades")["trade_id"]), kept)
    assert [path.name for path in (tmp_path / "orders").iterdir()] == ["day=2026-12-24"]
    with ParquetStore(tmp_path, "a journal") as store:
        write_batch(store, between(events, 1_000))
        assert ParquetReader(tmp_path).contents() == expected_contents(log)
        assert all(before.get(path, data) == data for path, data in files_in(tmp_path).items())
        store.reset(Baseline(START, [], [], {}))
    assert not files_in(tmp_path)


@pytest.fixture
def one_symbol(log: Path) -> Events:
    """Events of two instruments with the same symbol, which logic versions before 7 allowed."""
    events = over_days(events_of(log), 3)
    terms = events.listings[:2].copy()
    terms["symbol"] = terms["symbol"][0]
    return Events(events.rows[events.rows["instrument"] <= 2], terms)


@pytest.mark.system
def test_parquet_takes_back_instruments_that_share_a_symbol(one_symbol: Events, tmp_path: Path):
    with ParquetStore(tmp_path, "a journal", merge_after_days=2) as store:
        for part in split_batches(one_symbol, 7):
            write_batch(store, part)
        for seq in (3_000, 1_000):  # within a day of several files, and within a merged one
            store.reset(baseline_at(one_symbol, seq))
            kept = history.orders(between(one_symbol, 1, seq).rows)["seq"]
            assert np.array_equal(np.sort(pq.read_table(tmp_path / "orders")["seq"]), kept)


def test_redis_adds_the_positions_of_instruments_that_share_a_symbol(one_symbol: Events):
    instruments = InstrumentTable.from_listings(one_symbol.listings)
    assert redis_values.position_fields({(9, 0, 1): 5, (9, 0, 2): -7}, instruments) == {"9/OAK": "-2"}
