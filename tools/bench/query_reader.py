"""One reader of `seriatim bench query`. It runs in a process of its own, so that its peak memory can be measured.

Arguments: the reader's name, the journal, and the last seq to read. Prints its metrics as JSON.
"""

import json
import os
import random
import sys
import time
from collections.abc import Callable
from contextlib import redirect_stdout
from functools import partial
from pathlib import Path

from seriatim.dataset.journal import open_journal

PASSES = 3
MOMENTS = 20
EARLIEST_SEQ = 100
"""The earliest seq to query, chosen so that the instrument is already defined."""
BARS = """SELECT time_bucket(INTERVAL 1 minute, time), first(price ORDER BY seq, event), max(price), min(price),
last(price ORDER BY seq, event), sum(quantity) FROM trades GROUP BY 1"""

Metrics = dict[str, float]


def timed(work: Callable[[], object]) -> float:
    """The duration of a call, in seconds."""
    start_s = time.perf_counter()
    work()
    return time.perf_counter() - start_s


def scan(folder: Path, last_seq: int) -> Metrics:
    """Time a bare replay and a scan of all columns of `trades`, alternately, and keep the best of each."""
    journal, rows = open_journal(folder, until=last_seq), []

    def replay() -> None:
        with journal.source.replay() as (replica, runs):
            for run in runs:
                replica.apply(run.data)

    def trades() -> None:
        rows.append(sum(map(len, journal.trades.batches())))

    replay_s, trades_s = map(min, zip(*((timed(replay), timed(trades)) for _ in range(PASSES)), strict=True))
    return {"replay_s": replay_s, "seconds": trades_s, "rows": rows[0]}


def sql(folder: Path, last_seq: int) -> Metrics:
    """Time the SQL query for one-minute bars."""
    return command("sql", folder, BARS, "--json", "--until", last_seq)


def moments(folder: Path, last_seq: int) -> Metrics:
    """Time opening the journal and reading a book: first at the end, then at random times."""
    source = open_journal(folder).source
    first_ns, last_ns = source.time_of(EARLIEST_SEQ), source.time_of(last_seq)
    times_ns = [random.Random(seed).randint(first_ns, last_ns) for seed in range(MOMENTS)]

    def book_at(moment: int) -> None:
        open_journal(folder).at(moment).book()

    first_s = timed(partial(book_at, last_seq))
    return {"first_s": first_s, "seconds": max(timed(partial(book_at, time_ns)) for time_ns in times_ns)}


def dump(folder: Path, last_seq: int, *options: str) -> Metrics:
    """Time `journal dump --json`."""
    return command("dump", folder, "--json", "--until", last_seq, *options)


def command(*arguments: object) -> Metrics:
    """Time a subcommand of `seriatim journal`, with its imports. Its output is written to the null device."""

    def run() -> None:
        from seriatim.tools.commands.journal import command  # noqa: PLC0415 - part of the measurement

        command.main(list(map(str, arguments)), standalone_mode=False)

    with open(os.devnull, "w") as null, redirect_stdout(null):
        return {"seconds": timed(run)}


READERS: dict[str, Callable[[Path, int], Metrics]] = {
    "trades": scan,
    "sql": sql,
    "moment": moments,
    "dump": dump,
    "dump_events": lambda folder, last_seq: dump(folder, last_seq, "--events"),
}


def peak_resident_bytes() -> int:
    """This process's peak resident memory. `getrusage` would report the parent's peak if that were higher."""
    return int(Path("/proc/self/status").read_text().partition("VmHWM:")[2].split()[0]) * 1024


if __name__ == "__main__":
    metrics = READERS[sys.argv[1]](Path(sys.argv[2]), int(sys.argv[3]))
    print(json.dumps({**metrics, "peak_bytes": peak_resident_bytes()}))
