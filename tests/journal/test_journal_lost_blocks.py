"""Lost blocks are always detected, and the rest of the journal can be salvaged."""

import json
import os
import shutil
import struct
from pathlib import Path

import lmdb
import pytest

from seriatim._common.log import Log
from seriatim.journal import JournalDamaged, JournalReader, Meta, NotAJournal, verify
from seriatim.journal.format.layout import (
    META_NAME,
    RUNNING_NAME,
    WAL_INDEX_NAME,
    WAL_NAME,
    scan,
    segment_path,
    snapshot_path,
)
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.maintenance.salvage import salvage_copy
from seriatim.journal.storage.preallocation import adopt, discard
from seriatim.journal.storage.segment import Segment
from seriatim.journal.storage.wal import PAGE_BYTES
from seriatim.tools.commands.journal.inspect import journal_info
from tests.command_line import output_of
from tests.files import file_contents
from tests.journal.journal_chain import LARGE, crash_copy, fill, indices, open_writer, wal_writer, write_blocks

LOG = Log("test")
FIRST, MIDDLE, NEWEST = (segment_path(Path(), index).name for index in (1, 4, 7))
LOSSES = {
    # name: deleted files, shortened files, remaining blocks
    "oldest": ([FIRST], [], range(4, 12)),
    "middle": ([MIDDLE], [], [1, 2, 3, *range(7, 12)]),
    "newest": ([NEWEST], [], [*range(1, 7), 9, 10, 11]),
    "oldest cut short": ([], [FIRST], range(4, 12)),
    "middle cut short": ([], [MIDDLE], [1, 2, 3, *range(7, 12)]),
    "newest cut short": ([], [NEWEST], [*range(1, 7), 9, 10, 11]),
    "wal": ([WAL_NAME], [], range(1, 9)),
    "wal cut short": ([], [WAL_NAME], range(1, 11)),
    "wal cut short, and its index gone": ([WAL_INDEX_NAME], [WAL_NAME], range(1, 11)),
    "all but LMDB's files": ([WAL_NAME, WAL_INDEX_NAME, RUNNING_NAME], [], range(1, 9)),
}


