"""The functions behind `seriatim journal info`."""

import io
import json
from pathlib import Path

import pytest
from rich.console import Console

from seriatim.journal import NotAJournal
from seriatim.tools.commands.journal.inspect import journal_info, show_info
from tests.journal.journal_chain import open_writer, write_blocks


def render(renderable: object) -> str:
    out = io.StringIO()
    Console(file=out, width=160).print(renderable)
    return out.getvalue()


def test_info_describes_the_journal(folder: Path):
    write_blocks(folder, 4)
    write_blocks(folder, 6, messages=5)
    info = journal_info(folder)
    assert (info.first_index, info.last_index, info.blocks) == (1, 10, 10)
    assert (info.first_seq, info.last_seq, info.commit_index) == (1, 42, 10)
    assert [(entry.first_index, entry.last_index) for entry in info.segments] == [(1, 4), (5, 10)]
    assert not info.running
    assert json.loads(json.dumps(info.as_dict()))["node_id"] == info.node_id
    text = render(show_info(info))
    assert "seq 1 to 42" in text
    assert "closed cleanly" in text
    assert "00000000000000000005.lmdb" in text


def test_info_of_a_live_journal_without_a_block(folder: Path):
    with open_writer(folder):
        info = journal_info(folder)
        assert info.running
        assert info.blocks == 0
        assert "none yet" in render(show_info(info))


def test_a_directory_without_a_journal_is_refused(tmp_path: Path):
    with pytest.raises(NotAJournal, match="no journal"):
        journal_info(tmp_path)
