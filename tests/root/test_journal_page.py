"""The disk usage in docs/operations/journal.md, and the docstring example that it refers to, are accurate."""

import inspect
import subprocess
import sys
import textwrap
from pathlib import Path

import seriatim.journal
from seriatim.config import NodeConfig
from seriatim.sequencer.node.conductor import open_writer
from tests.waiting import TIMEOUT_S

PAGE = (Path(__file__).parents[2] / "docs/operations/journal.md").read_text()
MIB = 1 << 20


def test_the_python_example_prints_what_its_docstring_says(tmp_path: Path):
    assert "`help(seriatim.journal)`" in PAGE
    program, output = inspect.getdoc(seriatim.journal).split("\n\n", 1)[1].split("\nprints\n\n")
    program, output = textwrap.dedent(program), textwrap.dedent(output + "\n")
    command = [sys.executable, "-c", program]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert (result.returncode, result.stdout, result.stderr) == (0, output, "")


def test_a_new_journal_takes_as_much_disk_as_the_page_says(tmp_path: Path):
    documented_mib = int(PAGE.partition("A new journal takes ")[2].split()[0])
    with open_writer(NodeConfig(journal=tmp_path / "journal")) as writer:
        writer.pack_blocks()  # as a node does; this creates the write-ahead log
        assert writer.wait_prepared(2, TIMEOUT_S)
        used_bytes = sum(path.stat().st_blocks * 512 for path in writer.folder.iterdir())
    assert documented_mib - 1 < used_bytes / MIB <= documented_mib
