"""Stores apply amendments and delistings regardless of batch boundaries, and can roll them back."""

import json
from decimal import Decimal
from pathlib import Path

import pytest

from seriatim.engine import (
    AmendInstrument,
    BustTrade,
    DelistInstrument,
    Instrument,
    InstrumentTable,
    NewOrder,
    Side,
    instrument_of,
)
from seriatim.engine.terms import retirements
from seriatim.recorder.event_log import EventLog, Events
from seriatim.recorder.venue_state import venue_state
from seriatim.sinks import redis, redis_values
from seriatim.sinks.baseline import _baseline_of
from seriatim.sinks.cursor import event_batch
from seriatim.sinks.parquet import ParquetStore
from seriatim.sinks.postgres import PostgresStore
from seriatim.sinks.proof import Proof
from seriatim.sinks.store import Baseline, Checkpoint, Store
from tests.bus.bus_help import run_command
from tests.dataset.timed_journals import scripted, write
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.redis_server import RedisServer, open_store
from tests.sinks.store_readers import ParquetReader, events_of, write_batch

FIRST_RENAME_SEQ = 14
POSITIONS = """
    SELECT current_symbol, sum(lots * lot_size) FROM seriatim.positions JOIN seriatim.instruments ON id = instrument
    JOIN seriatim.current_instruments USING (instrument) WHERE session = 2 GROUP BY 1 ORDER BY 1
"""


