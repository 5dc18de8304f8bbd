"""The event log and the PostgreSQL server that the tests of all sinks share."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim.client import administer
from seriatim.tools.testing import NodeProcess
from tests.bus.bus_help import flow, instrument, run_command, send_all
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.redis_server import RedisServer
from tests.sinks.store_readers import ParquetReader, PostgresReader, RedisReader, StoreReader, new_database

SYMBOLS = "OAK", "007", "..", "=1+1", "a/b%2F*", '"]}'
"""Valid symbols that need escaping in paths, keys or queries."""
STORES = "postgres", "redis", "parquet"


@pytest.fixture(scope="session")
def log(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The event log of some trading in `SYMBOLS`, and a message that resembles FIX fields."""
    folder = tmp_path_factory.mktemp("recorded")
    with NodeProcess(folder) as node, node.client() as client:
        for number, symbol in enumerate(SYMBOLS, 1):
            administer(client, instrument(number, symbol))
        send_all(client, flow(seed=1, count=2_000, instruments=len(SYMBOLS)))
        client.publish("t" * ord("1"), b"=\x0111=not an order\x01", key="once")
        send_all(client, flow(seed=2, count=2_000, first_id=2_001, instruments=len(SYMBOLS)))
    run_command("recorder", node.journal, folder / "log", "--once", "--aeron-dir", folder / "no-driver")
    return folder / "log"


@pytest.fixture(scope="session")
def postgres() -> Iterator[PostgresServer]:
    """A shared PostgreSQL server. Each test creates its own database on it."""
    with PostgresServer() as server:
        yield server


@pytest.fixture(params=STORES)
def store(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[StoreReader]:
    """An empty store of each kind."""
    if request.param == "redis":
        with RedisServer() as server:
            yield RedisReader(server, 0)
    else:
        yield request.getfixturevalue("database") if request.param == "postgres" else ParquetReader(tmp_path / "tables")


@pytest.fixture
def database(postgres: PostgresServer) -> PostgresReader:
    return new_database(postgres)
