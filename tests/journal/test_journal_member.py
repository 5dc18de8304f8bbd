"""A cluster member's journal: readers and segments get only committed blocks, and its write-ahead log is kept."""

import os
import resource
from contextlib import ExitStack
from pathlib import Path

import pytest

from seriatim.config import NodeConfig
from seriatim.journal import (
    Block,
    HistoryTruncated,
    JournalDamaged,
    JournalError,
    JournalMoved,
    JournalReader,
    Meta,
    NotAJournal,
    OutOfOrder,
    Position,
    verify,
)
from seriatim.journal.format.block import ENTRY_BLOCK, ENTRY_EMPTY
from seriatim.journal.format.layout import WAL_INDEX_NAME, WAL_NAME, scan, segment_path
from seriatim.journal.format.position import START
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.member import read_stored
from seriatim.journal.storage.bounds import first_after_epoch, journal_end, journal_start
from seriatim.journal.storage.preallocation import discard
from seriatim.journal.storage.wal import recoverable_wal
from seriatim.journal.system.inotify import DirectoryWatch
from seriatim.sequencer.node import Node
from seriatim.tools.commands.journal.inspect import journal_info
from seriatim.tools.drill.damage.member_wal import HEADER_BYTES
from tests.journal.journal_chain import chain, crash_copy, fill, indices, open_writer, read_all
from tests.journal.member_wal import MemberWal


@pytest.fixture
def wal(folder: Path) -> MemberWal:
    return MemberWal(folder)


def blocks_of_terms(counts: list[int], after: Position = START) -> list[Block]:
    """Build one term per entry of `counts`: the leader's empty block, then `count` blocks of a new epoch."""
    blocks = []
    for term, count in enumerate(counts, after.term + 1):
        for commands in [[], *[[b"order"] * 2] * count]:
            fields = {"term": term, "epoch": term, "entry_type": ENTRY_BLOCK if commands else ENTRY_EMPTY}
            blocks.append(Block.build(after.index + 1, after.next_seq, commands, previous_hash=after.hash, **fields))
            after = Position.after(blocks[-1])
    return blocks


def test_readers_and_checkpoints_get_only_published_blocks(folder: Path, wal: MemberWal):
    blocks = list(chain(6, messages=100))
    replacement = blocks_of_terms([1], Position.after(blocks[3]))
    with open_writer(folder, spares=0) as writer, JournalReader(folder) as reader, DirectoryWatch(folder) as watch:
        wal.write(blocks)
        assert (reader.step(), journal_end(folder), writer.checkpoint()) == (None, 0, 0)
        assert watch.wait(0)
        wal.publish(1, 3)
        assert watch.wait(0)
        assert [block.index for block in reader] == [1, 2, 3]
        assert (journal_end(folder), journal_info(folder).commit_index, writer.position.index) == (300, 3, 0)
        assert writer.checkpoint() == writer.position.index == 3
        wal.write(replacement, commit=3)
        wal.publish(4, 6)
        assert [block.term for block in reader] == [1, 2, 2]
    assert read_all(folder) == [bytes(block.data) for block in [*blocks[:4], *replacement]]
    assert len(read_stored(folder, 1, 1 << 20)) == 6
    assert verify(folder).is_intact


@pytest.mark.system
@pytest.mark.parametrize(
    ("commit", "published", "expected"), [(0, 0, 0), (2, 0, 2), (2, 4, 4), (4, 1, 4), (2, None, 2)]
)
def test_a_restart_checkpoints_the_committed_blocks_and_keeps_the_wal(
    folder: Path, wal: MemberWal, commit: int, published: int | None, expected: int
):
    with open_writer(folder, spares=0):
        wal.write(list(chain(6)), commit=commit)
        wal.publish(1, published or 0)
        crashed = crash_copy(folder)
    if published is None:
        (crashed / WAL_INDEX_NAME).unlink()
    before = (crashed / WAL_NAME).read_bytes()
    assert indices(crashed) == list(range(1, expected + 1))
    assert verify(crashed).last_good_index == expected
    with open_writer(crashed, spares=0) as writer:
        assert writer.position.index == writer.checkpoint() == len(indices(crashed)) == expected
    assert (crashed / WAL_NAME).read_bytes() == before


def test_a_superseded_block_is_not_returned_in_place_of_a_corrupt_published_block(folder: Path, wal: MemberWal):
    open_writer(folder, spares=0).close()
    blocks = list(chain(3))
    wal.write(blocks, commit=1)
    offset = wal.write(blocks_of_terms([1], Position.after(blocks[0])), commit=1)
    wal.publish(1, 2)
    wal.overwrite(WAL_NAME, offset + HEADER_BYTES + 36, b"rot")
    with JournalReader(folder, salvage=True) as reader:
        assert [block.index for block in reader] == [1]
    with pytest.raises(JournalDamaged, match="block 2 is corrupt") as damage:
        open_writer(folder)
    assert "delete wal" not in f"{damage.value} {verify(folder).problems}"  # the WAL holds the vote


