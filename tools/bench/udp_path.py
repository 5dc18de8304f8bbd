"""`seriatim bench path --transport`: the order path over loopback UDP, plain or encrypted, beside an Aeron Cluster."""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from seriatim._common.extras import optional_extra
from seriatim.tools.bench.cluster_path import ClusterPathSettings
from seriatim.tools.bench.contenders import best_of_peer, measure_closed_loop, own_venue, ratios_to_peer
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.open_loop import RateResult, best_at_each_rate, measure_rates, rate_fields
from seriatim.tools.bench.peers import PeerUnavailableError
from seriatim.tools.bench.peers.cluster import build
from seriatim.tools.bench.peers.replicated import IDLE_STRATEGIES, buffer_properties, echo_cluster
from seriatim.tools.output import progress, replacing
from seriatim.tools.runtime.scratch import scratch_folder

REPORT_SUFFIXES = ".png", ".svg"


@dataclass(frozen=True, slots=True)
class UdpPathSettings(ClusterPathSettings):
    """Benchmark parameters."""

    transport: str
    durability: str
    rates: Sequence[int]
    with_peer: bool
    """Both sides then get large socket buffers, instead of their defaults."""


def measure_udp(settings: UdpPathSettings, folder: Path, report: Path | None) -> dict[str, Any]:
    """Run the benchmark with its files in `folder`, and plot the rates in `report`."""
    if report is None:
        return _measure(settings, folder)[0]
    with optional_extra("plot"):
        from seriatim.tools.bench.latency_chart import render  # noqa: PLC0415 - optional

    with replacing(report) as file:  # first, so that a wrong path wastes no run
        result, systems = _measure(settings, folder)
        nodes = "one node" if settings.nodes == 1 else f"{settings.nodes} members"
        title = f"Open-loop latency: {nodes}, {settings.durability}, {settings.transport} on loopback"
        file.write(render(systems, title, report.suffix.lower()[1:]))
    return result


def _measure(settings: UdpPathSettings, folder: Path) -> tuple[dict[str, Any], dict[str, list[RateResult]]]:
    """Return the result, and each system's rates. A peer that cannot be measured is reported with the reason."""
    properties, is_encrypted = buffer_properties() if settings.with_peer else {}, settings.transport == "udp-tls"
    with progress("measuring", 1 + len(IDLE_STRATEGIES) * settings.with_peer) as advance_to:
        with own_venue(settings, folder, properties, durability=settings.durability, is_encrypted=is_encrypted) as own:
            per_second, rtt_us = measure_closed_loop(own, settings)
            rates = measure_rates(own, settings.rates, settings.window, settings.seconds)
        advance_to(1)
        systems, result = {"Seriatim": rates}, settings.summary(settings.transport)
        result |= {"durability": settings.durability, "orders_per_second": per_second, "rtt_us": rtt_us}
        result |= rate_fields(rates)
        if settings.with_peer:
            try:
                name = "Aeron Cluster, plain" if is_encrypted else "Aeron Cluster"
                result["cluster"], systems[name] = _measure_peer(settings, folder)
                result |= ratios_to_peer((per_second, rtt_us), result["cluster"])
            except PeerUnavailableError as error:
                result["cluster"] = {"not_measured": str(error)}
    return {**result, "machine": machine()}, systems


def _measure_peer(settings: UdpPathSettings, folder: Path) -> tuple[dict[str, Any], list[RateResult]]:
    """Each of the peer's results is the best among its idle strategies. It never encrypts."""
    closed_loops, open_loops = {}, []
    with scratch_folder("cluster-", folder.resolve()) as scratch:
        program = build(scratch)
        for idle in IDLE_STRATEGIES:
            with echo_cluster(program, scratch, settings.nodes, idle, flushes=settings.durability != "relaxed") as peer:
                closed_loops[idle] = measure_closed_loop(peer, settings)
                open_loops.append(measure_rates(peer, settings.rates, settings.window, settings.seconds))
    rates = best_at_each_rate(open_loops)
    return best_of_peer(closed_loops) | rate_fields(rates), rates
