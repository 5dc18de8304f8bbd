"""Helpers of the recorder's tests: a recorder process, journals, and reading from followers."""

import json
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Any
from unittest.mock import patch

import lmdb
import numpy as np

from seriatim._common.limits import DRIVER_SETTINGS
from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.journal import JournalReader, Meta
from seriatim.journal.format.layout import scan, segment_path
from seriatim.metrics.counters import RECORDER
from seriatim.recorder.event_log import EventLog, EventLogWriter
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.follow import Follower
from seriatim.recorder.replica import RecordingReplica
from seriatim.sequencer.node import Node
from seriatim.tools.drill.orders import noise
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.bus.bus_help import (
    NO_IDLE_TICKS_NS,
    SMALL_SEGMENTS,
    counters,
    external_driver,
    flow,
    instrument,
    send_all,
    small_config,
)
from tests.command_line import output_of, run_main
from tests.files import flip_all
from tests.waiting import TIMEOUT_S, wait_for

COMMANDS_PER_BLOCK = 1_000
"""Upper bound for journals made here: small blocks yield many records and segments."""


class WatchedRecorder(SupervisedProcess):
    """A recorder with the smallest segments, whose start-up and log a test examines."""

    def __init__(self, journal: Path, log: Path, aeron_dir: str, *options: str) -> None:
        super().__init__(("recorder", str(journal), str(log), "--aeron-dir", aeron_dir, "--segment-mib", "1", *options))
        self.log_folder, self.log = log, deque()

    def start(self) -> None:
        """Start the process without waiting until it is ready."""
        self.close()
        self.log.clear()
        self.spawn()

    def await_serving(self) -> None:
        assert self.wait_ready(TIMEOUT_S)

    @property
    def log_lines(self) -> list[dict[str, Any]]:
        """The log since the last start."""
        return [*map(log_entry, list(self.log))]

    def logged(self, event: str) -> list[dict[str, Any]]:
        """The log lines whose event contains this text."""
        return [line for line in self.log_lines if event in line["event"]]

    def wait_for(self, event: str) -> dict[str, Any]:
        """Wait for a log line whose event contains this text."""
        return wait_for(lambda: self.logged(event))[0]

    def wait(self, code: int = 0) -> None:
        """Wait for the recorder to exit with this code, and for the end of its log."""
        self.exit_reason()
        assert self.process.returncode == code, self.log_lines

    def failure(self) -> str:
        """Wait for the recorder to exit with an error, and return its last log line."""
        self.wait(1)
        return self.log_lines[-1]["event"]


def log_entry(line: str) -> dict[str, Any]:
    return json.loads(line) if line.startswith("{") else {"event": line.strip()}


@contextmanager
def caught_up(journal: Path, log: Path, aeron_dir: str, *options: str) -> Iterator[WatchedRecorder]:
    """A recorder process that has recorded the whole journal and serves followers."""
    with WatchedRecorder(journal, log, aeron_dir, *options) as recorder:
        recorder.wait_for("caught up")
        recorder.await_serving()
        yield recorder


def record_once(journal: Path, log: Path, *options: object) -> tuple[dict[str, Any], list[dict[str, Any]]]:
    """Record a whole stopped journal. Return the result and the recorder's log lines."""
    options = ("--aeron-dir", log / "no-driver", "--segment-mib", 1, "--once", "--json", *options)
    completed = run_main("recorder", journal, log, *options)
    assert completed.returncode == 0, completed.stderr
    return json.loads(completed.stdout), list(map(log_entry, completed.stderr.splitlines()))


@contextmanager
def short_segments(seqs: int) -> Iterator[None]:
    """Make a log's segment count as full once it has this many seqs. Otherwise the roll would depend on the size
    of the node's blocks, which varies with scheduling.
    """
    write = EventLogWriter._write

    def write_unless_full(writer: EventLogWriter) -> None:
        if writer._pending[0][0] - segments(writer.folder)[-1] >= seqs:
            raise lmdb.MapFullError
        write(writer)

    with patch.object(EventLogWriter, "_write", write_unless_full):
        yield


