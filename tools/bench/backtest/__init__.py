"""`seriatim bench backtest`: the time of a backtest, and its fills beside those of hftbacktest."""

import json
import shutil
import sys
import time
from collections import defaultdict
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any

import click
import numpy as np

from seriatim.dataset.backtesting.run import backtest
from seriatim.dataset.journal import Journal, open_journal
from seriatim.dataset.times import SECOND_NS
from seriatim.errors import ConfigError
from seriatim.tools.bench import peers
from seriatim.tools.bench.backtest.book_events import EVENT, order_rows, recorded_events
from seriatim.tools.bench.backtest.differences import compare
from seriatim.tools.bench.backtest.quoter import Plan, requote
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.options import benchmark
from seriatim.tools.options.param_types import Integer, NonEmptyPath
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress

PEER_PACKAGES = "hftbacktest==2.4.4", "numba==0.68.1", "llvmlite==0.50.0", "numpy==2.2.6"
PEER_SCRIPT = Path(peers.__file__).with_name("hftbacktest_quoter.py")


def plan_for(journal: Journal, lots: int) -> Plan:
    """Quote from the journal's next whole second but one to its last but one. Raises ConfigError."""
    first_s, last_s = journal.source.start_ns // SECOND_NS + 2, journal.source.end.time_ns // SECOND_NS - 1
    if len(journal.at().instruments) != 1 or last_s <= first_s:
        raise ConfigError(f"{journal.source} must have one instrument and last four seconds; import with --symbol")
    plan = Plan(first_s * SECOND_NS, 0, lots)
    return plan._replace(rounds=(last_s - first_s) * SECOND_NS // plan.interval_ns)


def measure(journal: Journal, plan: Plan, runs: int, folder: Path, packages: Path | None) -> dict[str, Any]:
    """Run the backtest `runs` times, each time followed by the peer if it is installed in `packages`."""
    (terms,) = journal.at().instruments
    recorded = recorded_events(journal, terms) if packages else []
    np.save(events := folder / "events.npy", np.array(recorded, EVENT))
    peer_command = [sys.executable, "-P", str(PEER_SCRIPT), str(packages), str(events), json.dumps(plan._asdict())]
    latency_s, out = plan.latency_ns / SECOND_NS, folder / "result"
    run = partial(backtest, journal, out=out, order_latency_s=latency_s, market_data_latency_s=latency_s)
    seconds, report, quotes = defaultdict[str, list[float]](list), dict[str, Any](), []
    with progress("backtesting", runs) as advance_to:
        for done in range(runs):
            shutil.rmtree(out, ignore_errors=True)
            start_s = time.perf_counter()
            result = run(requote(terms.id, plan))
            summary = result.summary.values()
            seconds["seriatim"].append(time.perf_counter() - start_s)
            report.update(orders=sum(each.orders for each in summary), fills=len(result.fills))
            if packages:
                peer = json.loads(peers.output(peer_command, peers.RUN_S))
                seconds["peer_with_compilation"].append(peer["with_jit_s"])
                seconds["peer_compiled"].append(peer["compiled_s"])
                quotes = peer["quotes"]
            advance_to(done + 1)
    for name, statistic in ("median", median), ("min", min), ("max", max):
        report[f"backtest_{name}_s"] = {key: round(statistic(each), 3) for key, each in seconds.items()}
    if packages:
        own = np.array(seconds.pop("seriatim"))
        report["own_time_over"] = {key: round(float(np.median(own / each)), 2) for key, each in seconds.items()}
        report |= compare(plan, recorded, list(order_rows(open_journal(out), terms)), quotes)
    return {**report, "machine": machine()}


@click.command("backtest", short_help="Measure a backtest, and compare it with hftbacktest.")
@click.argument("recording", metavar="JOURNAL", type=NonEmptyPath())
@option("--lots", type=Integer(1, 1_000_000), default=100, help="Size of each quote.")
@option("--runs", type=Integer(1), default=5, help="Number of runs, or of pairs with --peer.")
@option("--peer", "with_peer", is_flag=True, help=f"Also run {PEER_PACKAGES[0]}, installed temporarily from PyPI.")
@benchmark("a backtest that requotes every 100 ms")
def command(*, recording: Path, lots: int, runs: int, with_peer: bool, folder: Path) -> dict[str, Any]:
    """Backtest a strategy that joins the best bid and ask every 100 ms, with latencies of 1 ms.

    JOURNAL is imported market data of one instrument. With --peer, hftbacktest runs the same strategy on the same
    orders and hidden trades, with its level-3 queue model. Each quote whose outcome differs is counted under its cause.

    \b
    Examples:
      seriatim bench backtest aapl
      seriatim bench backtest aapl --peer --json
    """
    journal, packages = open_journal(recording), folder / "packages"
    plan = plan_for(journal, lots)
    for package in PEER_PACKAGES if with_peer else ():
        peers.install(package, packages)
    return measure(journal, plan, runs, folder, packages if with_peer else None)
