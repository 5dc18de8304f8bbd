"""After a power cut the last meta page may be missing, and recovery finds the orphan block."""

import os
import shutil
from pathlib import Path

import pytest

from seriatim.journal import Block
from seriatim.journal.format.layout import ORPHAN_NAME, segment_path
from seriatim.journal.storage.segment import Segment
from tests.journal.journal_chain import chain, indices, open_writer, write_blocks

PAGE_BYTES = os.sysconf("SC_PAGE_SIZE")
META_BYTES = 2 * PAGE_BYTES


def after_a_power_cut(folder: Path, before: int, size_bytes: int) -> tuple[Path, Block]:
    """A copy of a live journal of `before + 1` blocks, without the last meta page."""
    crashed = folder.with_name("cut")
    with open_writer(folder, spares=0) as writer:  # so that no file is created during the copy
        segment = segment_path(folder, writer.position.index + 1)
        *blocks, last = chain(before + 1, writer.position, messages=1, message_bytes=size_bytes)
        for block in blocks:
            writer.append(block.index, block.data)
        with segment.open("rb") as file:
            meta_pages = file.read(META_BYTES)
        writer.append(last.index, last.data)
        shutil.copytree(folder, crashed)
    with (crashed / segment.name).open("r+b") as file:
        file.write(meta_pages)
    return crashed, last


@pytest.mark.system
@pytest.mark.parametrize("size_bytes", [88, 1_500, 200_000])
@pytest.mark.parametrize("before", [0, 1, 3])
def test_the_orphan_block_is_recovered(folder: Path, before: int, size_bytes: int):
    crashed, last = after_a_power_cut(folder, before, size_bytes)
    with Segment(crashed, 1) as segment:
        assert not segment.holds(before + 1)
    assert indices(crashed) == list(range(1, before + 2))
    with open_writer(crashed) as writer:
        assert writer.position.index == before + 1
        assert writer.position.hash == last.hash()
        writer.append(before + 2, next(chain(1, writer.position)).data)
    assert indices(crashed) == list(range(1, before + 3))
    assert not (crashed / ORPHAN_NAME).exists()


def test_an_orphan_block_is_recovered_as_the_first_block_of_a_segment(folder: Path):
    write_blocks(folder, 5)
    crashed, _ = after_a_power_cut(folder, 0, 88)
    assert indices(crashed) == [1, 2, 3, 4, 5, 6]
    with open_writer(crashed) as writer:
        assert writer.position.index == 6
    assert indices(crashed) == [1, 2, 3, 4, 5, 6]


def test_an_interrupted_recovery_of_the_orphan_block_resumes(folder: Path):
    """Before the interruption, LMDB may have reused the pages in which the block was found."""
    crashed, last = after_a_power_cut(folder, 3, 88)
    segment = segment_path(crashed, 1)
    pages = segment.read_bytes()
    assert pages.count(bytes(last.data)) == 1
    segment.write_bytes(pages.replace(bytes(last.data), bytes(len(last))))
    (crashed / ORPHAN_NAME).write_bytes(last.data)
    with open_writer(crashed) as writer:
        assert writer.position.index == 4
    assert not (crashed / ORPHAN_NAME).exists()


def test_a_torn_block_is_discarded(folder: Path):
    crashed, last = after_a_power_cut(folder, 3, 88)
    segment = segment_path(crashed, 1)
    pages = segment.read_bytes()
    segment.write_bytes(pages.replace(bytes(last.data), bytes(last.data[:-8]) + bytes(8)))
    with open_writer(crashed) as writer:
        assert writer.position.index == 3
