"""Runs QuickFIX's acceptor as a subprocess, and writes QuickFIX configuration files."""

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path

from seriatim.venue.supervisor.helpers import free_port
from tests.waiting import TIMEOUT_S

HERE = Path(__file__).parent
VERSIONS = {"FIX.4.2": {}, "FIX.4.4": {}, "FIXT.1.1": {"DefaultApplVerID": "FIX.5.0SP2"}}
RESET_HOUR = (datetime.now(UTC).hour - 2) % 24
"""The engines disconnect and reset their sessions once a day. No test run lasts until this hour."""
DEFAULTS = {
    "StartTime": f"{RESET_HOUR:02}:00:01",
    "EndTime": f"{RESET_HOUR:02}:00:00",
    "HeartBtInt": 30,
    "UseDataDictionary": "N",
}


def settings(default: dict[str, object], sessions: list[dict[str, object]]) -> str:
    """Return the text of a QuickFIX configuration file."""
    sections = [("DEFAULT", {**DEFAULTS, **default}), *(("SESSION", session) for session in sessions)]
    return "\n".join(line for name, values in sections for line in (f"[{name}]", *lines(values))) + "\n"


def lines(values: dict[str, object]) -> list[str]:
    """Format settings, one per line."""
    return [f"{name}={value}" for name, value in values.items()]


def compile_loopback_library(folder: Path) -> Path:
    """Compile the preload library that binds the acceptor to the loopback interface."""
    library = folder / "on_loopback.so"
    command = ["cc", "-O1", "-Wall", "-Werror", "-fPIC", "-shared", "-o", str(library)]
    subprocess.run([*command, str(HERE / "on_loopback.c"), "-ldl"], check=True, timeout=TIMEOUT_S)
    return library


@contextmanager
def acceptor(folder: Path, library: Path, **overrides: object) -> Iterator[tuple[int, subprocess.Popen[str]]]:
    """Run an acceptor with a DESK -> VENUE session for each FIX version; yield its port and process."""
    port = free_port()
    default = {"ConnectionType": "acceptor", "SocketAcceptPort": port, "SocketReuseAddress": "Y"}
    default |= {"FileLogPath": folder / "log", "SenderCompID": "VENUE", "TargetCompID": "DESK", **overrides}
    configuration = folder / "acceptor.cfg"
    configuration.write_text(settings(default, [{"BeginString": name, **values} for name, values in VERSIONS.items()]))
    command = [sys.executable, str(HERE / "quickfix_acceptor.py"), str(configuration)]
    environment = {**os.environ, "LD_PRELOAD": str(library)}
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, env=environment, text=True) as process:
        assert process.stdout is not None
        try:
            assert process.stdout.readline() == "listening\n"
            yield port, process
        finally:
            process.kill()
