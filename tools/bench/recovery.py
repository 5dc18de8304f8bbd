"""`seriatim bench recovery`: time from process start to the first acknowledgement, with and without a snapshot."""

import time
from pathlib import Path
from typing import Any

import click

from seriatim.client import Client, administer
from seriatim.engine import EventKind, NewOrder, Side
from seriatim.engine.reasons import reject_text
from seriatim.errors import CommandRejected
from seriatim.journal.storage.bounds import journal_end
from seriatim.tools.bench.load import INSTRUMENT, CyclicFlow, fill_book, load, terms, trading, turnover
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.options import RESTING_MAX, benchmark
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.tools.commands.journal.state import journal_state
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress
from seriatim.venue.supervisor.node import SupervisedNode

WINDOW = 65_536
LOAD_S = 1.0
RATE_MAX = 10e6
"""Upper bound of a node's commands per second. `fill` uses it to shorten its last runs and limit the overshoot."""
FAR_PRICE = 1
"""A bid price so low that the order never trades."""


def measure(commands: int, behind: int, resting: int, folder: Path) -> dict[str, Any]:
    """Write a journal in `folder`, with `behind` commands after its snapshot, and measure node startup on it.

    `resting` orders are kept in the book; with 0, orders trade with each other.
    """
    journal = folder / "journal"
    venue = SupervisedNode(journal, durability="relaxed")
    progress_bar = progress("writing the journal", commands)
    with progress_bar as advance_to, venue, Client(venue.client_config(timeout_s=30)) as client:
        administer(client, terms())
        flow = turnover(fill_book(client, resting)) if resting else trading()
        fill(client, flow, commands, advance_to)
        venue.stop()
    node = SupervisedNode(journal)
    full_replay_s = measure_startup_s(node)
    node.close()
    replayed = journal_state(journal)
    snapshot = write_snapshot(journal)
    venue = SupervisedNode(journal, durability="relaxed")
    with venue, Client(venue.client_config(timeout_s=30)) as client:
        commands_after_snapshot = fill(client, flow, behind, lambda _: None)
        venue.stop()
    node = SupervisedNode(journal)
    from_snapshot_s = measure_startup_s(node)
    node.kill()
    after_kill_s = measure_startup_s(node)
    node.close()
    return {
        "messages": journal_end(journal),
        "resting_orders": resting,
        "messages_per_second": round(replayed["messages_per_second"]),
        "snapshot_bytes": snapshot["snapshot_bytes"],
        "start": {
            "whole_journal_s": round(full_replay_s, 2),
            "behind_commands": commands_after_snapshot,
            "behind_snapshot_s": round(from_snapshot_s, 2),
            "after_kill_s": round(after_kill_s, 2),
        },
        "machine": machine(),
    }


def fill(client: Client, flow: CyclicFlow, commands: int, advance_to: Any) -> int:
    """Append at least `commands` commands to the journal, and return the actual number."""
    sent = 0
    while sent < commands:
        sent += load(client, WINDOW, min(LOAD_S, (commands - sent + WINDOW) / RATE_MAX), flow).commands
        advance_to(sent)
    return sent


def measure_startup_s(node: SupervisedNode) -> float:
    """Seconds from starting the node to its first acknowledgement."""
    start_s = time.monotonic()
    node.start()
    with Client(node.client_config(timeout_s=30)) as client:
        response = client.call(NewOrder(1, INSTRUMENT, Side.BUY, 1, FAR_PRICE))
        elapsed_s = time.monotonic() - start_s
    if response["kind"][0] != EventKind.ACCEPTED:
        raise CommandRejected(
            f"the order was rejected: {reject_text(int(response['reason'][0]))}", int(response["reason"][0])
        )
    return elapsed_s


@click.command("recovery", short_help="Measure node start time, with and without a snapshot.")
@option("--commands", type=Integer(1), default=20_000_000, help="Commands in the journal.")
@option("--after-snapshot", "--behind", "behind", type=Integer(1), default=250_000, help="Commands after the snapshot.")
@option("--resting", type=Integer(0, RESTING_MAX), default=100_000, help="Number of resting orders.")
@benchmark("node start time")
def command(*, commands: int, behind: int, resting: int, folder: Path) -> dict[str, Any]:
    """Measure the time from starting a node to its first acknowledged order.

    Measures a full replay, and a start from a snapshot after a clean stop and after a kill. The journal needs about 130
    bytes per command.

    \b
    Examples:
      seriatim bench recovery
      seriatim bench recovery --commands 1000000 --json
    """
    return measure(commands, behind, resting, folder)
