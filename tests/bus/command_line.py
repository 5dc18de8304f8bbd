"""Runs the `seriatim` command, and checks its error messages."""

import subprocess
from pathlib import Path

from tests.command_line import run_process

ESCAPE = "\x1b"


def run_subprocess(*arguments: str | Path) -> subprocess.CompletedProcess[str]:
    """Run the command in a subprocess."""
    return run_process(*arguments)


def assert_fails(result: subprocess.CompletedProcess[str], *fragments: str) -> None:
    """Assert that the command failed with a plain error message that contains every fragment."""
    assert result.returncode in (1, 2), result
    assert "Traceback" not in result.stderr
    assert ESCAPE not in result.stderr
    assert result.stdout == ""
    for fragment in fragments:
        assert fragment in result.stderr
