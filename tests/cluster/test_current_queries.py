"""A query reflects all that was acknowledged before it began, or is refused, also right after a fault."""

import itertools
from collections.abc import Iterator
from contextlib import ExitStack, closing
from dataclasses import replace

import pytest

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client import Client, administer, fetch_instruments
from seriatim.client._funds import query_funds
from seriatim.client._instruments import query_instruments
from seriatim.client._named_sessions import named_sessions
from seriatim.client._session import LastEvent
from seriatim.client._session_orders import live_orders
from seriatim.engine import Asset, Deposit, RejectReason
from seriatim.errors import FollowRefused, NoAnswer
from seriatim.journal.storage.bounds import journal_end
from seriatim.journal.storage.sync_marker import is_in_sync
from seriatim.recorder.follow import follow
from seriatim.schemas import FollowEnd
from seriatim.venue.supervisor.services import SMALL_LOG
from tests.bus.bus_help import instrument, order, suspended
from tests.bus.failing_disk import allow_hanging, hanging
from tests.cluster.cluster_help import STABLE_TIMEOUT_MS, followers
from tests.command_line import output_of, run_main
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

IDS = itertools.count(1)
REFUSAL_S = 1.0
"""Timeout of a query that must not get a response."""


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Venue]:
    folder = tmp_path_factory.mktemp("queries")
    venue = Venue(folder, members=3, recorder=SMALL_LOG, listing=(), election_timeout_ms=STABLE_TIMEOUT_MS)
    allow_hanging(*venue.cluster.members)
    with venue:
        yield venue


@pytest.fixture
def venue(running: Venue) -> Venue:
    wait_for(lambda: all(is_in_sync(member.journal) for member in running.cluster.members))
    return running


@pytest.mark.parametrize("subject", ["instruments", "sessions", "orders", "funds"])
def test_a_query_leaves_a_recorder_whose_members_disk_has_just_hung(venue: Venue, subject: str):
    number, (faulty, healthy) = next(IDS), followers(venue.cluster)
    stale, current = (venue.client_config().recorders[member.id - 1] for member in (faulty, healthy))
    config = replace(
        venue.client_config(), recorders=(stale, f"{current}|alias=q{number}")
    )  # the leader's is not among them
    with venue.client() as client:
        seq = administer(client, instrument(number))["seq"][0]
        wait_for(lambda: journal_end(faulty.journal) >= seq)
        with hanging(faulty):
            if subject == "instruments":
                administer(client, instrument(added := next(IDS)))
                assert added in fetch_instruments(config)
            elif subject == "funds":
                administer(client, Asset("USD", 2))
                administer(client, Deposit("bank", 1, "", "USD", 5))
                assert [each.total for each in query_funds(config, asks_node=False).balances] == [5]
                assert client.balances()[0].total == 5
            elif subject == "sessions":
                with Client(venue.client_config(), name="new"):
                    assert "new" in [session.name for session in named_sessions(config)]
            else:
                client.call(order(1, instrument=number))
                assert len(live_orders(config, client.session, LastEvent(0)).orders) == 1


def test_a_recorder_beside_a_hung_disk_serves_no_table(venue: Venue):
    faulty = followers(venue.cluster)[0]
    config = replace(
        venue.client_config(), recorders=(venue.client_config().recorders[faulty.id - 1],), timeout_s=5 * REFUSAL_S
    )
    with venue.client() as client, hanging(faulty):
        administer(client, instrument(next(IDS)))
        with pytest.raises(NoAnswer):
            fetch_instruments(config)
        wait_for(lambda: not is_in_sync(faulty.journal))
        with pytest.raises(NoAnswer):
            fetch_instruments(replace(config, members=()))
        assert "behind" in run_main("admin", "show", faulty.journal).stderr


def test_a_leader_confirms_nothing_without_its_majority(venue: Venue):
    """It cannot tell whether the others have elected a successor."""
    with closing(RecorderConnectionPool()) as pool, ExitStack() as stack:
        query_instruments(venue.client_config(), pool)
        for member in followers(venue.cluster):
            stack.enter_context(suspended(member))
        with pytest.raises(NoAnswer, match="leader"):
            query_instruments(replace(venue.client_config(), timeout_s=REFUSAL_S), pool)


def test_the_leader_refuses_a_query_with_a_wrong_key(venue: Venue):
    with pytest.raises(FollowRefused, match="node") as refused:
        fetch_instruments(replace(venue.client_config(), key=b"another key"))
    assert refused.value.reason == FollowEnd.DENIED


def test_an_operator_stops_trading_with_every_recorder_down(venue: Venue):
    cluster, config, recorders = venue.cluster, venue.client_config(), venue.recorders
    where = "--cluster", cluster.file, "--key-file", cluster.key_file, "--aeron-dir", config.aeron_dir
    with Client(config) as client, ExitStack() as stack:
        for recorder in recorders:
            stack.enter_context(suspended(recorder))
        administer(client, instrument(number := next(IDS), "ELM"))
        for command in ("halt --all", "halt ELM --resume", "account kill 7", "session kill 999", "halt ELM"):
            output_of("admin", *command.split(), *where, "--timeout", TIMEOUT_S)
        assert client.call(order(1, instrument=number))["reason"][0] == RejectReason.HALTED


def test_a_query_follows_a_paused_leaders_successor(venue: Venue):
    with venue.client() as client:
        administer(client, instrument(number := next(IDS)))
    fetch_instruments(venue.client_config())
    with suspended(venue.cluster.leader()):
        assert number in fetch_instruments(venue.client_config())


def test_a_process_waits_only_once_for_a_silent_recorder(venue: Venue):
    config = replace(
        venue.client_config(), recorders=tuple(f"{each}|alias=silent" for each in venue.client_config().recorders)
    )

    def first_recorder() -> str:
        """The recorder that serves a new link."""
        with follow(channel=config.recorders, aeron_dir=config.aeron_dir, key=config.key, timeout_s=TIMEOUT_S) as it:
            return it._source.channel

    silent = first_recorder()
    with suspended(venue.recorders[config.recorders.index(silent)]):
        assert first_recorder() != silent
    assert first_recorder() != silent
