"""A single node's write-ahead log (WAL) holds the newest blocks, transparently to readers, recovery and backups."""

import errno
import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from seriatim.errors import SeriatimError
from seriatim.journal import Block, JournalDamaged, JournalFailed, JournalFull, JournalReader, verify
from seriatim.journal.format.layout import WAL_INDEX_NAME, WAL_NAME, scan
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.bounds import journal_end
from seriatim.journal.storage.segment import Segment
from seriatim.journal.storage.wal import OVERWRITTEN, PAGE_BYTES, read_wal
from seriatim.tools.commands.journal.inspect import journal_info
from tests.files import open_files
from tests.journal.journal_chain import (
    LARGE,
    WAL_BLOCKS,
    chain,
    crash_copy,
    fill,
    indices,
    open_writer,
    read_all,
    wal_writer,
    write_blocks,
)
from tests.waiting import wait_for


@contextmanager
def replaced_by(path: Path, device: str) -> Iterator[None]:
    """Point this process's descriptors of a file to a device: flushes fail on /dev/null, and writes on /dev/full."""
    descriptors = [fd for fd, target in open_files().items() if target == str(path)]
    originals = [os.dup(fd) for fd in descriptors]
    with open(device, "r+b") as file:
        for fd in descriptors:
            os.dup2(file.fileno(), fd, inheritable=False)
    try:
        yield
    finally:
        for fd, original in zip(descriptors, originals, strict=True):
            os.dup2(original, fd, inheritable=False)
            os.close(original)


def last_checkpointed(folder: Path) -> int:
    """Return the index of the last block in any segment, or 0 if there is none."""
    last_blocks = [_last_of(folder, first) for first in scan(folder).segments]
    return max((last.index for last in last_blocks if last is not None), default=0)


def _last_of(folder: Path, first: int) -> Block | None:
    with Segment(folder, first) as segment:
        return segment.last()


@pytest.mark.parametrize("count", [1, WAL_BLOCKS - 1, WAL_BLOCKS, WAL_BLOCKS + 1, 3 * WAL_BLOCKS + 5])
def test_blocks_are_read_from_segments_and_wal_alike(folder: Path, count: int):
    with wal_writer(folder) as writer:
        blocks = fill(writer, count)
        assert last_checkpointed(folder) == (count - 1) // WAL_BLOCKS * WAL_BLOCKS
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
    assert not (folder / WAL_NAME).exists()
    assert verify(folder).is_intact


def test_a_following_reader_misses_nothing_while_space_is_reused(folder: Path):
    with wal_writer(folder) as writer, JournalReader(folder) as step_reader, JournalReader(folder) as run_reader:
        seen, runs = [], []
        for iteration in range(5 * WAL_BLOCKS):
            fill(writer, 1 + iteration % 2, **LARGE if iteration % 50 == 49 else {"messages": 1 + iteration % 70})
            if (block := step_reader.step()) is not None:
                seen.append(block.index)
            if iteration % (WAL_BLOCKS + 3) == 0:
                while (run := run_reader.run()) is not None:
                    runs += [block.index for block in run]
        seen += [block.index for block in step_reader]
        runs += [block.index for block in run_reader]
        assert seen == runs == list(range(1, writer.position.index + 1))


@pytest.mark.system
@pytest.mark.parametrize("count", [1, WAL_BLOCKS, WAL_BLOCKS + 7])
def test_a_restart_continues_after_the_wal_of_a_killed_writer(folder: Path, count: int):
    write_blocks(folder, 3)
    with wal_writer(folder) as writer:
        fill(writer, count)
        crashed = crash_copy(folder)
    assert indices(crashed) == list(range(1, count + 4))
    assert verify(crashed).blocks == count + 3
    assert backup(crashed, crashed.with_name("copy")).last_index == count + 3
    (crashed / WAL_INDEX_NAME).unlink()  # a power cut may lose it
    with wal_writer(crashed) as writer:
        assert writer.position.index == count + 3
        crashed_again = crash_copy(crashed)
        fill(writer, 2)
    with wal_writer(crashed_again) as writer:
        fill(writer, WAL_BLOCKS)
    assert indices(crashed) == list(range(1, count + 6))
    assert indices(crashed_again) == list(range(1, count + 4 + WAL_BLOCKS))
    assert verify(crashed).is_intact
    assert verify(crashed_again).is_intact


