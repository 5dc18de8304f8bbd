"""`seriatim bench path --nodes --peer`: our cluster and an Aeron Cluster of the same size, one after the other.

Both run on loopback UDP with the same MTU and buffers and one process per member, flush each write, and have a client
with its own media driver. Every measurement has a new cluster. The peer only echoes, whereas our members match orders
and encrypt their traffic.
"""

import statistics
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Any, Protocol

import numpy as np

from seriatim.client import Client, administer
from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.clients import venue_config
from seriatim.engine import NewOrder, Side
from seriatim.tools.bench.cluster_path import TIMEOUT_S, ClusterPathSettings
from seriatim.tools.bench.load import INSTRUMENT, LOAD_ORDERS, load, terms, trading, wait_prepared
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.peers import PeerUnavailableError
from seriatim.tools.bench.peers.cluster import AERON, build
from seriatim.tools.bench.peers.replicated import IDLE_STRATEGIES, buffer_properties, echo_cluster
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.output import progress
from seriatim.tools.runtime.scratch import scratch_folder
from seriatim.tools.supervisor.cluster import SupervisedCluster
from seriatim.tools.supervisor.driver import supervised_driver

PERIODS = 3
"""Measured periods. The JVMs spend the first ones on JIT compilation."""
KILLS = 3
BEFORE_KILL_S = 1.0
"""Single orders precede each kill for this long."""


class Contender(Protocol):
    """A running cluster with a connected client."""

    def load(self, window: int, seconds: float) -> tuple[float, np.ndarray | list[int]]:
        """Keep `window` messages in flight. Return the responses per second, and latencies in nanoseconds."""
        ...

    def fail_over(self) -> int:
        """Kill the leader, and return the nanoseconds until the client has the response to a later message."""
        ...


class OwnCluster:
    """Our `Contender`."""

    def __init__(self, cluster: SupervisedCluster, client: Client) -> None:
        self._cluster, self._client, self._flow = cluster, client, trading()
        self.election_timeout_ns = cluster.config.election_timeout_ns

    def load(self, window: int, seconds: float) -> tuple[float, np.ndarray]:
        result = load(self._client, window, seconds, self._flow)
        return result.per_second, result.latencies_ns

    def fail_over(self) -> int:
        leader, order = self._cluster.leader(), NewOrder(self._flow.sent + LOAD_ORDERS, INSTRUMENT, Side.BUY, 1, 1)
        start_ns = time.monotonic_ns()
        leader.kill()
        administer(self._client, order)
        return time.monotonic_ns() - start_ns


@contextmanager
def own_cluster(settings: ClusterPathSettings, folder: Path) -> Iterator[OwnCluster]:
    """Run a new cluster with the default timeouts."""
    with ExitStack() as stack:
        file = init_cluster(stack.enter_context(scratch_folder("members-", folder)), settings.nodes)
        options = ("--low-latency",) if settings.idle_mode == "hot" else ()
        buffers = {name.upper().replace(".", "_"): str(size) for name, size in buffer_properties().items()}
        cluster = stack.enter_context(SupervisedCluster(file, options, buffers))
        connection = cluster.connection(stack.enter_context(supervised_driver(environment=buffers)))
        for member in cluster.members:
            wait_prepared(member.journal)
        client = stack.enter_context(Client(venue_config(**connection, timeout_s=TIMEOUT_S)))
        administer(client, terms())
        yield OwnCluster(cluster, client)


def measure_load(contender: Contender, settings: ClusterPathSettings) -> tuple[int, dict[str, float]]:
    """The best rate of several periods with a full window, and the round trips of single messages."""
    per_second = max(contender.load(settings.window, settings.seconds)[0] for _ in range(PERIODS))
    contender.load(1, settings.seconds / 2)  # lets the followers catch up
    return round(per_second), percentiles_us(contender.load(1, settings.seconds / 2)[1])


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
            runs[idle] = measure_load(peer, settings)
    fastest = max(runs, key=lambda idle: runs[idle][0])
    quickest = min(runs, key=lambda idle: runs[idle][1]["p50"])
    return {
        "version": AERON.rpartition(":")[2],
        "messages_per_second": runs[fastest][0],
        "idle_under_load": fastest,
        "rtt_us": runs[quickest][1],
        "idle_for_rtt": quickest,
        "failover_ms": measure_failover(partial(start, quickest, timeout_ns), KILLS),
        "default_failover_ms": measure_failover(partial(start, quickest), 1)["p50"],
    }


def compare_clusters(settings: ClusterPathSettings, folder: Path) -> dict[str, Any]:
    """Run the benchmark with its files in `folder`. A peer that cannot be measured is reported with the reason."""
    with progress("measuring", 4) as advance_to, scratch_folder("cluster-", folder.resolve()) as scratch:
        with own_cluster(settings, scratch) as own:
            per_second, rtt_us = measure_load(own, settings)
        failover_ms = measure_failover(partial(own_cluster, settings, scratch), KILLS)
        advance_to(1)
        result = {
            **settings.summary("udp"),
            "election_timeout_ms": own.election_timeout_ns // 1_000_000,
            "orders_per_second": per_second,
            "rtt_us": rtt_us,
            "failover_ms": failover_ms,
        }
        try:
            peer = measure_peer(settings, scratch, build(scratch), own.election_timeout_ns)
        except PeerUnavailableError as error:
            return {**result, "cluster": {"not_measured": str(error)}, "machine": machine()}
    ratios = {
        "times_cluster": per_second / peer["messages_per_second"],
        "rtt_over_cluster": rtt_us["p50"] / peer["rtt_us"]["p50"],
        "rtt_p99_over_cluster": rtt_us["p99"] / peer["rtt_us"]["p99"],
        "failover_over_cluster": failover_ms["p50"] / peer["failover_ms"]["p50"],
        "failover_over_cluster_default": failover_ms["p50"] / peer["default_failover_ms"],
    }
    return {
        **result,
        "cluster": peer,
        **{name: round(ratio, 3) for name, ratio in ratios.items()},
        "machine": machine(),
    }
