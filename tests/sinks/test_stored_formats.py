"""The current sinks can continue stores that earlier releases wrote.

Each `golden/format-*` archive has the events before seq 400 of the golden journal `owned`: a Parquet directory, and the
commands that recreate a Redis database. `golden/names` has an event log with attribution for both days in
`test_parquet_names.py`, and a Parquet directory for the first. `golden/retirements` has an event log with an amendment
and a delisting, and the Redis hashes and PostgreSQL dump exported from that log. `golden/first-ids` has the log of
`test_life_cycle.py`, and a Parquet directory up to its first rename. `golden/funds` has the truncated log of a
`FundedVenue`, the engine's funds at its end, and a Parquet directory without its last day.
"""

import json
from pathlib import Path

import pyarrow.parquet as pq
import pytest

from seriatim.engine.funds import read_funds
from seriatim.errors import ConfigError
from tests.golden.journals import KEY, unpacked
from tests.recorder.recorder_help import record_once
from tests.sinks.funded_venue import assert_has_funds
from tests.sinks.golden_stores import unpack
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.redis_server import RedisServer
from tests.sinks.store_readers import ParquetReader, PostgresReader, RedisReader, hashes_of, write

TABLES = "orders", "executions", "trades"


@pytest.fixture(scope="module")
def golden_log(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("golden")
    (folder / "key").write_bytes(KEY)
    record_once(unpacked("owned", folder), folder / "log", "--key-file", folder / "key")
    return folder / "log"


@pytest.fixture(params=[1, 2])
def stored(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    """The unpacked stores of each format."""
    return unpack(f"format-{request.param}", tmp_path)


@pytest.mark.system
def test_a_parquet_directory_continues_and_can_be_merged(golden_log: Path, stored: Path):
    old, new = ParquetReader(stored / "tables"), ParquetReader(stored / "new")
    manifest = old.folder / "place.json"
    # The earlier sink has crashed before it moved the first file of its last batch.
    fields = json.loads(manifest.read_text())
    staged = old.folder / "staged" / str(fields.get("commit", "399-1"))
    staged.mkdir(parents=True)
    (old.folder / fields["moves"][0]).rename(staged / "0")
    for reader in (old, new):
        write(golden_log, reader)
    (old.folder / "trades/day=2999-01-01").mkdir()  # a later day makes the earlier days due for merging
    for options in ((), ("--merge-after", "1")):
        write(golden_log, old, *options)
        for table in TABLES:
            query = f"SELECT * REPLACE (epoch_ns(time) AS time) FROM {table} ORDER BY seq, event"
            columns = old.fetch_all(f"DESCRIBE {table}")
            assert new.fetch_all(f"DESCRIBE {table}")[: len(columns) - 2] == columns[:-2]  # skips 2 partition columns
            kept = ", ".join(f'"{name}"' for name, *_ in columns)
            assert old.fetch_all(query) == new.fetch_all(f"SELECT {kept} FROM ({query})")
    assert len(list(old.folder.glob("*/*/*/*.parquet"))) == len(list(new.folder.glob("*/day=*/instrument=*")))
    assert pq.read_table(old.folder / "instruments") == pq.read_table(new.folder / "instruments")
    manifest.write_text(manifest.read_text().replace('"format": 2', '"format": 3'))
    with pytest.raises(ConfigError, match="later release"):
        write(golden_log, old)


def test_an_event_log_with_attribution_continues_a_parquet_directory_with_names(tmp_path: Path):
    store = ParquetReader(unpack("names", tmp_path) / "tables")
    write(tmp_path / "log", store)
    write(tmp_path / "log", new := ParquetReader(tmp_path / "new"))
    ids = "désk-1", "désk-2", "web", "4", "web"
    for each in (store, new):
        orders = each.fetch_all("SELECT user, session_name, client_order_id FROM orders ORDER BY seq")
        assert orders == [("desk", "DESK", client_order_id) for client_order_id in ids]
        assert each.fetch_all("SELECT buy_client_order_id, sell_client_order_id FROM trades") == [("4", "désk-2")]
    assert len({str(pq.read_schema(path)) for path in store.folder.glob("orders/**/*.parquet")}) == 1


@pytest.mark.system
def test_a_redis_database_continues(golden_log: Path, stored: Path):
    with RedisServer() as server:
        old, new = RedisReader(server, 0), RedisReader(server, 1)
        for command in json.loads((stored / "redis.json").read_text()):
            old.redis.execute_command(*command)
        for reader in (old, new):
            write(golden_log, reader)
        for table in TABLES:
            assert old.redis.xrange(f"{{seriatim}}:{table}") == new.redis.xrange(f"{{seriatim}}:{table}")
        assert hashes_of(old.redis) == hashes_of(new.redis)
        old.redis.hset("{seriatim}:place", "format", "3")
        with pytest.raises(ConfigError, match="later release"):
            write(golden_log, old)


@pytest.mark.system
def test_stores_with_retired_instruments_open_and_equal_new_ones(tmp_path: Path):
    log = unpack("retirements", tmp_path) / "log"
    with RedisServer() as redis, PostgresServer() as postgres:
        old, new = RedisReader(redis, 0), RedisReader(redis, 1)
        databases = PostgresReader(postgres, "earlier"), PostgresReader(postgres, "later")
        for key, fields in json.loads((tmp_path / "redis.json").read_text()).items():
            old.redis.hset(key, mapping=fields)
        postgres.execute((tmp_path / "postgres.sql").read_text(), "earlier")
        for reader in (old, new, *databases):
            write(log, reader)
        assert hashes_of(old.redis) == hashes_of(new.redis)
        assert databases[0].contents() == databases[1].contents()
        query = "SELECT * FROM seriatim.retirements ORDER BY 1"
        assert postgres.fetch_all(query, "earlier") == postgres.fetch_all(query, "later") != []


def test_a_parquet_directory_with_first_ids_continues_across_an_amendment(tmp_path: Path):
    store = ParquetReader(unpack("first-ids", tmp_path) / "tables")
    write(tmp_path / "log", store)
    symbols = store.fetch_all("SELECT DISTINCT first_id, symbol FROM trades ORDER BY ALL")
    assert symbols == [(1, "ASH"), (1, "OAK"), (2, "ELM"), (2, "OAK")]


def test_an_event_log_with_funds_fills_a_database_and_continues_a_parquet_directory(
    tmp_path: Path, postgres: PostgresServer
):
    parquet, database = ParquetReader(unpack("funds", tmp_path) / "tables"), PostgresReader(postgres, "golden_funds")
    for store in (parquet, database):
        write(tmp_path / "log", store)
    assert_has_funds(database, read_funds((tmp_path / "funds").read_bytes()))
    fees = "SELECT fee FROM executions WHERE quantity > 0 AND fee <> 0 ORDER BY 1"
    assert parquet.fetch_all(fees) == postgres.fetch_all(fees.replace("FROM ", "FROM seriatim."), database.name) != []
