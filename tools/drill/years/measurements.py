"""The disk, memory and logon times of each day, and their growth over a run."""

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from statistics import median

MIB = 1 << 20
MEASURES = "disk_mib", "venue_memory_mib", "logon_ms"
JUDGED = "disk_mib", "venue_memory_mib"
"""Logon times depend on the machine's load, so they are only reported."""
JUDGED_DAYS_MIN = 30
GROWTH_MAX = 1.5


@dataclass(frozen=True, slots=True)
class Day:
    """The measurements of one day: by log, by process and by protocol."""

    incident: str
    disk_mib: Mapping[str, float]
    venue_memory_mib: Mapping[str, float]
    logon_ms: Mapping[str, float]
    """The slowest logon, until the response to its first order."""


def disk_mib(folder: Path) -> float:
    """The space allocated to the files in a directory and below."""
    blocks = 0
    for path in folder.rglob("*"):
        with suppress(FileNotFoundError):  # truncated meanwhile
            blocks += path.stat().st_blocks
    return round(blocks * 512 / MIB, 1)


def memory_mib(pid: int) -> float:
    """A process's resident memory, without mapped files and shared memory."""
    found = re.search(r"RssAnon:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())
    return round(int(found[1]) / 1024, 1) if found else 0.0


def growth(days: Sequence[Day]) -> dict[str, dict[str, float]]:
    """For each measure, the median of the daily totals in the first and the last third of the days."""
    count = max(len(days) // 3, 1)
    thirds = {"first_third": days[:count], "last_third": days[-count:]}
    return {
        measure: {
            name: round(median(sum(getattr(day, measure).values()) for day in part), 1) for name, part in thirds.items()
        }
        for measure in MEASURES
    }


def growing(days: Sequence[Day]) -> list[str]:
    """The measures that do not stay flat. A run that is too short to tell has none."""
    if len(days) < JUDGED_DAYS_MIN:
        return []
    medians = growth(days)
    return [name for name in JUDGED if medians[name]["last_third"] > GROWTH_MAX * medians[name]["first_third"]]
