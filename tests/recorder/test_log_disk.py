"""An event log on a full disk: the recorder waits for space, and readers do not crash."""

import os
from pathlib import Path

import pytest

from tests.recorder.recorder_help import make_journal
from tests.small_disk import on_a_small_disk

pytestmark = [pytest.mark.system, pytest.mark.skipif(os.geteuid() != 0, reason="mounting needs root")]

PRELUDE = """
import contextlib, os, sys
from pathlib import Path
import numpy as np
from seriatim.engine import EVENT
from seriatim.journal import JournalFull
from seriatim.recorder.event_log import EventLog, EventLogWriter, encode_record
from seriatim.journal.format.layout import lock_path, segment_path
from seriatim.recorder.event_log import NO_EVENTS, Record

disk, outside = Path(sys.argv[1]), Path(sys.argv[2])
log, filler = disk / "log", disk / "filler"

def fill_up():
    with contextlib.suppress(OSError), filler.open("ab", buffering=0) as file:
        for size in (1 << 16, 1 << 12, 1):
            with contextlib.suppress(OSError):
                while True: file.write(bytes(size))

def free_space(size_bytes):
    os.truncate(filler, filler.stat().st_size - size_bytes)

def append(writer, seq, rows):
    array = np.zeros(rows, EVENT)
    array["seq"] = seq
    writer.append(seq, encode_record(Record(seq, seq, seq + 1, 5, 9, 1, 0, NO_EVENTS), array, np.zeros(0)), [])
"""

WRITER = """
writer = EventLogWriter(log, cluster_id=b"a" * 16)
append(writer, 1, 10)
writer.commit()
fill_up()
seq, waited = 1, 0
for step in range(25):
    seq += 1
    append(writer, seq, 1_000 + 37 * step)
    while True:
        try:
            writer.commit()
            break
        except JournalFull:  # anything else ends this
            waited += 1
            free_space(4096 * (1 + step % 9))
assert waited > 25, waited
with EventLog(log) as reader:
    seqs = np.concatenate([events.rows["seq"] for events in reader.range(2, 26)])
assert np.bincount(seqs.astype(int))[2:].tolist() == [1_000 + 37 * step for step in range(25)]
"""

SPACE_FREED_IN_TIME = """
from seriatim.journal.storage import environment

def probe(*arguments):
    filler.unlink()  # as if by another process, between the short write and the probe
    return probe_space(*arguments)

probe_space, environment.probe_space = environment.probe_space, probe
writer = EventLogWriter(log, cluster_id=b"a" * 16)
append(writer, 1, 10)
writer.commit()
fill_up()
append(writer, 2, 1_000)
free_space(8192)
writer.commit()
assert not filler.exists(), "the write was never cut short"
with EventLog(log) as reader:
    assert len(reader.at(2).events) == 1_000
"""

READER = """
with EventLogWriter(log, cluster_id=b"a" * 16) as writer:
    append(writer, 1, 10)
    writer.commit()
lock = lock_path(segment_path(log, 1))
lock.unlink()
if sys.argv[3] == "sparse":
    lock.touch()
    os.truncate(lock, 16 << 10)
fill_up()
try:
    with EventLog(log) as reader:
        reader.at(1)
    raise SystemExit("it was read without space for the reader table")
except JournalFull as full:
    assert "no space" in str(full) and str(lock) in str(full), full
filler.unlink()
with EventLog(log) as reader:
    assert len(reader.at(1).events) == 10
"""

RECORDER = """
import json, subprocess, threading, time
from tests.waiting import wait_for
from tests.recorder.recorder_help import WatchedRecorder, replayed_events

fill_up()
free_space(int(sys.argv[3]))
recorder = WatchedRecorder(outside / "journal", log, str(disk / "no-driver"), "--once")
recorder.start()
recorder.wait_for("waiting for space")
started_at = time.monotonic()
while time.monotonic() < started_at + 2:  # meanwhile it must not report that it has caught up
    assert not recorder.logged("caught up") and recorder.process.poll() is None, recorder.log_lines
    time.sleep(0.05)
filler.unlink()
recorder.wait()
assert recorder.logged("space available") and recorder.logged("caught up")
with EventLog(log) as events:
    rows = np.concatenate([batch.rows for batch in events.range(1, events.next_seq)])
assert np.array_equal(rows, replayed_events(outside / "journal"))
"""


PUBLIC_LOG = """
with EventLogWriter(log, cluster_id=b"a" * 16, who="publisher", what="public log") as writer:
    fill_up()
    append(writer, 1, 10)
    try:
        writer.commit()
        raise SystemExit("it was written without space")
    except JournalFull as full:
        assert f"no space for the public log in {log}" in str(full), full
"""


def run(tmp_path: Path, scenario: str, *arguments: str) -> None:
    """Run a scenario on a 16 MiB file system."""
    disk = tmp_path / "disk"
    disk.mkdir()
    result = on_a_small_disk(disk, "-c", PRELUDE + scenario, str(disk), *arguments)
    assert result.returncode == 0, result.stdout + result.stderr


def test_a_short_write_is_a_full_disk(tmp_path: Path):
    run(tmp_path, WRITER, str(tmp_path))


def test_space_freed_just_after_a_short_write_is_not_a_failure(tmp_path: Path):
    run(tmp_path, SPACE_FREED_IN_TIME, str(tmp_path))


def test_a_full_disk_error_names_the_kind_of_log(tmp_path: Path):
    run(tmp_path, PUBLIC_LOG, str(tmp_path))


@pytest.mark.parametrize("lock", ["gone", "sparse"])
def test_a_reader_without_space_for_its_lock_file_raises(tmp_path: Path, lock: str):
    run(tmp_path, READER, str(tmp_path), lock)


def test_a_recorder_waits_for_space_and_continues(tmp_path: Path, recorded: Path):
    run(tmp_path, RECORDER, str(recorded), str(2 << 20))


def test_a_recorder_has_not_caught_up_until_everything_is_committed(tmp_path: Path):
    make_journal(tmp_path / "journal", commands=1_000)  # small enough to be executed before the first commit
    run(tmp_path, RECORDER, str(tmp_path), str(96 << 10))
