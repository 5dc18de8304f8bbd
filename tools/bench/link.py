"""`seriatim bench link`: throughput, memory and worst-case latency of many sessions on one link.

The node is a separate process, and one native loop drives all sessions. The baseline is a single session with the same
total number of orders in flight.
"""

import os
import time
from pathlib import Path
from typing import Any

import click
import numpy as np

from seriatim._core.client import load_link
from seriatim.client import Link, LinkSession, administer
from seriatim.tools.bench.load import LoadResult, terms, trading, wait_prepared
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.options import WINDOW_MAX, benchmark
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.bench.usage import resident_bytes
from seriatim.tools.options.param_types import Integer, Number
from seriatim.tools.options.shared import durability_option, option
from seriatim.tools.output import progress
from seriatim.venue.supervisor.node import SupervisedNode

SAMPLES_PER_SESSION = 1_024
BASELINE_SAMPLES = 1 << 20
SAMPLES_MIN = 100
"""Minimum number of samples for a meaningful p99."""


def measure(durability: str, session_count: int, seconds: float, folder: Path) -> dict[str, Any]:
    """Run the benchmark with its journal in `folder`. One session sends orders, then all do, for `seconds` each."""
    with (
        progress("measuring", 3) as advance_to,
        SupervisedNode(folder / "journal", durability=durability) as venue,
        Link(venue.client_config(timeout_s=60)) as link,
    ):
        assert venue.process is not None
        single_session = link.session()
        administer(single_session, terms())
        wait_prepared(venue.journal)
        baseline = load_all([single_session], session_count, seconds, BASELINE_SAMPLES)
        advance_to(1)
        processes = {"client": os.getpid(), "node": venue.process.pid}
        before = {name: resident_bytes(process) for name, process in processes.items()}
        start = time.perf_counter()
        sessions = link.sessions(session_count)
        logons_s = time.perf_counter() - start
        memory = {
            f"{name}_bytes_per_session": round((resident_bytes(process) - before[name]) / session_count)
            for name, process in processes.items()
        }
        advance_to(2)
        multiplexed = load_all(sessions, 1, seconds, SAMPLES_PER_SESSION)
        advance_to(3)
    latencies_by_session = multiplexed.latencies_ns.reshape(session_count, SAMPLES_PER_SESSION)
    slowest_ns = [
        float(np.percentile(row[row > 0], 99)) for row in latencies_by_session if (row > 0).sum() >= SAMPLES_MIN
    ]
    return {
        "durability": durability,
        "sessions": session_count,
        "one_session_orders_per_second": round(baseline.per_second),
        "orders_per_second": round(multiplexed.per_second),
        "throughput_over_one_session": round(multiplexed.per_second / baseline.per_second, 2),
        "logons_per_second": round(session_count / logons_s),
        **memory,
        "one_session_latency_us": percentiles_us(baseline.latencies_ns[baseline.latencies_ns > 0]),
        "loaded_latency_us": percentiles_us(multiplexed.latencies_ns[multiplexed.latencies_ns > 0]),
        "slowest_session_p99_us": round(max(slowest_ns) / 1e3, 1) if slowest_ns else None,
        "machine": machine(),
    }


def load_all(sessions: list[LinkSession], window: int, seconds: float, samples_per_session: int) -> LoadResult:
    """Send orders from each session, with `window` in flight. Latencies are grouped by session; unused slots are 0."""
    flow = trading()
    latencies_ns = np.zeros(len(sessions) * samples_per_session, np.uint32)
    natives = [session._session for session in sessions]
    commands, fills, elapsed_ns = load_link(natives, flow.rows, flow.id_stride, window, seconds, latencies_ns)
    return LoadResult(commands, fills, elapsed_ns / 1e9, latencies_ns)


@click.command("link", short_help="Measure thousands of sessions on one connection.")
@option("--sessions", type=Integer(1, WINDOW_MAX), default=10_000, help="Number of sessions.")
@durability_option()
@option("--seconds", type=Number(0.5), default=10, help="Duration of each phase, in seconds.")
@benchmark("many sessions on one link")
def command(*, sessions: int, durability: str, seconds: float, folder: Path) -> dict[str, Any]:
    """Measure many sessions that share one connection.

    Each session has one order in flight; the baseline is one session with the same total in flight. Also reports the
    memory per session and the p99 latency of the slowest session.

    \b
    Examples:
      seriatim bench link
      seriatim bench link --sessions 1000 --durability relaxed --json
    """
    return measure(durability, sessions, seconds, folder)
