"""Segment sizes and a journal's disk usage."""

from pathlib import Path

import pytest

from seriatim.journal import SEGMENT_BYTES, BlockTooLarge, JournalWriter, verify
from seriatim.journal.format.layout import scan, segment_path
from tests.journal.journal_chain import chain, fill, indices, open_writer
from tests.waiting import TIMEOUT_S

MIB = 1 << 20
LARGEST = 64 * MIB


def grow(writer: JournalWriter, to_bytes: int) -> None:
    """Append blocks of half a MiB until the log has `to_bytes`."""
    while writer.counters.bytes < to_bytes:
        (block,) = chain(1, writer.position, messages=500, message_bytes=1000)
        writer.append(block.index, block.data)


def sizes_mib(folder: Path) -> list[int]:
    """The sizes of all segments, in order."""
    return [segment_path(folder, first_index).stat().st_size // MIB for first_index in scan(folder).segments]


def test_a_new_journal_takes_little_disk_space(folder: Path):
    with open_writer(folder, segment_bytes=SEGMENT_BYTES, spares=2) as writer:
        assert writer.wait_prepared(2, TIMEOUT_S)
        grow(writer, 2 * MIB)
        assert sum(path.stat().st_blocks * 512 for path in folder.iterdir()) < 32 * MIB


@pytest.mark.system
def test_segments_and_spares_grow_with_the_log_up_to_the_maximum(folder: Path):
    with open_writer(folder, segment_bytes=LARGEST, spares=2) as writer:
        grow(writer, LARGEST)
        assert writer.wait_prepared(2, TIMEOUT_S)  # or a small, late spare could become the last segment
        grow(writer, 3 * LARGEST)
        assert writer.wait_prepared(2, TIMEOUT_S)
        sizes, total_mib = sizes_mib(folder), 0
        for size in sizes:
            assert 8 <= size <= max(8, total_mib)
            total_mib += size
        assert (sizes[0], sizes[-1]) == (8, 64)
        assert all(8 * MIB <= path.stat().st_size <= LARGEST for path in scan(folder).spares)
    assert verify(folder).is_intact


def test_a_restart_sizes_segments_by_the_existing_log(folder: Path):
    with open_writer(folder, segment_bytes=LARGEST, spares=0) as writer:
        grow(writer, 40 * MIB)
    with open_writer(folder, segment_bytes=LARGEST, spares=1) as writer:
        grow(writer, MIB)
        assert sizes_mib(folder)[-1] == 32
    with open_writer(folder, segment_bytes=2 * MIB, spares=1) as writer:
        assert sizes_mib(folder)[-1] == 2
        assert writer.wait_prepared(1, TIMEOUT_S)
        assert [path.stat().st_size for path in scan(folder).spares] == [2 * MIB]


@pytest.mark.system
@pytest.mark.parametrize("before", [0, 3])
def test_a_block_that_is_too_large_for_a_small_segment_gets_a_large_one(folder: Path, before: int):
    with open_writer(folder, segment_bytes=LARGEST) as writer:
        for block in chain(before):
            writer.append(block.index, block.data)
        (large,) = chain(1, writer.position, messages=20_000, message_bytes=1000)
        writer.append(large.index, large.data)
        (too_large,) = chain(1, writer.position, messages=70_000, message_bytes=1000)
        with pytest.raises(BlockTooLarge, match=f"segment of {LARGEST}"):
            writer.append(too_large.index, too_large.data)
        fill(writer, 2)
    assert indices(folder) == list(range(1, before + 4))
    assert verify(folder).is_intact
