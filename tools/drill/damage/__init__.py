"""`seriatim drill damage`: damages journals, and checks `verify`, the salvage and every reader."""

import multiprocessing
import os
import time
from collections import Counter
from collections.abc import Callable, Generator
from concurrent.futures.process import BrokenProcessPool, ProcessPoolExecutor
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager
from itertools import cycle, islice
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from seriatim.tools.drill.options import PREFIX, drill
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress
from seriatim.venue.runtime.scratch import scratch_folder

if TYPE_CHECKING:
    from seriatim.tools.drill.damage.checker import Result

MEMORY = Path("/dev/shm")
"""Scratch space. Flushes to a disk would take most of the time, and no check depends on them."""
FAILURES_SHOWN = 10
SEEDS_PER_WORKER_MIN = 100
"""Fewer seeds do not justify a worker, which must first write the intact journals and read them with each command."""
WORKERS_MAX = 8
"""Each worker takes a few hundred megabytes of memory."""


@click.command("damage", short_help="Damage journals, and check verify, salvage and all readers.")
@option("--journals", type=Integer(1), default=1_000, help="Number of journals to damage; each takes the next seed.")
@drill
def command(*, journals: int, seed: int) -> dict[str, Any]:
    """Damage journals of every format, and compare what is read with the original.

    Each journal gets one to three faults in its segments, write-ahead log, metadata or snapshots: flipped bits, zeroed
    or overwritten sectors, misdirected pages, and truncated or missing files. Its files also hold blocks that were
    never committed, and commands that imitate blocks.

    The drill fails if `journal verify` misses damage or misstates a gap, a salvage leaves out an intact block, corrupt
    data is returned as valid, a reader changes a file, or a command crashes. Damage that leaves the same bytes as a
    torn last write cannot be detected: it is counted, and the log must end just before that write.

    \b
    Examples:
      seriatim drill damage --journals 5000 --json
      seriatim drill damage --journals 1 --seed 4711       repeat one seed
    """
    with progress("damaging", journals) as advance_to:
        return damage_drill(range(seed, seed + journals), advance_to)


def damage_drill(seeds: range, on_progress: Callable[[int], object] = lambda _: None) -> dict[str, Any]:
    """Check each seed, and return the verdict."""
    start, totals, failures = time.monotonic(), Counter[str](), []
    with closing(_results(seeds)) as results:
        for seed, result in zip(seeds, results, strict=True):
            totals.update(faults=len(result.faults), found=int(result.is_found), commands_run=result.commands)
            totals.update(salvaged_blocks=result.salvaged_blocks, lost_blocks=result.lost_blocks)
            totals.update(torn=result.is_like_torn_write and not result.is_found)
            faults = "; ".join([result.layout, *result.faults])
            failures += [f"seed {seed} ({faults}): {text}" for text in result.failures]
            on_progress(seed - seeds.start + 1)
    return {
        "seed": seeds.start,
        "damaged_journals": len(seeds),
        "injected_faults": totals["faults"],
        "found_by_verify": totals["found"],
        "like_torn_writes": totals["torn"],
        "harmless": len(seeds) - totals["found"] - totals["torn"],
        **{name: totals[name] for name in ("salvaged_blocks", "lost_blocks", "commands_run")},
        "seconds": round(time.monotonic() - start, 1),
        "failed_checks": len(failures),
        "problems": failures[:FAILURES_SHOWN],
        "passed": not failures,
    }


def memory_folder() -> AbstractContextManager[Path]:
    """A scratch directory, in memory if possible."""
    return scratch_folder(PREFIX, MEMORY if os.access(MEMORY, os.W_OK) else None)


def _results(seeds: range) -> Generator["Result", None, None]:
    """Check the seeds on several cores, and yield their results in order."""
    count = max(min(len(os.sched_getaffinity(0)), len(seeds) // SEEDS_PER_WORKER_MIN, WORKERS_MAX), 1)
    with ExitStack() as stack:
        workers = [stack.enter_context(closing(_worker_results(seeds[first::count]))) for first in range(count)]
        yield from map(next, islice(cycle(workers), len(seeds)))


@contextmanager
def _safe_path() -> Generator[None, None, None]:
    """Keep the working directory off the path of new interpreters. multiprocessing cannot be given the option -P."""
    with ExitStack() as stack:
        if not os.environ.get("PYTHONSAFEPATH"):
            os.environ["PYTHONSAFEPATH"] = "1"
            stack.callback(os.environ.pop, "PYTHONSAFEPATH")
        yield


def _worker_results(seeds: range) -> Generator["Result", None, None]:
    """Check the seeds in a child process, and start a new one whenever a fault kills it."""
    from seriatim.tools.drill.damage.checker import Result, check_seed  # noqa: PLC0415 - loads the engine

    while seeds:
        with memory_folder() as folder:
            with _safe_path():  # the resource tracker starts here
                pool = ProcessPoolExecutor(1, multiprocessing.get_context("spawn"), os.chdir, (folder,))
            try:
                with _safe_path():
                    results = pool.map(check_seed, seeds)
                for result in results:
                    seeds = seeds[1:]
                    yield result
            except BrokenProcessPool:
                seeds = seeds[1:]
                yield Result(failures=["crash: the process was killed"])
            finally:
                pool.shutdown(cancel_futures=True)
