"""`seriatim bench path --nodes --peer`: our cluster and an Aeron Cluster of the same size, one after the other.

Both run on loopback UDP with the same MTU and buffers and one process per member, flush each write, and have a client
with its own media driver. Every measurement has a new cluster. The peer only echoes, whereas our members match orders
and encrypt their traffic.
"""

import statistics
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from functools import partial
from pathlib import Path
from typing import Any

from seriatim.tools.bench.cluster_path import ClusterPathSettings
from seriatim.tools.bench.contenders import Contender, best_of_peer, measure_closed_loop, own_venue, ratios_to_peer
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.peers import PeerUnavailableError
from seriatim.tools.bench.peers.cluster import build
from seriatim.tools.bench.peers.replicated import IDLE_STRATEGIES, buffer_properties, echo_cluster
from seriatim.tools.output import progress
from seriatim.tools.runtime.scratch import scratch_folder

KILLS = 3
BEFORE_KILL_S = 1.0
"""Single orders precede each kill for this long."""


def measure_failover(start: Callable[[], AbstractContextManager[Contender]], kills: int) -> dict[str, int]:
    """The median and the range of the failover times of this many clusters."""
    times_ms = []
    for _ in range(kills):
        with start() as contender:
            contender.load(1, BEFORE_KILL_S)
            times_ms.append(round(contender.fail_over() / 1e6))
    return {"p50": round(statistics.median(times_ms)), "min": min(times_ms), "max": max(times_ms)}


def measure_peer(
    settings: ClusterPathSettings, folder: Path, program: Sequence[str], timeout_ns: int
) -> dict[str, Any]:
    """The peer's best rate and best round trip among its idle strategies, and its failover times.

    Under load it has its default timeouts, so that it loses no time to elections.
    """
    start, runs = partial(echo_cluster, program, folder, settings.nodes), {}
    for idle in IDLE_STRATEGIES:
        with start(idle) as peer:
            runs[idle] = measure_closed_loop(peer, settings)
    best = best_of_peer(runs)
    quickest = best["idle_for_rtt"]
    return {
        **best,
        "failover_ms": measure_failover(partial(start, quickest, timeout_ns), KILLS),
        "default_failover_ms": measure_failover(partial(start, quickest), 1)["p50"],
    }


def compare_clusters(settings: ClusterPathSettings, folder: Path) -> dict[str, Any]:
    """Run the benchmark with its files in `folder`. A peer that cannot be measured is reported with the reason."""
    with progress("measuring", 4) as advance_to, scratch_folder("cluster-", folder.resolve()) as scratch:
        start = partial(own_venue, settings, scratch, buffer_properties())
        with start() as own:
            per_second, rtt_us = measure_closed_loop(own, settings)
        failover_ms, timeout_ns = measure_failover(start, KILLS), own.cluster.config.election_timeout_ns
        advance_to(1)
        result = {
            **settings.summary("udp"),
            "election_timeout_ms": timeout_ns // 1_000_000,
            "orders_per_second": per_second,
            "rtt_us": rtt_us,
            "failover_ms": failover_ms,
        }
        try:
            peer = measure_peer(settings, scratch, build(scratch), timeout_ns)
        except PeerUnavailableError as error:
            return {**result, "cluster": {"not_measured": str(error)}, "machine": machine()}
    ratios = {
        **ratios_to_peer((per_second, rtt_us), peer),
        "failover_over_cluster": failover_ms["p50"] / peer["failover_ms"]["p50"],
        "failover_over_cluster_default": failover_ms["p50"] / peer["default_failover_ms"],
    }
    return {
        **result,
        "cluster": peer,
        **{name: round(ratio, 3) for name, ratio in ratios.items()},
        "machine": machine(),
    }
