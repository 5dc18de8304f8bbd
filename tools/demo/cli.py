"""The demo's command and its summary."""

import sys
from collections.abc import Mapping
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import click
import numpy as np
from rich.console import Console

from seriatim._build import PROFILE
from seriatim.tools.demo.failover import Failover, longest_wait_ms
from seriatim.tools.demo.proof import journal_bytes, verify_cluster, verify_replay
from seriatim.tools.demo.stats import percentiles_us, totals_of
from seriatim.tools.demo.steps import Steps
from seriatim.tools.demo.traders import Traders
from seriatim.tools.demo.trading import open_view, watch
from seriatim.tools.demo.venue import connection_of, page_lines, plan_venue, start_venue, stop_venue
from seriatim.tools.forking import forked_ahead
from seriatim.tools.options.param_types import Integer, Number
from seriatim.tools.options.shared import durability_option, new_journal_option, nodes_option, option, segment_option
from seriatim.tools.output import emit
from seriatim.tools.output.tables import console
from seriatim.venue.runtime.scratch import scratch_folder
from seriatim.venue.runtime.signals import stop_signals
from seriatim.venue.supervisor.cluster import SupervisedCluster
from seriatim.venue.supervisor.node import require_empty
from seriatim.venue.supervisor.venue import SupervisedVenue

RATE = 1_000
"""The default load per trader. With it, three nodes, the page and three traders leave two cores about half idle."""


@click.command("demo")
@nodes_option("Number of nodes. With 3 or 5, the leader is killed midway.")
@option("--seconds", type=Number(1), default=20, help="Trading time, in seconds.")
@option("--sessions", type=Integer(1, 64), default=3, help="Number of trader processes.")
@option("--rate", type=Integer(100), default=RATE, help="Load, in orders per second per trader.")
@durability_option()
@new_journal_option
@option("--page", is_flag=True, help="Serve a web page on which you can trade against the traders.")
@segment_option
@option("--json", "as_json", is_flag=True, help="Print only the summary, as JSON.")
def command(
    *,
    nodes: int,
    seconds: float,
    sessions: int,
    rate: int,
    durability: str,
    journal: Path | None,
    page: bool,
    segment_mib: int,
    as_json: bool,
) -> None:
    """Run a node with simulated traders, show it live, then verify the journal.

    At the end the journal is replayed independently. The exit code is 1 if the replay's hashes differ from the node's.

    With --nodes the demo runs a cluster, kills its leader midway, reports how long the traders waited, and restarts
    that member. At the end it also checks that each acknowledged order was executed once, and that all members have the
    same hash. --journal keeps the whole cluster.

    Ctrl-C ends the trading early. The default load suits a machine with two cores.

    \b
    Examples:
      seriatim demo
      seriatim demo --nodes 3
      seriatim demo --seconds 60 --sessions 4 --rate 50000 --durability relaxed
      seriatim demo --journal my-journal && seriatim journal state my-journal
    """
    require_empty(journal)
    if page and (journal is not None or durability != "fsync"):
        raise click.UsageError("--page cannot be combined with --journal or --durability relaxed")
    if nodes > 1 and durability != "fsync":
        raise click.UsageError("a cluster acknowledges once a majority has flushed; omit --durability or --nodes")
    steps = Steps(Console(quiet=True, force_terminal=False) if as_json else console)
    with ExitStack() as stack:
        with steps.step("Creating a cluster" if nodes > 1 else "Creating a venue", animated=False):
            scratch = stack.enter_context(scratch_folder("seriatim-demo-"))
            venue = plan_venue(scratch, journal, nodes=nodes, durability=durability, segment_mib=segment_mib, page=page)
        stack.enter_context(venue)
        stack.enter_context(forked_ahead(venue))
        traders = stack.enter_context(Traders(scratch / "stats", sessions=sessions, rate=rate))
        summary = run(venue, traders, steps, seconds=seconds, durability="quorum" if nodes > 1 else durability)
    emit(summary, as_json, "summary and journal replay")
    verdicts = verdicts_of(summary)
    if waits_ms := summary.get("longest_wait_ms"):
        steps.print(f"clients waited up to {waits_ms['failover']:,.0f} ms when the leader was killed", "bold")
    for text, has_passed in verdicts:
        steps.print(text, "bold green" if has_passed else "bold red")
    if not all(has_passed for _, has_passed in verdicts):
        sys.exit(1)


