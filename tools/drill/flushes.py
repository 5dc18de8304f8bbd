"""The failed flushes of `drill power`: fails one flush, restarts the node, resumes trading, and cuts the power.

The scenario has a few steps, each a real process under the I/O tracer. A first run counts the flushes of every step
and keeps the files that the step began with. A case repeats one step on those files with one of its flushes failing.
"""

import errno
import os
import random
import re
import shutil
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import dataclass, field
from itertools import chain, zip_longest
from pathlib import Path
from typing import Any

import numpy as np

from seriatim.client import Client
from seriatim.errors import NoAnswer, NodeFailed, SeriatimError
from seriatim.journal.maintenance.backup import backup
from seriatim.tools.drill.disk import Disk, DiskImage
from seriatim.tools.drill.journal_checker import read_history
from seriatim.tools.drill.orders import noise, orders
from seriatim.tools.drill.power import (
    ERRORS_SHOWN,
    IMAGES_PREFIX,
    RESPONSE_TIMEOUT_S,
    WORKERS,
    Cut,
    CutTotals,
    RecoveryWorkers,
    check_image,
    image_directory,
    program_of,
    tracing_environment,
    written_log,
)
from seriatim.tools.drill.trace import FAILS, Acknowledgements, RecordKind, TraceRecord, read_trace
from seriatim.tools.synthetic import definition
from seriatim.venue.runtime.scratch import scratch_folder
from seriatim.venue.supervisor.node import SupervisedNode

FAILURES = {"EIO": errno.EIO, "ENOSPC": errno.ENOSPC, "killed": 0}
"""The errno of a failed flush. With 0 the process is killed before it sees the failure."""
SEGMENT_FILES = "[0-9]*.lmdb"
BLOCKS = (0, 0, 0, 1, 1, 1, 1, 0, 0, 3, 0, 0)
"""The load of one run of the node: 0 sends an order, N sends N long commands. Long commands sent singly fill the
write-ahead log enough for a checkpoint; several in one block go directly to a segment.
"""
SEGMENT_FILLING = (48, 48, 48, 0, 0)
CLIENT_TIMEOUT_S = 5.0
"""Bounds the wait for a node that has died; a logon is retried as long as the node is running."""
POLL_S = 0.001


@dataclass(frozen=True, slots=True)
class Flush:
    """The `number`-th flush, from 1, of the files that match a pattern, in one of `STEPS`."""

    step: int
    files: str
    number: int


@dataclass(slots=True)
class FlushRun:
    """A journal and its archive in `folder`, the processes that work on them, and the acknowledged commands."""

    folder: Path
    mutant: str | None
    rng: np.random.Generator
    acknowledged: dict[tuple[int, int], int] = field(default_factory=dict)
    """The seq of each acknowledged command, by session and number."""

    @property
    def journal(self) -> Path:
        return self.folder / "journal"

    @property
    def trace(self) -> Path:
        return self.folder / "trace"

    def copy(self, folder: Path) -> "FlushRun":
        """Copy the state to another directory, with an empty trace."""
        shutil.copytree(self.folder, folder, ignore=shutil.ignore_patterns(self.trace.name))
        return FlushRun(folder, self.mutant, self.rng, dict(self.acknowledged))

    def node(self, fault: str, blocks: tuple[int, ...], *, stops: bool) -> None:
        """Start a node, trade, and stop or kill it. Raises `SeriatimError` if it exits early."""
        options, program = ("--segment-mib", "2"), program_of(self.mutant)
        venue = SupervisedNode(self.journal, options=options, program=program, environment=self._environment(fault))
        with Acknowledgements(self.trace) as acknowledgements:
            try:
                with venue:
                    self._trade(venue, blocks, acknowledgements)
                    if stops:
                        venue.stop()
            finally:
                if venue.process is not None:
                    acknowledgements.killed(venue.process.pid)

    def command(self, fault: str, name: str, *options: str) -> None:
        """Run `seriatim journal NAME`. Raises NodeFailed if that fails."""
        command = [sys.executable, "-P", *program_of(self.mutant), "journal", name, str(self.journal), *options]
        environment = os.environ | self._environment(fault)
        completed = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
        if completed.returncode:
            raise NodeFailed(f"journal {name} exited with code {completed.returncode}: {completed.stderr.strip()}")

    def _environment(self, fault: str) -> dict[str, str]:
        return tracing_environment(self.journal, self.trace) | {"SERIATIM_FAIL_FLUSH": fault}

    def _trade(self, venue: SupervisedNode, blocks: tuple[int, ...], acknowledgements: Acknowledgements) -> None:
        with closing(_logged_on(venue)) as client:
            client.submit(definition(1, "OAK"))
            for long_commands in blocks:
                self._await_responses(venue, client, acknowledgements)
                for _ in range(long_commands):
                    client.submit(noise(self.rng))
                if not long_commands:
                    client.send(orders(self.rng, 1, first_id=client.next_number))
            self._await_responses(venue, client, acknowledgements)

    def _await_responses(self, venue: SupervisedNode, client: Client, acknowledgements: Acknowledgements) -> None:
        deadline = time.monotonic() + RESPONSE_TIMEOUT_S
        while client.answered < client.next_number - 1:
            events = client.poll()
            for number, seq in events[events["number"] > 0][["number", "seq"]].tolist():
                self.acknowledged[client.session, number] = seq
                acknowledgements.note(seq)
            if not len(events):
                if not venue.is_running or time.monotonic() > deadline:
                    raise NoAnswer(f"the node does not respond: {venue.last_log_line()}")
                time.sleep(POLL_S)


