"""Runs the `seriatim` command: in this process, or in a child where the process boundary is under test."""

import subprocess
import sys
import threading
from contextlib import redirect_stderr, redirect_stdout
from io import StringIO
from typing import Any
from unittest.mock import patch

from seriatim._common.log import Handler, Log, emit_to_structlog
from seriatim.tools.main import main
from tests.waiting import TIMEOUT_S

SERIATIM = sys.executable, "-m", "seriatim"


def run_process(*arguments: object, **options: Any) -> subprocess.CompletedProcess[str]:
    """Run the command in a child process. `options` go to `subprocess.run`."""
    options = {"timeout": TIMEOUT_S, "capture_output": True, "text": True, **options}
    return subprocess.run([*SERIATIM, *map(str, arguments)], check=False, **options)


def run_main(*arguments: object) -> subprocess.CompletedProcess[str]:
    """Run the command in this process, which avoids the import time of a child process."""
    command, stdout, stderr, code = ["seriatim", *map(str, arguments)], StringIO(), StringIO(), 0
    # Leaving the patch also removes any handler that the command installs.
    handler = patch.object(Log, "handler", staticmethod(_own_thread_handler()))
    with patch("sys.argv", command), handler, redirect_stdout(stdout), redirect_stderr(stderr):
        try:
            main()
        except SystemExit as exit_request:
            code = int(exit_request.code or 0)
    return subprocess.CompletedProcess(command, code, stdout.getvalue(), stderr.getvalue())


def _own_thread_handler() -> Handler:
    """Wrap the log handler so that lines from other threads, such as a client's, stay out of the command's output."""
    handler, thread, stream = Log.handler, threading.get_ident(), sys.stderr

    def emit(name: str, level: str, event: str, details: dict[str, Any]) -> None:
        if handler is emit_to_structlog and threading.get_ident() != thread:
            print(name, level, event, details, file=stream)
        else:
            handler(name, level, event, details)

    return emit


def output_of(*arguments: object) -> str:
    """The standard output of a command that must succeed."""
    completed = run_main(*arguments)
    assert completed.returncode == 0, completed.stderr
    return completed.stdout


def error_of(*arguments: object, code: int = 1) -> str:
    """The message, on one line, of a command that must fail with `code` and print no result."""
    completed = run_main(*arguments)
    assert (completed.returncode, completed.stdout) == (code, ""), completed
    return " ".join(completed.stderr.split())