def test_a_large_block_checkpoints_the_wal_first(folder: Path):
    with wal_writer(folder) as writer:
        fill(writer, 5)
        fill(writer, 1, **LARGE)
        assert last_checkpointed(folder) == 6
        fill(writer, 2)
        crashed = crash_copy(folder)
    assert last_checkpointed(crashed) == 6
    assert indices(crashed) == indices(folder) == list(range(1, 9))


def test_a_torn_block_is_discarded_and_a_lost_one_is_damage(folder: Path):
    with wal_writer(folder) as writer:
        fill(writer, 5)
        crashed = crash_copy(folder)
    pages = bytearray((crashed / WAL_NAME).read_bytes())
    pages[(1 + 5) * PAGE_BYTES + 100] ^= 1  # the file's header and an empty record precede block 1
    (crashed / WAL_NAME).write_bytes(pages)
    with pytest.raises(JournalDamaged, match="block 5 is corrupt"):
        indices(crashed)
    assert not verify(crashed).is_intact
    (crashed / WAL_INDEX_NAME).unlink()  # so block 5 was never published
    assert verify(crashed).last_good_index == 4
    pages[(1 + 3) * PAGE_BYTES + 100] ^= 1
    (crashed / WAL_NAME).write_bytes(pages)
    with pytest.raises(JournalDamaged, match="block 3 is corrupt"):
        wal_writer(crashed)
    report = verify(crashed)
    # Block 3 is still counted: only its record's header is corrupt.
    assert (report.is_intact, report.blocks, report.last_good_index) == (False, 4, 2)


def test_a_failed_wal_flush_fails_the_writer(folder: Path):
    with wal_writer(folder) as writer:
        fill(writer, 2)
        with replaced_by(folder / WAL_NAME, "/dev/null"), pytest.raises(JournalFailed, match="after block 2"):
            fill(writer, 1)
        with pytest.raises(JournalFailed):
            fill(writer, 1)
        assert indices(folder) == [1, 2]
    with wal_writer(folder) as writer:
        assert writer.position.index == 2


@pytest.mark.parametrize("shape", [{"messages": 1}, LARGE], ids=["small", "large"])
def test_a_different_block_can_be_appended_after_a_full_disk_error(folder: Path, shape: dict[str, int]):
    with wal_writer(folder) as writer:
        blocks = fill(writer, 2)
        with replaced_by(folder / WAL_NAME, "/dev/full"), pytest.raises(JournalFull):
            fill(writer, 1)
        assert indices(folder) == [1, 2]
        blocks += fill(writer, 1, **shape) + fill(writer, 1)
        crashed = crash_copy(folder)
    wal_writer(crashed).close()
    assert read_all(crashed) == read_all(folder) == [bytes(block.data) for block in blocks]


def test_a_block_that_could_not_be_published_is_kept_and_published_before_the_next(folder: Path):
    with wal_writer(folder) as writer:
        with replaced_by(folder / WAL_INDEX_NAME, "/dev/full"):
            fill(writer, 1)
            with pytest.raises(JournalFull):
                fill(writer, 1)
        fill(writer, 1)
        assert indices(folder) == [1, 2]
        with replaced_by(folder / WAL_INDEX_NAME, "/dev/full"):
            fill(writer, 1)
    assert indices(folder) == [1, 2, 3]


def test_without_space_for_a_wal_blocks_go_into_segments(folder: Path, monkeypatch: pytest.MonkeyPatch):
    def raise_no_space(*_: object) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr("seriatim.journal.storage.wal.write_zeros", raise_no_space)
    with wal_writer(folder) as writer:
        fill(writer, 3)
        assert (last_checkpointed(folder), list(folder.glob("wal*"))) == (3, [])


def test_below_format_4_blocks_go_into_segments_where_older_releases_find_them(folder: Path):
    with open_writer(folder, spares=0) as writer:
        fill(writer, 3)
        assert (last_checkpointed(folder), list(folder.glob("wal*"))) == (3, [])
        writer.pack_blocks()
        fill(writer, 3)
        assert (last_checkpointed(folder), indices(folder)) == (3, [1, 2, 3, 4, 5, 6])


