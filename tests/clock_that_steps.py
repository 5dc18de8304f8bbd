"""Runs a program under libfaketime, so that it can step its wall clock. Monotonic clocks are unaffected."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.waiting import TIMEOUT_S

LIBRARY = next(Path("/usr").glob("lib*/**/faketime/libfaketimeMT.so.1"), None)
needs_libfaketime = pytest.mark.skipif(LIBRARY is None, reason="libfaketime is not installed")

PRELUDE = """
import select, sys, time
from pathlib import Path
from tests.waiting import wait_for

time.sleep = lambda seconds: select.select([], [], [], seconds)  # libfaketime gives time.sleep the wrong clock

def set_clock(seconds):
    draft = Path(sys.argv[1] + ".new")  # other threads read the offset at any time, and must not find it empty
    draft.write_text(f"{seconds:+}")
    draft.replace(sys.argv[1])
"""


def run(program: str, folder: Path) -> str:
    """Run a program that can call `set_clock` and `wait_for`, and return its output."""
    offset = folder / "offset"
    offset.write_text("+0")
    environment = {
        "LD_PRELOAD": str(LIBRARY),
        "FAKETIME_TIMESTAMP_FILE": str(offset),
        "FAKETIME_NO_CACHE": "1",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        "FAKETIME_FORCE_MONOTONIC_FIX": "0",
        "NO_FAKE_STAT": "1",
    }
    command = [sys.executable, "-c", PRELUDE + program, str(offset), str(folder)]
    result = subprocess.run(
        command,
        cwd=Path(__file__).parents[1],
        env={**os.environ, **environment},
        capture_output=True,
        text=True,
        check=False,
        timeout=TIMEOUT_S,
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout + result.stderr