@pytest.fixture(scope="module")
def original(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A killed writer's journal, with blocks 1-3, 4-6 and 7-8 in three segments and blocks 9-11 in the WAL."""
    folder = tmp_path_factory.mktemp("crashed") / "journal"
    for _ in range(2):
        write_blocks(folder, 3, spares=0)
    with wal_writer(folder) as writer:
        fill(writer, 2, **LARGE)
        fill(writer, 3)
        return crash_copy(folder)


@pytest.fixture
def crashed(original: Path, folder: Path) -> Path:
    return Path(shutil.copytree(original, folder))


def lose(folder: Path, loss: str) -> list[int]:
    deleted, shortened, remaining = LOSSES[loss]
    for name in deleted:
        (folder / name).unlink()
    for name in shortened:
        os.truncate(folder / name, (4 if name == WAL_NAME else 2) * PAGE_BYTES)
    return list(remaining)


def put_snapshot(folder: Path, index: int) -> dict[int, bytes]:
    """Write a dummy snapshot and return its block's hash; a salvage copies snapshots without reading them."""
    snapshot_path(folder, index).write_bytes(b"state")
    with JournalReader(folder) as reader:
        return {index: next(block.hash() for block in reader if block.index == index)}


def flip(folder: Path, index: int) -> None:
    with JournalReader(folder) as reader:
        header = next(bytes(block.header) for block in reader if block.index == index)
    path = segment_path(folder, max(first for first in scan(folder).segments if first <= index))
    path.write_bytes(path.read_bytes().replace(header, header[:-1] + bytes([header[-1] ^ 1])))


@pytest.mark.system
@pytest.mark.parametrize("loss", LOSSES)
def test_every_loss_is_detected_and_nothing_is_changed(crashed: Path, tmp_path: Path, loss: str):
    remaining = lose(crashed, loss)
    before, seen = file_contents(crashed), []
    with JournalReader(crashed) as reader:
        with pytest.raises(JournalDamaged, match="--salvage"):
            reader.check_complete()
        with pytest.raises(JournalDamaged):
            seen.extend(block.index for block in reader)
    assert seen == [index for position, index in enumerate(remaining, 1) if index == position]
    with JournalReader(crashed, salvage=True) as reader:
        assert [block.index for block in reader] == remaining
    with pytest.raises(JournalDamaged):
        backup(crashed, tmp_path / "copy")
    assert not (tmp_path / "copy").exists()
    assert journal_info(crashed).missing
    assert not verify(crashed).is_intact
    with pytest.raises(JournalDamaged):
        open_writer(crashed)
    assert file_contents(crashed) == before


@pytest.mark.system
@pytest.mark.parametrize(
    ("loss", "snapshot", "copied"),
    [
        ("newest", None, range(1, 7)),
        ("wal", None, range(1, 9)),
        ("wal cut short", None, range(1, 11)),
        ("middle cut short", None, range(1, 4)),
        ("middle", 5, range(1, 4)),
        ("middle", 6, range(7, 12)),
        ("oldest", 8, range(4, 12)),
    ],
)
def test_a_salvage_copies_the_newest_part_that_can_be_replayed(
    crashed: Path, tmp_path: Path, loss: str, snapshot: int | None, copied: range
):
    snapshots = {} if snapshot is None else put_snapshot(crashed, snapshot)
    lose(crashed, loss)
    before, copy = file_contents(crashed), tmp_path / "copy"
    assert salvage_copy(crashed, copy, LOG, snapshots=snapshots).last_index == copied[-1]
    assert indices(copy) == list(copied)
    with open_writer(copy, spares=0) as writer:
        assert writer.position.index == copied[-1]
    with pytest.raises(NotAJournal, match="not empty"):
        salvage_copy(crashed, copy, LOG, snapshots=snapshots)
    assert file_contents(crashed) == before


def test_a_salvage_ends_before_a_flipped_bit_if_no_snapshot_matches_what_follows(crashed: Path, tmp_path: Path):
    snapshots = put_snapshot(crashed, 2) | dict.fromkeys(put_snapshot(crashed, 8), bytes(32))
    flip(crashed, 6)
    salvage_copy(crashed, tmp_path / "copy", LOG, snapshots=snapshots)
    assert (indices(tmp_path / "copy"), scan(tmp_path / "copy").snapshots) == ([1, 2, 3, 4, 5], [2])


@pytest.mark.system
@pytest.mark.parametrize("damaged", [1, 5, 6, 7, 8])
def test_a_salvage_continues_after_a_flipped_bit(crashed: Path, tmp_path: Path, damaged: int):
    snapshots, copy = put_snapshot(crashed, 3) | put_snapshot(crashed, 9), tmp_path / "copy"
    flip(crashed, damaged)
    lines = output_of("journal", "dump", crashed, "--from-seq", 4, "--salvage", "--raw", "--json").splitlines()
    dumped = {json.loads(line)["index"] for line in lines}
    assert dumped == set(range(2, 12)) - {damaged}
    salvage_copy(crashed, copy, LOG, snapshots=snapshots)
    assert indices(copy) == list(range(damaged + 1, 12))
    assert scan(copy).snapshots == [index for index in snapshots if index >= damaged]


def test_a_segment_that_failed_its_read_back_is_copied_again(
    crashed: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    copy = tmp_path / "copy"

    def adopt_and_damage(unfinished: Path, path: Path) -> None:
        adopt(unfinished, path)
        if path.name == MIDDLE:
            flip(copy, 5)

    with monkeypatch.context() as patch:
        patch.setattr("seriatim.journal.maintenance.backup.adopt", adopt_and_damage)
        for _ in range(2):
            with pytest.raises(JournalDamaged, match="cannot be read back"):
                backup(crashed, copy)
    backup(crashed, copy)
    assert indices(copy) == list(range(1, 12))


def test_a_salvage_needs_the_first_block_or_a_snapshot(crashed: Path, tmp_path: Path):
    lose(crashed, "oldest")
    with pytest.raises(JournalDamaged, match="dump --salvage"):
        salvage_copy(crashed, tmp_path / "copy", LOG, snapshots={})


@pytest.mark.parametrize("lost", [FIRST, MIDDLE, NEWEST])
def test_a_backup_reports_a_segment_missing_from_the_copy(crashed: Path, tmp_path: Path, lost: str):
    copy = tmp_path / "copy"
    backup(crashed, copy)
    (copy / lost).unlink()
    with pytest.raises(JournalDamaged, match=f"missing from {copy}"):
        backup(crashed, copy)


@pytest.mark.parametrize("published", [None, 6, 10, 11], ids=["gone", "old", "one behind", "without its slots"])
def test_after_a_power_cut_readers_see_what_recovery_would_find(crashed: Path, tmp_path: Path, published: int | None):
    (crashed / WAL_INDEX_NAME).unlink()
    if published is not None:
        (crashed / WAL_INDEX_NAME).write_bytes(struct.pack("<Qq", published, ~published))
    assert indices(crashed) == list(range(1, 12))
    assert journal_info(crashed).last_index == backup(crashed, tmp_path / "copy").last_index == 11


def test_a_reader_notices_a_segment_that_is_lost_while_it_reads(folder: Path):
    for _ in range(3):
        write_blocks(folder, 3, spares=0)
    with JournalReader(folder) as reader:
        assert reader.step() is not None
        (folder / NEWEST).rename(folder / "away")
        with pytest.raises(JournalDamaged):
            list(reader)
        (folder / "away").rename(folder / NEWEST)
        assert [block.index for block in reader] == [7, 8, 9]


def test_a_wal_that_is_lost_under_a_running_writer_is_noticed(folder: Path):
    with wal_writer(folder) as writer:
        fill(writer, 3)
        (folder / WAL_NAME).unlink()
        with pytest.raises(JournalDamaged, match="wal"):
            indices(folder)
    assert indices(folder) == [1, 2, 3]


def test_readers_expect_no_wal_after_a_writer_closes_without_appending(folder: Path):
    write_blocks(folder, 3, spares=0)
    wal_writer(folder).close()
    assert indices(folder) == [1, 2, 3]


def test_a_journal_without_meta_is_salvaged_with_the_meta_of_another_journal(crashed: Path, tmp_path: Path):
    (crashed / META_NAME).unlink()
    with pytest.raises(NotAJournal):
        JournalReader(crashed, salvage=True)
    write_blocks(tmp_path / "new", 1, spares=0)
    shutil.copy(tmp_path / "new" / META_NAME, crashed)
    salvage_copy(crashed, tmp_path / "copy", LOG, snapshots={})
    assert indices(tmp_path / "copy") == list(range(1, 12))


@pytest.mark.parametrize("size_bytes", [0, 32 * PAGE_BYTES, 32 * PAGE_BYTES + 1])
def test_the_size_of_the_wal_is_checked(crashed: Path, size_bytes: int):
    (crashed / WAL_INDEX_NAME).write_bytes(b"")
    assert indices(crashed) == list(range(1, 12))
    os.truncate(crashed / WAL_NAME, size_bytes)
    with pytest.raises(JournalDamaged, match="cut short"):
        indices(crashed)


def test_a_crash_while_the_wal_shrinks_leaves_a_valid_journal(crashed: Path, monkeypatch: pytest.MonkeyPatch):
    set_wal_bytes, seen = Meta.set_wal_bytes, []

    def set_after_a_crash(meta: Meta, size_bytes: int) -> None:
        seen.append(indices(crash_copy(crashed)))
        set_wal_bytes(meta, size_bytes)

    monkeypatch.setattr(Meta, "set_wal_bytes", set_after_a_crash)
    open_writer(crashed, spares=0, segment_bytes=256 << 10).close()
    assert seen == [list(range(1, 12))] * 3


def test_a_reader_does_not_recreate_a_segment_that_is_removed_as_it_opens(
    crashed: Path, monkeypatch: pytest.MonkeyPatch
):
    path, open_lmdb = crashed / FIRST, lmdb.open

    def remove_and_open(*arguments: object, **options: object) -> object:
        discard(path)
        return open_lmdb(*arguments, **options)

    monkeypatch.setattr(lmdb, "open", remove_and_open)
    with pytest.raises(FileNotFoundError):
        Segment(crashed, 1)
    assert not path.exists()
