"""`SimulatedVenue` with production timing. The expected times are those of docs/concepts/failover.md."""

from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from decimal import Decimal
from itertools import pairwise
from pathlib import Path
from statistics import median
from typing import Any

import pytest

from seriatim.engine import CancelOn, ConfigureSession, EventKind, Instrument, NewOrder, Side
from seriatim.errors import ConfigError, OutcomeUnknown
from seriatim.simulator import SimulatedClient, SimulatedVenue
from seriatim.simulator.failover import FailoverVenue
from tests.simulator.service_campaign import Broker, Dealer
from tests.tiers import short_and_long

OAK = Instrument(9, "SIM", Decimal(1), Decimal(1))
FAILURES: dict[str, Callable[[SimulatedVenue], object]] = {
    "none": lambda _: None,
    "restart": SimulatedVenue.restart,
    "crash": SimulatedVenue.crash,
    "partition": lambda venue: venue.partition(venue.leader(), venue.followers()),
    "pause": lambda venue: venue.pause(venue.leader()),
}


def order(cl_ord_id: int, side: Side = Side.BUY) -> NewOrder:
    return NewOrder(cl_ord_id, OAK.id, side, 1, 100)


@contextmanager
def calm_venue(seed: int = 0, **options) -> Iterator[tuple[SimulatedVenue, SimulatedClient]]:
    with SimulatedVenue(seed, **{"timing": "production", "faults": ()} | options) as venue:
        client = venue.client()
        client.call(OAK)
        venue.advance(1 + seed / 50)
        client.poll()
        yield venue, client


def elapsed_ms(venue: SimulatedVenue, action: Callable[..., object], *arguments: object) -> float:
    start_ns = venue.now_ns
    action(*arguments)
    return (venue.now_ns - start_ns) / 1e6


def cluster_file(folder: Path, members: int, settings: str = "") -> Path:
    tables = [
        f'[member.{n}]\npeer = "127.0.0.{n}:9401"\ningress = ["aeron:udp?endpoint=127.0.0.{n}:9400"]\n'
        'journal = "journal"\ncertificate = "member.pem"\nkey = "member.key"'
        for n in range(1, members + 1)
    ]
    path = folder / "cluster.toml"
    path.write_text("\n".join([f'id = "{"ab" * 16}"', 'ca = "ca.pem"', settings, *tables]))
    return path


@pytest.mark.parametrize(("timing", "live_orders"), [("fast", 1), ("production", 2)])
def test_a_hung_leader_exposes_a_resend_after_250_ms(timing: str, live_orders: int):
    with calm_venue(nodes=3, timing=timing) as (venue, client):
        venue.pause(venue.leader())
        client.submit(order(1))
        if not client.wait(0.25):
            client.submit(order(2))
        assert venue.check().live_orders == live_orders


@pytest.mark.parametrize(
    ("nodes", "failure", "min_ms", "max_ms"),
    [
        (1, "none", 0.1, 2),
        (1, "crash", 800, 1_750),
        (1, "restart", 800, 1_750),
        (3, "none", 0.1, 2),
        (3, "restart", 1, 20),
        (3, "crash", 12, 40),
        (3, "partition", 450, 760),
        (3, "pause", 450, 760),
        (5, "pause", 450, 760),
    ],
)
def test_an_outage_lasts_as_long_as_on_real_processes(nodes: int, failure: str, min_ms: float, max_ms: float):
    for seed in range(5):
        with calm_venue(seed, nodes=nodes) as (venue, client):
            assert elapsed_ms(venue, FAILURES[failure], venue) == 0
            assert min_ms < elapsed_ms(venue, client.call, order(1)) < max_ms


def test_a_leader_without_a_network_is_replaced_before_the_election_timeout():
    with calm_venue(nodes=3, faults=("partition",)) as (venue, _):
        venue.advance(20)
        entries = [(float(line.split()[0]), line) for line in venue.timeline() if "member" in line]
    pairs = [(fault, after) for fault, after in pairwise(entries) if "partition" in fault[1] and "leads" in after[1]]
    assert 150 < median(after[0] - fault[0] for fault, after in pairs) < 210


def test_healing_waits_for_a_killed_member_to_start():
    with calm_venue(nodes=3) as (venue, _):
        venue.kill_leader()
        venue.advance(20)
        assert 800 < elapsed_ms(venue, venue.heal) < 2_000


