"""Every store holds each order, trade and position exactly once, even after crashes."""

from collections.abc import Iterator
from contextlib import ExitStack
from itertools import count
from pathlib import Path

import pytest

from seriatim.client import administer
from seriatim.engine import BustTrade, EventKind, ReduceOrder, ReplaceOrder
from seriatim.errors import ConfigError
from seriatim.metrics.counters import counts
from seriatim.recorder.event_log import EventLog
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.services import SMALL_LOG
from tests.bus.bus_help import flow, instrument, order, send_all
from tests.sinks.crashes import SinkProcess, run_crash_test
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.redis_server import RedisServer
from tests.sinks.store_readers import (
    ParquetReader,
    PostgresReader,
    RedisReader,
    StoreReader,
    expected_contents,
    quantity_in_book,
    write,
)
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

DATABASE_NUMBERS = count(1)


@pytest.fixture(scope="module")
def redis() -> Iterator[RedisServer]:
    with RedisServer() as server:
        yield server


@pytest.fixture(params=["postgres", "redis", "parquet"])
def store(request: pytest.FixtureRequest, tmp_path: Path) -> StoreReader:
    """An empty store of each kind."""
    if request.param == "postgres":
        return PostgresReader(request.getfixturevalue("postgres"), f"store_{next(DATABASE_NUMBERS)}")
    if request.param == "redis":
        return RedisReader(request.getfixturevalue("redis"), next(DATABASE_NUMBERS))
    return ParquetReader(tmp_path / "tables")


@pytest.fixture(scope="module")
def traded(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A directory with the journal and the event log of two traders, a bust, a reduction and a replacement."""
    folder = tmp_path_factory.mktemp("traded")
    with Venue(folder, recorder=SMALL_LOG) as venue:
        with venue.client() as client, venue.client() as other:
            responses = send_all(client, flow(seed=3, count=3_000))
            # A fill's row has the trade id in this column.
            trade = int(responses["orig_cl_ord_id"][responses["kind"] == EventKind.FILLED][0])
            send_all(other, flow(seed=4, count=3_000))
            administer(other, BustTrade(trade))
            administer(other, order(10_001, price=5, quantity=9))
            administer(other, ReduceOrder(10_001, 2))
            administer(other, ReplaceOrder(10_002, 10_001, price=6, quantity=8))
            last_seq = int(administer(other, instrument())["seq"][0])
        with EventLog(venue.log) as events:
            wait_for(lambda: events.next_seq > last_seq)
    return folder


def test_the_whole_log_is_written_and_a_second_run_adds_nothing(traded: Path, store: StoreReader):
    expected = expected_contents(traded / "log")
    for _ in range(2):
        write(traded / "log", store)
        assert store.contents() == expected
    assert sum(store.contents().left.values()) == quantity_in_book(traded / "journal")


@pytest.mark.system
def test_a_store_refuses_another_journal(log: Path, traded: Path, store: StoreReader):
    write(log, store)
    with pytest.raises(ConfigError, match="another journal"):
        write(traded / "log", store)


@pytest.mark.smoke
def test_a_sink_that_is_killed_and_restarted_stores_the_whole_log_once(
    traded: Path, store: StoreReader, tmp_path: Path
):
    def seq() -> int:
        return max((metric.value for metric in counts(str(tmp_path)) if metric.name == "seq"), default=0)

    with EventLog(traded / "log") as events, SinkProcess(traded / "log", store, "--aeron-dir", str(tmp_path)) as sink:
        sink.kill()
        sink.start()
        wait_for(lambda: seq() >= events.next_seq - 1)
        assert sink.terminate(TIMEOUT_S)
    assert store.contents() == expected_contents(traded / "log")


@pytest.mark.system
def test_each_sink_publishes_its_own_metrics(tmp_path: Path, log: Path, postgres: PostgresServer, redis: RedisServer):
    addresses = [postgres.database(f"metrics_{number}") for number in range(2)]
    targets = {
        *(("postgres", address, address.partition("@")[2]) for address in addresses),
        *(("redis", f"{redis.address}/{number}", f"127.0.0.1:{redis.port}/{number}") for number in (13, 14)),
        *(("parquet", str(folder), str(folder)) for folder in (tmp_path / "one", tmp_path.joinpath(*["deep"] * 50))),
    }
    with ExitStack() as stack:
        for kind, target, _ in targets:
            command = ("sink", kind, str(log), "--to", target, "--aeron-dir", str(tmp_path))
            stack.enter_context(SupervisedProcess(command))
        wait_for(
            lambda: len([metric for metric in counts(str(tmp_path)) if metric.name == "seq" and metric.value > 1]) == 6
        )
        assert {metric.labels["name"] for metric in counts(str(tmp_path))} == {
            f"{kind} {location}" for kind, _, location in targets
        }


@pytest.mark.system
@pytest.mark.timeout(400)
def test_nothing_is_lost_or_duplicated_when_every_component_crashes(tmp_path: Path):
    result = run_crash_test(tmp_path, seed=17, seconds=20)
    assert not result["faults"], result
    assert result["executions"] > 100