def remove_segments(journal: Path, kept: int) -> None:
    """Delete all but the last `kept` segments of a journal."""
    with Meta(journal) as meta:
        meta.set_first_segment(scan(journal).segments[-kept])
    for first in scan(journal).segments[:-kept]:
        segment_path(journal, first).unlink()


def damage_segment(log: Path, first_seq: int) -> None:
    """Flip a bit of the event in the middle of an event log's segment."""
    with EventLog(log) as events:
        end_seq = next((seq for seq in segments(log) if seq > first_seq), events.next_seq)
        rows = np.concatenate([batch.rows for batch in events.range(first_seq, end_seq - 1)])
        seq = int(rows["seq"][len(rows) // 2])
        record = events.at(seq)
    assert record is not None
    stored = record.events.rows  # unlike a copy, it has the padding bytes too
    flip_all(segment_path(log, first_seq), stored[np.searchsorted(stored["seq"], seq)].tobytes())


@contextmanager
def node_without_ticks(journal: Path, **settings: Any) -> Iterator[Client]:
    """Run a node in this process, and yield a client. Seqs are predictable, because the node stamps no `Tick`."""
    with (
        external_driver(client_liveness_timeout_ns=DRIVER_SETTINGS["client_liveness_timeout_ns"]) as aeron_dir,
        ExitStack() as stack,  # closes the client after the node, so that the journal ends with its last command
        Node(small_config(journal, aeron_dir, tick_interval_ns=NO_IDLE_TICKS_NS, **settings)),
    ):
        yield stack.enter_context(Client(ClientConfig(aeron_dir=aeron_dir, timeout_s=TIMEOUT_S)))


def make_journal(journal: Path, commands: int = 20_000, starts: int = 1, noise_commands: int = 0) -> None:
    """Write a journal with real nodes: `starts` epochs of `commands` each, plus incompressible noise to fill
    segments.
    """
    rng, parts = np.random.default_rng(1), -(-commands // COMMANDS_PER_BLOCK)
    for start in range(starts):
        with node_without_ticks(journal) as client:
            client.call(instrument())
            for part in np.array_split(flow(start, commands), parts):
                send_all(client, part)
                for _ in range(-(-noise_commands // parts)):
                    client.call(noise(rng))


def replayed_events(journal: Path) -> np.ndarray:
    """Every event of a journal, computed by a separate engine."""
    with RecordingReplica() as replica, JournalReader(journal) as reader:
        return np.concatenate([replica.record(block.data).events.rows.copy() for block in reader])


def take_until(follow: Follower, seq: int, *, earlier: Iterable[np.ndarray] = ()) -> np.ndarray:
    """All rows that a follower returns up to `seq`, after the `earlier` batches that it has already returned."""
    rows = list(earlier)

    def reached() -> bool:
        batch = follow.poll()
        if batch is not None:
            rows.append(batch.rows)
        return follow.next_seq > seq

    wait_for(reached)
    all_rows = np.concatenate(rows)
    return all_rows[all_rows["seq"] <= seq]


def started(journal: Path) -> tuple[dict, list[dict]]:
    """Start and stop a node on the journal. Return its final state and its log lines."""
    with SupervisedNode(journal, options=SMALL_SEGMENTS) as venue:
        state = venue.stop()
    return state, [json.loads(line) for line in venue.log]


def replay_from(log_lines: list[dict]) -> int:
    """The seq of the snapshot that was loaded; 0 if none was."""
    return next((line["seq"] for line in log_lines if line["event"] == "snapshot loaded"), 0)


def logged(log_folder: Path, from_seq: int = 1) -> np.ndarray:
    """All events in an event log, from `from_seq` on."""
    with EventLog(log_folder) as events:
        return np.concatenate([batch.rows for batch in events.range(from_seq, events.next_seq)])


run_journal = partial(output_of, "journal")
recorder_counters = partial(counters, type_id=RECORDER)
