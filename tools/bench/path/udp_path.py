"""`seriatim bench path --transport`: the order path over loopback UDP, plain or encrypted, against an Aeron Cluster."""

from functools import partial
from pathlib import Path

from seriatim.tools.bench.path.cluster_peer import KILLS, compare_with_peer, measure_failover
from seriatim.tools.bench.path.contenders import PathSettings, measure_closed_loop, udp_venue
from seriatim.tools.bench.path.open_loop import PathResult, measure_rates
from seriatim.tools.output import progress


def measure_udp(settings: PathSettings, folder: Path, *, with_failover: bool = False) -> PathResult:
    """Run the benchmark with its files in `folder`. Each failover is measured on a new cluster."""
    start = partial(udp_venue, settings, folder)
    with progress("measuring", 4 if settings.with_peer else 1) as advance_to:
        with start() as own:
            fields = settings.summary() | measure_closed_loop(own, settings).own_fields()
            rates = measure_rates(own, settings)
        if with_failover:
            fields["election_timeout_ms"] = own.cluster.config.election_timeout_ns // 1_000_000
            fields["failover_ms"] = measure_failover(start, KILLS)
        advance_to(1)
        return compare_with_peer(fields, rates, settings, folder)
