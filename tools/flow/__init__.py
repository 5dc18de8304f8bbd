"""`seriatim flow`: send recorded or synthetic order flow through a real node."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import click
import numpy as np

from seriatim.client import Client, administer
from seriatim.config import IPC
from seriatim.engine import EventKind
from seriatim.errors import NodeFailed, SeriatimError
from seriatim.schemas import DefineInstrument
from seriatim.tools.bench import engine_flow
from seriatim.tools.flow import lobster
from seriatim.tools.flow.run import run
from seriatim.tools.options.param_types import Integer, NonEmptyPath
from seriatim.tools.options.shared import (
    durability_option,
    json_option,
    new_journal_option,
    option,
    segment_option,
    stacked,
)
from seriatim.tools.output import emit, progress
from seriatim.venue.supervisor.node import UDP_INGRESS, SupervisedNode, require_empty

CHANNELS = ("ipc", "udp")


options = stacked(
    durability_option(),
    option(
        "--channel",
        type=click.Choice(CHANNELS),
        default="ipc",
        help="Transport to the node: shared memory, or UDP on the loopback interface.",
    ),
    option(
        "--udp-port", type=Integer(1024, 65535), default=9_301, help="Port of the node's ingress with --channel udp."
    ),
    new_journal_option,
    segment_option,
    json_option,
)


@click.group("flow")
def command() -> None:
    """Start a node, send order flow through it and print the result.

    The same flow gives the same outcome hash in every run, on either channel and in either durability mode.

    \b
    Examples:
      seriatim flow synthetic --operations 100000
      seriatim flow lobster AAPL_2012-06-21_message_50.csv.gz --json
    """


@command.command("lobster", short_help="Send real order flow from a LOBSTER message file.")
@click.argument("file", type=NonEmptyPath(exists=True, dir_okay=False))
@options
def lobster_command(file: Path, as_json: bool, **settings: Any) -> None:
    """Send real order flow from the LOBSTER message file FILE, which may be compressed.

    New orders, cancels and reductions are sent unchanged. Each execution becomes an immediate-or-cancel order on the
    opposite side. The result counts the executions in which the engine filled exactly the order that the exchange
    filled. Use a file with many levels: one with few levels omits most of the filled orders.

    \b
    Examples:
      seriatim flow lobster AAPL_2012-06-21_message_50.csv.gz
      seriatim flow lobster FILE --durability relaxed --channel udp --json
    """
    flow = lobster.read(file)
    executions, left_out = int(np.count_nonzero(flow.filled_by_exchange)), flow.executions_left_out()

    def extra_results(events: np.ndarray, first_number: int) -> dict[str, Any]:
        return {
            "executions": executions,
            "same_order_as_exchange": lobster.same_order_as_exchange(flow, events, first_number),
            "executions_left_out": left_out,
        }

    result = run_flow(flow.commands, lobster.TERMS, flow.rows, extra_results, **settings)
    if note := lobster.caveat(executions, left_out):
        result["note"] = note
    emit(result, as_json, f"{file.name} through the bus")


@command.command("synthetic", short_help="Send the synthetic benchmark flow.")
@option("--operations", type=Integer(1), default=1_000_000, help="Number of commands.")
@options
def synthetic_command(operations: int, as_json: bool, **settings: Any) -> None:
    """Send the synthetic flow that is used to compare matching engines.

    It consists of limit orders around a drifting mid price, cancels and immediate-or-cancel orders.

    \b
    Examples:
      seriatim flow synthetic
      seriatim flow synthetic --operations 100000 --durability relaxed --json
      seriatim flow synthetic --journal my-journal
    """
    with progress("generating the flow", operations) as advance_to:
        commands = engine_flow.generate(operations, advance_to)
    result = run_flow(commands, engine_flow.TERMS, operations, lambda *_: {}, **settings)
    emit(result, as_json, "synthetic flow through the bus")


def run_flow(
    commands: np.ndarray,
    terms: DefineInstrument,
    messages: int,
    extra_results: Callable[[np.ndarray, int], dict[str, Any]],
    *,
    durability: str,
    channel: str,
    udp_port: int,
    journal: Path | None,
    segment_mib: int,
) -> dict[str, Any]:
    """Start a node, define the instrument, send the commands, stop the node, and return the combined statistics.
    `messages` is the number of input messages from which the commands were made.
    """
    require_empty(journal)
    ingress = IPC if channel == "ipc" else UDP_INGRESS.format(port=udp_port)
    node_options = ("--segment-mib", str(segment_mib))
    with (
        SupervisedNode(journal, durability=durability, ingress=ingress, options=node_options) as venue,
        node_log_on_error(venue),
    ):
        with Client(venue.client_config()) as client:
            administer(client, terms)
            first_number = client.next_number
            start = time.monotonic()
            with progress("sending", len(commands)) as advance_to:
                events = run(client, commands, advance_to)
            elapsed_s = time.monotonic() - start
        state = venue.stop()
    return {
        "messages": messages,
        "orders": len(commands),
        **extra_results(events, first_number),
        "fills": count(events, EventKind.FILLED) // 2,  # both parties get a fill
        "live_orders": state["live_orders"],
        "rejects": count(events, EventKind.REJECTED),
        "outcome_hash": state["outcome_hash"],
        "state_hash": state["state_hash"],
        "seq": state["seq"],
        "durability": durability,
        "channel": channel,
        "seconds": round(elapsed_s, 3),
    }


@contextmanager
def node_log_on_error(venue: SupervisedNode) -> Iterator[None]:
    """Append the node's log to any error, because the log is discarded after the run."""
    try:
        yield
    except SeriatimError as error:
        raise NodeFailed(
            f"{error}\nThe last lines of the node's log, which is not kept:\n{venue.log_tail()}"
        ) from error


def count(events: np.ndarray, kind: EventKind) -> int:
    """Number of events of this kind."""
    return int(np.count_nonzero(events["kind"] == kind))
