"""Sinks recover from connections that die silently, as when a firewall drops their state."""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from pathlib import Path
from typing import TypeVar

import pytest

from seriatim.sinks.postgres import PostgresStore
from seriatim.sinks.postgres_connection import SET_TIMEOUTS
from seriatim.sinks.store import Checkpoint
from seriatim.tools.network.namespaces import Network
from seriatim.tools.network.switch import PacketFault
from seriatim.venue.supervisor.services import SMALL_LOG
from tests.bus.bus_help import order
from tests.gateways.networks import DESK, DESK_HOST, VENUE_HOST, machines
from tests.sinks.crashes import SinkProcess
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.redis_server import RedisServer
from tests.sinks.store_readers import PostgresReader, RedisReader, StoreReader
from tests.venue import Venue
from tests.waiting import wait_for

DETECTION_S = 60.0
"""The time allowed for detecting a dead connection. With Linux's TCP defaults it would take 15 minutes or more."""
CUT = PacketFault(lost=1.0)
T = TypeVar("T")

pytestmark = [pytest.mark.system, pytest.mark.timeout(180)]


@pytest.fixture
def network() -> Iterator[Network]:
    """Two network namespaces; the test runs in the venue's."""
    with machines() as hosts, hosts.inside(VENUE_HOST):
        yield hosts


@contextmanager
def remote_server(network: Network, make: Callable[[], AbstractContextManager[T]]) -> Iterator[T]:
    """Run a server in the other namespace, whose address is `DESK`."""
    with ExitStack() as stack:
        with network.inside(DESK_HOST):
            server = stack.enter_context(make())
        yield server


@pytest.fixture
def postgres(network: Network) -> Iterator[PostgresServer]:
    with remote_server(network, lambda: PostgresServer(DESK)) as server:
        yield server


@pytest.fixture
def redis(network: Network) -> Iterator[RedisServer]:
    with remote_server(network, lambda: RedisServer(host=DESK)) as server:
        yield server


def check_reconnects(folder: Path, network: Network, store: StoreReader, port: Callable[[], int]) -> None:
    """Cut the sink's connection and check that it reconnects. `port` returns the connection's local port."""
    with Venue(folder, recorder=SMALL_LOG) as venue, venue.client() as client:
        client.call(order(1))
        with SinkProcess(folder / "log", store):
            wait_for(lambda: len(store.contents().orders) == 1)
            network.inject(port(), CUT)
            client.call(order(2))
            wait_for(lambda: len(store.contents().orders) == 2)


def test_a_sink_detects_a_dead_postgres_connection(tmp_path: Path, network: Network, postgres: PostgresServer):
    query = "SELECT client_port FROM pg_stat_activity WHERE application_name = 'seriatim'"
    check_reconnects(
        tmp_path, network, PostgresReader(postgres, "venue"), lambda: postgres.fetch_all(query, "venue")[0][0]
    )


def test_a_sink_detects_a_dead_redis_connection(tmp_path: Path, network: Network, redis: RedisServer):
    store = RedisReader(redis, 0)

    def port() -> int:
        own_id = store.redis.client_id()
        (sink_connection,) = (connection for connection in store.redis.client_list() if int(connection["id"]) != own_id)
        return int(sink_connection["addr"].rpartition(":")[2])

    check_reconnects(tmp_path, network, store, port)


def test_a_sink_that_vanishes_within_a_batch_does_not_block_its_successor(network: Network, postgres: PostgresServer):
    with PostgresStore(postgres.address, "a journal") as vanished:
        vanished._connection.execute("BEGIN")
        vanished._connection.execute(SET_TIMEOUTS.encode())
        vanished._advance_checkpoint(Checkpoint(7, 0))
        ((port,),) = vanished._connection.execute("SELECT inet_client_port()")
        network.inject(port, CUT)
        with PostgresStore(postgres.address, "a journal") as successor:
            assert successor.checkpoint == Checkpoint(1, 0)
