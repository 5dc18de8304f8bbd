"""The write-ahead log (WAL) under worst-case interleavings: no acknowledged block is lost, and no reader gets wrong
data.
"""

import errno
import os
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import lmdb
import pytest

from seriatim.journal import (
    Block,
    JournalDamaged,
    JournalFull,
    JournalMoved,
    JournalReader,
    NotAJournal,
    Position,
    verify,
)
from seriatim.journal.format.layout import WAL_INDEX_NAME, WAL_NAME, scan, segment_path
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage import recent
from seriatim.journal.storage.bounds import first_after_epoch
from seriatim.journal.storage.preallocation import discard
from tests.files import open_files
from tests.journal.journal_chain import LARGE, WAL_BLOCKS, chain, crash_copy, fill, indices, wal_writer

FULL_PAGE = {"message_bytes": 1_280}
"""Three such messages make a record of nearly a page."""
META_BYTES = 2 * os.sysconf("SC_PAGE_SIZE")


def raising(error: BaseException) -> Callable[..., Any]:
    def fail(*_: object) -> None:
        raise error

    return fail


def no_space() -> OSError:
    return OSError(errno.ENOSPC, "No space left on device")


def test_the_first_segment_after_a_restart_begins_with_the_new_epoch(folder: Path):
    with wal_writer(folder) as writer:
        fill(writer, 3)
        crashed = crash_copy(folder)
    with wal_writer(crashed) as writer, JournalReader(crashed) as reader:
        end = writer.position
        epoch_block = Block.build(4, end.next_seq, [b"opened"], epoch=2, time_ns=end.time_ns, previous_hash=end.hash)
        writer.append(4, epoch_block.data)
        assert first_after_epoch(crashed, 1) == epoch_block.first_seq
        assert [run.end.index for run in iter(reader.run, None)] == [3, 4]


def test_a_smaller_wal_is_checkpointed_before_it_grows(folder: Path):
    with wal_writer(folder, segment_bytes=256 << 10) as writer:
        fill(writer, 30)
        crashed = crash_copy(folder)
    with wal_writer(crashed) as writer:
        fill(writer, 30)
        assert (crashed / WAL_NAME).stat().st_size == 256 << 10
    assert indices(crashed) == list(range(1, 61))


def test_a_larger_wal_is_checkpointed_into_smaller_segments(folder: Path):
    with wal_writer(folder, segment_bytes=4 << 20) as writer:
        fill(writer, 300, **FULL_PAGE)
        crashed = crash_copy(folder)
    with wal_writer(crashed, segment_bytes=256 << 10) as writer:
        fill(writer, 20, **FULL_PAGE)
    assert indices(crashed) == list(range(1, 321))
    assert verify(crashed).is_intact


def test_recovery_on_a_full_disk_after_a_power_cut_reads_the_wal(folder: Path, monkeypatch: pytest.MonkeyPatch):
    with wal_writer(folder) as writer:
        fill(writer, 3)
        crashed = crash_copy(folder)
    (crashed / WAL_INDEX_NAME).unlink()
    with monkeypatch.context() as patch:
        patch.setattr("seriatim.journal.storage.wal._allocate_index", raising(no_space()))
        with wal_writer(crashed) as writer:
            assert writer.position.index == 3
    assert indices(crashed) == [1, 2, 3]


def test_an_unpublished_block_that_recovery_has_found_survives_a_second_crash(folder: Path):
    with wal_writer(folder) as writer:
        fill(writer, 3)
        published = (folder / WAL_INDEX_NAME).read_bytes()
        fill(writer, 1)
        crashed = crash_copy(folder)
    (crashed / WAL_INDEX_NAME).write_bytes(published)
    with wal_writer(crashed) as writer:
        assert writer.position.index == 4
        crashed_again = crash_copy(crashed)
    with wal_writer(crashed_again) as writer:
        assert writer.position.index == 4


