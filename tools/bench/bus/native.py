"""A native publisher on one node or a cluster, beside an Aeron Cluster whose service only acknowledges.

Our venue is new in each run, so that its background work never falls into the peer's. The peer's JVMs stay warm, and
rest between their runs.
"""

from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from typing import Any

from seriatim.client import Client
from seriatim.tools.bench.bus.pairs import BusSettings, Run, journal_bytes, measure_pairs
from seriatim.tools.bench.bus.payloads import Payloads
from seriatim.tools.bench.load import LoadResult
from seriatim.tools.bench.path.contenders import JIT_S, PathSettings, running_nodes
from seriatim.tools.bench.peers.cluster import AERON, build
from seriatim.tools.bench.peers.replicated import SWITCHED, EchoCluster, echo_cluster, fastest_idle, warm_up
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.venue.runtime.scratch import scratch_folder

SHORT_SHARE = 0.25
"""The duration of a run's round trips, and of its warm-up, relative to its measured load."""


def measure_native(nodes: int, transport: str, settings: BusSettings) -> dict[str, Any]:
    """Measure each payload size. Raises PeerUnavailableError."""
    layout = PathSettings(
        seconds=settings.seconds, window=settings.window, nodes=nodes, transport=transport, with_peer=settings.with_peer
    )
    pools, peer = [Payloads(size_bytes, nodes) for size_bytes in settings.sizes_bytes], None
    result: dict[str, Any] = {}
    with ExitStack() as stack:
        if settings.with_peer:
            scratch = stack.enter_context(scratch_folder("cluster-", settings.folder))
            peer = stack.enter_context(
                echo_cluster(build(scratch), scratch, nodes, SWITCHED, is_ipc=transport == "ipc", sends_acks=True)
            )
            _warm_up(peer, pools, settings.window, JIT_S * nodes)
            result["peer"] = f"Aeron Cluster {AERON.rpartition(':')[2]}"
        for payloads in pools:
            tuned = _TunedPeer(peer, payloads, settings) if peer else None
            fields = measure_pairs(partial(_run_own, payloads, layout, settings), tuned and tuned.run, settings)
            if tuned:
                fields["peer"] |= {"idle_under_load": tuned.idle_under_load, "idle_for_rtt": tuned.idle_for_rtt}
            result[str(payloads.size_bytes)] = fields
    return result


def _warm_up(peer: EchoCluster, pools: list[Payloads], window: int, seconds: float) -> None:
    def load(idle: str) -> None:
        for payloads in pools:
            peer.publish(idle, payloads.size_bytes, payloads.count_max, window, seconds / 20)
        peer.publish(idle, pools[0].size_bytes, pools[0].count_max, 1, seconds / 50)

    warm_up(load, seconds)


def _run_periods(load: Callable[[int, float], LoadResult], settings: BusSettings) -> list[LoadResult]:
    """Run the round trips, the warm-up and the measured load."""
    short_s = SHORT_SHARE * settings.seconds
    return [load(1, short_s), load(settings.window, short_s), load(settings.window, settings.seconds)]


def _run_of(periods: list[LoadResult], disk_bytes: int) -> Run:
    single, _, loaded = periods
    latencies_us = {
        "rtt_us": percentiles_us(single.latencies_ns),
        "loaded_latency_us": percentiles_us(loaded.latencies_ns),
    }
    return Run(loaded.per_second, disk_bytes / sum(period.commands for period in periods), latencies_us)


def _run_own(payloads: Payloads, layout: PathSettings, settings: BusSettings) -> Run:
    with running_nodes(layout, settings.folder) as (venue, config):
        with Client(config) as client:
            periods = _run_periods(partial(payloads.load, client), settings)
        journal = venue.cluster.leader().journal if venue.cluster else venue.journal
        venue.stop()  # which moves the write-ahead log's blocks to segments
        return _run_of(periods, journal_bytes(journal))


class _TunedPeer:
    """The peer, with the idle strategies that were best for one payload size in a trial."""

    def __init__(self, peer: EchoCluster, payloads: Payloads, settings: BusSettings) -> None:
        self._peer, self._payloads, self._settings = peer, payloads, settings
        _, self.idle_under_load = fastest_idle(partial(self._load, settings.window, settings.seconds / 2))
        _, self.idle_for_rtt = fastest_idle(partial(self._load, 1, SHORT_SHARE * settings.seconds / 2))

    def run(self) -> Run:
        start_bytes = self._peer.log_bytes
        periods = _run_periods(self._load, self._settings)
        return _run_of(periods, self._peer.log_bytes - start_bytes)

    def _load(self, window: int, seconds: float, idle: str | None = None) -> LoadResult:
        idle = idle or (self.idle_under_load if window > 1 else self.idle_for_rtt)
        return self._peer.publish(idle, self._payloads.size_bytes, self._payloads.count_max, window, seconds)
