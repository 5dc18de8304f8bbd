"""Leader changes in a cluster of real processes: their timing, and their effect on clients."""

import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim.client import Client, Link
from seriatim.engine import CancelOn, ConfigureSession, DropCopy, EventKind
from seriatim.journal.storage import sync_marker
from seriatim.journal.storage.bounds import journal_end
from seriatim.journal.storage.sync_marker import is_in_sync
from seriatim.tools.traders.python import PythonTrader
from tests.bus.bus_help import order, popen
from tests.cluster.steady_flow import SteadyFlow
from tests.files import open_files
from tests.venue import Venue
from tests.waiting import wait_for

pytestmark = pytest.mark.system

ELECTION_TIMEOUT_S = 4.0
"""Long enough to distinguish an early election from an ordinary one on a loaded machine."""


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Venue]:
    """A cluster without recorders, so that a client can get missed events only from the new leader."""
    folder, timeout_ms = tmp_path_factory.mktemp("failover"), round(1e3 * ELECTION_TIMEOUT_S)
    with Venue(folder, members=3, election_timeout_ms=timeout_ms) as venue:
        yield venue


@pytest.fixture
def venue(running: Venue) -> Venue:
    """The shared cluster, once all its members run and watch each other."""
    cluster = running.cluster
    cluster.start()
    cluster.await_caught_up()
    wait_for(lambda: all(watch_connections(popen(member).pid) >= 4 for member in cluster.members))
    return running


def watch_connections(pid: int) -> int:
    """The number of a process's established TCP connections: two for each peer, once both watch each other."""
    with open(f"/proc/{pid}/net/tcp") as table:
        established = {f"socket:[{fields[9]}]" for line in table if (fields := line.split())[3] == "01"}
    return sum(target in established for target in open_files(pid=pid).values())


@pytest.mark.serial
def test_a_killed_leader_is_replaced_before_the_election_timeout(venue: Venue):
    cluster, config = venue.cluster, venue.client_config()
    with Client(config) as client:
        started_at = time.monotonic()
        cluster.leader().kill()
        client.call(order(1))
        assert time.monotonic() - started_at < 0.75 * ELECTION_TIMEOUT_S


@pytest.mark.serial
def test_a_leader_that_is_only_slow_is_not_replaced(venue: Venue):
    """The pause exceeds 0.3 election timeouts, the time after which an unreachable machine counts as dead."""
    cluster, config = venue.cluster, venue.client_config()
    leader = cluster.leader()
    term = leader.counters()["term"]
    leader.pause()
    time.sleep(0.45 * ELECTION_TIMEOUT_S)
    leader.resume()
    with Client(config) as client:
        client.call(order(1))
    assert [member.counters()["term"] for member in cluster.members] == [term] * 3


def test_a_client_keeps_its_orders_and_a_subscriber_misses_no_copy(venue: Venue):
    cluster, config = venue.cluster, venue.client_config()
    trader = PythonTrader(lambda: config)
    copies: list[int] = []
    with Link(config) as link:
        *makers, subscriber = link.sessions(20)
        for maker in makers:
            maker.call(ConfigureSession(CancelOn.DISCONNECT))
            maker.call(order(1))
        trader.log_on()
        subscriber.call(DropCopy(trader.sessions[0].session))

        def has_copies(count: int) -> bool:
            events = subscriber.poll()
            assert set(events["kind"].tolist()) <= {EventKind.ACCEPTED}
            copies.extend(events["quantity"].tolist())
            return len(copies) >= count

        with SteadyFlow(trader) as orders:
            wait_for(lambda: has_copies(100))
            cluster.leader().kill()
            sent = len(orders.sent)
            wait_for(lambda: has_copies(sent + 100))
        wait_for(lambda: has_copies(len(orders.sent)))
        assert copies == orders.sent == orders.accepted
        for maker in makers:
            assert maker.call(order(2))["kind"].tolist() == [EventKind.ACCEPTED]
            assert (len(maker.poll()), maker.epoch) == (0, 1)


def test_a_leader_that_resumes_is_not_in_sync_while_it_lacks_blocks(venue: Venue):
    cluster, config = venue.cluster, venue.client_config()
    leader = cluster.leader()
    others = [member for member in cluster.members if member is not leader]
    leader.pause()
    with Client(config) as client:
        for number in range(1, 200):
            seq = int(client.call(order(number))["seq"][0])
    wait_for(lambda: not is_in_sync(leader.journal))
    for member in others:
        member.pause()
    try:
        leader.resume()
        deadline = time.monotonic() + ELECTION_TIMEOUT_S
        wait_for(lambda: is_in_sync(leader.journal) or time.monotonic() > deadline)
        assert not is_in_sync(leader.journal) or journal_end(leader.journal) >= seq
    finally:
        for member in others:
            member.resume()


def test_a_member_is_marked_in_sync_again_after_the_settling_time(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(sync_marker, "_uptime_s", iter([0, 10, 11, 12]).__next__)
    marker = sync_marker.SyncMarker(tmp_path, settle_s=1.5)
    for is_marked in (False, False, True):
        marker.update(seems_in_sync=True)
        assert any(tmp_path.iterdir()) == is_marked
