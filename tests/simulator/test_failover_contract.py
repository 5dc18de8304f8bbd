"""The methods of `FailoverVenue` behave the same on a simulated and on a real cluster."""

from collections.abc import Iterator
from decimal import Decimal
from itertools import count

import pytest

from seriatim import Client
from seriatim.engine import EventKind, Instrument, NewOrder, Side
from seriatim.errors import ConfigError, NoAnswer
from seriatim.simulator import FailoverVenue, SimulatedVenue
from seriatim.tools.testing import ClusterProcesses
from tests.waiting import TIMEOUT_S

INSTRUMENTS = count(1)
QUIET_S = {SimulatedVenue: 0.05, ClusterProcesses: 1.0}
"""How long to wait before concluding that an order gets no response: several election timeouts."""


@pytest.fixture(scope="module")
def processes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterProcesses]:
    with ClusterProcesses(tmp_path_factory.mktemp("cluster")) as cluster:
        yield cluster


@pytest.fixture(params=["simulated", "simulated with faults", pytest.param("real", marks=pytest.mark.system)])
def venue(request: pytest.FixtureRequest) -> Iterator[FailoverVenue]:
    if request.param == "real":
        cluster = request.getfixturevalue("processes")
        yield cluster
        cluster.heal()
    else:
        with SimulatedVenue(7, nodes=3, faults=() if request.param == "simulated" else None) as simulated:
            yield simulated


class Trader:
    """A client that places resting buy orders in its own instrument."""

    def __init__(self, venue: FailoverVenue) -> None:
        self.venue, self.instrument, self.sent = venue, next(INSTRUMENTS), 0
        self.client: Client = venue.client()
        self.client.call(Instrument(self.instrument, f"S{self.instrument}", Decimal(1), Decimal(1)))

    def submit(self) -> None:
        self.sent += 1
        self.client.submit(NewOrder(self.sent, self.instrument, Side.BUY, 1, 100))

    def call(self) -> None:
        self.submit()
        self.client.wait_all()

    def check(self) -> None:
        """Check that each order is in the book exactly once, and close the client."""
        self.venue.check()
        assert self.client.answered == self.sent + 1
        assert sorted(self.client.orders().orders["cl_ord_id"]) == list(range(1, self.sent + 1))
        self.client.close()


def isolate(venue: FailoverVenue, member: int) -> None:
    venue.partition(member, set(venue.members) - {member})


FAULTS = {"kill": FailoverVenue.kill, "pause": FailoverVenue.pause, "fill_disk": FailoverVenue.fill_disk}
FAULTS["partition"] = isolate


def test_a_killed_leader_is_replaced_and_returns(venue: FailoverVenue):
    trader, epoch = Trader(venue), venue.check().epoch
    trader.submit()
    killed = venue.kill_leader()
    assert killed in venue.followers()
    trader.call()
    venue.heal()
    venue.pause(next(member for member in venue.members if member != killed))
    trader.call()  # the majority needs the member that was killed
    trader.check()
    assert venue.check().epoch > epoch


@pytest.mark.parametrize("fault", ["pause", "fill_disk", "partition"])
def test_another_member_takes_over_from_an_impaired_leader(venue: FailoverVenue, fault: str):
    trader, old = Trader(venue), venue.leader()
    FAULTS[fault](venue, old)
    assert venue.leader() != old
    trader.call()
    trader.check()


@pytest.mark.parametrize("fault", FAULTS)
def test_nothing_is_acknowledged_without_a_majority_until_it_is_healed(venue: FailoverVenue, fault: str):
    trader = Trader(venue)
    trader.client.poll()
    for follower in venue.followers():
        FAULTS[fault](venue, follower)
    trader.submit()
    trader.client.wait(QUIET_S[type(venue)])
    assert trader.client.answered == 1
    with pytest.raises(NoAnswer, match="no majority; call heal"):
        venue.leader()
    trader.check()


def test_several_faults_can_be_injected_into_one_member(venue: FailoverVenue):
    trader, member = Trader(venue), venue.leader()
    for fault in ("partition", "fill_disk", "pause", "pause", "kill", "kill", "pause", "fill_disk"):
        FAULTS[fault](venue, member)
    trader.call()
    trader.check()


def test_a_check_consumes_no_events_and_a_receiver_sees_the_book(venue: FailoverVenue):
    trader, receiver = Trader(venue), venue.receiver()
    venue.partition(1, 2)
    trader.submit()
    venue.check()
    assert trader.client.poll().of_kind(EventKind.ACCEPTED)["cl_ord_id"].tolist() == [1]

    def shows_the_order() -> bool:
        receiver.poll()
        return len(receiver.books.levels(trader.instrument, Side.BUY)) == 1

    venue.run_until(shows_the_order)
    with venue.client(session=trader.client.session) as successor:
        assert len(successor.orders().orders) == 1
    venue.check()


def test_invalid_members_are_refused(venue: FailoverVenue):
    assert venue.members == (1, 2, 3)
    for fault in FAULTS.values():
        for member in (0, 4, "1", True, None):
            with pytest.raises(ConfigError, match="has no member"):
                fault(venue, member)
    for sides in ((1, 1), ([1, 2], [2, 3]), (1, [])):
        with pytest.raises(ConfigError, match="two sides"):
            venue.partition(*sides)
    assert len(venue.followers()) == 2


def test_a_subscription_continues_through_a_failover(venue: FailoverVenue):
    client, subscription = venue.client(), venue.subscribe("news")
    before = client.publish("news", b"before")
    venue.kill_leader()
    after = client.publish("news", b"after")
    assert [subscription.receive(TIMEOUT_S).seq for _ in range(2)] == [before, after]
