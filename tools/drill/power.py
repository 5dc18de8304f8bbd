"""`seriatim drill power`: traces a node's writes and syncs, simulates power cuts at many points, and recovers.

A real node with a real client runs under the I/O tracer. It is killed, restarted, stopped and restarted again, so that
cuts also hit recovery. A recorder takes snapshots continuously and the node truncates its journal. A child process then
opens each disk image as a starting node would.
"""

import json
import random
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from queue import SimpleQueue
from typing import Any

import numpy as np

from seriatim import _native
from seriatim._common.closeable import Closeable
from seriatim.client import Client, administer
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, NoAnswer
from seriatim.journal import Block, JournalReader
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.bounds import journal_start
from seriatim.journal.storage.wal import PAGE_BYTES
from seriatim.journal.writer import WALS_PER_SEGMENT
from seriatim.sequencer.replica import Replica
from seriatim.tools.drill.coverage import await_truncated, filled_segments, packed_blocks
from seriatim.tools.drill.disk import Disk, DiskImage
from seriatim.tools.drill.orders import noise, orders
from seriatim.tools.drill.trace import Acknowledgements, RecordKind, TraceRecord, read_trace
from seriatim.tools.synthetic import definition
from seriatim.venue.runtime.scratch import remove_stale, scratch_folder
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.services import RecorderProcess

IMAGES_PREFIX = "seriatim-images-"
TRACER_LIBRARY = "libseriatim_recorder.so"
BATCHES = 200
BATCH_MAX = 400
SEGMENT_MIB = 2
SINGLES = 2 * (SEGMENT_MIB << 20) // WALS_PER_SEGMENT // PAGE_BYTES + 10
"""Number of single orders needed to wrap the write-ahead log around twice. Each takes a page."""
NOISE_EVERY, NOISE_COMMANDS = 10, 7
"""Seven noise commands (long, random, and rejected) precede every tenth batch, so that `BATCHES` fill more than one
segment.
"""
RESPONSE_TIMEOUT_S = 30.0
IMAGES_PER_CUT = 5
WORKERS = 2
RECOVERY_TIMEOUT_S = 60.0
ERRORS_SHOWN = 5

BlockHashes = dict[int, tuple[str, str]]


@dataclass(slots=True)
class CutTotals:
    """Totals over all images."""

    images: int = 0
    lost: int = 0
    """Commands that were acknowledged before the cut and are not in the image, over all images."""
    repeated: int = 0
    """Images whose log is not a prefix of the written one."""
    unreadable: int = 0
    """Images that cannot be opened or read."""
    kinds: dict[str, int] = field(default_factory=dict)
    examples: list[str] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Cut:
    """A power cut: its index in the trace, the last seq acknowledged by then, and its image's directory."""

    index: int
    acknowledged: int
    folder: Path


def power_drill(
    images: int, seed: int, folder: Path, mutant: str | None, on_progress: Callable[[int], None] = lambda _: None
) -> dict[str, Any]:
    """Run the drill in the empty directory `folder`, checking about `images` images."""
    trace, archive = folder / "trace", folder / "archive"
    journal = record_run(folder.resolve(), trace, seed, mutant)
    records = read_trace(trace)
    backup(journal, archive)  # completes the archive, which has the truncated segments
    written = written_log(archive)
    cuts = CutTotals()
    image_scratch = scratch_folder(IMAGES_PREFIX, image_directory())
    with image_scratch as image_dir, ThreadPoolExecutor(WORKERS) as pool, RecoveryWorkers(mutant) as workers:
        pending: list[tuple[Future[dict[str, Any]], DiskImage, Cut]] = []
        for image, cut in build_images(records, images, seed, image_dir):
            pending.append((pool.submit(workers.recover, cut.folder), image, cut))
            while len(pending) > 2 * WORKERS:
                check_image(cuts, written, *pending.pop(0))
                on_progress(cuts.images)
        for entry in pending:
            check_image(cuts, written, *entry)
    return {
        "images": cuts.images,
        "filled_segments": filled_segments(archive),
        "packed_blocks": packed_blocks(archive),
        "truncated_seqs": journal_start(journal) - 1,
        "lost": cuts.lost,
        "repeated": cuts.repeated,
        "unreadable": cuts.unreadable,
        "kinds": cuts.kinds,
        "records": len(records),
        "acknowledged": max((record.result for record in records if record.kind is RecordKind.ACKNOWLEDGED), default=0),
        "mutant": mutant,
        "seed": seed,
        "examples": cuts.examples,
        "passed": not (cuts.lost or cuts.repeated or cuts.unreadable),
    }


