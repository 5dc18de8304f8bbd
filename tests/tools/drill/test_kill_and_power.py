"""Short runs of the kill and power drills, and tests that their checkers detect faults."""

import json
import os
import random
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import pytest

from seriatim.journal.format.layout import segment_path
from seriatim.tools.drill.disk import Disk, DiskImage
from seriatim.tools.drill.event_record import LAST_FLAG, RECEIVED_EVENT, REPEATED_FLAG
from seriatim.tools.drill.flushes import FAILURES, flush_drill
from seriatim.tools.drill.journal_checker import JournalHistory, LoggedCommand, check_events
from seriatim.tools.drill.kill import KillDrillOptions, kill_drill, recovery_ms
from seriatim.tools.drill.power import image_directory, power_drill, tracer_library
from seriatim.tools.drill.trace import DURABLE_WHEN_DONE, RecordKind, TraceRecord, read_trace
from seriatim.tools.output.labels import field_rows
from seriatim.venue.runtime.scratch import LOCK
from tests.command_line import run_process

ACCEPTED, OUTCOME = 40, 25


def received(*rows: tuple[int, int, int, int], flags: int = LAST_FLAG) -> np.ndarray:
    """Rows of (number, seq, order id, kind) for session 1."""
    table = np.zeros(len(rows), RECEIVED_EVENT)
    table["session"], table["flags"] = 1, flags
    for name, column in zip(("number", "seq", "order_id", "kind"), zip(*rows, strict=True), strict=True):
        table[name] = column
    return table


HISTORY = JournalHistory({(1, 1): LoggedCommand(10, 1, ACCEPTED), (1, 2): LoggedCommand(11, 2, ACCEPTED)})


@pytest.mark.system
def test_a_node_killed_under_load_loses_and_repeats_nothing(tmp_path: Path):
    verdict = kill_drill(
        KillDrillOptions(times=3, seed=1_912, clients=2, rate=500, loss=0.05, liveness_s=5.0), tmp_path
    )
    assert verdict["passed"], verdict
    assert (verdict["lost"], verdict["repeated"], verdict["differing"]) == (0, 0, 0)
    assert verdict["kills"] == 3
    assert verdict["acknowledged"] > 500
    assert verdict["filled_segments"] > 0
    assert verdict["packed_blocks"] > 0
    assert verdict["recovery_ms"]["p99"] > verdict["recovery_ms"]["p50"] / 2 > 0


def test_the_checker_accepts_events_that_match_the_journal():
    verdict = check_events(HISTORY, received((1, 10, 1, ACCEPTED), (2, 11, 2, ACCEPTED), (2, 11, 2, OUTCOME)))
    assert (verdict.acknowledged, verdict.lost, verdict.differing, verdict.repeated) == (2, 0, 0, 0)
    assert verdict.answered_again == 1


@pytest.mark.parametrize("wrong", [(1, 12, 1, ACCEPTED), (1, 10, 9, ACCEPTED), (1, 10, 1, 41), (1, 12, 1, OUTCOME)])
def test_the_checker_finds_a_response_that_contradicts_the_journal(wrong: tuple[int, int, int, int]):
    assert check_events(HISTORY, received(wrong)).differing == 1


def test_the_checker_finds_lost_and_duplicated_commands():
    assert check_events(HISTORY, received((3, 12, 3, ACCEPTED))).lost == 1
    assert check_events(HISTORY, received((1, 10, 1, ACCEPTED), (1, 10, 1, ACCEPTED))).repeated == 1
    assert check_events(JournalHistory(HISTORY.commands, repeated=1), received((1, 10, 1, ACCEPTED))).repeated == 1


def test_recovery_counts_from_the_kill_to_the_first_response_of_the_next_node():
    rows = received((1, 10, 1, ACCEPTED), (2, 11, 2, ACCEPTED), (3, 21, 3, ACCEPTED))
    rows["time_ns"] = [5_000_000, 12_000_000, 40_000_000]  # the second was read late, from the dead node
    history = JournalHistory(epochs=[(1, 1), (1_000, 20)])
    assert recovery_ms(history, rows, [(500, 10_000_000)]) == [30.0]
    rows["flags"][1] |= REPEATED_FLAG
    assert recovery_ms(history, rows, [(500, 10_000_000)]) == [2.0]


