"""The disk, memory and logon times of each day, and their growth over a run."""

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from statistics import median

MIB = 1 << 20
MEASURES = "disk_mib", "venue_memory_mib", "logon_ms"
CHECKED_DAYS_MIN = 30
SAMPLES_MIN = 3
"""Minimum samples that a series needs, in both the first and the last third of the run, to be checked."""
GROWTH_MAX = 1.5
TOLERANCES = {"disk_mib": 2.0, "venue_memory_mib": 0.0, "logon_ms": 100.0}
"""Growth that is allowed beyond `GROWTH_MAX`: one segment on disk, and scheduling delays in a logon."""


@dataclass(frozen=True, slots=True)
class Day:
    """The measurements of one day: by log, by process and by protocol."""

    incident: str
    disk_mib: Mapping[str, float]
    venue_memory_mib: Mapping[str, float]
    logon_ms: Mapping[str, float]
    """The longest time from a logon to the first order's response. `cold` logons follow a crash. `restored` logons
    follow a restore, which adds a refused logon and a resend.
    """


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
    """Describe each log, process and kind of logon that keeps growing. A short run is not checked.

    Sizes are compared by their median. Logons are compared by their minimum, because other load only adds time.
    """
    if len(days) < CHECKED_DAYS_MIN:
        return []
    count, found = len(days) // 3, []
    for measure in MEASURES:
        typical = min if measure == "logon_ms" else median
        early, late = _series(days[:count], measure), _series(days[-count:], measure)
        for name in sorted(early.keys() & late.keys()):
            first, last = typical(early[name]), typical(late[name])
            has_samples = min(len(early[name]), len(late[name])) >= SAMPLES_MIN
            if has_samples and last > GROWTH_MAX * first + TOLERANCES[measure]:
                found.append(f"{measure} of {name}: from {first:.1f} to {last:.1f}")
    return found


def _series(days: Sequence[Day], measure: str) -> dict[str, list[float]]:
    series: dict[str, list[float]] = {}
    for day in days:
        for name, value in getattr(day, measure).items():
            series.setdefault(name, []).append(value)
    return series
