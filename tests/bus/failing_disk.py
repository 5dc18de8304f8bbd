"""Builds `failing_disk.c`, which makes a process's disk fail or hang."""

import subprocess
from pathlib import Path

from tests.waiting import TIMEOUT_S


def failing_disk(directory: Path, trigger: Path) -> dict[str, str]:
    """The environment of a process whose writes under `directory` fail or hang while `trigger` exists."""
    library, source = trigger.with_name("failing_disk.so"), Path(__file__).with_suffix(".c")
    if not library.exists():
        command = ["cc", "-O1", "-Wall", "-Werror", "-fPIC", "-shared", "-o", str(library), str(source), "-ldl"]
        subprocess.run(command, check=True, timeout=TIMEOUT_S)
    return {"LD_PRELOAD": str(library), "FAIL_WHEN": str(trigger), "FAIL_UNDER": str(directory)}
