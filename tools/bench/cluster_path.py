"""`seriatim bench path --nodes`: the order path through a cluster on this machine, and then through a single node.

In both the client sends over IPC, so the difference is the cost of replication. The members share this machine's cores
and its disk, which those of a real cluster do not.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from seriatim.client import Client, administer
from seriatim.cluster.admin.init import init_cluster
from seriatim.config import ClientConfig
from seriatim.errors import NodeFailed, SeriatimError
from seriatim.tools.bench.load import load, prepare_flow, terms, wait_prepared
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.output import progress
from seriatim.tools.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.tools.supervisor.node import SupervisedNode

WARM_UP_S = 0.2
TIMEOUT_S = 30.0


@dataclass(frozen=True, slots=True)
class ClusterPathSettings:
    """Benchmark parameters, as in `PathSettings`."""

    nodes: int
    idle_mode: str
    seconds: float
    window: int
    resting: int

    def summary(self, client_transport: str) -> dict[str, Any]:
        """The fields that head a result."""
        return {
            "nodes": self.nodes,
            "durability": "quorum",
            "client_transport": client_transport,
            "idle_mode": self.idle_mode,
            "window": self.window,
            "resting_orders": self.resting,
        }


def measure_cluster(settings: ClusterPathSettings, folder: Path) -> dict[str, Any]:
    """Run the benchmark with its journals in `folder`. Raises NodeFailed if the leader changes."""
    is_hot = settings.idle_mode == "hot"
    with progress("measuring", 2) as advance_to:
        file = init_cluster(folder / "cluster", settings.nodes)
        with SupervisedCluster(file, ("--low-latency",) if is_hot else ()) as cluster:
            with stable_leader(cluster) as (_, config):
                replicated = measure_client(settings, config)
            # A follower that was left far behind would flatter the result.
            replicated["followers_caught_up_s"] = round(cluster.await_caught_up(), 2)
        advance_to(1)
        with SupervisedNode(folder / "journal", low_latency=is_hot) as node:
            wait_prepared(node.journal)
            single = measure_client(settings, node.client_config(timeout_s=TIMEOUT_S))
    return {
        **settings.summary("ipc"),
        **replicated,
        "one_node": {"durability": "fsync", **single},
        "throughput_over_one_node": round(replicated["orders_per_second"] / single["orders_per_second"], 2),
        "rtt_over_one_node": round(replicated["rtt_us"]["p50"] / single["rtt_us"]["p50"], 2),
        "machine": machine(),
    }


@contextmanager
def stable_leader(cluster: SupervisedCluster) -> Iterator[tuple[SupervisedMember, ClientConfig]]:
    """Yield the leader and the settings of its IPC client. Raises NodeFailed if the body fails after an election."""
    for member in cluster.members:
        wait_prepared(member.journal)
    leader = cluster.leader()
    try:
        yield leader, ClientConfig(aeron_dir=leader.aeron_dir, key=cluster.key, timeout_s=TIMEOUT_S, reconnect_s=0)
    except SeriatimError as error:
        if leader.is_running and not any("stepped down" in line for line in list(leader.log)):
            raise
        raise NodeFailed(
            f"member {leader.id} stopped leading during the measurement; repeat it on a quiet machine\n"
            f"{leader.log_tail()}"
        ) from error


def measure_client(settings: ClusterPathSettings, config: ClientConfig) -> dict[str, Any]:
    """Measure round trips and then throughput, through one client."""
    with Client(config) as client:
        administer(client, terms())
        flow = prepare_flow(client, settings.resting)
        load(client, 1, WARM_UP_S, flow)
        round_trips = load(client, 1, settings.seconds / 2, flow)
        throughput = load(client, settings.window, settings.seconds, flow)
    return {
        "orders_per_second": round(throughput.commands / throughput.seconds),
        "rtt_us": percentiles_us(round_trips.latencies_ns),
        "loaded_latency_us": percentiles_us(throughput.latencies_ns),
    }