@pytest.mark.system
@pytest.mark.parametrize("is_late", [False, True])
@pytest.mark.parametrize("closes", [False, True])
@pytest.mark.parametrize("knows_the_block_before", [False, True])
def test_a_slow_reader_sees_every_block_when_space_is_reused(
    folder: Path, monkeypatch: pytest.MonkeyPatch, is_late: bool, closes: bool, knows_the_block_before: bool
):
    """The writer advances between the reader's reads of the segments and the WAL (`is_late`), or between its reads of
    the WAL's index and records.
    """
    writer = wal_writer(folder)
    fill(writer, WAL_BLOCKS, **FULL_PAGE)
    reader = JournalReader(folder)
    reader.seek(WAL_BLOCKS + 2)
    if knows_the_block_before:
        reader.seek(WAL_BLOCKS)
        assert reader.step() is not None
    fill(writer, WAL_BLOCKS, **FULL_PAGE)
    if not knows_the_block_before:
        assert reader.next_index == WAL_BLOCKS + 2
    seen_ns = os.stat(folder).st_mtime_ns
    read_wal, has_advanced = recent.read_wal, False

    def racing_read(*arguments: Any) -> Any:
        nonlocal has_advanced
        if has_advanced:
            return read_wal(*arguments)
        has_advanced, stale = True, Path(shutil.copytree(folder, folder.with_name("stale")))
        fill(writer, WAL_BLOCKS + 3)
        shutil.copy(folder / WAL_NAME, stale)  # the index from before, and the records from after
        if closes:
            writer.close()
        os.utime(folder, ns=(seen_ns, seen_ns))  # a directory's mtime is coarse
        return read_wal(folder if is_late else stale, *arguments[1:])

    first = reader.next_index
    monkeypatch.setattr(recent, "read_wal", racing_read)
    assert [block.index for block in reader] == list(range(first, 3 * WAL_BLOCKS + 4))
    assert has_advanced
    reader.close()
    writer.close()


def test_a_reader_of_a_closed_journal_sees_every_block_of_the_next_writer(
    folder: Path, monkeypatch: pytest.MonkeyPatch
):
    """The WAL's space is reused between the reader's first check of the segments and its check of the WAL."""
    wal_writer(folder).close()
    with JournalReader(folder) as reader:
        assert reader.step() is None
        with wal_writer(folder) as writer:
            fill(writer, 1, **LARGE)
            assert reader.step() is not None
            find = reader._find

            def find_then_checkpoint() -> bytes:
                data = find()
                monkeypatch.undo()
                fill(writer, WAL_BLOCKS + 2)
                return data

            monkeypatch.setattr(reader, "_find", find_then_checkpoint)
            assert [block.index for block in reader] == list(range(2, WAL_BLOCKS + 4))


def test_a_reader_at_the_live_end_closes_deleted_segments(folder: Path):
    with wal_writer(folder) as writer, JournalReader(folder) as reader:
        while len(scan(folder).segments) < 3:
            fill(writer, 1, **FULL_PAGE)
            assert reader.run() is not None
        discard(segment_path(folder, 1))
        fill(writer, 1)
        assert reader.run() is not None
        assert not open_files(segment_path(folder, 1))


def test_an_in_doubt_block_survives_a_full_disk_at_close(folder: Path, monkeypatch: pytest.MonkeyPatch):
    with wal_writer(folder) as writer:
        (block,) = chain(1)
        with pytest.raises(KeyboardInterrupt):
            writer.append(1, block.data, raising(KeyboardInterrupt()))
        monkeypatch.setattr(writer, "_commit", raising(JournalFull("full")))
    with wal_writer(folder) as writer:
        assert writer.position.index == 1
    assert indices(folder) == [1]


def test_a_block_follows_a_direct_commit_that_ctrl_c_interrupted(folder: Path, monkeypatch: pytest.MonkeyPatch):
    with wal_writer(folder) as writer:
        (large,) = chain(1, Position.after(fill(writer, 3)[-1]), **LARGE)
        with monkeypatch.context() as patch:
            patch.setattr(writer.appender, "continue_after", raising(KeyboardInterrupt()))
            with pytest.raises(KeyboardInterrupt):
                writer.append(4, large.data)
        (last,) = chain(1, Position.after(large))
        writer.append(5, last.data)
        assert indices(folder) == [1, 2, 3, 4, 5]
        crashed = crash_copy(folder)
    with wal_writer(crashed) as writer:
        assert writer.position.hash == last.hash()


@pytest.fixture
def strict_umask() -> Iterator[None]:
    previous = os.umask(0o077)
    yield
    os.umask(previous)


