"""A healthy journal that changes during a read is never reported as damaged, and gives no stale or wrong blocks."""

import itertools
import os
import sys
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from types import FrameType
from typing import Any

import pytest

from seriatim.journal import HistoryTruncated, JournalLocked, JournalReader, Meta, verify
from seriatim.journal import reader as reader_module
from seriatim.journal.format.layout import lock_path, segment_path
from seriatim.journal.maintenance import verification
from seriatim.journal.member import read_stored
from seriatim.journal.storage.lock import WriterLock, truncating
from seriatim.journal.storage.preallocation import discard
from seriatim.journal.storage.segment import Segment
from seriatim.tools.commands.journal.inspect import journal_info
from tests.journal.journal_chain import crash_copy, fill, open_writer, wal_writer, write_blocks

LOCK_HEADER_BYTES = 64
"""The start of LMDB's lock file has the id of the last commit."""


def read_from_start(folder: Path, *, salvage: bool = False) -> None:
    with JournalReader(folder, salvage=salvage) as reader, suppress(HistoryTruncated):
        assert reader.gaps == []
        assert [block.index for block in reader] in (list(range(1, 9)), list(range(5, 9)))


def salvage(folder: Path) -> None:
    read_from_start(folder, salvage=True)


def seek_a_kept_block(folder: Path) -> None:
    with JournalReader(folder) as reader:
        reader.seek_seq(13)
        assert [block.index for block in reader] == [5, 6, 7, 8]


def copy_to_a_member(folder: Path) -> None:
    with suppress(HistoryTruncated):
        assert len(read_stored(folder, 3, 1 << 20)) == 2


def summarize(folder: Path) -> None:
    info = journal_info(folder)
    assert (info.missing, info.last_index) == ((), 8)


def interrupted(read: Callable[[], None], action: Callable[[], None], call: int) -> bool:
    """Run `read`, and call `action` just before file access number `call` to the second segment.

    Return False if `read` ends before that access.
    """
    calls = itertools.count()

    def on_event(frame: FrameType, event: str, function: object) -> None:
        if event != "c_call" or function not in (os.stat, os.open, os.access, open):
            return
        paths = (value for value in frame.f_locals.values() if isinstance(value, Path))
        if any("03.lmdb" in path.name for path in paths) and next(calls) == call:
            action()

    sys.setprofile(on_event)
    try:
        read()
    finally:
        sys.setprofile(None)
    return next(calls) > call


@pytest.mark.system
@pytest.mark.parametrize("read", [read_from_start, salvage, seek_a_kept_block, copy_to_a_member, summarize])
def test_a_truncation_at_any_moment_of_a_read_is_not_damage(folder: Path, tmp_path: Path, read: Callable[[Path], None]):
    for _ in range(4):
        write_blocks(folder, 2, spares=0)
    removed = [segment_path(folder, first) for first in (1, 3)]
    for path in removed:
        (tmp_path / path.name).hardlink_to(path)
    with Meta(folder) as meta:

        def truncate() -> None:
            with suppress(JournalLocked), truncating(folder):
                meta.set_first_segment(5)
                for path in removed:
                    discard(path)

        call = 0
        while interrupted(lambda: read(folder), truncate, call):
            meta.set_first_segment(1)
            for path in removed:
                if not path.exists():
                    path.hardlink_to(tmp_path / path.name)
            call += 1
    assert call > 5


def test_a_lock_file_that_a_writer_is_about_to_replace_does_not_stop_a_reader(folder: Path):
    write_blocks(folder, 2, spares=0)
    lock, call = lock_path(segment_path(folder, 3)), 0
    open_writer(folder, spares=0).close()
    with closing(WriterLock(folder)):
        while interrupted(lambda: Segment(folder, 3).close(), lambda: lock.unlink(missing_ok=True), call):
            call += 1
    assert call > 5


def test_a_dangling_segment_symlink_is_reported_as_a_gap(folder: Path):
    for _ in range(3):
        write_blocks(folder, 2, spares=0)
    segment_path(folder, 3).unlink()
    segment_path(folder, 3).symlink_to("unmounted")
    with JournalReader(folder) as reader:
        assert [(gap.first_index, gap.end_index) for gap in reader.gaps] == [(3, 5)]


def test_a_salvage_misses_nothing_if_the_writer_stops_meanwhile(folder: Path, monkeypatch: pytest.MonkeyPatch):
    check_segments = reader_module.check_segments
    with wal_writer(folder) as writer:
        fill(writer, 3)
        monkeypatch.setattr(reader_module, "check_segments", lambda *args: (check_segments(*args), writer.close())[0])
        with JournalReader(folder, salvage=True) as reader:
            assert (reader.gaps, [block.index for block in reader]) == ([], [1, 2, 3])


def test_verify_finds_no_damage_if_a_writer_recovers_meanwhile(folder: Path, monkeypatch: pytest.MonkeyPatch):
    with wal_writer(folder) as writer:
        fill(writer, 3)
        crashed = crash_copy(folder)
    recoverable_blocks = verification.recoverable_blocks
    with ExitStack() as stack:

        def start_and_read(*args: Any) -> object:
            fill(stack.enter_context(wal_writer(crashed)), 1)
            return recoverable_blocks(*args)

        monkeypatch.setattr(verification, "recoverable_blocks", start_and_read)
        assert verify(crashed).problems == []


def test_a_read_never_returns_to_an_older_commit(folder: Path):
    with open_writer(folder, spares=0) as writer, Segment(folder, 1) as segment:
        with lock_path(segment.path).open("r+b", buffering=0) as lock, segment.environment.pages() as pages:
            fill(writer, 1)
            header = lock.read(LOCK_HEADER_BYTES)
            fill(writer, 1)
            assert pages.extent()[0] == 2
            # LMDB's writer updates the lock file after the meta page, and may be descheduled or killed in between.
            os.pwrite(lock.fileno(), header, 0)
        assert segment.holds(2)
