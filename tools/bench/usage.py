"""Memory and CPU use of a process, from /proc."""

import os
from contextlib import suppress
from pathlib import Path

STAT_UTIME = 11
"""Index of utime among the fields after the process name in /proc/PID/stat. stime, cutime and cstime follow."""


def cpu_s(pid: int) -> float:
    """A process's total CPU time, in seconds."""
    return _stat_times_s(pid, 2)


def family_cpu_s(pid: int) -> float:
    """The CPU time of a process and all its descendants, running or ended, in seconds."""
    total_s = _stat_times_s(pid, 4)
    for children in Path(f"/proc/{pid}/task").glob("*/children"):
        with suppress(FileNotFoundError, ProcessLookupError):  # the thread or a child has just ended
            total_s += sum(family_cpu_s(int(child)) for child in children.read_text().split())
    return total_s


def _stat_times_s(pid: int, fields: int) -> float:
    after_name = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, after_name[STAT_UTIME : STAT_UTIME + fields])) / os.sysconf("SC_CLK_TCK")


def resident_bytes(pid: int) -> int:
    """A process's resident memory."""
    return int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")
