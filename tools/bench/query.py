"""`seriatim bench query`: speed and memory of reading a journal as a dataset."""

import json
import os
import subprocess
import sys
import tempfile
from importlib import import_module
from pathlib import Path
from typing import Any

import click
import numpy as np

from seriatim._common.extras import optional_extra
from seriatim.client import Client, administer
from seriatim.engine import ALL_INSTRUMENTS, COMMAND, CommandKind
from seriatim.errors import QueryFailed
from seriatim.journal.storage.bounds import journal_end
from seriatim.tools.bench import engine_flow, query_reader
from seriatim.tools.bench.load import CyclicFlow
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.options import benchmark
from seriatim.tools.bench.recovery import fill
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress
from seriatim.venue.supervisor.node import SupervisedNode


def measure(commands: int, folder: Path) -> dict[str, Any]:
    """Write a journal of at least `commands` commands in `folder`, and run each reader on it and on its first tenth."""
    with optional_extra("query"):  # before the journal is written
        for library in ("duckdb", "pyarrow"):
            import_module(library)
    journal = folder / "journal"
    write_journal(journal, commands)
    messages, whole, tenth = journal_end(journal), {}, {}
    with progress("reading the journal", len(query_reader.READERS)) as advance_to:
        for name in query_reader.READERS:
            whole[name], tenth[name] = (read(name, journal, last_seq) for last_seq in (messages, messages // 10))
            advance_to(len(whole))
    record(journal, folder / "log")
    scan, recorded = whole["trades"], read("moment", journal, messages)
    return {
        "messages": messages,
        "trades": scan["rows"],
        "replay_commands_per_second": round(messages / scan["replay_s"]),
        "trades_scan_commands_per_second": round(messages / scan["seconds"]),
        "trades_scan_over_replay": float(f"{scan['replay_s'] / scan['seconds']:.2g}"),
        "sql_bars_s": round(whole["sql"]["seconds"], 2),
        "slowest_recorded_moment_s": round(max(recorded["first_s"], recorded["seconds"]), 3),
        "first_moment_s": round(whole["moment"]["first_s"], 3),
        "slowest_moment_s": round(whole["moment"]["seconds"], 3),
        "dump_messages_per_second": round(messages / whole["dump"]["seconds"]),
        "dump_events_messages_per_second": round(messages / whole["dump_events"]["seconds"]),
        "peak_memory_mb": {name: round(metrics["peak_bytes"] / 1e6) for name, metrics in whole.items()},
        "peak_memory_of_a_tenth_mb": {name: round(metrics["peak_bytes"] / 1e6) for name, metrics in tenth.items()},
        "machine": machine(),
    }


def write_journal(journal: Path, commands: int) -> None:
    """Send the engine benchmark's flow to a node, repeatedly. A mass cancel ends each cycle, so the book is bounded."""
    operations = min(commands, engine_flow.OPERATIONS)
    mass_cancel = np.zeros(1, COMMAND)
    mass_cancel["kind"], mass_cancel["instrument"] = CommandKind.MASS_CANCEL, ALL_INSTRUMENTS
    flow = CyclicFlow(np.concatenate((engine_flow.generate(operations, lambda _: None), mass_cancel)), operations)
    venue, bar = SupervisedNode(journal, durability="relaxed"), progress("writing the journal", commands)
    with bar as advance_to, venue, Client(venue.client_config(timeout_s=30)) as client:
        administer(client, engine_flow.TERMS)
        fill(client, flow, commands, advance_to)
        venue.stop()


def record(journal: Path, log: Path) -> None:
    """Run a recorder, which leaves its snapshots in the journal. Only the end of its event log is kept."""
    options = "--once", "--keep", "0.1", "--segment-mib", "32", "--aeron-dir", str(log.with_name("no-driver"))
    run("the recorder", "-m", "seriatim", "recorder", str(journal), str(log), *options)


def read(name: str, journal: Path, last_seq: int) -> dict[str, float]:
    """Run a reader with an empty snapshot cache. It runs as a script, to avoid importing the other benchmarks."""
    with tempfile.TemporaryDirectory(dir=journal.absolute().parent) as cache:
        arguments = query_reader.__file__, name, str(journal), str(last_seq)
        return json.loads(run(f"the reader {name!r}", *arguments, XDG_CACHE_HOME=cache))


def run(name: str, *arguments: str, **environment: str) -> str:
    """Run Python, and return its output. Raises QueryFailed."""
    command = sys.executable, "-P", *arguments
    process = subprocess.run(command, env=os.environ | environment, capture_output=True, text=True, check=False)
    if process.returncode:
        problem = process.stderr.strip().rpartition("\n")[2]
        raise QueryFailed(f"{name} exited with {process.returncode}: {problem}")
    return process.stdout


@click.command("query", short_help="Measure journal scans, point-in-time queries and dumps.")
@option("--commands", type=Integer(1000), default=20_000_000, help="Minimum commands in the journal.")
@benchmark("the journal as a dataset")
def command(*, commands: int, folder: Path) -> dict[str, Any]:
    """Measure a scan of trades, a query, the book at any moment, and a dump, each with its peak memory.

    The journal holds the flow of `bench engine`, with one trade per two commands. Point-in-time queries are
    measured twice: without snapshots, where the first query replays the journal and caches snapshots for the rest, and
    then with the snapshots of a recorder, as under `seriatim up`.

    \b
    Examples:
      seriatim bench query
      seriatim bench query --commands 200000000 --json
    """
    return measure(commands, folder)
