"""The interface of the systems that `seriatim bench path` compares, and their closed-loop measurement."""

import math
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple, Protocol

import numpy as np

from seriatim.client import Client, administer
from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.clients import venue_config
from seriatim.config import IPC, ClientConfig
from seriatim.engine import NewOrder, Side
from seriatim.errors import NoAnswer
from seriatim.sequencer.node.affinity import avoiding_core
from seriatim.tools.bench.load import INSTRUMENT, LOAD_ORDERS, LoadResult, load, prepare_flow, terms, wait_prepared
from seriatim.tools.bench.peers.replicated import buffer_properties
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.commands.keygen import write_tls_files
from seriatim.venue.runtime.scratch import scratch_folder
from seriatim.venue.supervisor.cluster import SupervisedCluster
from seriatim.venue.supervisor.driver import SupervisedDriver
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.node import UDP_INGRESS
from seriatim.venue.supervisor.venue import SupervisedVenue

TIMEOUT_S = 30.0
WARM_UP_S = 0.2
JIT_S = 10.0
"""The peer's warm-up, in seconds per member (the JVMs share the cores)."""
COMPARED_PERIODS = 3
"""Periods of load in a comparison, of which the best counts."""
ROUND_S = 0.25
"""Round trips alternate between senders at this interval, as disk latency can drift 50 % within seconds."""

Sender = Callable[[int, float, int | None], LoadResult]
"""A load function `(window, seconds, rate)`. Without a rate per second, it sends as fast as possible."""
Measurement = Callable[[float], None]
"""A function that collects samples for a number of seconds."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PathSettings:
    """Benchmark parameters."""

    seconds: float
    window: int
    nodes: int = 1
    transport: str = "ipc"
    durability: str = "fsync"
    """The durability of a single node."""
    idle_mode: str = "parked"
    """The idle mode of our nodes."""
    resting: int = 0
    """Orders kept in the book and continually replaced. With 0, orders trade with each other."""
    rates: Sequence[int] = ()
    core: int | None = None
    """The core reserved for our node's agent. The client avoids it under load."""
    with_peer: bool = False

    def summary(self) -> dict[str, Any]:
        """The settings printed at the top of a result."""
        return {
            "nodes": self.nodes,
            "durability": self.durability if self.nodes == 1 else "quorum",
            "client_transport": self.transport,
            "idle_mode": self.idle_mode,
            "window": self.window,
            "resting_orders": self.resting,
        }


class ClosedLoop(NamedTuple):
    """A closed-loop result: the best throughput period, and the round trips of the best idle strategy by median."""

    loaded: LoadResult
    rtt_us: dict[str, float]
    idle_for_rtt: str

    def own_fields(self) -> dict[str, Any]:
        """The result fields for Seriatim, as opposed to the peer."""
        return {
            "orders_per_second": round(self.loaded.per_second),
            "rtt_us": self.rtt_us,
            "client_idle_for_rtt": self.idle_for_rtt,
            "loaded_latency_us": percentiles_us(self.loaded.latencies_ns),
        }


class Contender(Protocol):
    """A running node or cluster with a connected client."""

    def load(self, window: int, seconds: float, rate: int | None = None) -> LoadResult:
        """The default `Sender`."""
        ...

    def senders(self) -> Mapping[str, Sender]:
        """A sender for each idle strategy that the client can use without a restart."""
        ...

    def fail_over(self) -> int:
        """Kill the leader, and return the nanoseconds until the client has the response to a later message."""
        ...


class OwnVenue:
    """Our `Contender`. Only a cluster can fail over."""

    def __init__(self, client: Client, settings: PathSettings, cluster: SupervisedCluster | None = None) -> None:
        self._cluster, self._client, self._core = cluster, client, settings.core
        administer(client, terms())
        self._flow = prepare_flow(client, settings.resting)

    @property
    def cluster(self) -> SupervisedCluster:
        assert self._cluster is not None, "the venue has several nodes"
        return self._cluster

    def load(self, window: int, seconds: float, rate: int | None = None, *, is_hot: bool = False) -> LoadResult:
        with avoiding_core(self._core if window > 1 else None):
            result = load(self._client, window, seconds, self._flow, rate=rate, is_hot=is_hot)
        if self._client.answered < self._client.next_number - 1:
            raise NoAnswer("the venue has stopped responding to the benchmark; repeat it on a quiet machine")
        return result

    def senders(self) -> Mapping[str, Sender]:
        return {"parked": self.load, "hot": partial(self.load, is_hot=True)}

    def fail_over(self) -> int:
        leader, order = self.cluster.leader(), NewOrder(self._flow.sent + LOAD_ORDERS, INSTRUMENT, Side.BUY, 1, 1)
        start_ns = time.monotonic_ns()
        leader.kill()
        administer(self._client, order)
        return time.monotonic_ns() - start_ns


