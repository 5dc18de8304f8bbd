"""The journal directory: too little disk space, removal of an unused journal, and a move while a writer runs."""

import os
import shutil
from pathlib import Path

import pytest

from seriatim.journal import SEGMENT_BYTES, JournalFull, JournalMoved
from tests.journal.journal_chain import chain, indices, open_writer
from tests.waiting import TIMEOUT_S


def test_a_new_journal_that_does_not_fit_is_refused_before_anything_is_created(tmp_path: Path):
    disk = os.statvfs(tmp_path)
    free_bytes = (disk.f_bavail if os.geteuid() else disk.f_bfree) * disk.f_frsize
    spares = free_bytes // (4 << 20)
    with pytest.raises(JournalFull, match=r"\d+ MiB free") as full:
        open_writer(tmp_path / "new" / "journal", segment_bytes=SEGMENT_BYTES, spares=spares)
    assert f"needs {8 * (1 + spares) + 5} MiB" in str(full.value)
    smaller_mib = int(str(full.value).partition("--segment-mib ")[2].split()[0])
    assert f"it needs {(1 + spares) * smaller_mib + 5} MiB" in str(full.value)
    assert list(tmp_path.iterdir()) == []


def test_undo_removes_a_new_journal_and_keeps_a_used_one(tmp_path: Path):
    folder = tmp_path / "new" / "journal"
    with open_writer(folder) as writer:
        assert folder.exists()
    writer.undo()
    assert list(tmp_path.iterdir()) == []
    with open_writer(folder) as writer:
        writer.append(1, next(chain(1)).data)
    writer.undo()
    with open_writer(folder) as writer:
        pass
    writer.undo()
    assert indices(folder) == [1]


def test_a_writer_reports_a_moved_journal_until_it_is_moved_back(tmp_path: Path):
    folder, elsewhere = tmp_path / "journal", tmp_path / "elsewhere"
    with open_writer(folder) as writer:
        assert writer.wait_prepared(1, TIMEOUT_S)  # so that no file is created during the move
        writer.check_location()
        folder.rename(elsewhere)
        with pytest.raises(JournalMoved, match=f"{folder} was moved to {elsewhere}"):
            writer.check_location()
        elsewhere.rename(folder)
        writer.check_location()
        (segment,) = folder.glob("0*.lmdb")
        segment.rename(tmp_path / "segment")
        with pytest.raises(JournalMoved, match=f"{segment} .*moved"):
            writer.check_location()
        shutil.rmtree(folder)
        with pytest.raises(JournalMoved, match=r"deleted .*/proc/"):
            writer.check_location()


def test_closing_a_moved_writer_does_not_touch_a_new_journal_at_the_old_path(tmp_path: Path):
    folder, elsewhere = tmp_path / "journal", tmp_path / "elsewhere"
    with open_writer(folder) as moved:
        assert moved.wait_prepared(1, TIMEOUT_S)  # or it would create its spare in the new journal
        moved.append(1, next(chain(1)).data)
        folder.rename(elsewhere)
        with open_writer(folder):
            moved.close()
            assert (folder / "running").exists()
    assert not (elsewhere / "running").exists()
    assert indices(elsewhere) == [1]
