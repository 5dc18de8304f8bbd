"""Frequently started programs import few modules, because unused imports can double a node's startup time."""

import subprocess
import sys
from pathlib import Path

import pytest

from seriatim.venue.supervisor.node import SupervisedNode
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.smoke

HEAVY = {"asyncio", "numpy", "pygments", "rich", "seriatim.client", "seriatim.engine", "structlog"}

RECORD_MODULES = """
import atexit, runpy, sys
_, modules_file, module, *arguments = sys.argv
atexit.register(lambda: print(*sys.modules, file=open(modules_file, "w")))
sys.argv = [module, *arguments]
runpy.run_module(module, run_name="__main__")
"""
"""Run a module like `python -m`, and write the names of the loaded modules to a file at exit."""


def test_the_node_and_journal_tools_import_no_heavy_modules(tmp_path: Path):
    modules_file = tmp_path / "modules"

    def loaded_by(*arguments: str | Path) -> set[str]:
        command = [sys.executable, "-c", RECORD_MODULES, modules_file, *arguments]
        subprocess.run(command, capture_output=True, check=True, timeout=TIMEOUT_S)
        return set(modules_file.read_text().split())

    options = ("--segment-mib", "2")
    with SupervisedNode(
        tmp_path / "journal", program=("-c", RECORD_MODULES, str(modules_file), "seriatim"), options=options
    ) as venue:
        venue.stop()
    node_modules = set(modules_file.read_text().split())
    assert "seriatim.sequencer.node" in node_modules
    assert not node_modules & HEAVY

    info_modules = loaded_by("seriatim", "journal", "info", venue.journal)
    assert "seriatim.tools.commands.journal.inspect" in info_modules
    assert not info_modules & (HEAVY - {"pygments", "rich"})  # it prints a table

    fix_client_modules = loaded_by("seriatim", "fix", "--help")
    assert not fix_client_modules & HEAVY

    gateway_modules = loaded_by("seriatim", "gateway", "fix", "--help")
    assert gateway_modules & HEAVY == {"numpy", "seriatim.client", "seriatim.engine"}

    assert "asyncio" not in loaded_by("seriatim", "recorder", "--help")
    assert not loaded_by("seriatim.tools.drill.mutant", "nosync", "--help") & HEAVY