@pytest.mark.usefixtures("strict_umask")
def test_a_group_that_may_read_the_journal_may_read_its_wal(folder: Path):
    folder.mkdir()
    folder.chmod(0o2750)
    with wal_writer(folder) as writer:
        fill(writer, 1)
        assert {(folder / name).stat().st_mode & 0o777 for name in (WAL_NAME, WAL_INDEX_NAME)} == {0o640}


def test_a_missing_wal_is_detected(folder: Path):
    with wal_writer(folder) as writer:
        fill(writer, 3)
        writer.check_location()
        crashed = crash_copy(folder)
        for name in (WAL_NAME, WAL_INDEX_NAME):
            (folder / name).rename(folder / "away")
            with pytest.raises(JournalMoved, match=f"{name} was .* restore it"):
                writer.check_location()
            (folder / "away").rename(folder / name)
            writer.check_location()
    (crashed / WAL_NAME).unlink()
    assert not verify(crashed).is_intact
    with pytest.raises(JournalDamaged, match=r"wal .*missing"):
        wal_writer(crashed)


def test_after_a_power_cut_verify_finds_the_block_between_segment_and_wal(folder: Path):
    with wal_writer(folder) as writer:
        fill(writer, 1, **LARGE)
        meta_pages = segment_path(folder, 1).read_bytes()[:META_BYTES]
        fill(writer, 1, **LARGE)
        fill(writer, 2)
        crashed = crash_copy(folder)
    with segment_path(crashed, 1).open("r+b") as file:
        file.write(meta_pages)
    report = verify(crashed)
    assert (report.problems, report.last_good_index) == ([], 4)
    with wal_writer(crashed) as writer:
        assert writer.position.index == 4


def test_a_backup_refuses_a_copy_on_which_a_node_was_killed(folder: Path, tmp_path: Path):
    copy = tmp_path / "copy"
    with wal_writer(folder) as writer:
        fill(writer, 3)
        backup(folder, copy)
        with wal_writer(copy) as other:
            fill(other, 2, messages=1)
            crashed = crash_copy(copy)
        fill(writer, 1)
        with pytest.raises(NotAJournal, match="started on the copy"):
            backup(folder, crashed)


def test_a_new_journal_does_not_begin_with_the_wal_of_another(folder: Path):
    with wal_writer(folder) as writer:
        fill(writer, 3)
        crashed = crash_copy(folder)
    for path in crashed.glob("*.lmdb*"):
        path.unlink()
    with pytest.raises(NotAJournal, match="wal"):
        wal_writer(crashed)


def test_closing_a_moved_writer_does_not_touch_the_wal_at_the_old_path(folder: Path):
    with wal_writer(folder) as moved:
        fill(moved, 1)
        new_path = folder.rename(folder.with_name("away"))
        with wal_writer(folder) as writer:
            fill(writer, 2)
            moved.close()
            crashed = crash_copy(folder)
    assert indices(new_path) == [1]
    assert indices(crashed) == [1, 2]


def test_an_older_backup_is_not_joined_with_a_newer_wal(folder: Path, tmp_path: Path):
    with wal_writer(folder) as writer:
        fill(writer, 3)
        backup(folder, tmp_path / "copy")
        fill(writer, 2 * WAL_BLOCKS)
        crashed = crash_copy(folder)
    shutil.copytree(tmp_path / "copy", crashed, dirs_exist_ok=True)
    with pytest.raises(JournalDamaged, match="delete wal and wal-index"):
        wal_writer(crashed)
    for name in (WAL_NAME, WAL_INDEX_NAME):
        (crashed / name).unlink()
    with wal_writer(crashed) as writer:
        assert writer.position.index == 3


def test_ctrl_c_after_a_checkpoint_commit_loses_no_block(folder: Path, monkeypatch: pytest.MonkeyPatch):
    with wal_writer(folder) as writer:
        fill(writer, 3)
        put = writer._put

        def interrupted(*arguments: Any) -> None:
            put(*arguments)
            raise KeyboardInterrupt

        with monkeypatch.context() as patch:
            patch.setattr(writer, "_put", interrupted)
            with pytest.raises(KeyboardInterrupt):
                fill(writer, 1, **LARGE)
        fill(writer, 2)
        monkeypatch.setattr(writer._segment, "put_values", raising(lmdb.MapFullError()))
        fill(writer, 1, **LARGE)
    assert indices(folder) == [1, 2, 3, 4, 5, 6]
