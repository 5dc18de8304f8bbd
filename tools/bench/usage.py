"""Memory and CPU use of a process, from /proc."""

import os
from pathlib import Path

STAT_UTIME = 11
"""Index of utime among the fields after the process name in /proc/PID/stat. stime follows it."""


def cpu_s(pid: int) -> float:
    """A process's total CPU time, in seconds."""
    after_name = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, after_name[STAT_UTIME : STAT_UTIME + 2])) / os.sysconf("SC_CLK_TCK")


def resident_bytes(pid: int) -> int:
    """A process's resident memory."""
    return int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")
