"""Reading and salvaging segments whose pages are damaged. `seriatim drill damage` covers random damage."""

import os
import re
import subprocess
from pathlib import Path

import lmdb
import pytest

from seriatim._common.log import Log
from seriatim.journal import Block, JournalDamaged, JournalReader, Meta, Position, verify
from seriatim.journal.format.layout import META_NAME, WAL_INDEX_NAME, WAL_NAME, segment_path
from seriatim.journal.maintenance.salvage import SET_ASIDE_NAME, salvage_copy
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.journal.storage.segment import Segment
from tests.command_line import SERIATIM, error_of
from tests.files import file_contents, flip
from tests.journal.journal_chain import chain, crash_copy, fill, indices, open_writer, wal_writer, write_blocks
from tests.journal.member_wal import MemberWal
from tests.journal.stored_bytes import SYSTEM_PAGE_BYTES, fail_commit, overwrite, salvaged
from tests.waiting import TIMEOUT_S

PAGE_SIZE_OFFSET, ENTRIES_OFFSET, TRANSACTION_OFFSET = 40, 120, 144
"""Offsets in a meta page of LMDB."""


def corrupt_copies(path: Path, data: bytes | memoryview, offset: int = 100) -> None:
    """Flip a bit in every copy of these bytes."""
    changed = bytearray(data)
    changed[offset] ^= 1
    assert bytes(data) in path.read_bytes()
    path.write_bytes(path.read_bytes().replace(data, changed))


def test_verify_lists_every_damaged_block_and_a_salvage_saves_all_others(folder: Path, tmp_path: Path):
    written, copy = write_blocks(folder, 20, messages=100, spares=0), tmp_path / "copy"
    for index in (4, 9, 10, 17):
        corrupt_copies(segment_path(folder, 1), written[index - 1])
    before, report = file_contents(folder), verify(folder)
    assert [problem.split(": ")[1] for problem in report.problems] == ["block 4", "block 9", "block 10", "block 17"]
    bounds = [(gap.first_index, gap.end_index, gap.first_seq, gap.end_seq) for gap in report.gaps]
    assert bounds == [(4, 5, 301, 401), (9, 11, 801, 1001), (17, 18, 1601, 1701)]
    assert str(report.gaps[1]).endswith("blocks 9 to 10 (seq 801 to 1000) are lost")
    result = salvage_copy(folder, copy, Log("test"), snapshots={})
    assert (result.gaps, result.blocks + result.set_aside_blocks, report.blocks) == (report.gaps, 16, 16)
    assert indices(copy) == [1, 2, 3]
    assert salvaged(copy / SET_ASIDE_NAME) == {n: written[n - 1] for n in range(5, 21) if n not in (9, 10, 17)}
    with pytest.raises(JournalDamaged, match=r"9 to 10 .*missing"):
        indices(copy / SET_ASIDE_NAME)
    assert file_contents(folder) == before


def test_a_reader_returns_the_intact_blocks_of_a_short_file_and_the_position_after_the_damage(folder: Path):
    written = write_blocks(folder, 20, messages=100, spares=0) + write_blocks(folder, 2, spares=0)
    path = segment_path(folder, 1)
    os.truncate(path, path.read_bytes().index(written[17]) + 200)
    with JournalReader(folder) as reader:
        seen: list[bytes] = []
        with pytest.raises(JournalDamaged, match=r"cut short.*before block 18"):
            seen.extend(bytes(block.data) for block in reader)
        assert seen == written[:17]
        assert reader.after_damage() == Position.before(Block(written[20]))
        reader.seek_seq(2001)
        assert [block.index for block in reader] == [21, 22]
        reader.seek_seq(1234)
        assert reader.next_index == 13
    assert verify(folder).last_good_index == 17


@pytest.mark.system
def test_no_flipped_bit_in_the_structure_of_a_page_crashes_a_reader_or_hides_a_block(folder: Path):
    written = write_blocks(folder, 12, spares=0) + write_blocks(folder, 1, spares=0)
    path, found = segment_path(folder, 1), 0
    pages = range(0, used_bytes(path), SYSTEM_PAGE_BYTES)
    for offset in (page + field for page in pages for field in (0, 10, 12, 16, 17, 120, 128, 136, 144)):
        if any(0 <= offset - path.read_bytes().rfind(data) < len(data) for data in written[:12]):
            continue
        flip(path, offset, 2)
        assert list(salvaged(folder).values()) == written, offset
        try:
            assert indices(folder) == list(range(1, 14)), offset
        except JournalDamaged:
            found += 1
            assert not verify(folder).is_intact, offset
        flip(path, offset, 2)
    assert found > 10


