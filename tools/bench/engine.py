"""`seriatim bench engine`: the matching engine alone, with all events produced and the outcome hash maintained."""

import json
import statistics
import sys
import time
from collections.abc import Callable
from functools import partial
from typing import Any

import click
import numpy as np
from numpy.typing import NDArray
from rich.progress import Progress

from seriatim._core.engine import measure_clock
from seriatim.engine import EVENT, EventKind
from seriatim.errors import SeriatimError
from seriatim.tools.bench import engine_curves, engine_flow, engine_funds, peers
from seriatim.tools.bench.engine_curves import new_engine
from seriatim.tools.bench.machine import machine
from seriatim.tools.options.param_types import Integer, Number
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import emit
from seriatim.tools.output.tables import stderr_console

RUNS = 5
TIMED_PASSES = 3
ARRAY_LENGTH = 10_000
FLOW_SHARE = 0.4
"""Fraction of the time spent on the published flow; the scaling curves get the rest."""
CAPACITY = 65_536
"""Preallocated order capacity, as in a node with default settings."""
CLOCK_READINGS = 200_000


class TotalsMismatchError(SeriatimError):
    """The engine's totals differ from the published ones, so its speed is meaningless."""


def main(
    *,
    as_json: bool = False,
    operations: int = engine_flow.OPERATIONS,
    seconds: float = 15.0,
    with_peers: bool = False,
) -> None:
    """Measure, and print tables or JSON.

    The totals are checked only for a million `operations`. `seconds` is the approximate duration, excluding flow
    generation and peers; each part runs at least once.
    """
    with Progress(console=stderr_console, transient=True, disable=not sys.stderr.isatty()) as bar:
        task = bar.add_task("order flow", total=operations)
        commands = engine_flow.generate(operations, lambda done: bar.update(task, completed=done))
        installing = bar.add_task("other engines", total=len(peers.PEERS) + 1, visible=with_peers)
        with peers.installed(commands, with_peers, lambda: bar.advance(installing)) as installed_peers:
            step = partial(bar.advance, bar.add_task("engine", total=None))
            report = measure(commands, installed_peers, time.monotonic() + seconds * FLOW_SHARE, step)
            report |= engine_curves.curves(commands, time.monotonic() + seconds * (1 - FLOW_SHARE), step)
    report["machine"] = machine()
    print(json.dumps(report)) if as_json else show(report)


def compare_funded(*, as_json: bool, operations: int, seconds: float) -> None:
    """Measure funded against unfunded instruments, and print a table or JSON."""
    with Progress(console=stderr_console, transient=True, disable=not sys.stderr.isatty()) as bar:
        step = partial(bar.advance, bar.add_task("cases", total=len(engine_funds.CASES)))
        commands = engine_flow.generate(operations, lambda _done: None)
        cases = engine_funds.measure(commands, time.monotonic() + seconds, step)
    report = {"operations": operations, "funded": cases, "machine": machine()}
    print(json.dumps(report)) if as_json else engine_funds.show(cases)


def measure(
    commands: NDArray[np.void], installed_peers: peers.InstalledPeers, deadline: float, step: Callable[[], None]
) -> dict[str, Any]:
    """Measure the published flow, then the peers.

    The native loop, native arrays and arrays from Python alternate, so that all see the same machine state. Results are
    medians of up to `RUNS` runs, fewer if `deadline` has passed.
    """
    native_ns, arrays_ns, python_ns, events = [], [], [], 0
    out = np.zeros(ARRAY_LENGTH * 4, EVENT)
    while not native_ns or (len(native_ns) < RUNS and time.monotonic() < deadline):
        elapsed_ns, events = new_engine().measure(commands)
        native_ns.append(elapsed_ns)
        arrays_ns.append(new_engine().measure_arrays(commands, ARRAY_LENGTH, out))
        python_ns.append(time_array_calls(commands, out))
        step()
    installed_peers.run_pairs(lambda: new_engine().measure(commands)[0])
    native, arrays, python = (statistics.median(runs_ns) for runs_ns in (native_ns, arrays_ns, python_ns))
    report = {
        "operations": len(commands),
        "operations_per_second": round(len(commands) / native * 1e9),
        "operations_per_second_runs": [round(len(commands) / ns * 1e9) for ns in native_ns],
        "events": events,
        "events_per_second": round(events / native * 1e9),
        **check_totals(commands),
        **operation_latencies(commands),
        "python": {
            "array_length": ARRAY_LENGTH,
            "operations_per_second": round(len(commands) / python * 1e9),
            "times_native_call": round(python / arrays, 3),
            "times_native": round(python / native, 3),
        },
    }
    return report | installed_peers.report(report)


