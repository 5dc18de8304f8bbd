"""`seriatim bench path --peer`: an Aeron Cluster of the same size, measured after our venue by the same code.

Both have the same window, transport, socket buffers, durability and layout of processes. The peer only echoes, never
encrypts and is never pinned. Each of its results is the best among its idle strategies.
"""

import statistics
from collections.abc import Callable
from contextlib import AbstractContextManager
from functools import partial
from pathlib import Path
from typing import Any

from seriatim.tools.bench.path.contenders import ClosedLoop, Contender, PathSettings, measure_closed_loop
from seriatim.tools.bench.path.open_loop import PathResult, RateResult, best_at_each_rate, measure_rates, rate_fields
from seriatim.tools.bench.peers import PeerUnavailableError
from seriatim.tools.bench.peers.cluster import AERON, build
from seriatim.tools.bench.peers.replicated import IDLE_STRATEGIES, echo_cluster
from seriatim.venue.runtime.scratch import scratch_folder

KILLS = 3
BEFORE_KILL_S = 1.0
"""How long the client sends single orders before each kill."""


def measure_failover(start: Callable[[], AbstractContextManager[Contender]], kills: int) -> dict[str, int]:
    """Kill the leader of a new cluster `kills` times, and return the median and range of the failover times."""
    times_ms = []
    for _ in range(kills):
        with start() as contender:
            contender.load(1, BEFORE_KILL_S)
            times_ms.append(round(contender.fail_over() / 1e6))
    return {"p50": round(statistics.median(times_ms)), "min": min(times_ms), "max": max(times_ms)}


def compare_with_peer(own: dict[str, Any], rates: list[RateResult], settings: PathSettings, folder: Path) -> PathResult:
    """Extend our results with the peer's, and with ratios, if requested. Failover is compared only if `own` has it."""
    fields, systems = own | rate_fields(rates), {"Seriatim": rates}
    if not settings.with_peer:
        return PathResult(fields, systems)
    name = "Aeron Cluster" + ", plain" * (settings.transport == "udp-tls") + ", unpinned" * (settings.core is not None)
    try:
        with scratch_folder("cluster-", folder.resolve()) as scratch:
            peer, systems[name] = _measure_peer(settings, scratch, own.get("election_timeout_ms"))
    except PeerUnavailableError as error:
        return PathResult({**fields, "cluster": {"not_measured": str(error)}}, systems)
    return PathResult({**fields, "cluster": peer, **_ratios(own, peer)}, systems)


def _measure_peer(
    settings: PathSettings, folder: Path, election_timeout_ms: int | None
) -> tuple[dict[str, Any], list[RateResult]]:
    """Measure the peer with each idle strategy, and its failover if `election_timeout_ms` is given.

    The load runs use its default timeouts, so that it loses no time to elections.
    """
    is_ipc = settings.transport == "ipc"
    start = partial(echo_cluster, build(folder), folder, settings.nodes, durability=settings.durability, is_ipc=is_ipc)
    runs: dict[str, ClosedLoop] = {}
    open_loops: list[list[RateResult]] = []
    for idle in IDLE_STRATEGIES:
        with start(idle) as peer:
            runs[idle] = measure_closed_loop(peer, settings)
            open_loops.append(measure_rates(peer, settings))
    throughput_idle = max(runs, key=lambda idle: runs[idle].loaded.per_second)
    rtt_idle = min(runs, key=lambda idle: runs[idle].rtt_us["p50"])
    rates = best_at_each_rate(open_loops)
    fields: dict[str, Any] = {
        "version": AERON.rpartition(":")[2],
        "same_pinning": settings.core is None,
        "messages_per_second": round(runs[throughput_idle].loaded.per_second),
        "idle_under_load": throughput_idle,
        "rtt_us": runs[rtt_idle].rtt_us,
        "idle_for_rtt": rtt_idle,
        **rate_fields(rates),
    }
    if election_timeout_ms is not None:
        fields["failover_ms"] = measure_failover(partial(start, rtt_idle, election_timeout_ms * 1_000_000), KILLS)
        fields["default_failover_ms"] = measure_failover(partial(start, rtt_idle), 1)["p50"]
    return fields, rates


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
