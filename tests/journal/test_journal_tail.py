"""The tail holds the newest blocks, transparently to readers, recovery and backups."""

import errno
import os
from pathlib import Path

import pytest
from journal_chain import SEGMENT_BYTES, crash_copy, fill, indices, open_writer, write_blocks

from seriatim.journal import Block, JournalDamaged, JournalFailed, JournalReader, verify
from seriatim.journal.format.layout import TAIL_END_NAME, TAIL_NAME, scan, segment_path
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.bounds import journal_end
from seriatim.journal.storage.segment import Segment
from seriatim.journal.storage.tail import PAGE_BYTES, PAGES_MAX, RESERVED_BYTES_PER_BLOCK
from seriatim.tools.journal.inspect import journal_info

PAGES = min(PAGES_MAX, SEGMENT_BYTES // RESERVED_BYTES_PER_BLOCK)
"""Capacity of the tail in these tests, in blocks."""


def last_checkpointed(folder: Path) -> int:
    """The last block that a segment holds."""
    last_blocks = [_last_of(folder, first) for first in scan(folder).segments]
    return max((last.index for last in last_blocks if last is not None), default=0)


def _last_of(folder: Path, first: int) -> Block | None:
    with Segment(folder, first) as segment:
        return segment.last()


@pytest.mark.parametrize("count", [1, PAGES - 1, PAGES, PAGES + 1, 3 * PAGES + 5])
def test_blocks_are_read_from_segments_and_tail_alike(folder: Path, count: int):
    with open_writer(folder, spares=0) as writer:
        blocks = fill(writer, count)
        assert last_checkpointed(folder) == (count - 1) // PAGES * PAGES
        assert indices(folder) == list(range(1, count + 1))
        assert journal_end(folder) == journal_info(folder).last_seq == blocks[-1].next_seq - 1
        assert journal_info(folder).last_index == count
        with JournalReader(folder) as reader:
            for block in (blocks[0], blocks[count // 2], blocks[-1]):
                reader.seek(block.index)
                assert next(iter(reader)).index == block.index
                reader.seek_seq(block.next_seq - 1)
                assert next(iter(reader)).index == block.index
            reader.seek_seq(blocks[-1].next_seq)
            assert reader.step() is None
            fill(writer, 1)
            assert next(iter(reader)).index == count + 1
    assert last_checkpointed(folder) == count + 1
    assert not (folder / TAIL_NAME).exists()
    assert verify(folder).whole


def test_a_following_reader_misses_nothing_while_pages_are_reused(folder: Path):
    with open_writer(folder) as writer, JournalReader(folder) as step_reader, JournalReader(folder) as run_reader:
        seen, runs = [], []
        for iteration in range(5 * PAGES):
            fill(writer, 1 + iteration % 2, message_bytes=2_000 if iteration % 50 == 49 else 88)
            if (block := step_reader.step()) is not None:
                seen.append(block.index)
            if iteration % (PAGES + 3) == 0:
                while (run := run_reader.run()) is not None:
                    runs += [block.index for block in run]
        seen += [block.index for block in step_reader]
        runs += [block.index for block in run_reader]
        assert seen == runs == list(range(1, writer.position.index + 1))


@pytest.mark.parametrize("count", [1, PAGES, PAGES + 7])
def test_a_restart_continues_after_the_tail_of_a_killed_writer(folder: Path, count: int):
    write_blocks(folder, 3)
    with open_writer(folder, spares=0) as writer:
        fill(writer, count)
        crashed = crash_copy(folder)
    assert indices(crashed) == list(range(1, count + 4))
    assert verify(crashed).blocks == count + 3
    assert backup(crashed, crashed.with_name("copy")).last_index == count + 3
    (crashed / TAIL_END_NAME).unlink()  # a power cut may lose it
    with open_writer(crashed, spares=0) as writer:
        assert writer.position.index == count + 3
        crashed_again = crash_copy(crashed)
        fill(writer, 2)
    with open_writer(crashed_again) as writer:
        fill(writer, PAGES)
    assert indices(crashed) == list(range(1, count + 6))
    assert indices(crashed_again) == list(range(1, count + 4 + PAGES))
    assert verify(crashed).whole
    assert verify(crashed_again).whole


def test_a_large_block_checkpoints_the_tail_first(folder: Path):
    with open_writer(folder, spares=0) as writer:
        fill(writer, 5)
        fill(writer, 1, message_bytes=3_000)
        assert last_checkpointed(folder) == 6
        fill(writer, 2)
        crashed = crash_copy(folder)
    assert last_checkpointed(crashed) == 6
    assert indices(crashed) == indices(folder) == list(range(1, 9))


def test_a_torn_block_is_discarded_and_a_lost_one_is_damage(folder: Path):
    with open_writer(folder, spares=0) as writer:
        fill(writer, 5)
        crashed = crash_copy(folder)
    pages = bytearray((crashed / TAIL_NAME).read_bytes())
    pages[4 * PAGE_BYTES + 100] ^= 1
    (crashed / TAIL_NAME).write_bytes(pages)
    with pytest.raises(JournalDamaged, match="is corrupt"):
        indices(crashed)
    assert not verify(crashed).whole
    (crashed / TAIL_END_NAME).unlink()  # so block 5 was never published
    assert verify(crashed).last_good_index == 4
    pages[2 * PAGE_BYTES + 100] ^= 1
    (crashed / TAIL_NAME).write_bytes(pages)
    with pytest.raises(JournalDamaged, match="block 3 is corrupt: block 4 cannot follow block 2"):
        open_writer(crashed)
    report = verify(crashed)
    assert (report.whole, report.blocks, report.last_good_index) == (False, 2, 2)


def test_a_failed_tail_flush_fails_the_writer(folder: Path, monkeypatch: pytest.MonkeyPatch):
    def fail(_: int) -> None:
        raise OSError(errno.EIO, "Input/output error")

    with open_writer(folder, spares=0) as writer:
        fill(writer, 2)
        with monkeypatch.context() as patch:
            patch.setattr(os, "fdatasync", fail)
            with pytest.raises(JournalFailed, match="after block 2"):
                fill(writer, 1)
        with pytest.raises(JournalFailed):
            fill(writer, 1)
    with open_writer(folder, spares=0) as writer:
        assert writer.position.index in (2, 3)  # block 3 was never acknowledged


def test_without_space_for_a_tail_blocks_go_into_segments(folder: Path, monkeypatch: pytest.MonkeyPatch):
    def raise_no_space(*_: object) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr("seriatim.journal.storage.tail._make", raise_no_space)
        with open_writer(folder, spares=0) as writer:
            fill(writer, 3)
            assert last_checkpointed(folder) == 3
    assert segment_path(folder, 1).exists()


def test_a_reader_misses_nothing_during_a_concurrent_checkpoint(folder: Path, monkeypatch: pytest.MonkeyPatch):
    """The writer may checkpoint between the reader's check of the segments and its check of the tail."""
    with open_writer(folder, spares=0) as writer, JournalReader(folder) as reader:
        fill(writer, 3)
        find = reader._find

        def find_then_checkpoint() -> bytes:
            data = find()
            monkeypatch.undo()
            fill(writer, 1, message_bytes=3_000)
            fill(writer, 2)
            return data

        monkeypatch.setattr(reader, "_find", find_then_checkpoint)
        assert [block.index for block in reader] == [1, 2, 3, 4, 5, 6]


def test_a_reader_at_the_end_of_a_closed_journal_does_not_reopen_it_on_each_poll(folder: Path):
    write_blocks(folder, 3)
    with JournalReader(folder) as reader:
        assert len(list(reader)) == 3
        reader.step()
        open_segment = reader._segment
        assert reader.step() is None
        assert reader._segment is open_segment
        with open_writer(folder, spares=0) as writer:
            fill(writer, 2)
            assert [block.index for block in reader] == [4, 5]
            fill(writer, 1)
        assert [block.index for block in reader] == [6]
