"""A leader can open an epoch without an election, so one run of a member's journal can hold several epochs."""

import os
import shutil
from pathlib import Path

import seriatim
from seriatim.journal import JournalReader, JournalWriter
from seriatim.journal.storage.bounds import journal_end
from seriatim.schemas import SCHEMA
from seriatim.schemas.dynamic import bundled_ir
from tests.recorder.recorder_help import make_journal, take_until


def copy_into_one_segment(source: Path, target: Path) -> None:
    """Lay out a single node's blocks, which all have one term, as a member would: no epoch begins a segment."""
    settings = {"randomness": os.urandom, "schema_ir": bundled_ir(), "schema_version": SCHEMA.version}
    with JournalReader(source) as reader, JournalWriter(target, segment_bytes=1 << 20, spares=0, **settings) as writer:
        while (block := reader.step()) is not None:
            writer.append(block.index, bytes(block.data))


def test_a_follower_whose_last_run_has_two_epochs_continues_on_a_copy_of_its_journal(tmp_path: Path):
    journal = tmp_path / "journal"
    make_journal(tmp_path / "original", commands=10, starts=2)
    copy_into_one_segment(tmp_path / "original", journal)
    with JournalReader(journal) as reader:
        run = reader.run()
        assert run is not None
        assert {frame.epoch for block in run for frame in block.frames()} == {1, 2}
    with seriatim.follow(content="order", journal=journal, reconnect_s=0) as follower:
        take_until(follower, journal_end(journal))
        position = follower.position
        shutil.copytree(journal.rename(tmp_path / "away"), journal)
        assert (follower.poll(), follower.position) == (None, position)