@pytest.fixture(scope="module")
def log(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """OAK is renamed to ASH, and then ELM is renamed to OAK."""

    def trade(instrument: int, lots: int) -> list[tuple[int, NewOrder]]:
        sides = (2, Side.BUY), (4, Side.SELL)
        return [(session, NewOrder(1, instrument, side, lots, 100, account=10 * session)) for session, side in sides]

    entries = scripted(
        *(*trade(1, 1), *trade(1, 2), *trade(2, 5)),
        (1, AmendInstrument(1, Instrument(3, "ASH", Decimal("0.05"), Decimal(10)))),
        (1, AmendInstrument(2, Instrument(4, "OAK", Decimal(1), Decimal(1)))),
        *(*trade(3, 4), *trade(4, 7)),
        *((1, BustTrade(1)), (1, DelistInstrument(4))),
    )
    folder = tmp_path_factory.mktemp("amended")
    run_command(
        "recorder", write(folder / "journal", entries), folder / "log", "--once", "--aeron-dir", folder / "no-driver"
    )
    return folder / "log"


def export(store: Store, log: Path, size: int) -> None:
    events = events_of(log)
    for start in range(0, len(events), size):
        write_batch(store, event_batch(events.rows[start : start + size], events.listings))


def after_first_rename(log: Path) -> Baseline:
    with EventLog(log) as events:
        state = venue_state(events, FIRST_RENAME_SEQ)
    instruments = list(map(instrument_of, state.terms))
    return Baseline(Checkpoint(state.seq + 1, 0), instruments, [], state.positions, retirements(state.terms))


def test_terms_have_their_released_fields_and_only_listings_have_a_status(log: Path):
    events = events_of(log)
    assert {len(row) for row in events.terms.tolist()} == {7}
    assert retirements(events.where(events.rows["seq"] > 0).with_attribution(b"").listings) == {1: 3, 2: 4, 4: None}
    assert not retirements(Events(events.rows, events.terms.copy()).listings)


def test_redis_moves_positions_to_the_new_symbols(log: Path):
    with RedisServer() as server:
        for database, size in enumerate((1, 11, 100)):
            client = server.client(database)
            with open_store(f"{server.address}/{database}") as store:
                export(store, log, size)
                assert client.hgetall(redis.POSITIONS) == {
                    "2/ASH": "42",
                    "4/ASH": "-42",
                    "2/OAK": "7.5",
                    "4/OAK": "-7.5",
                }
                stored = client.hmget(redis.INSTRUMENTS, [1, 2, 3, 4])
                assert [json.loads(each).get("successor", "listed") for each in stored] == [3, 4, "listed", None]
                store.reset(after_first_rename(log))
                assert client.hgetall(redis.POSITIONS) == {"2/ASH": "3", "4/ASH": "-3", "2/ELM": "0.5", "4/ELM": "-0.5"}


def test_redis_keeps_a_delisted_position_apart_from_the_next_holder_of_its_symbol():
    old, new = (Instrument(number, "OAK", Decimal(1), Decimal(1)) for number in (7, 3))
    delisted, reused = InstrumentTable([old], {7: None}), InstrumentTable([old, new], {7: None})
    assert redis_values.position_fields({(2, 0, 7): 5, (2, 0, 3): 1}, reused) == {"2/OAK 7": "5", "2/OAK": "1"}
    assert redis_values.position_renames(InstrumentTable([old]), delisted) == {}
    assert redis_values.position_renames(delisted, reused) == {"OAK": "OAK 7"}


def test_postgres_keeps_old_prices_and_links_the_ids(log: Path, postgres: PostgresServer):
    with PostgresStore(postgres.database("amended"), "a journal") as store:
        export(store, log, 1)
        assert postgres.fetch_all(POSITIONS, "amended") == [("ASH", 42), ("OAK", Decimal("7.5"))]
        prices = "SELECT symbol, price FROM seriatim.executions WHERE session = 2 AND NOT busted ORDER BY trade_id"
        assert postgres.fetch_all(prices, "amended") == [("OAK", 1), ("ELM", 50), ("ASH", 5), ("OAK", 100)]
        volumes = "SELECT current_id, symbol, trades, quantity, value FROM seriatim.daily_volume ORDER BY 1"
        assert postgres.fetch_all(volumes, "amended") == [(3, "ASH", 2, 42, 202), (4, "OAK", 2, Decimal("7.5"), 725)]
        assert postgres.fetch_all(prices.replace("symbol, price", "current_id"), "amended") == [(3,), (4,)] * 2
        store.reset(after_first_rename(log))
        assert postgres.fetch_all(POSITIONS, "amended") == [("ASH", 3), ("ELM", Decimal("0.5"))]


def test_postgres_takes_a_trade_from_before_its_start_out_of_its_accounts(log: Path, postgres: PostgresServer):
    with EventLog(log) as opened:
        baseline, events = _baseline_of(venue_state(opened, FIRST_RENAME_SEQ), Proof()), events_of(log)
    positions = "SELECT account, lots FROM seriatim.positions WHERE instrument = 1 ORDER BY 1"
    with PostgresStore(postgres.database("late"), "a journal") as store:
        store.reset(baseline)
        write_batch(store, event_batch(events.rows[events.rows["seq"] > FIRST_RENAME_SEQ], events.listings))
        assert postgres.fetch_all(positions, "late") == [(20, 2), (40, -2)]
        store.reset(baseline)
        assert postgres.fetch_all(positions, "late") == [(20, 3), (40, -3)]


@pytest.mark.parametrize(("is_late", "volumes"), [(False, [42, 7.5]), (True, [39, 7])])
def test_parquet_rows_have_the_first_id_of_their_instrument(log: Path, tmp_path: Path, is_late: bool, volumes: list):
    events = events_of(log)
    is_early = events.rows["seq"] <= FIRST_RENAME_SEQ
    with ParquetStore(tmp_path, "a journal") as store:
        if is_late:
            store.reset(after_first_rename(log))
        else:
            write_batch(store, event_batch(events.rows[is_early], events.listings))
    with ParquetStore(tmp_path, "a journal") as store:
        write_batch(store, event_batch(events.rows[~is_early], events.listings))
    query = "SELECT first_id, sum(quantity) FROM trades GROUP BY 1 ORDER BY 1"
    assert ParquetReader(tmp_path).fetch_all(query) == list(enumerate(volumes, 1))
