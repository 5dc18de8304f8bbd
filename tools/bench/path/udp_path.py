"""`seriatim bench path --transport`: the order path over loopback UDP, plain or encrypted, against an Aeron Cluster."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from seriatim.aeron import MediaDriver
from seriatim.client import Client
from seriatim.tools.bench.path.cluster_peer import KILLS, compare_with_peer, measure_failover
from seriatim.tools.bench.path.contenders import (
    Measurement,
    OwnVenue,
    PathSettings,
    RoundTrips,
    interleave,
    measure_closed_loop,
    measure_throughput,
    running_nodes,
    udp_venue,
)
from seriatim.tools.bench.path.open_loop import PathResult, measure_rates
from seriatim.tools.output import progress


def measure_udp(settings: PathSettings, folder: Path, *, with_failover: bool = False) -> PathResult:
    """Run the benchmark with its files in `folder`. Each failover is measured on a new cluster."""
    start = partial(udp_venue, settings, folder)
    # A spinning node would slow the systems with which it takes turns.
    round_trips = partial(_interleaved_round_trips, settings, folder) if settings.idle_mode == "parked" else None
    measure = measure_throughput if round_trips else measure_closed_loop
    with progress("measuring", 3 if settings.with_peer else 2) as advance_to:
        with start() as own:
            fields = settings.summary() | measure(own, settings).own_fields()
            rates = measure_rates(own, settings)
        if with_failover:
            fields["election_timeout_ms"] = own.cluster.config.election_timeout_ns // 1_000_000
            fields["failover_ms"] = measure_failover(start, KILLS)
        advance_to(1)
        result = compare_with_peer(fields, rates, settings, folder, round_trips)
        if round_trips and not result.fields["rtt_us"]:  # no peer was measured
            result.fields.update(round_trips())
        return result


def _interleaved_round_trips(settings: PathSettings, folder: Path, *others: Measurement) -> dict[str, Any]:
    """Measure a new venue in turns with the `others`, and with a variant: a single node instead of a cluster, or else
    a client whose media driver is in its own process.
    """
    start_variant = udp_venue if settings.nodes > 1 else _with_embedded_driver
    with udp_venue(settings, folder) as own, start_variant(replace(settings, nodes=1), folder) as variant:
        own_trips, variant_trips = RoundTrips(own), RoundTrips(variant)
        interleave(settings.seconds / 2, own_trips.measure, variant_trips.measure, *others)
    (rtt_us, idle), (variant_us, _) = own_trips.best(), variant_trips.best()
    fields = {"rtt_us": rtt_us, "client_idle_for_rtt": idle}
    if settings.nodes == 1:
        return {**fields, "embedded_driver_rtt_us": variant_us}
    ratio = round(rtt_us["p50"] / variant_us["p50"], 2)
    return {**fields, "one_node": {"rtt_us": variant_us}, "rtt_over_one_node": ratio}


@contextmanager
def _with_embedded_driver(settings: PathSettings, folder: Path) -> Iterator[OwnVenue]:
    with (
        running_nodes(settings, folder) as (_, config),
        MediaDriver() as driver,
        Client(replace(config, aeron_dir=driver.dir)) as client,
    ):
        yield OwnVenue(client, settings)
