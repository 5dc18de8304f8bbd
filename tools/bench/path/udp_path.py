"""`seriatim bench path --transport`: the order path over loopback UDP, plain or encrypted, against an Aeron Cluster."""

from dataclasses import replace
from functools import partial
from pathlib import Path

from seriatim.aeron import MediaDriver
from seriatim.client import Client
from seriatim.tools.bench.path.cluster_peer import KILLS, compare_with_peer, measure_failover
from seriatim.tools.bench.path.contenders import (
    WARM_UP_S,
    OwnVenue,
    PathSettings,
    measure_closed_loop,
    measure_round_trips,
    running_nodes,
    udp_venue,
)
from seriatim.tools.bench.path.open_loop import PathResult, measure_rates
from seriatim.tools.output import progress


def measure_udp(settings: PathSettings, folder: Path, *, with_failover: bool = False) -> PathResult:
    """Run the benchmark with its files in `folder`. Each failover is measured on a new cluster."""
    start = partial(udp_venue, settings, folder)
    with progress("measuring", 4 if settings.with_peer else 1) as advance_to:
        with start() as own:
            fields = settings.summary() | measure_closed_loop(own, settings).own_fields()
            rates = measure_rates(own, settings)
        if settings.nodes == 1:
            fields["embedded_driver_rtt_us"] = _measure_with_embedded_driver(settings, folder)
        else:
            with udp_venue(replace(settings, nodes=1), folder) as single:
                fields["one_node"] = {"rtt_us": _round_trips(single, settings)}
            fields["rtt_over_one_node"] = round(fields["rtt_us"]["p50"] / fields["one_node"]["rtt_us"]["p50"], 2)
        if with_failover:
            fields["election_timeout_ms"] = own.cluster.config.election_timeout_ns // 1_000_000
            fields["failover_ms"] = measure_failover(start, KILLS)
        advance_to(1)
        return compare_with_peer(fields, rates, settings, folder)


def _measure_with_embedded_driver(settings: PathSettings, folder: Path) -> dict[str, float]:
    """The round trips of a client whose media driver is in its own process."""
    with (
        running_nodes(settings, folder) as (_, config),
        MediaDriver() as driver,
        Client(replace(config, aeron_dir=driver.dir)) as client,
    ):
        return _round_trips(OwnVenue(client, settings), settings)


def _round_trips(own: OwnVenue, settings: PathSettings) -> dict[str, float]:
    own.load(1, WARM_UP_S)
    return measure_round_trips(own, settings.seconds / 2)[0]
