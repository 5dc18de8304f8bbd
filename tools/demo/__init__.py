"""`seriatim demo`: a node with simulated traders, a live table, and a replay that verifies the journal."""

import sys
import time
from contextlib import ExitStack, nullcontext
from pathlib import Path
from typing import Any

import click
import numpy as np
from rich.live import Live

from seriatim.journal import JournalReader
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.replica import Replica
from seriatim.tools.demo.page import serve_page
from seriatim.tools.demo.run import DemoRun
from seriatim.tools.demo.stats import percentiles_us
from seriatim.tools.demo.table import render
from seriatim.tools.options.param_types import Integer, Number
from seriatim.tools.options.shared import durability_option, new_journal_option, option, segment_option
from seriatim.tools.output import emit, progress
from seriatim.tools.output.tables import console, print_line
from seriatim.tools.runtime.scratch import scratch_folder
from seriatim.tools.runtime.signals import stop_signals
from seriatim.tools.supervisor.node import require_empty

REFRESH_S = 0.25
PLAIN_REFRESH_S = 5.0
PLAIN_HEADER = f"{'s left':>7}{'orders':>14}{'orders/s':>12}{'executions':>14}{'p50, µs':>12}{'p99, µs':>12}"
RATE_FIELDS = ("sent", "answered", "accepted", "cancelled", "rejected", "fills")


@click.command("demo")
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

    \b
    Examples:
      seriatim demo
      seriatim demo --seconds 60 --sessions 4 --rate 50000 --durability relaxed
      seriatim demo --journal my-journal && seriatim journal state my-journal
    """
    require_empty(journal)
    if page and (journal is not None or durability != "fsync"):
        raise click.UsageError("--page cannot be combined with --journal or --durability relaxed")
    if not as_json:
        print_line(f"Starting a node with a journal, and {sessions} traders …")
    with ExitStack() as stack:
        scratch = stack.enter_context(scratch_folder("seriatim-demo-"))
        folder = journal or scratch / "journal"
        node_options = ("--segment-mib", str(segment_mib))
        with DemoRun(
            folder, scratch / "stats", durability=durability, sessions=sessions, rate=rate, options=node_options
        ) as session:
            with serve_page(scratch, session.aeron_dir) if page else nullcontext():
                watch(session, seconds, quiet=as_json)
            if not as_json:
                print_line("Stopping the traders and the node, then replaying the journal …")
            state = session.end()
            stats = np.array(session.stats)
            journal_bytes = session.journal_bytes()
        replay_result = verify_replay(folder, state)
    latency = percentiles_us(stats)
    summary = {
        "orders_sent": int(stats["sent"].sum()),
        "acknowledged": int(stats["answered"].sum()),
        "executed": int(stats["fills"].sum()) // 2,
        "latency_us": latency,
        "journal_bytes": journal_bytes,
        "durability": durability,
        "seq": state["seq"],
        "outcome_hash": state["outcome_hash"],
        "state_hash": state["state_hash"],
        "replay": replay_result,
    }
    emit(summary, as_json, "summary and journal replay")
    if not as_json:
        verdict = (
            "[bold green]the replay gives the same hashes[/]"
            if replay_result["same"]
            else "[bold red]the replay differs[/]"
        )
        console.print(verdict)
    if not replay_result["same"]:
        sys.exit(1)


def watch(session: DemoRun, seconds: float, quiet: bool) -> None:
    """Show the live view until the time is up or a stop signal arrives."""
    deadline = time.monotonic() + seconds
    with stop_signals() as stopped, ExitStack() as stack:
        live = None
        if not quiet and console.is_terminal:
            live = stack.enter_context(Live(console=console, auto_refresh=False))
        elif not quiet:
            print_line(PLAIN_HEADER)
        previous_stats, previous_time = np.array(session.stats), time.monotonic()
        next_line = previous_time + PLAIN_REFRESH_S
        while (left_s := deadline - time.monotonic()) > 0 and not stopped.wait(min(REFRESH_S, left_s)):
            session.check()
            book, now = session.follow(), time.monotonic()
            stats = np.array(session.stats)
            rates = {
                name: float(stats[name].sum() - previous_stats[name].sum()) / (now - previous_time)
                for name in RATE_FIELDS
            }
            previous_stats, previous_time = stats, now
            if live is not None:
                size = session.journal_bytes()
                view = render(stats, rates, session.counters(), book=book, journal_bytes=size, left_s=left_s)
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


def verify_replay(journal: Path, state: dict[str, Any]) -> dict[str, Any]:
    """Replay the journal from its start and compare the result with the node's final state."""
    progress_bar = progress("replaying the journal", state["seq"])
    with Replica() as replica, JournalReader(journal) as reader, progress_bar as advance_to:
        replayed = replay(remaining_blocks(reader), replica, lambda _, seq: advance_to(seq))
        replayed_state = replica.state.as_dict()
    names = ("seq", "outcome_hash", "state_hash")
    return {
        **{name: replayed_state[name] for name in names},
        "messages_per_second": round(replayed.messages_per_second),
        "same": all(replayed_state[name] == state[name] for name in names),
    }
