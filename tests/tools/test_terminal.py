"""Terminal output of the long-running commands."""

import os
import pty
import re
import select
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from tests.command_line import SERIATIM
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system

STYLE = re.compile(r"\x1b\[[\d;]*m")
SHOW_CURSOR = "\x1b[?25h"
"""Escape sequence that shows the cursor again, which marks the end of a progress bar."""
ERASE_LINE = "\x1b[2K"


@contextmanager
def in_terminal(*arguments: object) -> Iterator[int]:
    """Run a command on a pseudo-terminal and yield the controlling side."""
    controller_fd, terminal_fd = pty.openpty()
    command = [*SERIATIM, *map(str, arguments)]
    environment = {**os.environ, "TERM": "xterm", "COLUMNS": "100"}
    process = subprocess.Popen(
        command, stdin=terminal_fd, stdout=terminal_fd, stderr=terminal_fd, env=environment, start_new_session=True
    )
    os.close(terminal_fd)
    try:
        yield controller_fd
        process.terminate()
        while read(controller_fd):
            pass
        assert process.wait(TIMEOUT_S) == 0
    finally:
        process.kill()
        process.wait()
        os.close(controller_fd)


def read(terminal: int) -> str:
    """The available output; empty at the end."""
    assert select.select([terminal], [], [], TIMEOUT_S)[0], "no output"
    with suppress(OSError):  # the other side is closed
        return os.read(terminal, 1 << 16).decode(errors="replace")
    return ""


def read_startup_output(terminal: int, started: str) -> str:
    """All output, without colours, until `started` is logged and the progress bar has ended."""
    output, deadline_s = "", time.monotonic() + TIMEOUT_S
    while started not in output or SHOW_CURSOR not in output:
        assert time.monotonic() < deadline_s, output
        chunk = read(terminal)
        assert chunk, output
        output = STYLE.sub("", output + chunk)
    return output


def test_the_progress_bar_ends_after_startup_and_log_lines_start_on_their_own_line(tmp_path: Path):
    journal, driver = tmp_path / "journal", ("--aeron-dir", tmp_path / "driver")
    with in_terminal("node", journal, "--segment-mib", 16, *driver) as node:
        texts = [read_startup_output(node, "node started")]
        with (
            in_terminal("recorder", journal, tmp_path / "log", *driver) as recorder,
            in_terminal("marketdata", journal, *driver) as publisher,
        ):
            texts.append(read_startup_output(recorder, "recorder started"))
            texts.append(read_startup_output(publisher, "publisher started"))
    for text in texts:
        prefixes = [text[: match.start()] for match in re.finditer(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d \[", text)]
        assert prefixes
        assert all(prefix.endswith(("\n", ERASE_LINE)) for prefix in prefixes), text


def test_a_character_that_the_locale_lacks_does_not_stop_a_command():
    environment = os.environ | {"PYTHONIOENCODING": "latin-1:strict"}
    assert rb"\u2026" in subprocess.check_output([*SERIATIM, "keygen", "--help"], env=environment, timeout=TIMEOUT_S)


@pytest.mark.parametrize("words", [["--help"], ["sim", "--seeds", "1"]], ids=["click", "rich"])
def test_a_closed_pipe_is_not_reported_as_a_fault(words: list[str]):
    reader, writer = os.pipe()
    os.close(reader)
    with os.fdopen(writer, "wb") as pipe:
        assert subprocess.run([*SERIATIM, *words], stdout=pipe, timeout=TIMEOUT_S, check=False).returncode == 141