def test_a_cluster_file_gives_the_members_and_the_election_timeout(tmp_path: Path):
    path = cluster_file(tmp_path, 5, "election-timeout-ms = 2000")
    for nodes, members in (None, 5), (3, 3):
        with calm_venue(timing=path, nodes=nodes) as (venue, client):
            assert len(venue.members) == members
            venue.pause(venue.leader())
            assert 1_800 < elapsed_ms(venue, client.call, order(1)) < 3_000


def test_a_subscription_outlasts_a_slow_election(tmp_path: Path):
    with calm_venue(timing=cluster_file(tmp_path, 3, "election-timeout-ms = 15000")) as (venue, client):
        events = venue.subscribe(start="now", events=True)
        venue.pause(venue.leader())
        client.submit(order(1))
        assert elapsed_ms(venue, events.receive) > 12_000


def test_a_cluster_file_gives_the_stall_timeout(tmp_path: Path):
    with calm_venue(timing=str(cluster_file(tmp_path, 3, "stall-timeout-ms = 3000"))) as (venue, client):
        venue.advance(0.5)
        venue.fill_disk(venue.leader())
        client.call(order(1))
        assert 2_990 < elapsed_ms(venue, venue.leader) < 3_100


def test_invalid_timing_is_rejected(tmp_path: Path):
    for timing in "real", None, 3, tmp_path:
        with pytest.raises(ConfigError, match="'fast', 'production' or the path of a cluster file"):
            SimulatedVenue(timing=timing)
    with pytest.raises(ConfigError, match=r"cluster\.toml.*election.timeout"):
        SimulatedVenue(timing=cluster_file(tmp_path, 3, "election-timeout-ms = 1"))
    with pytest.raises(ConfigError, match="1, 3 or 5, not 4"):
        SimulatedVenue(timing=cluster_file(tmp_path, 4))


@pytest.mark.parametrize(("nodes", "steps_per_s"), [(1, 20), (3, 350)])
def test_idle_time_is_exact_and_takes_few_steps_despite_closed_clients(nodes: int, steps_per_s: int):
    with calm_venue(nodes=nodes) as (venue, _):
        for _ in range(30):
            venue.client().close()
        venue.advance(0.5)
        steps, seq = venue.outcome.steps, venue.order.seq
        assert elapsed_ms(venue, venue.advance, 100) == 100_000
        assert (venue.order.seq - seq, venue.order.epoch) == (100, 1), "one tick per second, and no election"
        assert venue.outcome.steps - steps < 100 * steps_per_s


@pytest.mark.parametrize("nodes", [1, 3])
def test_advance_skips_an_idle_day(nodes: int):
    with calm_venue(nodes=nodes, faults=None) as (venue, client):
        venue.advance(86_400)
        client.call(order(1))
        assert venue.check().live_orders == 1
        assert venue.outcome.steps < 20_000


def test_a_client_gives_up_after_its_default_timeouts():
    with calm_venue() as (venue, client):
        assert elapsed_ms(venue, client.wait, 0.25) == 250
        venue.block_udp()
        start_ns = venue.now_ns
        with pytest.raises(OutcomeUnknown, match=r"within 30\.0 s"):
            client.call(order(1))
        assert 34 <= (venue.now_ns - start_ns) / 1e9 < 35.1, "5 s of silence, and then `reconnect_s`"


@pytest.mark.parametrize(("is_silent", "expected_ms"), [(False, 2_000), (True, 7_000)])
def test_cancel_on_disconnect_waits_for_the_liveness_timeout_and_the_grace(is_silent: bool, expected_ms: int):
    with calm_venue() as (venue, client):
        client.call(ConfigureSession(CancelOn.DISCONNECT, grace_ns=2 * 10**9))
        client.call(order(1))
        if is_silent:
            venue.block_udp()
        client.close()
        assert elapsed_ms(venue, venue.run_until, lambda: not venue.order.live_orders) == pytest.approx(
            expected_ms, abs=20
        )


def trade(venue: SimulatedVenue) -> Counter[str]:
    """Trade for ten seconds, with a new client in each. Count the dangerous cases."""
    buyer, seller, seen = venue.client(), venue.client(), Counter[str]()
    buyer.call(OAK)
    buyer.call(NewOrder(1, OAK.id, Side.BUY, 1_000, 100))
    orders, end_ns = 0, venue.now_ns + 10**10
    while venue.now_ns < end_ns:
        orders += 1
        fills = seller.call(order(orders, Side.SELL))
        if not {"clock-back", "clock-skew"} & {*venue.injected_faults.values()}:
            seen["lost responses"] += venue.now_ns - int(fills["time_ns"][0]) > 10**7
        venue.advance(0.1)
        seen["fills"] += len(buyer.poll().of_kind(EventKind.FILLED))
        seen["missed fills"] += seen["fills"] < orders
        if orders % 10 == 0:
            venue.client().close()
    seen["failovers"] = venue.check().epoch - 1
    assert seen["fills"] + len(buyer.poll().of_kind(EventKind.FILLED)) == orders
    return seen


