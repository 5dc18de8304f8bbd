"""Members whose writes and flushes hang, in a cluster of real processes."""

import itertools
import time
from collections.abc import Iterator

import pytest
from prometheus_client import CollectorRegistry

from seriatim.client import Client
from seriatim.tools.commands.metrics import CounterCollector
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from tests.bus.bus_help import order
from tests.bus.failing_disk import allow_hanging, hanging
from tests.cluster.cluster_help import followers
from tests.venue import Venue
from tests.waiting import wait_for

pytestmark = [pytest.mark.system, pytest.mark.serial]

STALL_S = 2.5
"""Duration of a stall: five default election timeouts, and more than twice the stall timeout."""
ORDER_IDS = itertools.count(1)

Running = tuple[SupervisedCluster, Client]


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Running]:
    venue = Venue(tmp_path_factory.mktemp("stalls"), members=3, election_timeout_ms=500, stall_timeout_ms=1_000)
    allow_hanging(*venue.cluster.members)
    with venue, venue.client() as client:
        yield venue.cluster, client


@pytest.fixture
def venue(running: Running) -> Running:
    running[0].await_caught_up()
    wait_for(lambda: len(set(terms(running[0]))) == 1)  # this counter lags
    return running


def terms(cluster: SupervisedCluster) -> list[int]:
    return [member.counters()["term"] for member in cluster.members]


@pytest.mark.parametrize("includes_leader", [False, True])
def test_the_leader_stays_while_a_majority_of_disks_hangs(venue: Running, includes_leader: bool):
    cluster, client = venue
    before = terms(cluster)
    with hanging(*followers(cluster)):
        with hanging(*[cluster.leader()] * includes_leader):
            number = client.submit(order(next(ORDER_IDS)))
            time.sleep(STALL_S)
        time.sleep(0.3)  # the leader's disk must recover first, or the leader would hand over
        client.poll()
        assert client.answered < number
    client.wait_all()
    assert (client.answered, terms(cluster)) == (number, before)


def test_trading_continues_while_the_disk_of_a_follower_hangs(venue: Running):
    cluster, client = venue
    before, deadline = terms(cluster), time.monotonic() + STALL_S
    with hanging(followers(cluster)[0]):
        while time.monotonic() < deadline:
            client.call(order(next(ORDER_IDS)))
    assert terms(cluster) == before


def test_a_leader_whose_disk_hangs_keeps_committing_and_hands_over_once(venue: Running):
    cluster, client = venue
    leader, before, deadline = cluster.leader(), terms(cluster), time.monotonic() + STALL_S
    with hanging(leader):
        client.call(order(next(ORDER_IDS)))
        assert cluster.leader() is leader
        while time.monotonic() < deadline:
            client.call(order(next(ORDER_IDS)))
        assert cluster.leader() is not leader
    wait_for(lambda: min(terms(cluster)) > max(before))
    assert terms(cluster) == [term + 1 for term in before]


def slow_commits(member: SupervisedMember) -> float:
    """The number of commits above the limit of the alert `DiskSlow`, in the series that it reads."""
    registry = CollectorRegistry()
    registry.register(CounterCollector(member.aeron_dir))
    fast, total = (
        registry.get_sample_value("seriatim_node_stage_seconds_bucket", {"stage": "commit", "le": bound})
        for bound in ("0.02", "+Inf")
    )
    return total - fast


def test_the_leader_and_its_followers_export_their_slow_commits(venue: Running):
    cluster, client = venue
    before = {member: slow_commits(member) for member in cluster.members}

    def are_counted() -> bool:
        with hanging(*cluster.members):
            client.submit(order(next(ORDER_IDS)))
            time.sleep(0.1)
        client.wait_all()
        return all(slow_commits(member) >= count + 3 for member, count in before.items())

    wait_for(are_counted)
