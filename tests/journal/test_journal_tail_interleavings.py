"""The tail under worst-case interleavings: no acknowledged block is lost, and no reader gets wrong data."""

import errno
import os
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import lmdb
import pytest
from journal_chain import SEGMENT_BYTES, chain, crash_copy, fill, indices, open_writer

from seriatim.journal import Block, JournalDamaged, JournalFull, JournalMoved, JournalReader, NotAJournal, verify
from seriatim.journal import writer as writer_module
from seriatim.journal.format.layout import TAIL_END_NAME, TAIL_NAME, scan, segment_path
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage import tail as tail_module
from seriatim.journal.storage.bounds import first_after_epoch
from seriatim.journal.storage.preallocation import discard
from seriatim.journal.storage.tail import PAGE_BYTES, PAGES_MAX, PAGES_RECOVERED_MAX, RESERVED_BYTES_PER_BLOCK

PAGES = min(PAGES_MAX, SEGMENT_BYTES // RESERVED_BYTES_PER_BLOCK)
FULL_PAGE = {"message_bytes": 1_304}
"""Three such messages make a block of exactly a page."""
META_BYTES = 2 * os.sysconf("SC_PAGE_SIZE")


def raising(error: BaseException) -> Callable[..., Any]:
    def fail(*_: object) -> None:
        raise error

    return fail


def no_space() -> OSError:
    return OSError(errno.ENOSPC, "No space left on device")


def test_the_first_segment_after_a_restart_begins_with_the_new_epoch(folder: Path):
    with open_writer(folder, spares=0) as writer:
        fill(writer, 3)
        crashed = crash_copy(folder)
    with open_writer(crashed, spares=0) as writer, JournalReader(crashed) as reader:
        end = writer.position
        epoch_block = Block.build(4, end.next_seq, [b"opened"], epoch=2, time_ns=end.time_ns, previous_hash=end.hash)
        writer.append(4, epoch_block.data)
        assert first_after_epoch(crashed, 1) == epoch_block.first_seq
        assert [run.end.index for run in iter(reader.run, None)] == [3, 4]


def test_a_smaller_tail_is_checkpointed_before_it_grows(folder: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(writer_module, "PAGES_MAX", 24)
    with open_writer(folder, spares=0) as writer:
        fill(writer, 30)
        crashed = crash_copy(folder)
    monkeypatch.undo()
    with open_writer(crashed, spares=0) as writer:
        fill(writer, 30)
        assert (crashed / TAIL_NAME).stat().st_size == PAGES * PAGE_BYTES
    assert indices(crashed) == list(range(1, 61))


def test_a_larger_tail_is_checkpointed_into_smaller_segments(folder: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(writer_module, "PAGES_MAX", PAGES_RECOVERED_MAX)
    monkeypatch.setattr("seriatim.journal.storage.tail.BYTES_MAX", PAGES_RECOVERED_MAX * PAGE_BYTES)
    with open_writer(folder, spares=0, segment_bytes=4 << 20) as writer:
        fill(writer, 300, **FULL_PAGE)
        crashed = crash_copy(folder)
    monkeypatch.undo()
    with open_writer(crashed, spares=0, segment_bytes=256 << 10) as writer:
        fill(writer, 20, **FULL_PAGE)
    assert indices(crashed) == list(range(1, 321))
    assert verify(crashed).whole


def test_recovery_on_a_full_disk_after_a_power_cut_reads_the_tail(folder: Path, monkeypatch: pytest.MonkeyPatch):
    with open_writer(folder, spares=0) as writer:
        fill(writer, 3)
        crashed = crash_copy(folder)
    (crashed / TAIL_END_NAME).unlink()
    with monkeypatch.context() as patch:
        patch.setattr(tail_module, "_make_end", raising(no_space()))
        with open_writer(crashed, spares=0) as writer:
            assert writer.position.index == 3
    assert indices(crashed) == [1, 2, 3]


def test_an_unflushed_block_may_vanish_in_a_second_power_cut(folder: Path, monkeypatch: pytest.MonkeyPatch):
    with open_writer(folder, spares=0) as writer:
        fill(writer, 3)
        with monkeypatch.context() as patch:
            patch.setattr(os, "fdatasync", raising(KeyboardInterrupt()))
            with pytest.raises(KeyboardInterrupt):
                fill(writer, 1)
        crashed = crash_copy(folder)
    with open_writer(crashed, spares=0) as writer:
        assert writer.position.index == 4
        crashed_again = crash_copy(crashed)
    with (crashed_again / TAIL_NAME).open("r+b") as pages:
        pages.seek(3 * PAGE_BYTES)
        pages.write(bytes(PAGE_BYTES))
    with open_writer(crashed_again, spares=0) as writer:
        assert writer.position.index in (3, 4)


@pytest.mark.parametrize("is_late", [False, True])
@pytest.mark.parametrize("closes", [False, True])
@pytest.mark.parametrize("knows_the_block_before", [False, True])
def test_a_slow_reader_sees_every_block_when_pages_are_reused(
    folder: Path, monkeypatch: pytest.MonkeyPatch, is_late: bool, closes: bool, knows_the_block_before: bool
):
    """The writer advances while the reader is between the segments and the tail (`is_late`: it reads `tail-end` too
    late), or between `tail-end` and the pages.
    """
    writer = open_writer(folder, spares=0)
    fill(writer, PAGES, **FULL_PAGE)
    reader = JournalReader(folder)
    reader.seek(PAGES + 2)
    if knows_the_block_before:
        reader.seek(PAGES)
        assert reader.step() is not None
    fill(writer, PAGES, **FULL_PAGE)
    if not knows_the_block_before:
        assert reader.next_index == PAGES + 2
    seen_ns = os.stat(folder).st_mtime_ns
    read_published, has_advanced = tail_module._published, False

    def advance_writer() -> None:
        nonlocal has_advanced
        if not has_advanced:
            has_advanced = True
            fill(writer, 3)
            if closes:
                writer.close()
            os.utime(folder, ns=(seen_ns, seen_ns))  # a directory's mtime is coarse

    def racing_published(journal: Path) -> tuple[int, int]:
        if is_late:
            advance_writer()
        published = read_published(journal)
        advance_writer()
        return published

    first = reader.next_index
    monkeypatch.setattr(tail_module, "_published", racing_published)
    assert [block.index for block in reader] == list(range(first, 2 * PAGES + 4))
    assert has_advanced
    reader.close()
    writer.close()


def test_a_reader_that_has_seen_one_writer_end_misses_nothing_of_the_next(
    folder: Path, monkeypatch: pytest.MonkeyPatch
):
    """The pages are reused between the reader's first check of the segments and its check of the tail."""
    open_writer(folder, spares=0).close()
    with JournalReader(folder) as reader:
        assert reader.step() is None
        with open_writer(folder, spares=0) as writer:
            fill(writer, 1, message_bytes=3_000)
            assert reader.step() is not None
            find = reader._find

            def find_then_checkpoint() -> bytes:
                data = find()
                monkeypatch.undo()
                fill(writer, PAGES + 2)
                return data

            monkeypatch.setattr(reader, "_find", find_then_checkpoint)
            assert [block.index for block in reader] == list(range(2, PAGES + 4))


def test_a_reader_at_the_live_end_closes_deleted_segments(folder: Path):
    with open_writer(folder, spares=0) as writer, JournalReader(folder) as reader:
        while len(scan(folder).segments) < 3:
            fill(writer, 1, **FULL_PAGE)
            assert reader.run() is not None
        discard(segment_path(folder, 1))
        fill(writer, 1)
        assert reader.run() is not None
        files = [os.readlink(path) for path in Path("/proc/self/fd").iterdir() if path.is_symlink()]
    assert not [file for file in files if file.startswith(str(segment_path(folder, 1)))]


def test_an_in_doubt_block_survives_a_full_disk_at_close(folder: Path, monkeypatch: pytest.MonkeyPatch):
    with open_writer(folder, spares=0) as writer:
        (block,) = chain(1)
        with pytest.raises(KeyboardInterrupt):
            writer.append(1, block.data, raising(KeyboardInterrupt()))
        monkeypatch.setattr(writer, "_commit", raising(JournalFull("full")))
    with open_writer(folder, spares=0) as writer:
        assert writer.position.index == 1
    assert indices(folder) == [1]


def test_a_block_that_ctrl_c_kept_out_of_the_tail_takes_no_page(folder: Path):
    class Interrupted(list[Block]):
        def append(self, _: Block) -> None:
            raise KeyboardInterrupt

    with open_writer(folder, spares=0) as writer:
        fill(writer, 3)
        assert writer._tail is not None
        blocks = writer._tail.blocks
        writer._tail.blocks = Interrupted(blocks)
        with pytest.raises(KeyboardInterrupt):
            fill(writer, 1)
        writer._tail.blocks = blocks
        (last,) = fill(writer, 1, messages=1)
        assert indices(folder) == [1, 2, 3, 4]
        crashed = crash_copy(folder)
    with open_writer(crashed, spares=0) as writer:
        assert writer.position.hash == last.hash()


@pytest.fixture
def strict_umask() -> Iterator[None]:
    previous = os.umask(0o077)
    yield
    os.umask(previous)


@pytest.mark.usefixtures("strict_umask")
def test_a_group_that_may_read_the_journal_may_read_its_tail(folder: Path):
    folder.mkdir()
    folder.chmod(0o2750)
    with open_writer(folder, spares=0) as writer:
        fill(writer, 1)
        assert {(folder / name).stat().st_mode & 0o777 for name in (TAIL_NAME, TAIL_END_NAME)} == {0o640}


def test_a_missing_tail_is_detected(folder: Path):
    with open_writer(folder, spares=0) as writer:
        fill(writer, 3)
        writer.check_place()
        crashed = crash_copy(folder)
        for name in (TAIL_NAME, TAIL_END_NAME):
            (folder / name).rename(folder / "away")
            with pytest.raises(JournalMoved, match=f"{name} was .* restore it"):
                writer.check_place()
            (folder / "away").rename(folder / name)
            writer.check_place()
    (crashed / TAIL_NAME).unlink()
    assert not verify(crashed).whole
    with pytest.raises(JournalDamaged, match="the file tail is missing"):
        open_writer(crashed)


def test_after_a_power_cut_verify_finds_the_block_between_segment_and_tail(folder: Path):
    with open_writer(folder, spares=0) as writer:
        fill(writer, 1, message_bytes=3_000)
        meta_pages = segment_path(folder, 1).read_bytes()[:META_BYTES]
        fill(writer, 1, message_bytes=3_000)
        fill(writer, 2)
        crashed = crash_copy(folder)
    with segment_path(crashed, 1).open("r+b") as file:
        file.write(meta_pages)
    report = verify(crashed)
    assert (report.problems, report.last_good_index) == ([], 4)
    with open_writer(crashed, spares=0) as writer:
        assert writer.position.index == 4


def test_a_backup_refuses_a_copy_on_which_a_node_was_killed(folder: Path, tmp_path: Path):
    copy = tmp_path / "copy"
    with open_writer(folder, spares=0) as writer:
        fill(writer, 3)
        backup(folder, copy)
        with open_writer(copy, spares=0) as other:
            fill(other, 2, messages=1)
            crashed = crash_copy(copy)
        fill(writer, 1)
        with pytest.raises(NotAJournal, match="a node was started on the copy"):
            backup(folder, crashed)


def test_a_new_journal_does_not_begin_with_the_tail_of_another(folder: Path):
    with open_writer(folder, spares=0) as writer:
        fill(writer, 3)
        crashed = crash_copy(folder)
    for path in crashed.glob("*.lmdb*"):
        path.unlink()
    with pytest.raises(NotAJournal, match="tail"):
        open_writer(crashed)


def test_closing_a_moved_writer_does_not_touch_the_tail_at_the_old_path(folder: Path):
    with open_writer(folder, spares=0) as moved:
        fill(moved, 1)
        new_path = folder.rename(folder.with_name("away"))
        with open_writer(folder, spares=0) as writer:
            fill(writer, 2)
            moved.close()
            crashed = crash_copy(folder)
    assert indices(new_path) == [1]
    assert indices(crashed) == [1, 2]


def test_an_older_backup_is_not_joined_with_a_newer_tail(folder: Path, tmp_path: Path):
    with open_writer(folder, spares=0) as writer:
        fill(writer, 3)
        backup(folder, tmp_path / "copy")
        fill(writer, PAGES)
        crashed = crash_copy(folder)
    shutil.copytree(tmp_path / "copy", crashed, dirs_exist_ok=True)
    with pytest.raises(JournalDamaged, match="delete tail and tail-end"):
        open_writer(crashed)
    for name in (TAIL_NAME, TAIL_END_NAME):
        (crashed / name).unlink()
    with open_writer(crashed, spares=0) as writer:
        assert writer.position.index == 3


def test_ctrl_c_after_a_checkpoint_commit_loses_no_block(folder: Path, monkeypatch: pytest.MonkeyPatch):
    with open_writer(folder, spares=0) as writer:
        fill(writer, 3)
        with monkeypatch.context() as patch:
            patch.setattr(writer._tail, "clear", raising(KeyboardInterrupt()))
            with pytest.raises(KeyboardInterrupt):
                fill(writer, 1, message_bytes=3_000)
        fill(writer, 2)
        monkeypatch.setattr(writer._segment, "put_values", raising(lmdb.MapFullError()))
        fill(writer, 1, message_bytes=3_000)
    assert indices(folder) == [1, 2, 3, 4, 5, 6]
