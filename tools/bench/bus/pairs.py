"""The settings of `seriatim bench bus`, and its alternating pairs of runs."""

import statistics
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from seriatim._common.atomic_files import sync_folder
from seriatim.journal.format.layout import scan, segment_path
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.tools.bench.percentiles import NAMES
from seriatim.tools.bench.venue.systems import check_space


@dataclass(frozen=True, slots=True, kw_only=True)
class BusSettings:
    """Benchmark parameters."""

    folder: Path
    sizes_bytes: Sequence[int]
    seconds: float
    pairs: int
    window: int
    with_peer: bool


@dataclass(frozen=True, slots=True)
class Run:
    """One system's half of a pair."""

    per_second: float
    disk_bytes_per_message: float
    latencies_us: dict[str, dict[str, float]] = field(default_factory=dict)
    """Percentiles, under the names of their result fields."""


def measure_pairs(own: Callable[[], Run], peer: Callable[[], Run] | None, settings: BusSettings) -> dict[str, Any]:
    """Run both systems in turn, each going first in every other pair. A machine's speed drifts within seconds, so
    ratios are taken within pairs.
    """
    systems = {"seriatim": own} | ({"peer": peer} if peer else {})
    runs: dict[str, list[Run]] = {name: [] for name in systems}
    for pair in range(settings.pairs):
        for name in reversed(systems) if pair % 2 else systems:
            check_space(settings.folder)
            sync_folder(settings.folder)  # or the next run would pay for the deletion of the last one's files
            runs[name].append(systems[name]())
    result = {name: _summary(each) for name, each in runs.items()}
    if peer:
        ratios = [ours.per_second / theirs.per_second for ours, theirs in zip(*runs.values(), strict=True)]
        result["times_peer"] = median_and_range(ratios, 2)
    return result


def median_and_range(values: Sequence[float], digits: int | None = None) -> dict[str, float]:
    """The result fields for repeated measurements."""
    fields = {"p50": statistics.median(values), "min": min(values), "max": max(values)}
    return {name: round(value, digits) for name, value in fields.items()}


def journal_bytes(journal: Path) -> int:
    """The bytes in use in a journal's segments, including LMDB's own pages."""
    return sum(used_bytes(segment_path(journal, index)) for index in scan(journal).segments)


def _summary(runs: Sequence[Run]) -> dict[str, Any]:
    return {
        "messages_per_second": median_and_range([run.per_second for run in runs]),
        "disk_bytes_per_message": round(statistics.median(run.disk_bytes_per_message for run in runs), 1),
        **{
            kind: {name: round(statistics.median(run.latencies_us[kind][name] for run in runs), 2) for name in NAMES}
            for kind in runs[0].latencies_us
        },
    }
