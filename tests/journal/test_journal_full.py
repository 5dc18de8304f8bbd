"""A full disk, simulated by a small file system in a private mount namespace or by a file size limit."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

HELPERS = Path(__file__).parent

IN_SMALL_FILE_SYSTEM = """
import contextlib, os, shutil, subprocess, sys
from pathlib import Path
sys.path.insert(0, sys.argv[2])
from journal_chain import chain, crash_copy, wal_writer
from seriatim.journal import JournalFull, JournalReader, verify
from seriatim.journal.format.layout import segment_path

folder = Path(sys.argv[1]) / "journal"
filler = folder.parent / "filler"

def fill_up():
    with contextlib.suppress(OSError), filler.open("ab", buffering=0) as file:
        for size in (1 << 16, 1 << 12, 1):
            with contextlib.suppress(OSError):
                while True: file.write(bytes(size))

def append(writer, messages=50, **shape):
    block = next(chain(1, writer.position, messages=messages, noise=True, **shape))
    writer.append(block.index, block.data)

def append_until_full(writer, messages=50, **shape):
    for _ in range(10000):
        try: append(writer, messages, **shape)
        except JournalFull as error: return str(error)
    raise AssertionError("never full")

def read():
    with JournalReader(folder) as reader:
        return [block.index for block in reader]
"""

FULL_BETWEEN_SEGMENTS = """
with wal_writer(folder, spares=1) as writer:
    append(writer)
    assert writer.wait_prepared(1, 60)  # or the spare could become ready after the first refusal
    fill_up()
    message = append_until_full(writer)
    assert "no space for the next block" in message, message
    acknowledged = writer.position.index
    assert acknowledged > 10
    assert read() == list(range(1, acknowledged + 1))
    for _ in range(3):
        append_until_full(writer)
    filler.unlink()
    append(writer)
    assert read() == list(range(1, acknowledged + 2))
assert verify(folder).is_intact
"""

FULL_IN_A_COMMIT = """
with wal_writer(folder) as writer:
    append(writer)
    path = segment_path(folder, 1)
    # Without its preallocated space a segment hits the full disk in the commit itself.
    size = path.stat().st_size
    os.truncate(path, 64 << 10); os.truncate(path, size)
    fill_up()
    append_until_full(writer)
    acknowledged = writer.position.index
    filler.unlink()
    for _ in range(5): append(writer)
    assert read() == list(range(1, acknowledged + 6))
with wal_writer(folder, spares=1) as writer:
    assert writer.position.index == acknowledged + 5
assert verify(folder).is_intact
"""

FULL_AT_THE_START = """
from seriatim.journal import JournalError
with wal_writer(folder) as writer:
    for _ in range(5): append(writer)
fill_up()
with wal_writer(folder, spares=1) as writer:
    append_until_full(writer)
    assert read() == [1, 2, 3, 4, 5]
    filler.unlink()
    append(writer)
assert read() == [1, 2, 3, 4, 5, 6]
"""


FULL_AFTER_A_KILL = """
from seriatim.journal.storage.meta_pages import used_bytes
with wal_writer(folder) as writer:
    append(writer, 7000)
    while used_bytes(segment_path(folder, 1)) < 960 << 10: append(writer, 320)  # nearly all of the segment
    for _ in range(20): append(writer, 30)
    last = writer.position.index
    left = crash_copy(folder)
shutil.rmtree(folder)
folder = left
fill_up()
try:
    wal_writer(folder, spares=1)
    raise AssertionError("the WAL was checkpointed without disk space")
except JournalFull as error:
    assert "No space left on device; free some space, and start again. Nothing is lost" in str(error), error
assert read() == list(range(1, last + 1))
assert verify(folder).is_intact
os.truncate(filler, filler.stat().st_size - (500 << 10))  # less than the next segment takes
with wal_writer(folder) as writer:
    append_until_full(writer)
    filler.unlink()
    append(writer)
