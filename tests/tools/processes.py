"""Helpers for tests that stop processes: bounded waits and checks for leftovers."""

import time
from collections.abc import Callable
from pathlib import Path


def wait_for(condition: Callable[[], object], bound_s: float = 60.0) -> None:
    """Wait until `condition()` is true; fail after `bound_s`."""
    deadline_s = time.monotonic() + bound_s
    while not condition():
        assert time.monotonic() < deadline_s, f"timed out after {bound_s} s"
        time.sleep(0.01)


def children(pid: int) -> list[int]:
    """PIDs of the process's live children."""
    return [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def is_alive(pid: int) -> bool:
    """True if the process exists and is not a zombie."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):  # the latter if it is reaped between the open and the read
        return False


def driver_folders(pid: int) -> list[str]:
    """Directories of the media drivers that the process has started."""
    return [path.name for path in Path("/dev/shm").glob(f"seriatim-{pid}-*")]
