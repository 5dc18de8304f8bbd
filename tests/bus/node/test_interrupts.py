"""Ctrl-C during command startup exits silently."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

SLOW_IMPORT = """
import pathlib, time
pathlib.Path(__file__).with_suffix(".begun").touch()
for _ in range(600):  # Python does not wake from a sleep for a signal that arrived just before it
    time.sleep(0.1)
"""
INTERRUPTIBLE = """
import os, signal, sys
signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell's background jobs ignore it
os.execv(sys.argv[1], sys.argv[1:])
"""
COMMANDS = {"module": [sys.executable, "-m", "seriatim"], "script": [str(Path(sys.executable).with_name("seriatim"))]}


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("slow", ["click", "lmdb"])
def test_an_interrupt_while_a_command_is_imported_is_silent(command: str, slow: str, tmp_path: Path):
    """The CLI imports `click` and the node imports `lmdb`; a stub makes that import take a minute."""
    (tmp_path / f"{slow}.py").write_text(SLOW_IMPORT)
    with subprocess.Popen(
        [sys.executable, "-c", INTERRUPTIBLE, *COMMANDS[command], "node", str(tmp_path / "journal")],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        env={**os.environ, "PYTHONPATH": str(tmp_path)},
    ) as process:
        try:
            wait_for((tmp_path / f"{slow}.begun").exists)
            process.send_signal(signal.SIGINT)
            assert process.communicate(timeout=TIMEOUT_S) == (b"", b"")
            assert process.returncode == 130
        finally:
            process.kill()
