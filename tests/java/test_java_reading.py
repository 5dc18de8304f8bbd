"""The Java client subscribes, requests, queries and keeps books on real venues. Reading.java has the Java halves."""

import json
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

from seriatim import Client, ClientConfig, open_journal
from seriatim.engine import Side
from seriatim.journal.maintenance.backup import backup
from seriatim.marketdata import UPDATE, Receiver, UpdateKind
from seriatim.tools.commands.journal.restore import restore
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.bus.funded_market import funded_market
from tests.java.java_client import BUILD_TIMEOUT_S, JavaProgram, class_path
from tests.marketdata.market_help import INSTRUMENT, market
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.timeout(BUILD_TIMEOUT_S)]
SOURCE = Path(__file__).with_name("Reading.java")
UPDATE_FIELDS = [name for name in UPDATE.names if name not in ("kind", "flags", "state")]


@pytest.fixture(scope="module", autouse=True)
def compiled() -> None:
    """Build before any venue starts."""
    class_path(SOURCE)


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Venue]:
    with Venue(tmp_path_factory.mktemp("venue"), recorder=(), listing=funded_market(20, "")) as venue:
        yield venue


def start(scenario: str, aeron_dir: str) -> JavaProgram:
    return JavaProgram(SOURCE, scenario, f"aeron_dir={aeron_dir}")


def test_a_subscription_starts_where_it_is_asked(venue: Venue):
    with start("aSubscriptionStartsWhereItIsAsked", venue.aeron_dir) as program:
        assert program.finish() == [open_journal(venue.journal).source.journal_id.hex()]


def test_polling_messages_allocates_nothing(venue: Venue):
    with start("pollingMessagesAllocatesNothing", venue.aeron_dir) as program:
        assert program.finish() == []


def test_reads_ride_through_a_restart_of_the_recorder(venue: Venue):
    with start("readsRideThroughARestartOfTheRecorder", venue.aeron_dir) as program:
        for step, act in ("kill", venue.recorder.kill), ("start", venue.start):
            program.expect(step)
            act()
            program.send()
        assert program.finish() == []


def test_every_reader_learns_of_a_restore(tmp_path: Path):
    with (
        Venue(tmp_path, recorder=(), separate_driver=True, listing=()) as venue,
        start("everyReaderLearnsOfARestore", venue.aeron_dir) as program,
    ):
        program.expect("back up")
        backup(venue.journal, tmp_path / "copy")
        program.send()
        program.expect("restore")
        venue.recorder.stop(), venue.node.stop()
        restore(tmp_path / "copy", venue.journal)
        venue.start()
        with Client(ClientConfig(aeron_dir=venue.aeron_dir, timeout_s=TIMEOUT_S)) as client:
            client.publish_many("news", [b"new"] * 50)
        program.send()
        assert program.finish() == []


def test_the_last_event_counts_only_completed_futures(venue: Venue):
    with start("theLastEventCountsOnlyCompletedFutures", venue.aeron_dir) as program:
        assert program.finish() == []


def test_an_instance_proves_a_position(venue: Venue):
    with start("anInstanceProvesAPosition", venue.aeron_dir) as program:
        assert program.finish() == []


def test_thousands_of_requests_wait_at_once(venue: Venue):
    service = "service", f"{SOURCE.with_name('echo_service.py')}:Echo", "--aeron-dir", venue.aeron_dir
    with start("thousandsOfRequestsWaitAtOnce", venue.aeron_dir) as program:
        program.expect("serve")
        with SupervisedProcess(service):
            program.send()
            assert program.finish() == []


def test_queries_return_their_tables(venue: Venue):
    with start("queriesReturnTheirTables", venue.aeron_dir) as program:
        assert program.finish() == [
            "Listing[id=20, symbol=F20, tickSize=0.01, lotSize=1, phase=Continuous, isListed=true, successor=0, "
            "quantityMin=0, valueMin=0]",
            "0 LOT 100 3",
            "0 USD 999.9952 0",
        ]


def test_the_update_kinds_are_pythons():
    with JavaProgram(SOURCE, "printUpdateKinds") as program:
        assert set(program.finish()) == {"UNKNOWN", *UpdateKind.__members__}


def test_a_receiver_has_the_updates_and_the_book_of_pythons(tmp_path: Path):
    with (
        market(tmp_path, None) as venue,
        Receiver(aeron_dir=venue.venue.aeron_dir) as reference,
        start("aReceiverKeepsTheBook", venue.venue.aeron_dir) as program,
    ):
        venue.check(reference)
        program.expect("trade through a restart")
        venue.trade(200)
        venue.publisher.kill()
        venue.trade(200, seed=2)
        venue.publisher.start()
        program.send(number := venue.next_number())
        batches: list[np.ndarray] = []
        wait_for(lambda: batches.append(reference.poll().copy()) or reference.feed_state.next_number == number)
        for update in np.concatenate(batches):
            fields = UpdateKind(update["kind"]).name, *update[UPDATE_FIELDS].tolist(), update["flags"] & 1
            program.expect(f"[{', '.join(map(str, fields))}]")
        program.expect("end")
        program.send(number)
        venue.check(reference)
        for side in Side.BUY, Side.SELL:
            levels, orders = reference.levels(INSTRUMENT, side, 10**6), reference.orders(INSTRUMENT, side)
            for expected in levels.tolist(), orders[["order_id", "price", "shown"]].tolist():
                assert list(map(tuple, json.loads(program.line()))) == expected != []
        assert program.finish() == []


def test_a_receiver_allocates_nothing_and_knows_its_state(tmp_path: Path):
    with (
        market(tmp_path, None) as venue,
        start("aReceiverAllocatesNothingAndKnowsItsState", venue.venue.aeron_dir) as program,
    ):
        program.expect("number")
        program.send(venue.next_number())
        program.expect(
            "[InstrumentState[id=1, symbol=OAK, tickSize=0.01, lotSize=1, phase=Continuous, isRetired=false, "
            "predecessor=0, statistics=Statistics[open=100, high=100, low=100, last=100, volume=400, trades=200], "
            "indication=Optional.empty]]"
        )
        program.expect("kill")
        venue.publisher.kill()
        program.send()
        assert program.finish() == []


@pytest.mark.serial
def test_with_its_own_driver_it_learns_a_clusters_addresses_and_survives_the_leader(tmp_path: Path):
    with Venue(tmp_path, members=3, recorder=(), publisher=(), publisher_in_recorder=True) as venue:
        cluster, member = venue.cluster, venue.client_config().members[0]
        settings = f"member={member}", f"key_file={cluster.key_file}"
        with JavaProgram(SOURCE, "aClusterNamesItsRecordersAndPublishers", *settings) as program:
            program.expect("kill the leader")
            leader = cluster.leader()
            venue.processes[f"recorder {leader.id}"].kill()
            leader.kill()
            program.send()
            program.expect("done")
            program.send()
            assert program.finish() == []