@contextmanager
def udp_venue(settings: PathSettings, folder: Path) -> Iterator[OwnVenue]:
    """Run a new venue with a connected client."""
    with running_nodes(settings, folder) as (venue, config), Client(config) as client:
        yield OwnVenue(client, settings, venue.cluster)


@contextmanager
def running_nodes(settings: PathSettings, folder: Path) -> Iterator[tuple[SupervisedVenue, ClientConfig]]:
    """Run new nodes with the default timeouts. Over UDP the client gets its own media driver, as on another machine.

    In a comparison, all drivers get the peer's socket buffers.
    """
    properties, durability = buffer_properties() if settings.with_peer else {}, settings.durability
    environment = {name.upper().replace(".", "_"): str(value) for name, value in properties.items()}
    with ExitStack() as stack:
        scratch = stack.enter_context(scratch_folder("members-", folder))
        options = ("--low-latency",) if settings.idle_mode == "hot" else ()
        client: dict[str, Any] = {"timeout_s": TIMEOUT_S}
        if settings.transport == "udp-tls":
            tls = write_tls_files(scratch / "tls")
            options, client["tls_ca_file"] = (*options, *tls.server_options, "--require-tls"), tls.ca
        venue = stack.enter_context(SupervisedVenue(scratch))
        if is_remote := settings.transport != "ipc":
            client["aeron_dir"] = venue.add("client's driver", SupervisedDriver(environment=environment)).aeron_dir
        if settings.nodes == 1:
            ingress = UDP_INGRESS.format(port=free_port()) if is_remote else IPC
            node = venue.add_node(*options, durability=durability, ingress=ingress, environment=environment)
            cluster, nodes, config = None, [node], node.client_config(**client)
        else:
            file = init_cluster(scratch / "cluster", settings.nodes)
            cluster = venue.add_cluster(SupervisedCluster(file, options, environment))
            nodes, config = cluster.members, venue_config(**cluster.connection(client["aeron_dir"]) | client)
        venue.start()
        if cluster:
            cluster.leader()
        for each in nodes:
            wait_prepared(each.journal)
        yield venue, config


class RoundTrips:
    """Collects the latencies of a contender's single orders, for each idle strategy."""

    def __init__(self, contender: Contender, warm_up_s: float = WARM_UP_S) -> None:
        self._senders = contender.senders()
        self._trips_ns: dict[str, list[np.ndarray]] = {idle: [] for idle in self._senders}
        for send in self._senders.values():  # also lets journals and followers catch up
            send(1, warm_up_s / len(self._senders), None)

    def measure(self, seconds: float) -> None:
        """Send for `seconds` with each idle strategy."""
        for idle, send in self._senders.items():
            self._trips_ns[idle].append(send(1, seconds, None).latencies_ns.copy())  # a view would keep the buffer

    def best(self) -> tuple[dict[str, float], str]:
        """The percentiles with the lowest median, and their idle strategy."""
        rtt_us = {idle: percentiles_us(np.concatenate(each)) for idle, each in self._trips_ns.items()}
        idle = min(rtt_us, key=lambda idle: rtt_us[idle]["p50"])
        return rtt_us[idle], idle


def interleave(seconds: float, *measurements: Measurement) -> None:
    """Give each measurement `seconds` in all, in short turns."""
    rounds = math.ceil(seconds / ROUND_S)
    for measure in measurements * rounds:
        measure(seconds / rounds)


def measure_closed_loop(contender: Contender, settings: PathSettings, *baselines: Measurement) -> ClosedLoop:
    """Measure single round trips, interleaved with the `baselines`, and then throughput."""
    window, seconds = settings.window, settings.seconds
    periods = [contender.load(window, seconds) for _ in range(COMPARED_PERIODS - 1) if settings.with_peer]
    trips = RoundTrips(contender, seconds / 2 if periods else WARM_UP_S)
    interleave(seconds / 2, trips.measure, *baselines)
    periods.append(contender.load(window, seconds))
    return ClosedLoop(max(periods, key=lambda period: period.per_second), *trips.best())


def measure_throughput(contender: Contender, settings: PathSettings) -> ClosedLoop:
    """Like `measure_closed_loop`, but leave the round trips empty."""
    contender.load(1, WARM_UP_S)
    count = COMPARED_PERIODS if settings.with_peer else 1
    periods = [contender.load(settings.window, settings.seconds) for _ in range(count)]
    return ClosedLoop(max(periods, key=lambda period: period.per_second), {}, "")
