"""`seriatim journal skip` refuses commands that cannot be skipped."""

from pathlib import Path

from tests.command_line import error_of
from tests.tools.written_journal import Written


def test_a_seq_that_the_journal_does_not_hold_is_reported(written: Written):
    last_seq = written.state["seq"]
    for seq in (last_seq + 1, 2**64, 2**80):
        error = error_of("journal", "skip", seq, written.folder)
        assert f"there is no seq {seq} in {written.folder}: its log ends with seq {last_seq}" in error
    assert "nothing to skip" in error_of("journal", "skip", last_seq, written.folder)


def test_a_directory_without_a_journal_is_reported_and_left_unchanged(tmp_path: Path):
    assert "no journal in" in error_of("journal", "skip", 5, tmp_path / "nope")
    assert "no journal in" in error_of("journal", "skip", 5, tmp_path)
    assert list(tmp_path.iterdir()) == []