def _logged_on(venue: SupervisedNode) -> Client:
    deadline = time.monotonic() + RESPONSE_TIMEOUT_S
    while True:
        client = Client(venue.client_config(timeout_s=CLIENT_TIMEOUT_S, reconnect_s=0.0))
        try:
            client.connect()
        except SeriatimError:
            if not venue.is_running or time.monotonic() > deadline:
                raise
        else:
            return client


STEPS: tuple[tuple[str, Callable[[FlushRun, str], None]], ...] = (
    ("new journal", lambda run, fault: run.node(fault, (0,), stops=True)),
    ("restart", lambda run, fault: run.node(fault, BLOCKS, stops=False)),
    ("first snapshot", lambda run, fault: run.command(fault, "snapshot")),
    ("recovery", lambda run, fault: run.node(fault, BLOCKS + SEGMENT_FILLING, stops=True)),
    ("second snapshot", lambda run, fault: run.command(fault, "snapshot")),
    ("truncation", lambda run, fault: run.command(fault, "truncate", "--archive", str(run.folder / "archive"))),
)
NO_FAULT = "0:0:"
CHECKPOINT_FLUSH = Flush(0, SEGMENT_FILES, 2)
"""The flush that ends the first stop's checkpoint, after which the write-ahead log is deleted. It is the most critical,
so the drill tests it first.
"""


def flush_drill(
    cases: int | None,
    seed: int,
    folder: Path,
    mutant: str | None,
    on_progress: Callable[[int], None] = lambda _: None,
) -> dict[str, Any]:
    """Run `cases` cases in `folder`; with None, every flush with each of `FAILURES`."""
    rng, cuts, failed = random.Random(seed), CutTotals(), Counter[str]()
    initial_states, flushes = _count_flushes(
        FlushRun(folder.resolve() / "counted", mutant, np.random.default_rng(seed))
    )
    chosen = list(_ordered_cases(flushes, rng))[:cases]
    image_scratch = scratch_folder(IMAGES_PREFIX, image_directory())
    with image_scratch as image_dir, ThreadPoolExecutor(WORKERS) as pool, RecoveryWorkers(mutant) as workers:
        for done, (flush, failure) in enumerate(chosen, 1):
            run, disk = initial_states[flush.step].copy(folder.resolve() / "case"), Disk()
            disk.load(run.journal, max(run.acknowledged.values(), default=0))
            name = f"{STEPS[flush.step][0]}, flush {flush.number} of {flush.files}, {failure}"
            example_count = len(cuts.examples)
            try:
                records, failed_at = _run_case(run, flush, failure, stops=rng.random() < 0.5)
                failed[failure] += failed_at is not None
                written = _check_acknowledged(run, cuts)
                images = list(_cut_power(disk, records, failed_at or 0, rng, image_dir))
                for future, image, cut in [(pool.submit(workers.recover, c.folder), i, c) for i, c in images]:
                    check_image(cuts, written, future, image, cut)
            except SeriatimError as error:
                cuts.unreadable += 1
                cuts.examples.append(f"{type(error).__name__}: {error}")
            cuts.examples[example_count:] = [
                f"{name}: {example}" for example in cuts.examples[example_count : example_count + 1]
            ]
            shutil.rmtree(run.folder)
            on_progress(done)
    return {
        "flushes": len(flushes),
        "cases": len(chosen),
        "failed": dict(failed),
        "images": cuts.images,
        "lost": cuts.lost,
        "repeated": cuts.repeated,
        "unreadable": cuts.unreadable,
        "examples": cuts.examples[:ERRORS_SHOWN],
        "passed": not (cuts.lost or cuts.repeated or cuts.unreadable),
    }


