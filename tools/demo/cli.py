"""The demo's command, its live view and its summary."""

import sys
import time
from contextlib import ExitStack, nullcontext
from pathlib import Path
from typing import Any

import click
import numpy as np
from rich.live import Live

from seriatim.tools.demo.page import serve_page
from seriatim.tools.demo.proof import verify_cluster, verify_replay
from seriatim.tools.demo.run import DemoRun
from seriatim.tools.demo.stats import percentiles_us
from seriatim.tools.demo.table import render
from seriatim.tools.demo.venues import ClusterVenue, NodeVenue
from seriatim.tools.options.param_types import Integer, Number
from seriatim.tools.options.shared import durability_option, new_journal_option, nodes_option, option, segment_option
from seriatim.tools.output import emit
from seriatim.tools.output.tables import console, print_line
from seriatim.venue.runtime.scratch import scratch_folder
from seriatim.venue.runtime.signals import stop_signals
from seriatim.venue.supervisor.node import require_empty

REFRESH_S = 0.25
PLAIN_REFRESH_S = 5.0
PLAIN_HEADER = f"{'s left':>7}{'orders':>14}{'orders/s':>12}{'executions':>14}{'p50, µs':>12}{'p99, µs':>12}"
RATE_FIELDS = ("sent", "answered", "accepted", "cancelled", "rejected", "fills")


@click.command("demo")
@nodes_option("Number of nodes. With 3 or 5, the leader is killed while the traders trade.")
@option("--seconds", type=Number(1), default=20, help="Trading time, in seconds.")
@option("--sessions", type=Integer(1, 64), default=3, help="Number of trader processes.")
@option("--rate", type=Integer(100), default=10_000, help="Commands per second per trader.")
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

    With --nodes the demo runs a cluster, kills its leader and restarts it. At the end it also checks that each
    acknowledged order was executed once, and that all members have the same hash. --journal keeps the whole cluster.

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
    announce = (lambda _: None) if as_json else print_line
    announce(f"Starting {f'{nodes} nodes' if nodes > 1 else 'a node with a journal'}, and {sessions} traders …")
    with scratch_folder("seriatim-demo-") as scratch:
        if nodes > 1:
            venue = ClusterVenue(journal or scratch, nodes, segment_mib)
        else:
            venue = NodeVenue(journal or scratch / "journal", durability, ("--segment-mib", str(segment_mib)))
        with DemoRun(venue, scratch / "stats", sessions=sessions, rate=rate) as run:
            with serve_page(scratch, venue) if page else nullcontext():
                watch(run, seconds, quiet=as_json)
            stopped = "the nodes, then replaying the journals" if nodes > 1 else "the node, then replaying the journal"
            announce(f"Stopping the traders and {stopped} …")
            summary = finish(run, "quorum" if nodes > 1 else durability)
    emit(summary, as_json, "summary and journal replay")
    verdicts = verdicts_of(summary)
    for text, has_passed in () if as_json else verdicts:
        console.print(f"[bold {'green' if has_passed else 'red'}]{text}[/]")
    if not all(has_passed for _, has_passed in verdicts):
        sys.exit(1)


def finish(run: DemoRun, durability: str) -> dict[str, Any]:
    """Stop the traders and the venue, verify the journals, and return the summary."""
    run.stop_traders()
    venue, stats, cluster_result = run.venue, np.array(run.stats), {}
    if isinstance(venue, ClusterVenue):
        states, journals = venue.stop(), {member.id: member.journal for member in venue.cluster.members}
        acknowledged = dict(zip(stats["session"].tolist(), stats["answered"].tolist(), strict=True))
        cluster_result = {"nodes": len(journals), "killed_member": venue.killed.id if venue.killed else None}
        cluster_result |= verify_cluster(journals, states, acknowledged)
        state = next(states[member_id] for member_id, journal in journals.items() if journal == venue.journal)
    else:
        state = venue.node.stop()
    return {
        "orders_sent": int(stats["sent"].sum()),
        "acknowledged": int(stats["answered"].sum()),
        "executed": int(stats["fills"].sum()) // 2,
        "latency_us": percentiles_us(stats),
        "journal_bytes": run.journal_bytes(),
        "durability": durability,
        **{name: state[name] for name in ("seq", "outcome_hash", "state_hash")},
        "replay": verify_replay(venue.journal, state),
        **cluster_result,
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


def watch(run: DemoRun, seconds: float, quiet: bool) -> None:
    """Show the live view until a stop signal, or until the time is up and a cluster's leader has been killed."""
    venue = run.venue
    with stop_signals() as stopped, ExitStack() as stack:
        live = None
        if not quiet and console.is_terminal:
            live = stack.enter_context(Live(console=console, auto_refresh=False))
        elif not quiet:
            print_line(PLAIN_HEADER)
        previous_stats, previous_time = np.array(run.stats), time.monotonic()
        deadline, next_line = previous_time + seconds, previous_time + PLAIN_REFRESH_S
        while previous_time < deadline or (isinstance(venue, ClusterVenue) and venue.killed is None):
            left_s = max(deadline - previous_time, 0)
            if stopped.wait(min(REFRESH_S, left_s) or REFRESH_S):
                return
            run.check()
            announcement = venue.advance(seconds - left_s, seconds) if isinstance(venue, ClusterVenue) else None
            if announcement and not quiet:
                print_line(announcement)
            book, now = run.follow(), time.monotonic()
            stats = np.array(run.stats)
            rates = {
                name: float(stats[name].sum() - previous_stats[name].sum()) / (now - previous_time)
                for name in RATE_FIELDS
            }
            previous_stats, previous_time = stats, now
            if live is not None:
                size = run.journal_bytes()
                view = render(
                    stats, rates, venue.counters(), book=book, journal_bytes=size, left_s=left_s, venue=venue.title
                )
                live.update(view, refresh=True)
            elif not quiet and now >= next_line:
                next_line += PLAIN_REFRESH_S
                print_status_line(stats, rates, left_s)


def print_status_line(stats: np.ndarray, rates: dict[str, float], left_s: float) -> None:
    """Print one line in the columns of PLAIN_HEADER, for output that is not a terminal."""
    latency = percentiles_us(stats)
    orders, executions = int(stats["sent"].sum()), int(stats["fills"].sum()) // 2
    print_line(
        f"{left_s:>7,.0f}{orders:>14,}{rates['sent']:>12,.0f}{executions:>14,}"
        f"{latency['p50']:>12,.0f}{latency['p99']:>12,.0f}"
    )
