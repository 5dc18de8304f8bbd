"""Statistics that the traders write and the live table reads, in a memory-mapped file without locks."""

from pathlib import Path

import numpy as np

BUCKETS = 480
LATENCY_NS_MIN, LATENCY_NS_MAX = 1e3, 1e11
EDGES_NS = np.geomspace(LATENCY_NS_MIN, LATENCY_NS_MAX, BUCKETS)
"""Upper edges of the latency buckets: each 4 % above the one before. The 1-2-5 buckets of the metrics are too
coarse for the percentiles that the demo prints.
"""

STATS = np.dtype(
    [
        ("session", "<i8"),
        ("sent", "<i8"),
        ("answered", "<i8"),
        ("accepted", "<i8"),
        ("rejected", "<i8"),
        ("cancelled", "<i8"),
        ("fills", "<i8"),
        ("reconnects", "<i8"),
        ("latency_counts", "<i8", (BUCKETS,)),
    ]
)
"""Counters of one trader. Latency is measured from sending a command to its last event."""


def create(path: Path, traders: int) -> np.ndarray:
    """Create a zeroed file with one STATS row per trader, and map it."""
    np.zeros(traders, STATS).tofile(path)
    return attach(path)


def attach(path: Path) -> np.ndarray:
    """Map an existing file."""
    return np.memmap(path, STATS, "r+")


def add_latencies(stats: np.ndarray, latency_ns: float, count: int) -> None:
    """Record `count` commands with this latency."""
    bucket = min(int(np.searchsorted(EDGES_NS, latency_ns)), BUCKETS - 1)
    stats["latency_counts"][..., bucket] += count


def percentiles_us(stats: np.ndarray) -> dict[str, float]:
    """The p50, p99 and p99.9 latency over all traders, in microseconds, accurate to 4 %."""
    counts = stats["latency_counts"].sum(axis=0)
    total = counts.sum()
    if not total:
        return {"p50": 0.0, "p99": 0.0, "p999": 0.0}
    ranks = np.searchsorted(np.cumsum(counts), np.array([0.5, 0.99, 0.999]) * total)
    return dict(zip(("p50", "p99", "p999"), (EDGES_NS[ranks] / 1e3).round(1).tolist(), strict=True))
