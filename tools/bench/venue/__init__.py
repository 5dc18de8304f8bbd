"""`seriatim bench venue`: a whole venue under an open-loop load, beside its bare nodes."""

import os
from collections import Counter
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import click

from seriatim.client import Link
from seriatim.cluster.clients import venue_config
from seriatim.engine import EventKind
from seriatim.tools.bench.load import CyclicFlow, terms, wait_prepared
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.options import PREFIX, benchmark
from seriatim.tools.bench.path.disk import PageWriter
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.bench.venue.flow import INSTRUMENTS, RESTING, SESSIONS, generate
from seriatim.tools.bench.venue.sustained import RATE_FIRST, RATE_MIN, search
from seriatim.tools.bench.venue.systems import System, bare_nodes, check_space, whole_venue
from seriatim.tools.bench.venue.trial import Trial, Trials
from seriatim.tools.options.param_types import Integer, Number
from seriatim.tools.options.shared import nodes_option, option
from seriatim.venue.runtime.scratch import scratch_folder

TIMED_S = 10.0
TIMED_RATE_MAX = 1_000_000
"""It bounds memory, because every latency is stored."""
SECONDS_MAX = 3_600
LATENCY_FIELDS = {"acks": "round_trip_us", "receiver": "market_data_after_ack_us", "follower": "follower_after_ack_us"}


def measure(nodes: int, rate: int, seconds: float, folder: Path, sessions: int = SESSIONS) -> dict[str, Any]:
    """Run the benchmark with its logs in `folder`."""
    check_space(folder)
    with closing(PageWriter(folder / "flush")) as disk:
        write_us = percentiles_us(disk.time_writes(min(seconds, TIMED_S) / 10))
    results = {}
    for name, run in (("venue", whole_venue), ("bare", bare_nodes)):
        click.echo(f"{name}: starting", err=True)
        os.sync()  # so that an earlier run's writes do not count against this one
        with scratch_folder(PREFIX, folder.resolve()) as scratch, run(scratch, nodes) as system:
            results[name] = measure_system(name, system, rate, seconds, sessions)
    sustained, bare_sustained = (each["sustained_per_second"] for each in results.values())
    p50_us, bare_p50_us = (each["round_trip_us"]["p50"] for each in results.values())
    return {
        "nodes": nodes,
        "sessions": sessions,
        "instruments": INSTRUMENTS,
        "resting_orders": RESTING,
        "fixed_per_second": rate,
        "sustained_s": seconds,
        **results,
        "write_us": write_us,
        "round_trip_over_flush": round(p50_us / write_us["p50"], 2),
        "round_trip_over_bare": round(p50_us / bare_p50_us, 2),
        "sustained_over_bare": round(sustained / bare_sustained, 2) if sustained and bare_sustained else None,
        "machine": machine(),
    }


@contextmanager
def filled_books(system: System, resting: int, sessions: int) -> Iterator[tuple[Trials, CyclicFlow]]:
    """List the instruments, and rest that many orders. Yield their sessions' trials, and the flow that changes them."""
    venue, (opening, flow) = system.venue, generate(resting, sessions)
    venue.administer(*(terms(1 + index) for index in range(INSTRUMENTS)))
    wait_prepared(venue.cluster.leader().journal if venue.cluster else venue.journal)
    with Link(venue_config(**system.connection, timeout_s=20.0)) as link:
        trials = Trials(system, link.sessions(sessions))
        while opening.sent < resting:
            trials.run(opening, RATE_FIRST, (resting - opening.sent) / RATE_FIRST)
        trials.events[EventKind.ACCEPTED] = 0
        yield trials, flow


def measure_system(name: str, system: System, rate: int, seconds: float, sessions: int) -> dict[str, Any]:
    """Fill the books, time the orders at `rate`, and search for the rate that is sustained for `seconds`."""
    with filled_books(system, RESTING, sessions) as (trials, flow):
        timed = last = trials.run(flow, rate, min(seconds, TIMED_S), is_timed=True)

        def behind_at(offered: int, duration_s: float) -> str | None:
            nonlocal last
            last = trials.run(flow, offered, duration_s)
            verdict = f"{last.behind} fell behind" if last.behind else "no reader fell behind"
            click.echo(f"{name}: {offered:,} orders/s for {duration_s:g} s: {verdict}", err=True)
            return last.behind

        sustained, limit = search(behind_at, seconds)
    return {
        "mix_percent": mix_percent(trials.events, flow.sent),
        "rejects": trials.events[EventKind.REJECTED],
        "behind_at_fixed_rate": timed.behind,
        **{LATENCY_FIELDS[reader]: percentiles_us(samples) for reader, samples in timed.latencies_ns.items()},
        "cpu_us_per_order": per_order_us(timed.venue_cpu_s, timed),
        "sustained_per_second": sustained,
        "limited_by": limit,
        "sustained_cpu_us_per_order": per_order_us(last.venue_cpu_s, last) if sustained else {},
        "sustained_client_cpu_us_per_order": per_order_us(last.client_cpu_s, last) if sustained else {},
    }


def mix_percent(events: Counter[int], commands: int) -> dict[str, float]:
    """The share of the commands with each effect. Both parties to a trade receive its fill."""
    traded = events[EventKind.FILLED] // 2
    counts = {
        "rested": events[EventKind.ACCEPTED] - traded,
        "cancelled": events[EventKind.CANCELLED],
        "replaced": events[EventKind.REPLACED],
        "traded": traded,
    }
    return {name: round(100 * count / commands, 1) for name, count in counts.items()}


def per_order_us(cpu_s: dict[str, float], trial: Trial) -> dict[str, float]:
    """Processor times per command of a trial, after their total."""
    return {
        name: round(each / trial.commands * 1e6, 2) for name, each in {"total": sum(cpu_s.values()), **cpu_s}.items()
    }


@click.command("venue", short_help="Measure a whole venue, beside its bare nodes.")
@nodes_option("Number of nodes; 3 or 5 form a cluster.")
@option(
    "--rate",
    type=Integer(RATE_MIN, TIMED_RATE_MAX),
    default=10_000,
    help="Orders per second while latency is measured.",
)
@option("--seconds", type=Number(0.5, SECONDS_MAX), default=60, help="Time for which a rate must be sustained.")
@option("--sessions", type=Integer(2, RESTING), default=SESSIONS, help="Sessions that share the orders.")
@benchmark("a whole venue")
def command(*, nodes: int, rate: int, seconds: float, sessions: int, folder: Path) -> dict[str, Any]:
    """Measure the venue that `seriatim up` runs: nodes, recorders, publishers and gateways.

    Many sessions send mostly cancels and replaces to deep books, on a fixed schedule. Reports the round trip, the
    delays of market data and of a recorder's follower, the processor time per order, and the highest rate at which no
    reader falls behind. The nodes alone then get the same flow. It takes about five minutes.

    \b
    Examples:
      seriatim bench venue
      seriatim bench venue --nodes 3 --json
      seriatim bench venue --rate 1000 --seconds 10
    """
    return measure(nodes, rate, seconds, folder, sessions)
