"""Fixtures: journals with their event logs."""

import shutil
from pathlib import Path

import pytest

from seriatim.journal.storage.claims import Claim, readers
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.tools.drill.coverage import filled_segments
from tests.recorder.recorder_help import make_journal, record_once


@pytest.fixture(scope="session")
def recorded(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A read-only directory with `journal` (two epochs of two segments each) and `log`."""
    folder = tmp_path_factory.mktemp("recorded")
    make_journal(folder / "journal", starts=2, noise_commands=120)
    assert filled_segments(folder / "journal") == 2  # one rollover per epoch
    record_once(folder / "journal", folder / "log")
    return folder


@pytest.fixture
def copied(recorded: Path, tmp_path: Path) -> Path:
    """A copy of `recorded` that a test may damage."""
    return Path(shutil.copytree(recorded, tmp_path / "copied"))


@pytest.fixture(scope="session")
def long_lived(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A directory with `journal` (four segments, with a snapshot after each) and its event log `log`."""
    folder = tmp_path_factory.mktemp("long")
    for _ in range(4):
        make_journal(folder / "journal", 3_000)
        write_snapshot(folder / "journal")
    record_once(folder / "journal", folder / "log")
    return folder


@pytest.fixture
def venue_folder(long_lived: Path, tmp_path: Path) -> Path:
    """A writable copy of `long_lived`, whose claim refers to the copied log."""
    folder = Path(shutil.copytree(long_lived, tmp_path / "venue"))
    for reader in readers(folder / "journal"):
        reader.path.unlink()
        with Claim(folder / "journal", "recorder", folder / "log") as claim:
            claim.advance(reader.claimed.index)
    return folder
