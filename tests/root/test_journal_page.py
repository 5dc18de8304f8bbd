"""The journal's pages are accurate: its disk usage, the docstring example, and the restore of a lost directory."""

import inspect
import re
import shutil
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest
from page_reader import Block, Reader, blocks, pages

import seriatim.journal
from seriatim.config import NodeConfig
from seriatim.sequencer.node.conductor import open_writer
from tests.waiting import TIMEOUT_S

PAGE, STORAGE = (pages()[name].read_text() for name in ("operations/journal", "reference/storage"))
MIB = 1 << 20


def test_the_python_example_prints_what_its_docstring_says(tmp_path: Path):
    assert "`help(seriatim.journal)`" in PAGE
    program, output = inspect.getdoc(seriatim.journal).split("\n\n", 1)[1].split("\nprints\n\n")
    program, output = textwrap.dedent(program), textwrap.dedent(output + "\n")
    command = [sys.executable, "-c", program]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert (result.returncode, result.stdout, result.stderr) == (0, output, "")


def test_a_new_journal_takes_as_much_disk_as_the_page_says(tmp_path: Path):
    documented_mib = int(STORAGE.partition("A new journal takes ")[2].split()[0])
    with open_writer(NodeConfig(journal=tmp_path / "journal")) as writer:
        writer.pack_blocks()  # as a node does; this creates the write-ahead log
        assert writer.wait_prepared(2, TIMEOUT_S)
        used_bytes = sum(path.stat().st_blocks * 512 for path in writer.folder.iterdir())
    assert documented_mib - 1 < used_bytes / MIB <= documented_mib


@pytest.mark.system
def test_a_backup_brings_back_a_lost_directory_with_its_orders_and_revocations(tmp_path: Path):
    def shell(*lines: str, prints: list[str] | None = None) -> None:
        reader.run(Block("sh", "\n".join(lines), prints))

    orders = 'curl localhost:8080/orders -H "Authorization: Bearer $(cat {})"'
    order = """ -d '{"instrument": "OAK", "side": "buy", "quantity": 2, "price": "77.25"}'"""
    venue_file, up, back_up, *restore = blocks(PAGE.partition("### On a cluster")[0])
    with Reader(tmp_path, checks_commands=True) as reader:
        reader.run(venue_file), reader.run(up)
        shutil.copy(tmp_path / "my-venue/http.key", tmp_path / "first.key")
        shell("seriatim admin api-key add bot bot.key", "seriatim admin api-key remove first")
        shell(orders.format("bot.key") + order)
        reader.run(back_up)
        reader.stop_servers()
        shutil.rmtree(tmp_path / "my-venue")
        shell(*re.findall("`((?:mkdir|tar) [^`]+)`", PAGE), *(block.text for block in restore))
        shell(orders.format("bot.key"), prints=['"price":"77.25"'])
        with pytest.raises(AssertionError, match="401"):
            shell(orders.format("first.key"))
        reader.stop_servers()
