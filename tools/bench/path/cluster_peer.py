"""`seriatim bench path --peer`: an Aeron Cluster of the same size, measured by the same code as our venue.

Both have the same window, transport, socket buffers, durability and layout of processes. The peer only echoes, never
encrypts and is never pinned. Each of its results is the best among its idle strategies.
"""

import statistics
from collections.abc import Callable
from contextlib import AbstractContextManager
from functools import partial
from pathlib import Path
from typing import Any

from seriatim.tools.bench.path.contenders import (
    COMPARED_PERIODS,
    JIT_S,
    Contender,
    Measurement,
    PathSettings,
    RoundTrips,
    interleave,
)
from seriatim.tools.bench.path.open_loop import PathResult, RateResult, measure_rates, rate_fields
from seriatim.tools.bench.peers import PeerUnavailableError
from seriatim.tools.bench.peers.cluster import AERON, build
from seriatim.tools.bench.peers.replicated import (
    IDLE_STRATEGIES,
    SWITCHED,
    EchoCluster,
    echo_cluster,
    fastest_idle,
    warm_up,
)
from seriatim.venue.runtime.scratch import scratch_folder

KILLS = 3
BEFORE_KILL_S = 1.0
"""How long the client sends single orders before each kill."""

OwnRoundTrips = Callable[[Measurement], dict[str, Any]]
"""A function that measures our round trips in turns with the peer's, and returns our result fields."""


def measure_failover(start: Callable[[], AbstractContextManager[Contender]], kills: int) -> dict[str, int]:
    """Kill the leader of a new cluster `kills` times, and return the median and range of the failover times."""
    times_ms = []
    for _ in range(kills):
        with start() as contender:
            contender.load(1, BEFORE_KILL_S)
            times_ms.append(round(contender.fail_over() / 1e6))
    return {"p50": round(statistics.median(times_ms)), "min": min(times_ms), "max": max(times_ms)}


def compare_with_peer(
    own: dict[str, Any],
    rates: list[RateResult],
    settings: PathSettings,
    folder: Path,
    round_trips: OwnRoundTrips | None = None,
) -> PathResult:
    """Extend our results with the peer's, and with ratios, if requested. Failover is compared only if `own` has it."""
    fields, systems = own | rate_fields(rates), {"Seriatim": rates}
    if not settings.with_peer:
        return PathResult(fields, systems)
    name = "Aeron Cluster" + ", plain" * (settings.transport == "udp-tls") + ", unpinned" * (settings.core is not None)
    try:
        with scratch_folder("cluster-", folder.resolve()) as scratch:
            fields, systems[name] = _add_peer(fields, settings, scratch, round_trips)
    except PeerUnavailableError as error:
        return PathResult({**fields, "cluster": {"not_measured": str(error)}}, systems)
    return PathResult(fields | _ratios(fields, fields["cluster"]), systems)


def _add_peer(
    own: dict[str, Any], settings: PathSettings, folder: Path, round_trips: OwnRoundTrips | None
) -> tuple[dict[str, Any], list[RateResult]]:
    """Return our fields with the peer's added, and its results at fixed rates.

    The load runs use its default timeouts, so that it loses no time to elections.
    """
    is_ipc = settings.transport == "ipc"
    start = partial(echo_cluster, build(folder), folder, settings.nodes, durability=settings.durability, is_ipc=is_ipc)
    with start(SWITCHED) as peer:
        per_second, throughput_idle = _measure_throughput(peer, settings)
        trips = RoundTrips(peer, settings.seconds)
        if round_trips:
            own = own | round_trips(trips.measure)
        else:
            interleave(settings.seconds / 2, trips.measure)
        rates = measure_rates(peer, settings)
    rtt_us, rtt_idle = trips.best()
    fields: dict[str, Any] = {
        "version": AERON.rpartition(":")[2],
        "same_pinning": settings.core is None,
        "messages_per_second": round(per_second),
        "idle_under_load": throughput_idle,
        "rtt_us": rtt_us,
        "idle_for_rtt": rtt_idle,
        **rate_fields(rates),
    }
    if election_timeout_ms := own.get("election_timeout_ms"):
        fields["failover_ms"] = measure_failover(partial(start, rtt_idle, election_timeout_ms * 1_000_000), KILLS)
        fields["default_failover_ms"] = measure_failover(partial(start, rtt_idle), 1)["p50"]
    return {**own, "cluster": fields}, rates


def _measure_throughput(peer: EchoCluster, settings: PathSettings) -> tuple[float, str]:
    """Warm up the peer, and try each idle strategy. Return the rate of the fastest one's best period, and its name."""
    jit_s = JIT_S * settings.nodes
    warm_up(partial(peer.load, settings.window, jit_s / len(IDLE_STRATEGIES), None), jit_s)
    load = partial(peer.load, settings.window, settings.seconds, None)
    first, idle = fastest_idle(load)
    return max([first, *(load(idle).per_second for _ in range(COMPARED_PERIODS - 1))]), idle


def _ratios(own: dict[str, Any], peer: dict[str, Any]) -> dict[str, float]:
    ratios = {
        "times_cluster": own["orders_per_second"] / peer["messages_per_second"],
        "rtt_over_cluster": own["rtt_us"]["p50"] / peer["rtt_us"]["p50"],
        "rtt_p99_over_cluster": own["rtt_us"]["p99"] / peer["rtt_us"]["p99"],
    }
    if "failover_ms" in peer:
        ratios["failover_over_cluster"] = own["failover_ms"]["p50"] / peer["failover_ms"]["p50"]
        ratios["failover_over_cluster_default"] = own["failover_ms"]["p50"] / peer["default_failover_ms"]
    return {name: round(ratio, 3) for name, ratio in ratios.items()}