@pytest.mark.system
@pytest.mark.timeout(600)
def test_no_power_cut_loses_an_acknowledged_command(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    with TemporaryDirectory(dir=image_directory()) as memory:
        (orphaned := Path(memory, "seriatim-images-left")).mkdir()
        (orphaned / "image").write_bytes(b"of a disk")
        (orphaned / LOCK).touch()
        monkeypatch.setattr("seriatim.tools.drill.power.image_directory", lambda: Path(memory))
        verdict = power_drill(60, 7, tmp_path, None)
        assert list(Path(memory).iterdir()) == [], "the drill removes its images, and those of one that was killed"
    assert verdict["passed"], "\n".join(verdict["examples"])
    assert (verdict["lost"], verdict["repeated"], verdict["unreadable"]) == (0, 0, 0)
    assert verdict["images"] >= 40
    assert {"certain", "everything", "prefix", "subset", "torn"} <= set(verdict["kinds"])
    assert verdict["acknowledged"] > 5_000
    assert verdict["filled_segments"] > 0
    assert verdict["packed_blocks"] > 20


@pytest.mark.system
@pytest.mark.timeout(600)
def test_a_node_that_does_not_sync_is_detected(tmp_path: Path):
    """Only a cut soon after a checkpoint loses anything, and the timing decides where the 25 cuts fall."""
    options = "--mutant", "nosync", "--images", 120, "--flushes", 0, "--seed", 7, "--json"
    completed = run_process("drill", "power", *options, cwd=tmp_path, timeout=590)
    assert completed.returncode == 1, completed.stderr
    assert completed.stdout, completed.stderr
    verdict = json.loads(completed.stdout)
    assert verdict["lost"] > 0
    assert not verdict["passed"]


@pytest.mark.system
@pytest.mark.timeout(600)
def test_no_failed_flush_loses_an_acknowledged_command(tmp_path: Path):
    verdict = flush_drill(6, 7, tmp_path, None)
    assert verdict["passed"], "\n".join(verdict["examples"])
    assert verdict["flushes"] > 60
    assert set(verdict["failed"]) == set(FAILURES)
    assert sum(verdict["failed"].values()) >= 4
    assert verdict["images"] == 12


@pytest.mark.system
@pytest.mark.timeout(600)
def test_a_node_that_trusts_the_page_cache_after_a_failed_flush_is_detected(tmp_path: Path):
    options = "--mutant", "nowriteback", "--images", 0, "--flushes", 1, "--seed", 7, "--json"
    completed = run_process("drill", "power", *options, cwd=tmp_path, timeout=590)
    assert completed.returncode == 1, completed.stderr
    flush_result = json.loads(completed.stdout)["failed_flushes"]
    assert flush_result["lost"] > 0
    assert "missing" in flush_result["examples"][0]
    assert [label for label, *_ in field_rows(json.loads(completed.stdout)) if "_" in label] == [], (
        "fields without a label"
    )


OPEN_JOURNAL_SCRIPT = """
import os, sys
from pathlib import Path
from seriatim.journal import Block, JournalWriter
options = {"randomness": os.urandom, "schema_ir": b"ir", "schema_version": 0, "segment_bytes": 1 << 20, "spares": 0}
with JournalWriter(Path(sys.argv[1]), **options) as writer:
    if not writer.position.index:
        writer.append(1, Block.build(1, 1, [b"frame"]).data)
"""


@pytest.mark.system
def test_a_start_syncs_the_last_segment_even_if_there_is_nothing_to_truncate(tmp_path: Path):
    journal, trace = tmp_path / "journal", tmp_path / "trace"
    tracing = {
        "LD_PRELOAD": str(tracer_library()),
        "SERIATIM_RECORD_FOLDER": str(journal),
        "SERIATIM_RECORD_TO": str(trace),
    }
    start = [sys.executable, "-c", OPEN_JOURNAL_SCRIPT, str(journal)]
    for environment in ({}, {}, tracing):  # the second one truncates the segment to its size
        subprocess.run(start, check=True, timeout=60, env={**os.environ, **environment})
    inode = segment_path(journal, 1).stat().st_ino
    assert any(record.kind is RecordKind.SYNC and record.inode == inode for record in read_trace(trace))


def write(number: int, offset: int, data: bytes, inode: int = 5, flags: int = 0) -> TraceRecord:
    return TraceRecord(RecordKind.WRITE, flags, number, inode, offset, len(data), 0, data)


def completion(number: int, result: int = 0) -> TraceRecord:
    return TraceRecord(RecordKind.DONE, 0, number, 0, 0, 0, result, b"")


def name_record(kind: RecordKind, number: int, name: str, inode: int = 0) -> TraceRecord:
    return TraceRecord(kind, 0, number, inode, 0, 0, 0, name.encode())


def disk_of(*records: TraceRecord) -> Disk:
    """A disk with a durable empty file `a`, to which `Disk.apply` has applied `records`."""
    disk = Disk()
    created = name_record(RecordKind.CREATE, 1, "a", inode=5)
    for record in (
        created,
        completion(1),
        TraceRecord(RecordKind.SYNC_FOLDER, 0, 2, 0, 0, 0, 0, b""),
        completion(2),
        *records,
    ):
        disk.apply(record)
    return disk


def content(disk: Disk, image: DiskImage, folder: Path) -> dict[str, bytes]:
    """Write an image of the disk to `folder` and return its files. The "certain" image has only durable data."""
    disk.write_image(image, folder)
    return {path.name: path.read_bytes() for path in folder.iterdir()}


def test_only_synced_data_is_durable(tmp_path: Path):
    sync = TraceRecord(RecordKind.SYNC, 0, 4, 5, 0, 0, 0, b"")
    disk = disk_of(write(3, 0, b"old"), completion(3, 3), sync, completion(4), write(6, 1, b"new"), completion(6, 3))
    assert content(disk, DiskImage("certain", frozenset()), tmp_path / "certain") == {"a": b"old"}
    assert content(disk, DiskImage("everything", frozenset({6})), tmp_path / "everything") == {"a": b"onew"}


def test_a_sync_covers_only_writes_completed_before_it_began(tmp_path: Path):
    sync = TraceRecord(RecordKind.SYNC, 0, 4, 5, 0, 0, 0, b"")
    disk = disk_of(write(3, 0, b"under way"), sync, completion(3, 9), completion(4))
    assert content(disk, DiskImage("certain", frozenset()), tmp_path / "certain") == {"a": b""}


def test_an_unfinished_write_of_a_killed_process_is_durable_after_the_next_sync(tmp_path: Path):
    killed, sync = (
        TraceRecord(RecordKind.KILLED, 0, 0, 0, 0, 0, 0, b""),
        TraceRecord(RecordKind.SYNC, 0, 4, 5, 0, 0, 0, b""),
    )
    disk = disk_of(write(3, 0, b"begun", flags=DURABLE_WHEN_DONE), killed)
    assert content(disk, DiskImage("certain", frozenset()), tmp_path / "killed") == {"a": b""}
    disk.apply(sync)
    disk.apply(completion(4))
    assert content(disk, DiskImage("certain", frozenset()), tmp_path / "synced") == {"a": b"begun"}


def test_no_later_sync_covers_a_write_whose_sync_has_failed_until_it_is_written_again(tmp_path: Path):
    first, second, third = (TraceRecord(RecordKind.SYNC, 0, number, 5, 0, 0, 0, b"") for number in (4, 6, 8))
    disk = disk_of(write(3, 0, b"cached"), completion(3, 6), first, completion(4, -1), second, completion(6))
    assert content(disk, DiskImage("certain", frozenset()), tmp_path / "failed") == {"a": b""}
    for record in (write(7, 0, b"cached"), completion(7, 6), third, completion(8)):
        disk.apply(record)
    assert content(disk, DiskImage("certain", frozenset()), tmp_path / "again") == {"a": b"cached"}


def test_a_write_through_a_synced_descriptor_is_durable_when_it_returns(tmp_path: Path):
    disk = disk_of(write(3, 0, b"plain"), completion(3, 5), write(4, 8, b"synced", flags=DURABLE_WHEN_DONE))
    assert content(disk, DiskImage("certain", frozenset()), tmp_path / "before") == {"a": b""}
    disk.apply(completion(4, 6))
    assert content(disk, DiskImage("certain", frozenset()), tmp_path / "after") == {"a": bytes(8) + b"synced"}


def test_a_rename_is_durable_once_its_directory_is_synced(tmp_path: Path):
    disk = disk_of(name_record(RecordKind.RENAME, 3, "a\0b"), completion(3))
    assert set(content(disk, DiskImage("certain", frozenset()), tmp_path / "before")) == {"a"}
    assert set(content(disk, DiskImage("everything", frozenset({3})), tmp_path / "chosen")) == {"b"}
    disk.apply(TraceRecord(RecordKind.SYNC_FOLDER, 0, 4, 0, 0, 0, 0, b""))
    disk.apply(completion(4))
    assert set(content(disk, DiskImage("certain", frozenset()), tmp_path / "after")) == {"b"}


def test_a_torn_write_reaches_the_disk_by_sectors(tmp_path: Path):
    disk = disk_of(write(3, 256, b"x" * 1024), completion(3, 1024))
    torn = content(disk, DiskImage("torn", frozenset(), (3, (1,))), tmp_path / "torn")["a"]
    assert torn == bytes(512) + b"x" * 512
    assert {image.kind for image in disk.images(random.Random(1))} == {
        "certain", "everything", "prefix", "subset", "torn"
    }  # fmt: skip


def test_a_directory_whose_parent_was_not_synced_may_be_gone(tmp_path: Path):
    disk = Disk()
    for record in (TraceRecord(RecordKind.MAKE_FOLDER, 0, 1, 0, 0, 0, 0, b""), completion(1)):
        disk.apply(record)
    disk.write_image(DiskImage("certain", frozenset()), tmp_path / "gone")
    assert not (tmp_path / "gone").exists()
    disk.apply(TraceRecord(RecordKind.SYNC_PARENT, 0, 2, 0, 0, 0, 0, b""))
    disk.apply(completion(2))
    disk.write_image(DiskImage("certain", frozenset()), tmp_path / "there")
    assert (tmp_path / "there").is_dir()