def test_a_corrupt_header_does_not_mislead_the_search_for_a_seq(folder: Path):
    written = write_blocks(folder, 8, messages=100, spares=0)
    corrupt_copies(segment_path(folder, 1), written[4], offset=25)  # firstSeq 401 becomes 145
    with JournalReader(folder) as reader:
        reader.seek_seq(250)
        assert reader.next_index == 3


@pytest.mark.parametrize("has_successor", [False, True])
@pytest.mark.parametrize("has_meta_pages", [False, True])
def test_a_block_whose_commit_failed_is_not_salvaged(folder: Path, has_successor: bool, has_meta_pages: bool):
    written = write_blocks(folder, 5, spares=0)
    if has_successor:
        written += write_blocks(folder, 2, spares=0)
    fail_commit(folder, next(chain(1, Position.after(Block(written[4])), messages=1)))
    corrupt_copies(segment_path(folder, 1), written[1])
    if not has_meta_pages:
        overwrite(segment_path(folder, 1), 0, bytes(2 * SYSTEM_PAGE_BYTES))
    assert list(salvaged(folder).values()) == [written[0], *written[2:]]


@pytest.mark.parametrize("is_successor_lost", [False, True])
def test_a_corrupt_entry_count_does_not_commit_a_block(folder: Path, is_successor_lost: bool):
    written = write_blocks(folder, 4, spares=0)
    if is_successor_lost:
        write_blocks(folder, 3, spares=0)
        write_blocks(folder, 3, spares=0)
        segment_path(folder, 5).unlink()
    fail_commit(folder, next(chain(1, Position.after(Block(written[3])), messages=1)))
    flip(segment_path(folder, 1), ENTRIES_OFFSET)  # the fourth commit wrote the first meta page
    assert 5 not in salvaged(folder)


def test_a_corrupt_transaction_id_does_not_hide_the_last_commit(folder: Path):
    written = write_blocks(folder, 4, spares=0)
    flip(segment_path(folder, 1), SYSTEM_PAGE_BYTES + TRANSACTION_OFFSET + 6)
    assert list(salvaged(folder).values()) == written


def test_a_block_that_a_missing_segment_supersedes_is_not_returned(folder: Path):
    written = write_blocks(folder, 5, spares=0)
    write_blocks(folder, 2, spares=0)
    os.truncate(segment_path(folder, 1), 1 << 20)
    with Segment(folder, 1) as segment:
        segment.put(list(chain(1, Position.after(Block(written[4])), messages=1)))
    segment_path(folder, 6).unlink()
    with JournalReader(folder) as reader:
        seen: list[int] = []
        with pytest.raises(JournalDamaged):
            seen.extend(block.index for block in reader)
    assert seen == list(salvaged(folder)) == [1, 2, 3, 4, 5]


def test_a_forged_block_embedded_in_a_command_is_not_salvaged(folder: Path):
    forged = Block.build(4, 4, [b"forged"], time_ns=4, previous_hash=bytes(range(32)))
    with open_writer(folder, spares=0) as writer:
        blocks = []
        for index in range(1, 8):
            command = bytes(forged.data) if index == 3 else bytes(100)
            blocks.append(Block.build(index, index, [command], time_ns=index, previous_hash=writer.position.hash))
            writer.append(index, blocks[-1].data)
    for block in blocks[2:5]:
        corrupt_copies(segment_path(folder, 1), block.data, offset=90)
    assert list(salvaged(folder)) == [1, 2, 6, 7]


def test_the_valid_blocks_of_another_journal_are_not_salvaged(folder: Path):
    other = folder.with_name("other")
    for _ in range(3):
        write_blocks(folder, 3, spares=0)
        write_blocks(other, 3, message_bytes=80, spares=0)
    segment_path(folder, 4).write_bytes(segment_path(other, 4).read_bytes())
    assert list(salvaged(folder)) == [1, 2, 3, 7, 8, 9]


def test_the_blocks_after_a_corrupt_record_of_the_wal_are_salvaged(folder: Path):
    with wal_writer(folder) as writer:
        blocks = fill(writer, 6)
        crashed = crash_copy(folder)
    corrupt_copies(crashed / WAL_NAME, blocks[2].data)
    (crashed / WAL_INDEX_NAME).unlink()
    assert list(salvaged(crashed)) == [1, 2, 4, 5, 6]
    assert [(gap.first_index, gap.end_index) for gap in verify(crashed).gaps] == [(3, 4)]


def test_the_uncommitted_blocks_of_a_member_are_not_salvaged(folder: Path):
    wal, blocks = MemberWal(folder), list(chain(6))
    open_writer(folder, spares=0).close()
    for block in blocks:
        wal.write([block], commit=min(block.index - 1, 4))
    wal.publish(1, 4)
    corrupt_copies(folder / WAL_NAME, blocks[1].data)
    assert list(salvaged(folder)) == [1, 3, 4]


