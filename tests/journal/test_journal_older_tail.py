"""The file `tail`, the WAL of older releases: readers follow it, and recovery checkpoints and removes it."""

import os
from pathlib import Path

import pytest

from seriatim.journal import JournalDamaged, JournalReader, NotAJournal, verify
from seriatim.journal.format.layout import TAIL_END_NAME, TAIL_NAME
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.bounds import journal_end
from seriatim.journal.storage.tail import END, PAGE_BYTES
from tests.journal.journal_chain import crash_copy, fill, indices, open_writer, write_blocks
from tests.journal.stored_bytes import write_tail


@pytest.fixture
def crashed(folder: Path) -> Path:
    """Blocks 1 to 3 in a segment, and 4 to 8 in the tail of a killed writer."""
    write_blocks(folder, 3, spares=0)
    with open_writer(folder, spares=0) as writer:
        write_tail(writer, 5)
        return crash_copy(folder)


def test_a_reader_follows_the_tail_of_a_running_writer(folder: Path):
    with open_writer(folder, spares=0) as writer, JournalReader(folder) as reader:
        write_tail(writer, 2)
        assert [block.index for block in reader] == [1, 2]
        fill(writer, 4)  # the checkpoint
        blocks = write_tail(writer, 3)
        assert [block.index for block in reader] == [3, 4, 5, 6, 7]
        assert journal_end(folder) == blocks[-1].next_seq - 1


@pytest.mark.system
@pytest.mark.parametrize(
    "tail_end",
    [END.pack(4, 8), END.pack(4, 7), END.pack(4, 1 << 40), None],
    ids=["current", "behind", "corrupt", "gone"],
)
def test_a_restart_continues_after_the_tail_and_removes_it(crashed: Path, tmp_path: Path, tail_end: bytes | None):
    (crashed / TAIL_END_NAME).unlink()
    if tail_end is not None:
        (crashed / TAIL_END_NAME).write_bytes(tail_end)
    assert indices(crashed) == list(range(1, 9))
    assert verify(crashed).blocks == backup(crashed, tmp_path / "copy").last_index == 8
    with open_writer(crashed, spares=0) as writer:
        fill(writer, 1)
        assert list(crashed.glob("tail*")) == []
        assert indices(crash_copy(crashed)) == list(range(1, 10))


def test_a_torn_block_is_discarded_and_a_lost_one_is_damage(crashed: Path):
    pages = bytearray((crashed / TAIL_NAME).read_bytes())
    pages[4 * PAGE_BYTES + 100] ^= 1
    (crashed / TAIL_NAME).write_bytes(pages)
    with pytest.raises(JournalDamaged, match="block 8 is corrupt"):
        indices(crashed)
    (crashed / TAIL_END_NAME).unlink()  # so block 8 was never published
    assert indices(crashed) == list(range(1, 8))
    pages[2 * PAGE_BYTES + 100] ^= 1
    (crashed / TAIL_NAME).write_bytes(pages)
    with pytest.raises(JournalDamaged, match=r"block 6 .*corrupt.* block 7 .*block 5"):
        open_writer(crashed)


@pytest.mark.parametrize(("size_bytes", "problem"), [(None, "is missing"), (32 * PAGE_BYTES, "is cut short")])
def test_a_missing_or_short_tail_is_detected(crashed: Path, size_bytes: int | None, problem: str):
    if size_bytes is None:
        (crashed / TAIL_NAME).unlink()
    else:
        os.truncate(crashed / TAIL_NAME, size_bytes)
    for use in (indices, open_writer):
        with pytest.raises(JournalDamaged, match=f"the file tail .*{problem}"):
            use(crashed)


@pytest.mark.parametrize("size_bytes", [0, 32 * PAGE_BYTES + 1])
def test_a_short_tail_is_detected_even_if_its_size_was_not_recorded(folder: Path, size_bytes: int):
    with open_writer(folder, spares=0) as writer:
        write_tail(writer, 3)
        writer.meta.release_tail()
        crashed = crash_copy(folder)
    os.truncate(crashed / TAIL_NAME, size_bytes)
    with pytest.raises(JournalDamaged, match="cut short"):
        indices(crashed)


def test_a_new_journal_does_not_begin_with_the_tail_of_another(folder: Path):
    with open_writer(folder, spares=0) as writer:
        write_tail(writer, 3)
        crashed = crash_copy(folder)
    for path in crashed.glob("*.lmdb*"):
        path.unlink()
    with pytest.raises(NotAJournal, match="tail"):
        open_writer(crashed)