def test_a_member_without_its_wal_is_refused(folder: Path, wal: MemberWal):
    with open_writer(folder, spares=0) as writer:
        (wal.folder / WAL_NAME).unlink()
        with pytest.raises(JournalMoved, match="copy cannot replace"):
            writer.check_location()
    (problem,) = verify(folder).problems
    assert "do not restore" in problem
    with pytest.raises(JournalDamaged, match=r"wal .*missing.*do not restore"):
        open_writer(folder)


def test_running_out_of_file_descriptors_is_not_reported_as_damage(wal: MemberWal):
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    with ExitStack() as stack:
        stack.callback(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        resource.setrlimit(resource.RLIMIT_NOFILE, (0, limits[1]))
        with pytest.raises(OSError, match="Too many open files"):
            recoverable_wal(wal.folder, START)


@pytest.mark.parametrize("checkpointed", [0, 5, 12])
def test_readers_cope_with_empty_blocks_and_epochs_within_a_segment(folder: Path, wal: MemberWal, checkpointed: int):
    blocks = blocks_of_terms([2, 0, 0, 3, 1, 0])
    with open_writer(folder, spares=0) as writer, JournalReader(folder) as reader:
        wal.write(blocks)
        wal.publish(1, checkpointed)
        writer.checkpoint()
        wal.publish(1, 12)
        assert (journal_start(folder), journal_end(folder)) == (1, 12)
        assert [first_after_epoch(folder, epoch) for epoch in range(7)] == [1, 5, 5, 5, 11, None, None]
        for seq, index in {1: 2, 4: 3, 5: 7, 11: 11, 13: 13}.items():
            reader.seek_seq(seq)
            assert reader.next_index == index
    assert verify(folder).blocks == 12


def test_a_checkpoint_larger_than_a_segment_is_split(folder: Path):
    wal, end = MemberWal(folder), START
    with open_writer(folder, spares=0) as writer:
        for index in range(1, 31):
            block = Block.build(index, index, [os.urandom(100_000)], previous_hash=end.hash)
            wal.write([block])
            end = Position.after(block)
        wal.publish(1, 30)
        assert writer.checkpoint() == 30
    assert len(scan(folder).segments) > 2
    assert verify(folder).blocks == 30


def test_stored_blocks_are_copied_to_another_member_after_a_check(folder: Path, wal: MemberWal, tmp_path: Path):
    source = tmp_path / "source"
    for _ in range(2):
        with open_writer(source, spares=0) as writer:
            writer.pack_blocks()
            fill(writer, 4, messages=100)
    values = read_stored(source, 1, 1 << 20)
    assert (len(values), read_stored(source, 2, 0), read_stored(source, 9, 1 << 20)) == (4, values[1:2], [])
    assert len(values[0]) < len(read_all(source)[0])
    wal.write(blocks_of_terms([1]))  # never committed
    with open_writer(folder, spares=0) as writer:
        with pytest.raises(OutOfOrder):
            writer.append_stored([values[0], values[2]])
        with pytest.raises(JournalDamaged):
            writer.append_stored([values[0], values[1][:-1]])
        assert writer.position == START
        while values := read_stored(source, writer.position.index + 1, 3 * len(values[0])):
            writer.append_stored(values)
    with open_writer(folder, spares=0) as writer:
        assert read_all(folder) == read_all(source)
    discard(segment_path(source, 1))
    with pytest.raises(HistoryTruncated):
        read_stored(source, 4, 0)


def test_a_backup_is_a_single_node_with_an_id_of_its_own(folder: Path, wal: MemberWal, tmp_path: Path):
    copy, identities = tmp_path / "copy", set()
    with open_writer(folder, spares=0) as writer:
        writer.meta.mark_unfit("rolled back")
        wal.write(list(chain(4)))
        for published in (2, 3):
            wal.publish(1, published)
            assert backup(folder, copy).last_index == published
            with Meta(copy) as meta:
                identities.add((meta.node_id, meta.membership, meta.is_member, meta.unfit_reason, meta.cluster_id))
    ((node_id, *others),) = identities
    assert node_id not in (1, 2, 3)
    assert others == [(node_id,), False, None, bytes(range(16))]
    with pytest.raises(NotAJournal, match="journal of cluster member 2"):
        backup(copy, folder)
    with open_writer(copy, spares=0) as writer:
        fill(writer, 1)
    assert indices(copy) == [1, 2, 3, 4]


def test_only_the_member_continues_its_journal(folder: Path, wal: MemberWal):
    with pytest.raises(JournalError, match=r"\(id 2\).*`seriatim up`.*`seriatim journal backup`"):
        Node(NodeConfig(journal=wal.folder, aeron_dir=str(folder.with_name("aeron")), segment_bytes=2 << 20)).start()
    with open_writer(folder, spares=0) as writer, pytest.raises(JournalError, match="only the member"):
        fill(writer, 1)
    with pytest.raises(NotAJournal, match="not empty"):
        MemberWal(folder)
