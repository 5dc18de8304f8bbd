"""`SimulatedVenue` with several nodes: random faults from the seed, combined with faults that the test injects."""

import re
from decimal import Decimal

import pytest

from seriatim.engine import EventKind, Instrument, NewOrder, Side
from seriatim.errors import ConfigError, OutcomeUnknown
from seriatim.simulator import CLUSTER_FAULTS, SimulatedVenue
from seriatim.simulator.venue import DEFAULT_CLUSTER_FAULTS

INSTRUMENT = Instrument(9, "SIM", Decimal(1), Decimal(1))


def trade_through_a_failover(venue: SimulatedVenue) -> None:
    buyer, seller = venue.client(), venue.client()
    buyer.call(INSTRUMENT)
    for cl_ord_id in range(1, 21):
        buyer.submit(NewOrder(cl_ord_id, INSTRUMENT.id, Side.BUY, 1, 100))
        seller.submit(NewOrder(cl_ord_id, INSTRUMENT.id, Side.SELL, 1, 100))
        venue.run(100)
        if cl_ord_id == 10:
            venue.kill_leader()
    venue.check()
    for client in (buyer, seller):
        assert sorted(client.poll().of_kind(EventKind.FILLED)["cl_ord_id"]) == list(range(1, 21))


@pytest.mark.parametrize(
    ("nodes", "clients"), [(3, 2), *(pytest.param(n, 0, marks=pytest.mark.system) for n in (3, 5))]
)
def test_every_order_is_filled_once_under_the_default_faults(nodes: int, clients: int):
    injected: set[str] = set()
    for seed in range(15):
        with SimulatedVenue(seed, nodes=nodes, clients=clients) as venue:
            trade_through_a_failover(venue)
            injected.update(venue.injected_faults.values())
    assert injected == set(DEFAULT_CLUSTER_FAULTS)


def test_the_same_seed_gives_the_same_timeline():
    def history(seed: int) -> tuple[list[str], int]:
        with SimulatedVenue(seed, nodes=3) as venue:
            trade_through_a_failover(venue)
            return venue.timeline(), venue.outcome.trace

    assert history(5) == history(5) != history(6)
    killed_and_next = re.search(r"(?s)the test +kills member (\d).*?member (\d) +leads", "\n".join(history(5)[0]))
    assert killed_and_next is not None
    assert killed_and_next[1] != killed_and_next[2]


def test_every_fault_of_a_cluster_has_a_number_and_can_be_left_out():
    with pytest.raises(ConfigError, match="replaces all clients"):
        SimulatedVenue(3, nodes=3, faults=CLUSTER_FAULTS)
    faults = tuple(name for name in CLUSTER_FAULTS if name != "recover")
    with SimulatedVenue(3, nodes=3, faults=faults, only_faults=[]) as venue:
        venue.run(10_000)
        assert venue.check().epoch == 1
        assert (venue.injected_faults, venue.outcome.exercised["crashes"]) == ({}, 0)


@pytest.mark.parametrize("fault", ["kill", "pause", "fill_disk", "partition"])
def test_random_faults_do_not_heal_a_fault_that_the_test_injected(fault: str):
    with SimulatedVenue(1, nodes=3, faults=("crash", "pause", "stalled-disk", "partition")) as venue:
        client = venue.client()
        client.call(INSTRUMENT)
        for member in (1, 2):
            getattr(venue, fault)(member, *([3] if fault == "partition" else []))
        if fault == "partition":
            venue.partition(1, 2)
        client.submit(NewOrder(1, INSTRUMENT.id, Side.BUY, 1, 100))
        venue.run(20_000)
        assert len(venue.injected_faults) > 40
        assert client.answered == 1
        assert venue.check().live_orders == 1


def test_a_check_settles_the_command_of_a_client_that_has_given_up():
    with SimulatedVenue(nodes=3, faults=()) as venue:
        client = venue.client()
        client.call(INSTRUMENT)
        for follower in venue.followers():
            venue.kill(follower)
        with pytest.raises(OutcomeUnknown):
            client.call(NewOrder(1, INSTRUMENT.id, Side.BUY, 1, 100))
        assert venue.check().live_orders == 1


def test_many_clients_do_not_starve_the_members():
    with SimulatedVenue(nodes=3, faults=()) as venue:
        clients = [venue.client() for _ in range(60)]
        clients[0].call(INSTRUMENT)
        venue.kill_leader()
        for client in clients:
            client.submit(NewOrder(1, INSTRUMENT.id, Side.BUY, 1, 100))
        state = venue.check()
        assert (state.live_orders, state.epoch) == (60, 2)


@pytest.mark.parametrize("interrupt", [SimulatedVenue.crash, SimulatedVenue.restart])
def test_a_crash_or_a_restart_hits_the_leader(interrupt):
    with SimulatedVenue(nodes=3, faults=()) as venue:
        interrupt(venue)
        venue.run_until(lambda: venue.order.epoch == 2)
        venue.check()


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"nodes": 2}, "must be 1, 3 or 5, not 2"),
        ({"nodes": True}, "1, 3 or 5.* True"),
        ({"nodes": 3, "durability": "relaxed"}, "durability must be quorum"),
        ({"nodes": 3, "faults": ("old-streams",)}, "no fault 'old-streams'"),
        ({"nodes": 3, "faults": iter(["crash"])}, "tuple of names"),
        ({"nodes": 3, "faults": 3}, "tuple of names"),
        ({"nodes": 3, "only_faults": 3}, "list of numbers"),
        ({"faults": ("partition",)}, "no fault 'partition'"),
    ],
)
def test_invalid_settings_are_refused(arguments: dict, message: str):
    with pytest.raises(ConfigError, match=message):
        SimulatedVenue(**arguments)


def test_a_single_node_has_no_failover_and_a_cluster_no_fallback():
    with SimulatedVenue() as venue:
        for call in (venue.kill_leader, lambda: venue.pause(1)):
            with pytest.raises(ConfigError, match="nodes=3"):
                call()
    with SimulatedVenue(nodes=3) as venue, pytest.raises(ConfigError, match="single node"):
        venue.client(fallback=True)
