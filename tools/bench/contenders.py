"""The two sides of a benchmark over loopback UDP, and the measurements that both get.

Each node is a process, and the client has its own media driver, as on separate machines.
"""

import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, Protocol

import numpy as np

from seriatim.client import Client, administer
from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.clients import venue_config
from seriatim.engine import NewOrder, Side
from seriatim.errors import NoAnswer
from seriatim.tools.bench.cluster_path import TIMEOUT_S, ClusterPathSettings
from seriatim.tools.bench.load import INSTRUMENT, LOAD_ORDERS, load, prepare_flow, terms, wait_prepared
from seriatim.tools.bench.peers.cluster import AERON
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.keygen import write_tls_files
from seriatim.tools.runtime.scratch import scratch_folder
from seriatim.tools.supervisor.cluster import SupervisedCluster
from seriatim.tools.supervisor.driver import supervised_driver
from seriatim.tools.supervisor.helpers import free_port
from seriatim.tools.supervisor.node import UDP_INGRESS, SupervisedNode

PERIODS = 3
"""Measured periods. The JVMs spend the first ones on JIT compilation."""

ClosedLoop = tuple[int, dict[str, float]]
"""Responses per second with a full window, and the percentiles of single round trips in microseconds."""


class Contender(Protocol):
    """A running node or cluster with a connected client."""

    def load(self, window: int, seconds: float, rate: int | None = None) -> tuple[float, np.ndarray | list[int]]:
        """Send with up to `window` messages in flight, as fast as possible or at a `rate` per second. Return the
        responses per second, and latencies in nanoseconds, which with a rate count from the time a message was due.
        """
        ...

    def fail_over(self) -> int:
        """Kill the leader, and return the nanoseconds until the client has the response to a later message."""
        ...


class OwnVenue:
    """Our `Contender`. Only a cluster can fail over."""

    def __init__(self, cluster: SupervisedCluster | None, client: Client, settings: ClusterPathSettings) -> None:
        self._cluster, self._client, self._is_hot = cluster, client, settings.idle_mode == "hot"
        administer(client, terms())
        self._flow = prepare_flow(client, settings.resting)

    @property
    def cluster(self) -> SupervisedCluster:
        assert self._cluster is not None, "the venue has several nodes"
        return self._cluster

    def load(self, window: int, seconds: float, rate: int | None = None) -> tuple[float, np.ndarray]:
        is_hot = None if rate is None else self._is_hot
        result = load(self._client, window, seconds, self._flow, rate=rate, is_hot=is_hot)
        if self._client.answered < self._client.next_number - 1:
            raise NoAnswer("the venue has stopped responding to the benchmark; repeat it on a quiet machine")
        return result.per_second, result.latencies_ns

    def fail_over(self) -> int:
        leader, order = self.cluster.leader(), NewOrder(self._flow.sent + LOAD_ORDERS, INSTRUMENT, Side.BUY, 1, 1)
        start_ns = time.monotonic_ns()
        leader.kill()
        administer(self._client, order)
        return time.monotonic_ns() - start_ns


@contextmanager
def own_venue(
    settings: ClusterPathSettings,
    folder: Path,
    properties: Mapping[str, int],
    *,
    durability: str = "fsync",
    is_encrypted: bool = False,
) -> Iterator[OwnVenue]:
    """Run a new venue with the default timeouts. All its drivers get Aeron's `properties`. `durability` is that of a
    single node.
    """
    environment = {name.upper().replace(".", "_"): str(value) for name, value in properties.items()}
    with ExitStack() as stack:
        scratch = stack.enter_context(scratch_folder("members-", folder))
        options = ("--low-latency",) if settings.idle_mode == "hot" else ()
        client: dict[str, Any] = {"timeout_s": TIMEOUT_S}
        if is_encrypted:
            tls = write_tls_files(scratch / "tls")
            options, client["tls_ca_file"] = (*options, *tls.server_options, "--require-tls"), tls.ca
        aeron_dir = stack.enter_context(supervised_driver(environment=environment))
        if settings.nodes == 1:
            ingress = UDP_INGRESS.format(port=free_port())
            node = SupervisedNode(
                scratch / "journal", durability=durability, ingress=ingress, options=options, environment=environment
            )
            cluster, nodes = None, [stack.enter_context(node)]
            config = node.client_config(aeron_dir=aeron_dir, **client)
        else:
            file = init_cluster(scratch / "cluster", settings.nodes)
            cluster = stack.enter_context(SupervisedCluster(file, options, environment))
            nodes, config = cluster.members, venue_config(**cluster.connection(aeron_dir), **client)
        for each in nodes:
            wait_prepared(each.journal)
        yield OwnVenue(cluster, stack.enter_context(Client(config)), settings)


def measure_closed_loop(contender: Contender, settings: ClusterPathSettings) -> ClosedLoop:
    """The best rate of several periods with a full window, and the round trips of single messages."""
    per_second = max(contender.load(settings.window, settings.seconds)[0] for _ in range(PERIODS))
    contender.load(1, settings.seconds / 2)  # lets the followers catch up
    return round(per_second), percentiles_us(contender.load(1, settings.seconds / 2)[1])


def best_of_peer(runs: Mapping[str, ClosedLoop]) -> dict[str, Any]:
    """The peer's best rate and its best round trip, from a run with each idle strategy."""
    fastest = max(runs, key=lambda idle: runs[idle][0])
    quickest = min(runs, key=lambda idle: runs[idle][1]["p50"])
    return {
        "version": AERON.rpartition(":")[2],
        "messages_per_second": runs[fastest][0],
        "idle_under_load": fastest,
        "rtt_us": runs[quickest][1],
        "idle_for_rtt": quickest,
    }


def ratios_to_peer(own: ClosedLoop, peer: Mapping[str, Any]) -> dict[str, float]:
    """Our results, divided by those of `best_of_peer`."""
    per_second, rtt_us = own
    return {
        "times_cluster": round(per_second / peer["messages_per_second"], 3),
        "rtt_over_cluster": round(rtt_us["p50"] / peer["rtt_us"]["p50"], 3),
        "rtt_p99_over_cluster": round(rtt_us["p99"] / peer["rtt_us"]["p99"], 3),
    }