def time_array_calls(commands: NDArray[np.void], out: NDArray[np.void]) -> int:
    """Nanoseconds to apply all commands in arrays of `ARRAY_LENGTH`, with every event returned as a row."""
    engine = new_engine()
    start_ns = time.perf_counter_ns()
    for first in range(0, len(commands), ARRAY_LENGTH):
        engine.apply_array(commands[first : first + ARRAY_LENGTH], out)
    return time.perf_counter_ns() - start_ns


def operation_latencies(commands: NDArray[np.void]) -> dict[str, dict[str, int]]:
    """Latency percentiles of single operations.

    `operation_ns` is one pass, including interruptions. `operation_least_ns` is each operation's minimum over
    `TIMED_PASSES`, which approximates the engine's own cost. Both include the timer overhead `clock_ns`.
    """
    passes = np.ones((TIMED_PASSES, len(commands)), np.uint32)  # ones: keeps page faults out of the timing
    for pass_ns in passes:
        new_engine(room=CAPACITY).measure(commands, pass_ns)
    clock_ns = np.ones(CLOCK_READINGS, np.uint32)
    measure_clock(clock_ns)
    samples = {"operation_ns": passes[0], "operation_least_ns": passes.min(axis=0), "clock_ns": clock_ns}
    return {name: percentiles_ns(values) for name, values in samples.items()}


def percentiles_ns(samples_ns: NDArray[np.uint32]) -> dict[str, int]:
    values = np.percentile(samples_ns, [50, 99, 99.9, 100], method="higher").astype(int).tolist()
    return dict(zip(("p50", "p99", "p999", "max"), values, strict=True))


def check_totals(commands: NDArray[np.void]) -> dict[str, Any]:
    engine = new_engine()
    trades = int((engine.apply_array(commands)["kind"] == EventKind.FILLED).sum())
    is_published_flow = len(commands) == engine_flow.OPERATIONS
    if is_published_flow and (trades, engine.live_orders) != (engine_flow.TRADES, engine_flow.RESTING):
        raise TotalsMismatchError(
            f"{trades} trades and {engine.live_orders} resting orders instead of "
            f"{engine_flow.TRADES} and {engine_flow.RESTING}: run the engine tests"
        )
    return {"trades": trades, "live_orders": engine.live_orders, "outcome_hash": f"{engine.outcome_hash:016x}"}


def show(report: dict[str, Any]) -> None:
    """Print the report as tables, without the individual runs."""
    excluded = ("operations_per_second_runs", "peers")
    results = {name: value for name, value in report.items() if name not in excluded}
    emit(results, False, "the engine alone, on one core")
    if "peers" in report:
        peers.show(report["peers"])


@click.command("engine", short_help="Measure the matching engine alone.")
@option("--operations", type=Integer(1_000), default=1_000_000, help="Number of commands.")
@option(
    "--seconds", type=Number(0.5), default=15, help="Approximate duration, in seconds. Every part runs at least once."
)
@option("--peers", "with_peers", is_flag=True, help="Also measure other engines, fetched from PyPI.")
@option("--funded", is_flag=True, help="Measure only the cost of balances and fees.")
@json_option
def command(*, operations: int, seconds: float, with_peers: bool, funded: bool, as_json: bool) -> None:
    """Measure the matching engine alone, including the cost of emitting events.

    Reports throughput, single-operation latency and the array API from Python, on the published flow used to compare
    engines. With a million operations, the totals are checked against the published ones. It also measures how the cost
    grows with resting orders, with instruments, and with 90 % cancels.

    --peers installs pinned versions of other engines from PyPI into a temporary directory, compiles a driver for their
    native APIs, and runs them on the same flow, alternating with ours. It takes an extra minute and needs a C++
    compiler.

    --funded runs the same orders with and without funds, in alternating pairs, for 1 to 10,000 users.

    \b
    Examples:
      seriatim bench engine
      seriatim bench engine --peers --json
      seriatim bench engine --funded
      seriatim bench engine --operations 100000 --seconds 5
    """
    if funded and with_peers:
        raise click.UsageError("--funded and --peers are separate measurements; give only one")
    if funded:
        compare_funded(as_json=as_json, operations=operations, seconds=seconds)
    else:
        main(as_json=as_json, operations=operations, seconds=seconds, with_peers=with_peers)
