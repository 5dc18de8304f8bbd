"""`seriatim bench neighbours`: a well-behaved client's latency, alone and next to each kind of misbehaving client.

Driver, node, neighbour and measured client are separate processes. The client keeps one order in flight. It is measured
alone before each neighbour, so that drift in the machine's speed affects both sides of a ratio.
"""

import json
import os
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import click
import numpy as np

from seriatim.aeron import CncFile
from seriatim.client import Client, administer
from seriatim.errors import NoAnswer
from seriatim.sequencer.node import COUNTER_TYPE_ID
from seriatim.tools.bench.load import NEIGHBOURS_INSTRUMENT, load, terms, trading
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.options import PREFIX, folder_option
from seriatim.tools.bench.percentiles import NAMES, percentiles_us
from seriatim.tools.options.param_types import Number
from seriatim.tools.options.shared import durability_option, json_option, option
from seriatim.tools.output import progress
from seriatim.tools.output.labels import LEAF_LABELS, human
from seriatim.tools.output.tables import console, plain_table, print_line
from seriatim.venue.runtime.scratch import scratch_folder
from seriatim.venue.supervisor.helpers import python_process
from seriatim.venue.supervisor.venue import SupervisedVenue

DISCONNECT_TIMEOUT_S = 60.0
POLL_S = 0.02
WARM_UP_S = 0.5


@dataclass(frozen=True, slots=True)
class Neighbour:
    """A neighbour: its label, its function in `neighbour_process`, and the signal that it gets once it is ready."""

    name: str
    runs: str
    then: signal.Signals | None = None


NEIGHBOURS = (
    Neighbour("a busy core", "spinning"),
    Neighbour("does not read", "slow_consumer"),
    Neighbour("stopped", "trading", signal.SIGSTOP),
    Neighbour("killed in a claim", "claiming", signal.SIGKILL),
    Neighbour("1,000 connects", "connecting"),
    Neighbour("floods orders", "flooding"),
    Neighbour("floods garbage", "garbage"),
)


def measure(durability: str, seconds: float, idle_mode: str, folder: Path) -> dict[str, Any]:
    """Run the benchmark with its journal in `folder`, for `seconds` per neighbour."""
    alone: list[np.ndarray] = []
    by_neighbour: dict[str, np.ndarray] = {}
    with progress("measuring", len(NEIGHBOURS)) as advance_to, ExitStack() as stack:
        venue = stack.enter_context(SupervisedVenue(folder))
        aeron_dir = venue.add_driver().aeron_dir
        node = venue.add_node(durability=durability, low_latency=idle_mode == "hot")
        venue.start()
        client = stack.enter_context(Client(node.client_config(timeout_s=30)))
        define_instruments(client)
        flow = trading()
        load(client, 1, WARM_UP_S, flow)
        for done, neighbour in enumerate(NEIGHBOURS):
            alone.append(load(client, 1, seconds / 2, flow).latencies_ns)
            with started(neighbour, aeron_dir):
                by_neighbour[neighbour.name] = load(client, 1, seconds, flow).latencies_ns
            await_disconnected(aeron_dir)
            advance_to(done + 1)
        state = node.stop()
    return {
        "durability": durability,
        "idle_mode": idle_mode,
        "neighbours": rows(np.concatenate(alone), by_neighbour),
        "orders": state["seq"],
        "machine": machine(),
    }


def show(result: dict[str, Any], as_json: bool) -> None:
    """Print the result as JSON, or as a table with a row per neighbour."""
    if as_json:
        print(json.dumps(result))
        return
    print_line(f"one order in flight, in µs and × baseline; {result['durability']}, node {result['idle_mode']}")
    columns = [(part, name) for part in ("latency_us", "over_alone") for name in NAMES[:3]]
    headers = [("× " if part == "over_alone" else "") + LEAF_LABELS.get(name, name) for part, name in columns]
    table = plain_table("neighbour", "orders", *headers)
    for row in result["neighbours"]:
        results = [f"{row[part][name]:,.{0 if row[part][name] >= 100 else 1}f}" for part, name in columns]
        table.add_row(row["neighbour"], human(row["orders"]), *results)
    console.print(table)


def rows(alone: np.ndarray, by_neighbour: dict[str, np.ndarray]) -> list[dict[str, Any]]:
    """A row per neighbour: order count, latency percentiles in µs, and their ratios to the client alone."""
    base = percentiles_us(alone)
    results = []
    for name, latencies_ns in {"alone": alone, **by_neighbour}.items():
        latency_us = percentiles_us(latencies_ns)
        over_alone = {part: round(latency_us[part] / base[part], 2) for part in latency_us}
        results.append(
            {"neighbour": name, "orders": len(latencies_ns), "latency_us": latency_us, "over_alone": over_alone}
        )
    return results


def define_instruments(client: Client) -> None:
    """Define one instrument for the measured client and one for its neighbours."""
    administer(client, terms())
    administer(client, terms(NEIGHBOURS_INSTRUMENT))


@contextmanager
def started(kind: Neighbour, aeron_dir: str) -> Iterator[subprocess.Popen[str]]:
    """Start a neighbour, send it its signal once it is ready, and kill it on exit. Raises NoAnswer if it fails."""
    module = "seriatim.tools.bench.neighbour_process"
    with python_process("-m", module, kind.runs, aeron_dir, stdout=subprocess.PIPE, start_new_session=True) as process:
        assert process.stdout is not None
        if process.stdout.readline() != "ready\n":
            raise NoAnswer(f"a neighbour ({kind.name}) exited before it was ready, with code {process.wait()}")
        if kind.then is not None:
            os.kill(process.pid, kind.then)
        yield process


def await_disconnected(aeron_dir: str) -> None:
    """Wait until the node has at most one connection. Raises NoAnswer after a minute."""
    deadline_s = time.monotonic() + DISCONNECT_TIMEOUT_S
    while connections(aeron_dir) > 1:
        if time.monotonic() > deadline_s:
            raise NoAnswer(f"the node still sees {connections(aeron_dir)} connections; expected only the benchmark's")
        time.sleep(POLL_S)


def connections(aeron_dir: str) -> int:
    """The node's connection counter."""
    with CncFile(aeron_dir) as file:
        newest = max(
            (counter for counter in file.counters.find(COUNTER_TYPE_ID) if counter.label == "connections"),
            key=lambda counter: counter.registration_id,
        )
        return newest.value


@click.command("neighbours", short_help="Measure a client's latency next to misbehaving clients.")
@durability_option()
@option("--seconds", type=Number(0.5), default=7, help="Duration per neighbour, in seconds.")
@option(
    "--idle-mode",
    type=click.Choice(["hot", "parked"]),
    default="parked",
    help="hot: the node busy-spins when idle. parked: it sleeps (the node's default).",
)
@folder_option
@json_option
def command(*, durability: str, seconds: float, idle_mode: str, folder: Path, as_json: bool) -> None:
    """Measure one client's order latency, alone and next to misbehaving clients.

    The client keeps one order in flight. Its neighbours, in turn: a process that only occupies a core (the baseline), a
    slow consumer, a client stopped with SIGSTOP, a client killed between try_claim and commit, 1,000 connection
    attempts, a flood of orders and a flood of garbage. The default duration exceeds the 5 s after which a dead client
    is detected.

    \b
    Examples:
      seriatim bench neighbours
      seriatim bench neighbours --durability relaxed --idle-mode hot --json
    """
    with scratch_folder(PREFIX, folder) as scratch:
        result = measure(durability, seconds, idle_mode, scratch)
    show(result, as_json)
