"""`seriatim bench catch-up`: a member that has missed many commands catches up while the leader is under load."""

import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import click
import numpy as np

from seriatim.client import Client, administer
from seriatim.cluster.admin.init import init_cluster
from seriatim.config import ClientConfig
from seriatim.errors import NoAnswer
from seriatim.metrics.counters import node_counts
from seriatim.tools.bench.load import CyclicFlow, load, terms, trading
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.options import WINDOW_MAX, benchmark
from seriatim.tools.bench.path.cluster_path import stable_leader
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember

SLICE_S = 0.25
"""Duration of the load between two checks of the member's progress."""
BASELINE_S = 2.0
FILL_WINDOW = 8_192
CATCH_UP_S_MAX = 600.0


def measure(commands: int, window: int, folder: Path) -> dict[str, Any]:
    """Run the benchmark with its journals in `folder`."""
    with SupervisedCluster(init_cluster(folder / "cluster")) as cluster, stable_leader(cluster) as (leader, config):
        absent = next(member for member in cluster.members if member is not leader)
        absent.stop()
        result = _measure_absence(cluster, absent, config, commands, window)
    return {"window": window, **result, "machine": machine()}


def _measure_absence(
    cluster: SupervisedCluster, absent: SupervisedMember, config: ClientConfig, commands: int, window: int
) -> dict[str, Any]:
    flow = trading()
    with Client(config) as client:
        administer(client, terms())
        with progress("sending commands while a member is down", commands) as advance_to:
            while flow.sent < commands:
                load(client, FILL_WINDOW, SLICE_S, flow)
                advance_to(flow.sent)
        baseline_ends_at = time.monotonic() + BASELINE_S
        before = _load_until(client, window, flow, lambda _: time.monotonic() > baseline_ends_at)
        missed, started_at = flow.sent, time.monotonic()
        absent.spawn()

        def has_caught_up(leader_seq: int) -> bool:
            cluster.check_running()
            if time.monotonic() > started_at + CATCH_UP_S_MAX:
                raise NoAnswer(f"member {absent.id} did not catch up in {CATCH_UP_S_MAX} s\n{absent.log_tail()}")
            return absent.counters().get("executed seq", 0) >= leader_seq

        during = _load_until(client, window, flow, has_caught_up)
        return {
            "missed_commands": missed,
            "catch_up_s": round(time.monotonic() - started_at, 2),
            "copied_segments": any("catching up from another member" in line for line in list(absent.log)),
            "before_catch_up": before,
            "during_catch_up": during,
        }


def _load_until(client: Client, window: int, flow: CyclicFlow, is_done: Callable[[int], bool]) -> dict[str, Any]:
    """Send slices of load until `is_done(seq)`, passing the leader's seq from the start of the latest slice."""
    latencies_ns, commands, seconds = [], 0, 0.0
    while True:
        seq = node_counts(client.config.aeron_dir).get("executed seq", 0)
        result = load(client, window, SLICE_S, flow)
        latencies_ns.append(result.latencies_ns.copy())
        commands, seconds = commands + result.commands, seconds + result.seconds
        if is_done(seq):
            break
    return {"orders_per_second": round(commands / seconds), "latency_us": percentiles_us(np.concatenate(latencies_ns))}


@click.command("catch-up", short_help="Measure how a cluster member catches up under load.")
@option("--commands", type=Integer(1), default=10_000_000, help="Commands that the member misses, at least.")
@option("--window", type=Integer(1, WINDOW_MAX), default=64, help="Maximum orders in flight while it catches up.")
@benchmark("catch-up of a member")
def command(*, commands: int, window: int, folder: Path) -> dict[str, Any]:
    """Measure how long one of three members takes to catch up, and the leader's latency before and during it.

    The time runs from the start of the member's process until it trails the leader by less than a quarter of a second.
    The members share this machine's cores and disk, and the client uses IPC to the leader.

    \b
    Examples:
      seriatim bench catch-up --json
      seriatim bench catch-up --commands 50000000 --window 1024
    """
    return measure(commands, window, folder)