@short_and_long("seeds", 20, 150)
@pytest.mark.parametrize(("nodes", "failovers"), [(1, 1.2), (3, 2)])
def test_a_correct_client_survives_frequent_faults(
    nodes: int, failovers: float, seeds: int, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("seriatim.simulator.client._retry_ns", lambda *_: 0)  # as in the ordinary `connect`
    runs = []
    for seed in range(seeds):
        with SimulatedVenue(seed, nodes=nodes, timing="production") as venue:
            runs.append(trade(venue))
    total = sum(runs, Counter())
    assert total["failovers"] > failovers * seeds
    assert total["fills"] > 50 * seeds, "the venue is available most of the time"
    for danger in "lost responses", "missed fills":
        assert sum(run[danger] > 0 for run in runs) > seeds / 4, danger


def test_a_seed_repeats_and_leaving_faults_out_does_not_move_the_others():
    def run(only_faults: list[int] | None = None) -> tuple[dict[int, tuple[str, str]], int]:
        with SimulatedVenue(4, nodes=3, clients=1, timing="production", only_faults=only_faults) as venue:
            venue.advance(15)
            times = {int(line.split()[3]): line.split()[0] for line in venue.timeline() if " fault " in line}
            return {n: (name, times[n]) for n, name in venue.injected_faults.items()}, venue.outcome.trace

    faults, trace = run()
    assert run() == (faults, trace)
    kept = list(faults)[1::2]
    assert len(kept) > 3
    assert run(kept)[0] == {number: faults[number] for number in kept}


def test_a_background_client_sends_tens_of_commands_per_second():
    with SimulatedVenue(clients=3, faults=(), timing="production") as venue:
        venue.advance(5)
        assert 15 < venue.check().seq / 3 / 5 < 60


def test_a_standby_takes_over_from_a_hung_service_after_the_production_timeout():
    with calm_venue() as (venue, client):
        dealer = venue.service(Dealer)
        assert elapsed_ms(venue, client.request, *Dealer.topics, b"") < 1_000
        dealer.pause()
        assert 300 < elapsed_ms(venue, client.request, *Dealer.topics, b"") < 700


@short_and_long("seeds", 4, 50)
def test_services_survive_their_faults(seeds: int):
    injected: set[str] = set()
    for seed in range(seeds):
        with SimulatedVenue(seed, nodes=(1, 3)[seed % 2], timing="production") as venue:
            venue.service(Broker)
            dealer, client = venue.service(Dealer), venue.client()
            for _ in range(10):
                client.publish("request", b"")
                venue.advance(0.5)
            venue.check()
            assert dealer.state.quotes == 10
            injected.update(venue.injected_faults.values())
    assert any(name.startswith("service-") for name in injected)


def test_a_subclass_of_failover_venue_needs_no_subscriptions():
    methods = "client", "receiver", "run_until", "check", "timeline", "_current_leader", "_inject", "_cut", "_heal"
    venue = type("Staging", (FailoverVenue,), dict.fromkeys(methods))(3)
    with pytest.raises(ConfigError, match="Staging has no subscriptions"):
        venue.subscribe("news")


@pytest.mark.parametrize(
    ("options", "blocks_max"), [({}, 75), ({"durability": "relaxed"}, 8), ({"nodes": 3}, 75)], ids=str
)
def test_a_steady_load_takes_one_block_per_flush_and_a_lone_order_one_block(options: dict[str, Any], blocks_max: int):
    """A simulated flush takes 0.35 ms on average, and a `relaxed` node commits every 3 ms. The load lasts 20 ms."""
    with calm_venue(**options) as (venue, client):

        def blocks_for(cl_ord_ids: range, interval_s: float) -> int:
            first = venue.order
            for cl_ord_id in cl_ord_ids:
                client.submit(order(cl_ord_id))
                venue.advance(interval_s)
            venue.run_until(lambda: venue.order.last_order_id == cl_ord_ids[-1])
            return venue.order.index - first.index

        client.call(order(1))  # so that no idle tick is due
        venue.advance(0.01)
        assert blocks_for(range(2, 22), 0.01) == 20
        assert blocks_for(range(22, 1_022), 20e-6) <= blocks_max
