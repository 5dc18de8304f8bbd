"""Several faults at the end of a crashed writer's log, where damage can resemble a torn write or an orphan block."""

import os
from pathlib import Path

import pytest

from seriatim.journal import Block, JournalDamaged, JournalReader, Position, verify
from seriatim.journal.format.layout import TAIL_END_NAME, TAIL_NAME, WAL_INDEX_NAME, WAL_NAME, segment_path
from seriatim.journal.storage.wal import PAGE_BYTES
from tests.files import file_contents, flip
from tests.journal.journal_chain import chain, crash_copy, fill, indices, open_writer, wal_writer, write_blocks
from tests.journal.stored_bytes import fail_commit, overwrite, salvaged, write_tail

INDEXES = {WAL_NAME: WAL_INDEX_NAME, TAIL_NAME: TAIL_END_NAME}


def crash_with(folder: Path, name: str, count: int = 4) -> Path:
    """The journal of a writer that was killed with all its blocks in the file `name` (the WAL or the tail)."""
    with wal_writer(folder) if name == WAL_NAME else open_writer(folder, spares=0) as writer:
        (fill if name == WAL_NAME else write_tail)(writer, count)
        return crash_copy(folder)


def page_of(name: str, index: int) -> int:
    return (index + 1 if name == WAL_NAME else index - 1) * PAGE_BYTES


def assert_lost_from(folder: Path, index: int) -> None:
    seen: list[int] = []
    with JournalReader(folder) as reader, pytest.raises(JournalDamaged):
        seen.extend(block.index for block in reader)
    assert seen == list(salvaged(folder)) == list(range(1, index))
    assert verify(folder).gaps[0].first_index == index
    with pytest.raises(JournalDamaged):
        open_writer(folder, spares=0)


def crash_after_a_failed_commit(folder: Path, segments: int) -> tuple[Path, Block]:
    """Return a crashed journal with three blocks per segment, and a stray block 4 whose commit failed in segment 1."""
    written = [write_blocks(folder, 3, spares=0) for _ in range(segments - 1)]
    with open_writer(folder, spares=0) as writer:
        fill(writer, 3)
        crashed = crash_copy(folder)
    fail_commit(crashed, failed := next(chain(1, Position.after(Block(written[0][-1])), messages=1)))
    return crashed, failed


@pytest.mark.parametrize("later_segments", [[4], [4, 7]])
@pytest.mark.parametrize("size_bytes", [None, 0, 2 * PAGE_BYTES])
def test_a_failed_commit_is_not_recovered_if_the_later_segments_are_lost(
    folder: Path, later_segments: list[int], size_bytes: int | None
):
    crashed, _ = crash_after_a_failed_commit(folder, 1 + len(later_segments))
    for path in (segment_path(crashed, first_index) for first_index in later_segments):
        path.unlink() if size_bytes is None else os.truncate(path, size_bytes)
    assert_lost_from(crashed, 4)


def test_a_failed_commit_is_not_recovered_if_its_page_is_misdirected_to_the_newest_segment(folder: Path):
    crashed, failed = crash_after_a_failed_commit(folder, 2)
    content, page_bytes = segment_path(crashed, 1).read_bytes(), os.sysconf("SC_PAGE_SIZE")
    start = content.index(failed.data) // page_bytes * page_bytes
    os.truncate(segment_path(crashed, 4), 2 * page_bytes)
    overwrite(segment_path(crashed, 4), 2 * page_bytes, content[start : start + page_bytes])
    assert_lost_from(crashed, 4)


@pytest.mark.system
@pytest.mark.parametrize("zeroed_bytes", [8, 64], ids=["header", "and the earlier slots"])
@pytest.mark.parametrize("first_lost", [3, 4])
def test_a_slot_reveals_a_lost_record_if_the_header_of_the_index_is_corrupt(
    folder: Path, zeroed_bytes: int, first_lost: int
):
    crashed = crash_with(folder, WAL_NAME)
    overwrite(crashed / WAL_INDEX_NAME, 0, bytes(zeroed_bytes))
    assert indices(crashed) == [1, 2, 3, 4]
    overwrite(crashed / WAL_NAME, page_of(WAL_NAME, first_lost), bytes(2 * PAGE_BYTES))
    assert_lost_from(crashed, first_lost)


@pytest.mark.system
@pytest.mark.parametrize("name", INDEXES)
@pytest.mark.parametrize("offset", [0, 8, 15, 16, 24, 31, 76, 300])
def test_a_corrupt_record_shows_that_the_one_before_it_was_not_torn(folder: Path, name: str, offset: int):
    crashed = crash_with(folder, name)
    (crashed / INDEXES[name]).unlink()
    flip(crashed / name, page_of(name, 4) + offset)
    assert indices(crashed) == [1, 2, 3]
    overwrite(crashed / name, page_of(name, 3), bytes(PAGE_BYTES))
    assert_lost_from(crashed, 3)


@pytest.mark.parametrize("name", INDEXES)
def test_a_checkpointed_record_with_a_flipped_bit_is_not_mistaken_for_a_new_record(folder: Path, name: str):
    with wal_writer(folder) if name == WAL_NAME else open_writer(folder, spares=0) as writer:
        if name == TAIL_NAME:
            write_tail(writer, 4)
        fill(writer, 4)
        writer.checkpoint()
        crashed = crash_copy(folder)
    for offset in (8, 24, 56):
        flip(crashed / name, page_of(name, 2) + offset, 16)
        assert indices(crashed) == [1, 2, 3, 4]
        flip(crashed / name, page_of(name, 2) + offset, 16)


@pytest.mark.parametrize("name", INDEXES)
def test_without_its_index_a_corrupt_last_record_leaves_the_same_bytes_as_a_torn_write(folder: Path, name: str):
    """The documented limit: a write changes only its own page and the index, which is never flushed."""
    with wal_writer(folder) if name == WAL_NAME else open_writer(folder, spares=0) as writer:
        fill(writer, 3) if name == WAL_NAME else write_tail(writer, 3)
        torn = crash_copy(folder).rename(folder.with_name("torn"))
        if name == WAL_NAME:
            fill(writer, 1)
        else:
            overwrite(folder / name, page_of(name, 4), bytes(list(chain(4))[-1].data))
        corrupt = crash_copy(folder)
    assert indices(corrupt) == [1, 2, 3, 4]
    flip(corrupt / name, page_of(name, 4) + 135)
    overwrite(torn / name, page_of(name, 4), (corrupt / name).read_bytes()[page_of(name, 4) :][:PAGE_BYTES])
    for path in (torn / INDEXES[name], corrupt / INDEXES[name]):
        path.write_bytes(bytes(path.stat().st_size))
    assert file_contents(torn) == file_contents(corrupt)
    with open_writer(torn, spares=0) as writer:
        assert writer.position.index == 3