def test_without_the_wal_index_a_salvage_takes_the_commit_position_from_later_records(folder: Path):
    wal, blocks = MemberWal(folder), list(chain(8))
    open_writer(folder, spares=0).close()
    for block in blocks:
        if block.index == 5:
            wal.write(list(chain(2, Position.after(blocks[3]), messages=1)), commit=3)  # of a deposed leader
        wal.write([block], commit=max(block.index - 2, 0))
    corrupt_copies(folder / WAL_NAME, blocks[1].data)
    assert salvaged(folder) == {index: bytes(blocks[index - 1].data) for index in (3, 4, 5, 6)}


def test_a_corrupt_value_in_meta_is_detected_in_format_4_or_later(folder: Path):
    with wal_writer(folder) as writer:
        fill(writer, 1)
        journal_id = writer.meta.cluster_id
    corrupt_copies(folder / META_NAME, journal_id, offset=3)
    assert "checksum of its entries" in verify(folder).problems[0]
    with pytest.raises(JournalDamaged, match="from a backup"):
        JournalReader(folder)


def test_a_write_to_meta_does_not_mask_corruption_that_occurred_after_opening(folder: Path):
    with wal_writer(folder) as writer:
        content = (folder / META_NAME).read_bytes()
        for match in re.finditer(re.escape(writer.meta.cluster_id), content):
            flip(folder / META_NAME, match.start())
    assert "checksum of its entries" in verify(folder).problems[0]


def test_meta_has_no_checksum_while_an_older_release_may_write_it(folder: Path):
    write_blocks(folder, 1, spares=0)
    with Meta(folder) as meta:
        assert b"checksum" not in meta.entries()


def test_a_salvage_without_meta_says_what_to_do(folder: Path):
    write_blocks(folder, 1, spares=0)
    (folder / META_NAME).unlink()
    assert "from a backup" in error_of("journal", "backup", folder, folder.with_name("copy"), "--salvage")


def test_a_backup_uses_the_lmdb_0_9_page_format_regardless_of_the_py_lmdb_default(folder: Path):
    write_blocks(folder, 3, spares=0)
    command = [*SERIATIM, "journal", "backup", folder, copy := folder.with_name("copy")]
    subprocess.run(command, env=os.environ | {"LMDB_DEFAULT_LIB_VERSION": "1"}, check=True, timeout=TIMEOUT_S)
    assert indices(copy) == [1, 2, 3]


def empty_segment(folder: Path, page_bytes: int) -> Segment:
    """The first segment, as a machine with that page size creates it. LMDB keeps the page size of an existing file."""
    open_writer(folder, spares=0).close()
    path = segment_path(folder, 1)
    page = bytearray(path.read_bytes()[:512].ljust(page_bytes, b"\0"))
    page[PAGE_SIZE_OFFSET : PAGE_SIZE_OFFSET + 4] = page_bytes.to_bytes(4, "little")
    path.write_bytes(page + b"\1" + page[1:])
    os.truncate(path, 32 << 20)
    return Segment(folder, 1)


@pytest.mark.parametrize("page_bytes", [16384, 32768])
def test_a_segment_with_larger_pages_is_read_and_salvaged(folder: Path, page_bytes: int):
    blocks = list(chain(200))
    blocks += chain(3, Position.after(blocks[-1]), messages=1000)
    with empty_segment(folder, page_bytes) as segment, Meta(folder) as meta:
        segment.put(blocks)
        meta.set_commit(203)
    assert verify(folder).blocks == len(indices(folder)) == 203
    overwrite(segment.path, 0, bytes(page_bytes))
    assert list(salvaged(folder).values()) == [bytes(block.data) for block in blocks]


@pytest.mark.system
@pytest.mark.parametrize(("page_bytes", "depth"), [(4096, 3), (32768, 2)])
def test_the_page_reader_agrees_with_lmdb_on_a_deep_tree(folder: Path, page_bytes: int, depth: int):
    with empty_segment(folder, page_bytes) as segment:
        large = (page_bytes // 2 - 50, page_bytes - 50, 2 * page_bytes - 50)  # near LMDB's node and page size limits
        sizes = [first + extra for first in large for extra in range(50)]
        values = [index.to_bytes(4) * (1 + index % 300) for index in range(3849)] + list(map(os.urandom, sizes))
        segment.put_values(1, values)
        transaction: lmdb.Transaction
        with segment.environment.reading() as transaction:
            assert transaction.stat()["depth"] >= depth
            expected = list(transaction.cursor().iternext(keys=False))
        assert segment.end_index() == 4000
        assert segment.read_stored(1, None, 1 << 30) == expected
        assert [segment.read_stored(index, None, 0)[0] for index in range(1, 4000)] == expected