assert read() == list(range(1, last + 2))
"""

FULL_WHILE_IT_GROWS = """
LARGER_THAN_A_WAL_RECORD = {"messages": 540, "message_bytes": 1000}
def used(): return 1 - shutil.disk_usage(folder).free / shutil.disk_usage(folder).total

with wal_writer(folder, segment_bytes=256 << 20, spares=2) as writer:
    append_until_full(writer, **LARGER_THAN_A_WAL_RECORD)
    writer.wait_prepared(2, 60)  # an unfinished spare holds space until it is ready or has failed
    message = append_until_full(writer, **LARGER_THAN_A_WAL_RECORD)
    assert "no space for the next block" in message, message
    acknowledged = writer.position.index
    sizes = [path.stat().st_size >> 20 for path in sorted(folder.glob("0*.lmdb"))]
    assert max(sizes) > 8 and 8 in sizes[-3:], sizes  # each of the two spares may date from when there was more space
    assert used() > 0.9, "the remaining space is too small for a segment"
    assert read() == list(range(1, acknowledged + 1))
with wal_writer(folder, segment_bytes=256 << 20, spares=2) as writer:
    append_until_full(writer, **LARGER_THAN_A_WAL_RECORD)
    acknowledged = writer.position.index
    subprocess.run(["mount", "-o", "remount,size=300m", folder.parent], check=True)
    for _ in range(50): append(writer, **LARGER_THAN_A_WAL_RECORD)
    assert read() == list(range(1, acknowledged + 51))
assert verify(folder).is_intact
"""


def run(disk: Path, scenario: str, *wrapper: str) -> None:
    command = [*wrapper, sys.executable, "-c", IN_SMALL_FILE_SYSTEM + scenario, str(disk), str(HELPERS)]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr


@pytest.mark.system
@pytest.mark.skipif(os.geteuid() != 0, reason="mounting needs root")
@pytest.mark.parametrize(
    ("scenario", "disk_mib"),
    [
        (FULL_BETWEEN_SEGMENTS, 12),
        (FULL_IN_A_COMMIT, 12),
        (FULL_AT_THE_START, 12),
        (FULL_AFTER_A_KILL, 16),
        (FULL_WHILE_IT_GROWS, 150),
    ],
)
def test_a_full_disk_stops_appends_keeps_acknowledged_blocks_and_recovers(tmp_path: Path, scenario: str, disk_mib: int):
    mount = f'mount -t tmpfs -o size={disk_mib}m tmpfs "$0" && exec "$@"'
    run(tmp_path, scenario, "unshare", "-m", "sh", "-c", mount, str(tmp_path))


@pytest.mark.system
@pytest.mark.parametrize(
    ("messages", "limit_bytes"), [(50, 64 << 10), (2000, 400 << 10), (1, 64 << 10), (1, (64 << 10) + 100)]
)
def test_a_file_size_limit_is_reported_as_a_full_disk(tmp_path: Path, messages: int, limit_bytes: int):
    """The limit may fall within a commit, or within a page of the WAL."""
    scenario = f"""
import resource
with wal_writer(folder) as writer:
    append(writer, {messages})
    resource.setrlimit(resource.RLIMIT_FSIZE, ({limit_bytes}, resource.RLIM_INFINITY))
    append_until_full(writer, {messages})
    acknowledged = writer.position.index
    assert read() == list(range(1, acknowledged + 1))
    resource.setrlimit(resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
    append(writer, {messages})
assert read() == list(range(1, acknowledged + 2))
"""
    run(tmp_path, scenario)


def test_recovery_checkpoints_the_wal_despite_a_file_size_limit_within_the_last_segment(tmp_path: Path):
    scenario = """
import resource
with wal_writer(folder) as writer:
    append(writer, 5000)
    append(writer, 1)
    left = crash_copy(folder)
folder = left
resource.setrlimit(resource.RLIMIT_FSIZE, (400 << 10, resource.RLIM_INFINITY))
with wal_writer(folder) as writer:
    assert writer.position.index == 2
    append_until_full(writer)
assert read() == [1, 2]
assert verify(folder).is_intact
"""
    run(tmp_path, scenario)
