"""Runs the `seriatim` command, and checks its error messages."""

import subprocess
import sys
from contextlib import redirect_stderr, redirect_stdout
from io import StringIO
from pathlib import Path
from unittest.mock import patch

from seriatim.tools.main import main

SERIATIM = [sys.executable, "-m", "seriatim"]
ESCAPE = "\x1b"


def run_subprocess(*arguments: str | Path) -> subprocess.CompletedProcess[str]:
    """Run the command in a subprocess."""
    return subprocess.run([*SERIATIM, *map(str, arguments)], capture_output=True, text=True, timeout=60, check=False)


def run(*arguments: str | Path) -> subprocess.CompletedProcess[str]:
    """Run the command in this process, which is faster."""
    code, output, errors = 0, StringIO(), StringIO()
    with (
        patch.object(sys, "argv", ["seriatim", *map(str, arguments)]),
        redirect_stdout(output),
        redirect_stderr(errors),
    ):
        try:
            main()
        except SystemExit as exit_request:
            code = int(exit_request.code or 0)
    return subprocess.CompletedProcess(arguments, code, output.getvalue(), errors.getvalue())


def assert_fails(result: subprocess.CompletedProcess[str], *fragments: str) -> None:
    """Assert that the command failed with a plain error message that contains every fragment."""
    assert result.returncode in (1, 2), result
    assert "Traceback" not in result.stderr
    assert ESCAPE not in result.stderr
    assert result.stdout == ""
    for fragment in fragments:
        assert fragment in result.stderr
