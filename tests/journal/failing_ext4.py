"""Failed flushes on a real ext4, whose loop device rejects writes while its file is immutable. A remount simulates a
reboot. Run as root in a private mount namespace: python failing_ext4.py DIRECTORY CASE
"""

import errno
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pytest
from journal_chain import LARGE, fill, indices, wal_writer

from seriatim.engine import EVENT
from seriatim.journal import JournalFailed, JournalFull, verify
from seriatim.journal.storage.segment import Segment
from seriatim.recorder.event_log import NO_EVENTS, EventLog, EventLogWriter, Record, encode_record
from tests.waiting import TIMEOUT_S

UNAVAILABLE = 77
"""The exit status if the file system cannot be set up. The test is then skipped."""
HOME = Path(sys.argv[1])
IMAGE, DISK = HOME / "disk.img", HOME / "disk"
JOURNAL = DISK / "journal"
MAPPING_READER = (
    "import mmap, sys; f = open(sys.argv[1]); m = mmap.mmap(f.fileno(), 8192, prot=1); m[:]; print(); input()"
)


def run(*arguments: object) -> None:
    subprocess.run([str(argument) for argument in arguments], check=True, timeout=TIMEOUT_S)


def reboot() -> None:
    run("umount", DISK)
    run("mount", "-o", "loop,commit=600", IMAGE, DISK)


@contextmanager
def failing_disk() -> Iterator[None]:
    run("chattr", "+i", IMAGE)
    try:
        yield
    finally:
        run("chattr", "-i", IMAGE)


def checkpoint() -> None:
    """The flush of a checkpoint fails while a reader has the page mapped."""
    sync = Segment.sync

    def fail_once(segment: Segment) -> None:
        Segment.sync = sync
        with failing_disk():
            sync(segment)

    with wal_writer(JOURNAL, spares=1) as writer:
        assert writer.wait_prepared(1, TIMEOUT_S)
        fill(writer, 5)
        run("sync", "-f", DISK)
        Segment.sync = fail_once
        with pytest.raises(JournalFailed):
            fill(writer, 1, **LARGE)
    command = [sys.executable, "-uc", MAPPING_READER, str(JOURNAL / f"{1:020d}.lmdb")]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as reader:
        reader.stdout.readline()
        report = verify(JOURNAL)
        assert "the disk differs from the page cache" in report.problems[0]
        assert report.last_good_index == 0
        with wal_writer(JOURNAL) as writer:
            fill(writer, 3)
        assert verify(JOURNAL).is_intact
        reader.communicate(b"\n")
    reboot()
    assert indices(JOURNAL) == list(range(1, 9))


def no_space() -> None:
    """A commit's flush fails with ENOSPC, as on a thin volume, and the same writer continues."""
    put_values = Segment.put_values

    def put_on_failing_disk(*arguments: object) -> None:
        with patch("seriatim.journal.storage.environment.probe_space", return_value=errno.ENOSPC), failing_disk():
            put_values(*arguments)

    with wal_writer(JOURNAL, spares=1) as writer:
        assert writer.wait_prepared(1, TIMEOUT_S)
        run("sync", "-f", DISK)
        fill(writer, 2, **LARGE)
        with patch.object(Segment, "put_values", put_on_failing_disk), pytest.raises(JournalFull):
            fill(writer, 1, **LARGE)
        fill(writer, 2, **LARGE)
    assert verify(JOURNAL).is_intact
    reboot()
    assert indices(JOURNAL) == [1, 2, 3, 4]


def unflushed_wal() -> None:
    """The flush of a record fails. No reader sees the block until recovery has rewritten it."""
    with wal_writer(JOURNAL, spares=0) as writer:
        fill(writer, 2)
        run("sync", "-f", DISK)
        with failing_disk(), pytest.raises(JournalFailed):
            fill(writer, 1)
    assert indices(JOURNAL) == [1, 2]
    assert verify(JOURNAL).problems[0].startswith("wal: the disk differs")
    wal_writer(JOURNAL).close()
    reboot()
    assert indices(JOURNAL) == [1, 2, 3]


def event_log() -> None:
    """A commit fails and is retried into the same pages, which the failure has left without disk blocks."""
    write = EventLogWriter._write

    def fail_once(writer: EventLogWriter) -> None:
        EventLogWriter._write = write
        run("sync", "-f", DISK)
        with patch("seriatim.journal.storage.environment.probe_space", return_value=0), failing_disk():
            write(writer)

    with EventLogWriter(DISK / "log", cluster_id=bytes(16)) as writer:
        for seq in (1, 2, 3):
            rows = np.zeros(500, EVENT)
            rows["seq"] = seq
            writer.append(
                seq, encode_record(Record(seq, seq, seq + 1, 0, 0, 1, 0, NO_EVENTS), rows, NO_EVENTS.terms), []
            )
            if seq == 2:
                EventLogWriter._write = fail_once
            writer.commit()
    reboot()
    with EventLog(DISK / "log") as log:
        assert sum(len(events.rows) for events in log.range(1, 3)) == 1_500


def main() -> None:
    DISK.mkdir()
    try:
        run("mkfs.ext4", "-q", "-b", 4096, "-E", "lazy_itable_init=0,lazy_journal_init=0", IMAGE, "32M")
        with failing_disk():
            pass
        run("mount", "-o", "loop,commit=600", IMAGE, DISK)
    except (OSError, subprocess.CalledProcessError):
        sys.exit(UNAVAILABLE)
    {case.__name__: case for case in (checkpoint, no_space, unflushed_wal, event_log)}[sys.argv[2]]()


if __name__ == "__main__":
    main()