def _count_flushes(run: FlushRun) -> tuple[list[FlushRun], list[Flush]]:
    """Run all steps without a failure. Returns the state before each step, and all flushes."""
    initial_states, flushes = [], []
    run.folder.mkdir()
    for step, (_name, perform) in enumerate(STEPS):
        initial_states.append(run.copy(run.folder.with_name(f"before-{step}")))
        perform(run, NO_FAULT)
        names = [record.names[0] for record in read_trace(run.trace) if record.kind is RecordKind.FLUSH]
        counts = Counter(re.sub(r"\d+", "[0-9]*", name) for name in names)
        flushes += [Flush(step, files, 1 + index) for files, count in sorted(counts.items()) for index in range(count)]
        run.trace.unlink()
    return initial_states, flushes


def _ordered_cases(flushes: list[Flush], rng: random.Random) -> Iterator[tuple[Flush, str]]:
    """Yield every flush with one kind of failure, then again with each other kind.

    Flushes of segments, which hold most of the acknowledged data, alternate with the others, so a short run has both.
    """
    shuffled = sorted(rng.sample(flushes, len(flushes)), key=lambda flush: flush != CHECKPOINT_FLUSH)
    failures = rng.sample(list(FAILURES), len(FAILURES))
    segment_flushes = [flush for flush in shuffled if flush.files == SEGMENT_FILES]
    others = [flush for flush in shuffled if flush.files != SEGMENT_FILES]
    ordered = list(filter(None, chain.from_iterable(zip_longest(segment_flushes, others))))
    for first in range(len(failures)):
        for index, flush in enumerate(ordered, first):
            yield flush, failures[index % len(failures)]


def _run_case(run: FlushRun, flush: Flush, failure: str, *, stops: bool) -> tuple[list[TraceRecord], int | None]:
    """Run one case. Returns the trace and the index of the failed flush; None if this run had fewer flushes."""
    with suppress(SeriatimError):  # the failed flush may end the process
        STEPS[flush.step][1](run, f"{flush.number}:{FAILURES[failure]}:{flush.files}")
    run.node(NO_FAULT, BLOCKS, stops=stops)
    records = read_trace(run.trace)
    return records, next((index for index, record in enumerate(records) if record.flags & FAILS), None)


def _check_acknowledged(run: FlushRun, cuts: CutTotals) -> dict[int, tuple[str, str]]:
    """Look up every acknowledged command in the log before the power cut, and return that log's hashes."""
    archive = run.folder / "archive"
    backup(run.journal, archive)
    logged = {command: logged_command.seq for command, logged_command in read_history(archive).commands.items()}
    if lost := sum(logged.get(command) != seq for command, seq in run.acknowledged.items()):
        cuts.lost += lost
        cuts.examples.append(f"the restart lost {lost} acknowledged commands")
    return written_log(archive)


def _cut_power(
    disk: Disk, records: list[TraceRecord], failed_at: int, rng: random.Random, image_dir: Path
) -> Iterator[tuple[DiskImage, Cut]]:
    """Yield a random image from a point after the failure, and the durable-only image at the end of the trace."""
    middle = rng.randrange(failed_at, len(records))
    for start, index in ((0, middle), (middle, len(records))):
        for record in records[start:index]:
            disk.apply(record)
        images = list(disk.images(rng))
        image = rng.choice(images) if index == middle else images[0]
        disk.write_image(image, image_dir / str(index))
        yield image, Cut(index, disk.acknowledged_seq, image_dir / str(index))
