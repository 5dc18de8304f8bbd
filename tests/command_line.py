"""Runs the `seriatim` command: in this process, or in a child where the process boundary is under test."""

import subprocess
import sys
from contextlib import redirect_stderr, redirect_stdout
from io import StringIO
from typing import Any
from unittest.mock import patch

from seriatim._common.log import Log
from seriatim.tools.main import main

SERIATIM = sys.executable, "-m", "seriatim"


def run_process(*arguments: object, **options: Any) -> subprocess.CompletedProcess[str]:
    """Run the command in a child process. `options` go to `subprocess.run`."""
    options = {"timeout": 90, "capture_output": True, "text": True, **options}
    return subprocess.run([*SERIATIM, *map(str, arguments)], check=False, **options)


def run_main(*arguments: object) -> subprocess.CompletedProcess[str]:
    """Run the command in this process, which saves a child's imports."""
    command, stdout, stderr, code = ["seriatim", *map(str, arguments)], StringIO(), StringIO(), 0
    handler = patch.object(Log, "handler", Log.handler)  # Restores the handler, which a command replaces.
    with patch("sys.argv", command), handler, redirect_stdout(stdout), redirect_stderr(stderr):
        try:
            main()
        except SystemExit as exit_request:
            code = int(exit_request.code or 0)
    return subprocess.CompletedProcess(command, code, stdout.getvalue(), stderr.getvalue())


def output_of(*arguments: object) -> str:
    """The standard output of a command that must succeed."""
    completed = run_main(*arguments)
    assert completed.returncode == 0, completed.stderr
    return completed.stdout


def error_of(*arguments: object, code: int = 1) -> str:
    """The message, on one line, of a command that must fail with `code` and print no result."""
    completed = run_main(*arguments)
    assert (completed.returncode, completed.stdout) == (code, ""), completed.stderr
    return " ".join(completed.stderr.split())
