"""Runs a program under libfaketime, so that it can step its wall clock. Monotonic clocks are unaffected."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.waiting import TIMEOUT_S

LIBRARY = next(Path("/usr").glob("lib*/**/faketime/libfaketimeMT.so.1"), None)
needs_libfaketime = pytest.mark.skipif(LIBRARY is None, reason="libfaketime is not installed")

ENVIRONMENT = {
    "LD_PRELOAD": str(LIBRARY),
    "FAKETIME_DONT_FAKE_MONOTONIC": "1",
    "FAKETIME_FORCE_MONOTONIC_FIX": "0",
    "NO_FAKE_STAT": "1",
}
SLEEP = "import select, time; time.sleep = lambda seconds: select.select([], [], [], seconds)"
"""Replaces `time.sleep`, to which libfaketime gives the wrong clock."""

PRELUDE = """
import sys
from pathlib import Path
from tests.waiting import wait_for

def set_clock(seconds, modifier=""):
    draft = Path(sys.argv[1] + ".new")  # other threads read the offset at any time, and must not find it empty
    draft.write_text(f"{seconds:+}{modifier}")
    draft.replace(sys.argv[1])
"""


def shifted(command: list[str], seconds: int) -> list[str]:
    """A command line with `-m seriatim`, changed so that its wall clock is ahead by this much."""
    variables = [f"{name}={value}" for name, value in (ENVIRONMENT | {"FAKETIME": f"{seconds:+}"}).items()]
    program, index = f"{SLEEP}; from seriatim.tools.main import main; main()", command.index("-m")
    return ["env", *variables, *command[:index], "-c", program, *command[index + 2 :]]


def run(program: str, folder: Path) -> str:
    """Run a program that can call `set_clock` and `wait_for`, and return its output."""
    offset = folder / "offset"
    offset.write_text("+0")
    environment = ENVIRONMENT | {"FAKETIME_TIMESTAMP_FILE": str(offset), "FAKETIME_NO_CACHE": "1"}
    command = [sys.executable, "-c", SLEEP + PRELUDE + program, str(offset), str(folder)]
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