def run(venue: SupervisedVenue, traders: Traders, steps: Steps, *, seconds: float, durability: str) -> dict[str, Any]:
    """Start the venue and then the traders, trade, stop everything, and return the verified summary."""
    sessions, cluster = len(traders.stats), venue.cluster
    start_venue(venue, steps)
    with steps.step(f"Logging on {sessions} trader{'s' if sessions > 1 else ''}"):
        traders.log_on(connection_of(venue))
    failover = Failover(cluster, traders.stats, seconds / 2) if cluster else None
    with stop_signals() as stopped:
        for line in page_lines(venue):
            steps.print_always(line, "bold")
        load = f"{sessions * traders.rate:,} orders/s ({traders.rate:,} per trader; --rate sets it)"
        if PROFILE != "release":
            steps.print(f"This is the slower `{PROFILE}` build. `make demo PROFILE=release` tunes it.", "dim")
        steps.print(f"Trading for {seconds:,g} s at {load}.")
        with open_view(venue, steps) as view, traders.trading():
            watch(venue, traders, failover, seconds=seconds, steps=steps, view=view, stopped=stopped)
    with steps.step("Stopping the traders"):
        traders.stop()
    venue.check_running(excused=failover.down if failover else ())
    states = stop_venue(venue, steps)
    with steps.step(f"Replaying the journal{'s' if cluster else ''} and comparing hashes"):
        summary = replay_summary(traders.stats, states, durability)
        if cluster and failover:
            summary |= cluster_summary(cluster, traders.stats, states, failover)
    return summary


def replay_summary(stats: np.ndarray, states: Mapping[Path, Mapping[str, Any]], durability: str) -> dict[str, Any]:
    """The traders' totals, and the result of replaying the shortest journal. `states` are the nodes' final states."""
    totals, journal = totals_of(stats), min(states, key=lambda journal: states[journal]["index"])
    return {
        "orders_sent": totals["sent"],
        "acknowledged": totals["answered"],
        "executed": totals["executions"],
        "latency_us": percentiles_us(stats["latency_counts"], "p50", "p99", "p999"),
        "journal_bytes": journal_bytes(journal),
        "durability": durability,
        **{name: states[journal][name] for name in ("seq", "outcome_hash", "state_hash")},
        "replay": verify_replay(journal, states[journal]),
    }


def cluster_summary(
    cluster: SupervisedCluster, stats: np.ndarray, states: Mapping[Path, Mapping[str, Any]], failover: Failover
) -> dict[str, Any]:
    """The failover, and the comparison of the members with each other and with the traders' acks."""
    journals = {member.id: member.journal for member in cluster.members}
    acknowledged = dict(zip(stats["session"].tolist(), stats["answered"].tolist(), strict=True))
    wait_ms = longest_wait_ms(stats)
    return {
        "nodes": len(journals),
        "killed_member": failover.killed.id if failover.killed else None,
        **({} if wait_ms is None else {"longest_wait_ms": {"failover": wait_ms}}),
        **verify_cluster(journals, {member.id: states[member.journal] for member in cluster.members}, acknowledged),
    }


def verdicts_of(summary: dict[str, Any]) -> list[tuple[str, bool]]:
    """A line about each check, and whether it has passed."""
    is_same = summary["replay"]["same"]
    verdicts = [("the replay gives the same hashes" if is_same else "the replay differs", is_same)]
    if "nodes" in summary:
        lost, repeated, agree = summary["lost"], summary["repeated"], summary["hashes_agree"]
        orders = f"of {summary['acknowledged']:,} acknowledged orders, {lost:,} were lost and {repeated:,} repeated"
        hashes = f"all {summary['nodes']} replicas have the same hash" if agree else "the replicas' hashes differ"
        verdicts += [(orders, not lost and not repeated), (hashes, agree)]
    return verdicts