@pytest.mark.system
def test_checkpoints_in_another_thread_and_a_reader_miss_nothing_while_the_index_wraps_around(folder: Path):
    first, count, is_done = (1 << 14) - 300, 600, threading.Event()
    with wal_writer(folder) as writer, JournalReader(folder) as reader:
        writer.append_stored([block.data for block in chain(first - 1, messages=0)])
        appender, seen, checkpoints = writer.appender, [], []

        def checkpoint() -> None:
            while appender.await_checkpoint_request(60_000) and not is_done.is_set():
                checkpoints.append(writer.checkpoint())

        thread = threading.Thread(target=checkpoint)
        thread.start()
        try:
            reader.seek(first)
            for number in range(count):
                fill(writer, 1, **LARGE if number % 97 == 0 else {"messages": 1 + number % 60})
                seen += [block.index for block in reader] if number % 7 == 0 else []
            wait_for(lambda: checkpoints)
        finally:
            is_done.set()
            appender.request_checkpoint()
            thread.join()
        assert seen + [block.index for block in reader] == list(range(first, first + count))
    assert checkpoints


def test_a_reader_misses_nothing_during_a_concurrent_checkpoint(folder: Path, monkeypatch: pytest.MonkeyPatch):
    """The writer may checkpoint between the reader's check of the segments and its check of the WAL."""
    with wal_writer(folder) as writer, JournalReader(folder) as reader:
        fill(writer, 3)
        find = reader._find

        def find_then_checkpoint() -> bytes:
            data = find()
            monkeypatch.undo()
            fill(writer, 1, **LARGE)
            fill(writer, 2)
            return data

        monkeypatch.setattr(reader, "_find", find_then_checkpoint)
        assert [block.index for block in reader] == [1, 2, 3, 4, 5, 6]


def test_a_block_that_has_changed_in_the_wal_is_not_delivered(folder: Path):
    with wal_writer(folder) as writer:
        block, wal = bytes(fill(writer, 1)[0].data), folder / WAL_NAME
        assert read_wal(folder, 1, 1, len(block)) == (block, 1)
        with wal.open("r+b", buffering=0) as file:
            last_byte = file.read().index(block) + len(block) - 1
            os.pwrite(file.fileno(), bytes([block[-1] ^ 1]), last_byte)
            assert read_wal(folder, 1, 1, len(block)) == (OVERWRITTEN, 1)
            os.pwrite(file.fileno(), block[-1:], last_byte)


def test_a_reader_at_the_end_of_a_closed_journal_does_not_reopen_it_on_each_poll(folder: Path):
    write_blocks(folder, 3)
    with JournalReader(folder) as reader:
        assert len(list(reader)) == 3
        reader.step()
        open_segment = reader._segment
        assert reader.step() is None
        assert reader._segment is open_segment
        with wal_writer(folder) as writer:
            fill(writer, 2)
            assert [block.index for block in reader] == [4, 5]
            fill(writer, 1)
        assert [block.index for block in reader] == [6]


def test_the_appender_of_a_closed_writer_raises(folder: Path):
    with wal_writer(folder) as writer:
        fill(writer, 1)
        appender = writer.appender
    assert appender is not None
    with pytest.raises(SeriatimError, match="is closed"):
        appender.request_checkpoint()


@pytest.mark.parametrize(("messages", "count", "checkpointed"), [(17, 10, 0), (34, 4, 0), (34, 6, 6)])
def test_a_block_over_512_kib_bypasses_the_wal_only_if_checkpoints_lag(
    folder: Path, messages: int, count: int, checkpointed: int
):
    """The WAL has 8 MiB, and nobody checkpoints it."""
    with wal_writer(folder, segment_bytes=32 << 20) as writer:
        fill(writer, count, **LARGE | {"messages": messages})
        assert last_checkpointed(folder) == checkpointed
        crashed = crash_copy(folder)
    assert indices(crashed) == list(range(1, count + 1))
