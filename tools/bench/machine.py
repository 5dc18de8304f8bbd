"""Describes the machine, for inclusion in every benchmark result."""

import os
import platform
from pathlib import Path
from typing import Any

from seriatim._build import PROFILE


def machine() -> dict[str, Any]:
    """Cores, processor, memory, kernel, Python, build profile and load of this machine."""
    return {
        "cores": os.cpu_count(),
        "processor": _proc_field("/proc/cpuinfo", "model name") or platform.machine(),
        "memory_gib": round(os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30, 1),
        "kernel": platform.release(),
        "python": platform.python_version(),
        "profile": PROFILE,
        "load_1min": round(os.getloadavg()[0], 2),
    }


def _proc_field(path: str, name: str) -> str | None:
    if not Path(path).exists():
        return None
    lines = (line.partition(":") for line in Path(path).read_text().splitlines())
    return next((value.strip() for key, _, value in lines if key.strip() == name), None)
