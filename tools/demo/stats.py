"""The traders' statistics and the demo's signals to them, in a memory-mapped file. Each field has one writer."""

from dataclasses import dataclass
from pathlib import Path
from typing import Self

import numpy as np

BUCKETS = 480
LATENCY_NS_MIN, LATENCY_NS_MAX = 1e3, 1e11
EDGES_NS = np.geomspace(LATENCY_NS_MIN, LATENCY_NS_MAX, BUCKETS)
"""Upper edges of the latency buckets: each 4 % above the one before. The 1-2-5 buckets of the metrics are too
coarse for the percentiles that the demo prints.
"""
PERCENTILES = {"p50": 0.5, "p99": 0.99, "p999": 0.999, "max": 1.0}

STATS = np.dtype(
    [
        ("session", "<i8"),
        ("sent", "<i8"),
        ("answered", "<i8"),
        ("accepted", "<i8"),
        ("rejected", "<i8"),
        ("cancelled", "<i8"),
        ("fills", "<i8"),
        ("latency_counts", "<i8", (BUCKETS,)),
        ("failover_wait_ns", "<i8"),  # the highest latency between `is_kill_begun` and `has_resumed`
        ("has_resumed", "?"),  # an order sent after `killed_at_ns` has its response
        # Written by the demo:
        ("may_trade", "?"),
        ("is_kill_begun", "?"),
        ("killed_at_ns", "<i8"),  # the monotonic time by which the leader had exited
    ],
    align=True,
)
"""The row of one trader. Latency is measured from sending a command to its last event."""


def create(path: Path, traders: int) -> np.ndarray:
    """Create a zeroed file with one STATS row per trader, and map it."""
    np.zeros(traders, STATS).tofile(path)
    return attach(path)


def attach(path: Path) -> np.ndarray:
    """Map an existing file."""
    return np.asarray(np.memmap(path, STATS, "r+"))


def record_response(stats: np.ndarray, count: int, sent_at_ns: int, now_ns: int) -> None:
    """Record that a batch of `count` commands is acknowledged. `stats` is an array of one trader's row."""
    row, latency_ns = stats[0], now_ns - sent_at_ns
    row["latency_counts"][min(int(np.searchsorted(EDGES_NS, latency_ns)), BUCKETS - 1)] += count
    row["answered"] += count
    if row["is_kill_begun"] and not row["has_resumed"]:
        row["failover_wait_ns"] = max(row["failover_wait_ns"], latency_ns)
        row["has_resumed"] = 0 < row["killed_at_ns"] <= sent_at_ns


def percentiles_us(latency_counts: np.ndarray, *names: str) -> dict[str, float]:
    """These `PERCENTILES` of the latency over all traders, in microseconds, accurate to 4 %; 0 without samples."""
    counts = latency_counts.sum(axis=0)
    if not (total := counts.sum()):
        return dict.fromkeys(names, 0.0)
    ranks = np.searchsorted(np.cumsum(counts), [PERCENTILES[name] * total for name in names])
    return dict(zip(names, (EDGES_NS[ranks] / 1e3).round(1).tolist(), strict=True))


@dataclass(frozen=True, slots=True)
class Interval:
    """The traders' counts at the end of an interval, and their rates and latencies within it."""

    totals: dict[str, int]
    rates: dict[str, float]
    latency_us: dict[str, float]

    @classmethod
    def between(cls, before: np.ndarray, after: np.ndarray, seconds: float) -> Self:
        """The interval between two copies of the STATS rows."""
        earlier, totals = totals_of(before), totals_of(after)
        rates = {name: (totals[name] - earlier[name]) / seconds for name in totals}
        return cls(
            totals, rates, percentiles_us(after["latency_counts"] - before["latency_counts"], "p50", "p99", "max")
        )


def totals_of(stats: np.ndarray) -> dict[str, int]:
    """The counts over all traders. An execution fills two orders."""
    totals = {name: int(stats[name].sum()) for name in ("sent", "answered", "accepted", "cancelled", "rejected")}
    return {**totals, "executions": int(stats["fills"].sum()) // 2}
