"""File permissions of journals, event logs and snapshots."""

import os
import stat
from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim.journal import JournalReader
from seriatim.recorder.event_log import EventLogWriter
from seriatim.sequencer.recovery.snapshot_file import save_snapshot
from seriatim.sequencer.replica import Replica
from tests.journal.journal_chain import open_writer, write_blocks
from tests.waiting import TIMEOUT_S


@pytest.fixture(autouse=True)
def usual_umask() -> Iterator[None]:
    """A umask that would make new files world-readable."""
    previous = os.umask(0o022)
    yield
    os.umask(previous)


def modes(folder: Path) -> set[int]:
    """The modes of all files in a directory."""
    return {mode(path) for path in folder.iterdir()}


def mode(path: Path) -> int:
    return stat.S_IMODE(path.stat().st_mode)


def test_new_files_are_private(folder: Path):
    with open_writer(folder) as writer:
        assert writer.wait_prepared(1, TIMEOUT_S)
        suffixes = {path.suffix for path in folder.iterdir()}
        assert suffixes == {".lmdb", ".lmdb-lock", ".lock", ""}  # segments, spares, meta, writer lock
        assert (mode(folder), modes(folder)) == (0o700, {0o600})
    log = folder.with_name("log")
    with EventLogWriter(log, cluster_id=bytes(16)) as events:
        events.append(1, b"record", [])
        events.commit()
        assert (mode(log), modes(log)) == (0o700, {0o600})


def test_a_group_readable_directory_gets_group_readable_files(folder: Path):
    folder.mkdir()
    folder.chmod(0o2750)
    with open_writer(folder, spares=0):
        assert mode(folder) == 0o2750
        assert {mode(path) for path in folder.glob("*.lmdb")} == {0o640}
        assert {mode(path) for path in folder.glob("*-lock")} == {0o660}  # readers register in these


def test_a_directory_that_is_world_readable_through_the_umask_gets_private_files(folder: Path):
    folder.mkdir()
    with open_writer(folder, spares=0):
        assert (mode(folder), modes(folder)) == (0o755, {0o600})


def test_a_recursive_chmod_applies_to_later_files(folder: Path):
    write_blocks(folder, 1)
    for path in (folder, *folder.iterdir()):
        path.chmod(mode(path) | (0o055 if path.is_dir() else 0o044))  # as an older release left it
    write_blocks(folder, 1)
    assert {mode(path) for path in folder.glob("*.lmdb")} == {0o644}


def test_a_group_granted_read_access_later_can_write_the_lock_files(folder: Path):
    write_blocks(folder, 1)
    for path in (folder, *folder.iterdir()):
        path.chmod(mode(path) | (0o050 if path.is_dir() else 0o040))  # chmod -R g+rX
    with open_writer(folder, spares=0):
        assert {mode(path) for path in folder.glob("*-lock")} == {0o660}


def test_a_snapshot_is_private_and_keeps_the_mode_of_the_file_it_replaces(folder: Path, tmp_path: Path):
    write_blocks(folder, 1)
    path = tmp_path / "snapshot"
    with JournalReader(folder) as reader, Replica() as replica:
        save_snapshot(path, replica, reader)
        assert mode(path) == 0o600
        path.chmod(0o640)
        save_snapshot(path, replica, reader)
        assert mode(path) == 0o640