def tracer_library() -> Path:
    """Path of the I/O tracer library. Raises ConfigError if it is missing."""
    path = Path(str(_native.__file__)).with_name(TRACER_LIBRARY)
    if not path.exists():
        raise ConfigError(f"{path} is missing: the I/O tracer is built on Linux only")
    return path


def tracing_environment(journal: Path, trace: Path) -> dict[str, str]:
    """Environment variables that trace a process's changes to `journal`, which must be an absolute path."""
    return {
        "LD_PRELOAD": str(tracer_library()),
        "SERIATIM_RECORD_FOLDER": str(journal),
        "SERIATIM_RECORD_TO": str(trace.resolve()),
    }


def program_of(mutant: str | None) -> tuple[str, ...]:
    """Python's arguments for the `seriatim` command, with the mutant injected if one is named."""
    return ("-m", "seriatim.tools.drill.mutant", mutant) if mutant else ("-m", "seriatim")


def record_run(folder: Path, trace: Path, seed: int, mutant: str | None) -> Path:
    """Run a node under the I/O tracer and return its journal."""
    journal = folder / "journal"
    environment, program = tracing_environment(journal, trace), program_of(mutant)
    options = ("--segment-mib", str(SEGMENT_MIB), "--keep", "0", "--archive", str(folder / "archive"))
    venue = SupervisedNode(journal, options=options, program=program, environment=environment)
    recorder = RecorderProcess(journal, folder / "log", environment)
    rng, config = np.random.default_rng(seed), venue.client_config(timeout_s=RESPONSE_TIMEOUT_S)
    with Acknowledgements(trace) as acknowledgements, venue, recorder:
        trade(config, rng, acknowledgements, BATCHES, define=True)
        assert venue.process is not None
        venue.kill()
        acknowledgements.killed(venue.process.pid)
        venue.start()
        trade(config, rng, acknowledgements, BATCHES // 2)
        venue.stop()
        venue.start()
        trade(config, rng, acknowledgements, BATCHES // 4)
        await_truncated(journal, recorder)
        trade(config, rng, acknowledgements, BATCHES // 4)
        venue.stop()
    return journal


def trade(
    config: ClientConfig,
    rng: np.random.Generator,
    acknowledgements: Acknowledgements,
    batches: int,
    define: bool = False,
) -> None:
    """Send batches of varying size and trace the acknowledgements. Returns without waiting for the last batch."""
    with Client(config) as client:
        if define:
            events = administer(client, definition(1, "OAK"))
            acknowledgements.note(int(events["seq"].max()))
            trade_singly(client, rng, acknowledgements)
        for number in range(batches):
            if number % NOISE_EVERY == 0:
                for _ in range(NOISE_COMMANDS):
                    client.submit(noise(rng))
            count = 1 + int(BATCH_MAX * rng.random() ** 4)
            client.send(orders(rng, count, first_id=1 + number * BATCH_MAX))
            last = client.next_number - 1
            deadline = time.monotonic() + RESPONSE_TIMEOUT_S
            while client.answered < last - BATCH_MAX:
                trace_responses(client, acknowledgements)
                if time.monotonic() > deadline:
                    raise NoAnswer(f"the traced venue did not respond within {RESPONSE_TIMEOUT_S} s")
            trace_responses(client, acknowledgements)


def trade_singly(client: Client, rng: np.random.Generator, acknowledgements: Acknowledgements) -> None:
    """Send single orders until the write-ahead log has wrapped around twice."""
    for order in orders(rng, SINGLES, first_id=1 + BATCHES * BATCH_MAX).reshape(-1, 1):
        client.send(order)
        acknowledgements.note(int(client.wait_all()["seq"].max()))


def trace_responses(client: Client, acknowledgements: Acknowledgements) -> None:
    """Poll for events and trace the highest seq; responses arrive in log order."""
    events = client.poll()
    if len(events):
        acknowledgements.note(int(events["seq"].max()))
    else:
        time.sleep(0.0002)


def written_log(archive: Path) -> BlockHashes:
    """The header hash and state hash of each block, by index. Header hashes are chained, so one covers a prefix."""
    with JournalReader(archive) as reader, Replica() as replica:
        return {block.index: hashes(replica, block) for block in reader}


def hashes(replica: Replica, block: Block) -> tuple[str, str]:
    """Apply the next block and return its header hash and the resulting state hash."""
    replica.apply(block.data)
    return block.hash().hex(), f"{replica.state.state_hash:016x}"


def build_images(records: list[TraceRecord], count: int, seed: int, image_dir: Path) -> Iterator[tuple[DiskImage, Cut]]:
    """Yield distinct images of cuts at random points, built in `image_dir`. The consumer deletes each directory."""
    rng = random.Random(seed)
    indices = sorted(rng.sample(range(len(records) + 1), min(count // IMAGES_PER_CUT + 1, len(records) + 1)))
    disk, applied = Disk(), 0
    for index in indices:
        for record in records[applied:index]:
            disk.apply(record)
        applied = index
        seen: set[tuple[object, ...]] = set()
        for image in disk.images(rng):
            if (image.chosen, image.torn) not in seen:
                seen.add((image.chosen, image.torn))
                path = image_dir / f"{index}-{len(seen)}"
                disk.write_image(image, path)
                yield image, Cut(index, disk.acknowledged_seq, path)


def image_directory() -> Path:
    """A directory in which images are fast to write."""
    shared_memory = Path("/dev/shm")
    return shared_memory if shared_memory.is_dir() else Path(tempfile.gettempdir())


def remove_stale_images() -> None:
    """Remove the images of killed drills. They occupy memory, so every kind of drill does this."""
    remove_stale(IMAGES_PREFIX, image_directory())


def check_image(
    cuts: CutTotals, written: BlockHashes, recovered: Future[dict[str, Any]], image: DiskImage, cut: Cut
) -> None:
    """Check what was recovered from one image, and add it to the totals."""
    result = recovered.result()
    cuts.images += 1
    cuts.kinds[image.kind] = cuts.kinds.get(image.kind, 0) + 1
    problem = ""
    if "error" in result:
        cuts.unreadable += 1
        problem = result["error"]
    elif result["index"] and written.get(result["index"]) != (result["hash"], result["state_hash"]):
        cuts.repeated += 1
        problem = f"block {result['index']} differs from what was written, or recovers to a different state"
    if problem or result["seq"] < cut.acknowledged:
        cuts.lost += max(cut.acknowledged - result.get("seq", 0), 0)
        problem = problem or f"ends with seq {result['seq']}, but {cut.acknowledged} was acknowledged"
    if problem and len(cuts.examples) < ERRORS_SHOWN:
        cuts.examples.append(f"power cut after record {cut.index}, {image.kind}: {problem}")


class RecoveryWorkers(Closeable):
    """A pool of child processes that recover images, one per calling thread. A worker that dies is replaced."""

    def __init__(self, mutant: str | None = None) -> None:
        self._mutant = mutant or ""
        self._idle: SimpleQueue[subprocess.Popen[str] | None] = SimpleQueue()
        for _ in range(WORKERS):
            self._idle.put(None)

    def recover(self, folder: Path) -> dict[str, Any]:
        """Recover an image in a worker and delete it. The result has an `error` if the worker dies."""
        child = self._idle.get() or self._start()
        assert child.stdin is not None
        assert child.stdout is not None
        child.stdin.write(f"{folder}\n")
        child.stdin.flush()
        line = child.stdout.readline()
        shutil.rmtree(folder, ignore_errors=True)
        if line:
            self._idle.put(child)
            return json.loads(line)
        self._idle.put(None)
        return {"error": f"the recovery worker exited with code {stop_worker(child)}"}

    def _start(self) -> "subprocess.Popen[str]":
        command = [sys.executable, "-P", "-m", "seriatim.tools.drill.recovery_worker", self._mutant]
        pipe = subprocess.PIPE
        return subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=subprocess.DEVNULL, text=True)

    def close(self) -> None:
        children = [self._idle.get() for _child in range(WORKERS)]
        for child in filter(None, children):
            stop_worker(child)


def stop_worker(child: "subprocess.Popen[str]") -> int:
    """Stop an idle worker and return its exit code."""
    for stream in (child.stdin, child.stdout):
        assert stream is not None
        stream.close()
    return child.wait(RECOVERY_TIMEOUT_S)
