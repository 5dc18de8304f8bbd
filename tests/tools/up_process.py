"""Runs `seriatim up`."""

import json
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.command_line import SERIATIM
from tests.waiting import TIMEOUT_S


@contextmanager
def up(
    folder: Path, aeron_dir: Path, ports: list[int], host: str = "127.0.0.1", flags: tuple[str, ...] = ()
) -> Iterator[tuple[subprocess.Popen[str], dict[str, Any]]]:
    options = zip(("--http", "--fix", "--fix-market-data", "--http-market-data"), ports, strict=True)
    addresses = [argument for name, port in options for argument in (name, f"{host}:{port}")]
    command = [*SERIATIM, "up", str(folder), "--aeron-dir", str(aeron_dir), "--json", *addresses, *flags]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            yield process, json.loads(process.stdout.readline())
            process.send_signal(signal.SIGINT)
            assert process.wait(TIMEOUT_S) in (0, 130)
        finally:
            process.kill()


def children(pid: int) -> dict[str, int]:
    """PIDs of a process's children, by `seriatim` subcommand."""
    pids = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    command_lines = {child: Path(f"/proc/{child}/cmdline").read_text().split("\0") for child in pids}
    return {line[line.index("seriatim") + 1]: int(child) for child, line in command_lines.items() if "seriatim" in line}
