"""Backups of a live journal."""

import shutil
from pathlib import Path

import pytest

from seriatim.journal import HistoryTruncated, JournalReader, Meta, NotAJournal, verify
from seriatim.journal.format.layout import scan, segment_path, snapshot_path
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.bounds import journal_end
from tests.journal.journal_chain import fill, open_writer, read_all, write_blocks


@pytest.mark.system
def test_a_backup_of_a_live_journal_is_valid_and_incremental(folder: Path, tmp_path: Path):
    copy = tmp_path / "copy"
    with open_writer(folder) as writer:
        for iteration in range(2):
            fill(writer, 900, message_bytes=1_000)
            copied = backup(folder, copy)
            assert (copied.last_index, copied.blocks > 0) == (900 * (iteration + 1), True)
            assert read_all(copy) == read_all(folder)
            assert verify(copy).is_intact
            assert backup(folder, copy).segments == 0
    assert len(scan(copy).segments) > 3
    assert not scan(copy).foreign + scan(copy).unfinished


def test_a_writer_can_continue_a_backup(folder: Path, tmp_path: Path):
    written = write_blocks(folder, 30)
    backup(folder, tmp_path / "copy")
    assert read_all(tmp_path / "copy") == written
    appended = write_blocks(tmp_path / "copy", 5)
    assert read_all(tmp_path / "copy") == written + appended
    write_blocks(folder, 5, message_bytes=16)
    with pytest.raises(NotAJournal, match="started on the copy"):
        backup(folder, tmp_path / "copy")


def test_a_backup_refuses_a_target_that_is_not_a_copy_of_the_same_journal(folder: Path, tmp_path: Path):
    write_blocks(folder, 3)
    unrelated, other = tmp_path / "letters", tmp_path / "other"
    unrelated.mkdir()
    (unrelated / "letter").write_text("Dear Sir")
    with pytest.raises(NotAJournal, match="not a copy"):
        backup(folder, unrelated)
    assert [path.name for path in unrelated.iterdir()] == ["letter"]
    with open_writer(other, spares=0) as writer:
        writer.meta._put(b"cluster", b"another journal.")
    with pytest.raises(NotAJournal, match="a different journal"):
        backup(folder, other)


def test_a_backup_includes_snapshots_even_if_the_source_replaces_them_meanwhile(folder: Path, tmp_path: Path):
    def replace_snapshots(_seq: int) -> None:
        for index in scan(folder).snapshots:
            snapshot_path(folder, index).unlink()
        snapshot_path(folder, 11).write_bytes(b"beyond the copy")

    write_blocks(folder, 10)
    for index in (5, 6, 8, 10):
        snapshot_path(folder, index).write_bytes(b"state")
    backup(folder, tmp_path / "copy", replace_snapshots)
    assert scan(tmp_path / "copy").snapshots == [6, 8, 10]
    assert snapshot_path(tmp_path / "copy", 8).read_bytes() == b"state"


def test_a_copy_has_no_skip_beyond_its_end(folder: Path, tmp_path: Path):
    """A node refuses an operator's skip override for a seq past the end of its log. A salvage, or an override added
    during a backup, could leave one in the copy.
    """
    write_blocks(folder, 3)
    last_seq = journal_end(folder)
    with Meta(folder) as meta:
        meta.put_skip(last_seq, b"kept"), meta.put_skip(last_seq + 1, b"lost")
    backup(folder, tmp_path / "copy")
    with Meta(tmp_path / "copy") as meta:
        assert meta.skips() == {last_seq: b"kept"}


def test_a_journal_is_not_backed_up_onto_itself(folder: Path, tmp_path: Path):
    """Such a backup would report success without a copy, and the next start would be treated as a restore."""
    write_blocks(folder, 3)
    (tmp_path / "link").symlink_to(folder)
    meta = (folder / "meta.lmdb").read_bytes()
    with pytest.raises(NotAJournal, match="is the journal itself"):
        backup(folder, tmp_path / "link")
    assert (folder / "meta.lmdb").read_bytes() == meta


def test_truncated_blocks_stay_in_the_backup_and_a_gap_is_refused(folder: Path, tmp_path: Path):
    written = [block for _ in range(3) for block in write_blocks(folder, 10)]
    early = tmp_path / "early"
    backup(folder, tmp_path / "copy")
    shutil.copytree(tmp_path / "copy", early)
    written += write_blocks(folder, 10) + write_blocks(folder, 10)
    backup(folder, tmp_path / "copy")
    first, *_, last = scan(folder).segments
    with JournalReader(folder) as reader:
        reader.meta.set_first_segment(last)
    for index in scan(folder).segments:
        if index < last:
            segment_path(folder, index).unlink()
    assert verify(folder).is_intact
    written += write_blocks(folder, 10)
    backup(folder, tmp_path / "copy")
    assert read_all(tmp_path / "copy") == written
    assert first == scan(tmp_path / "copy").segments[0]
    assert verify(tmp_path / "copy").is_intact
    with pytest.raises(HistoryTruncated, match="Specify a new directory"):
        backup(folder, early)
    backup(folder, tmp_path / "late")
    assert read_all(tmp_path / "late") == read_all(folder)
    assert verify(tmp_path / "late").is_intact
