"""Latency at fixed rates. It counts from the time at which a message was due, which avoids coordinated omission."""

from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

import numpy as np

from seriatim.tools.bench.path.contenders import Contender, PathSettings
from seriatim.tools.bench.percentiles import NAMES, percentiles_us

MESSAGES_MAX = 50_000_000
"""Maximum messages per rate. It bounds memory, because every latency is stored."""
LATENCY_MAX_NS = 2**32 - 1
"""The highest latency that our load generator can record. The peer's latencies are capped at it too."""
SUSTAINED_SHARE = 0.98
"""The fraction of an offered rate that must be achieved, timed until the last response, to count as sustained."""


class RateResult(NamedTuple):
    """The result at one offered rate."""

    rate: int
    per_second: float
    latencies_ns: np.ndarray
    idle: str
    """The idle strategy of the sender."""

    @property
    def is_sustained(self) -> bool:
        """False if a backlog was left. The latencies then grow with the length of the run."""
        return self.per_second >= SUSTAINED_SHARE * self.rate


class PathResult(NamedTuple):
    """A benchmark's result fields, and each system's open-loop results for the chart."""

    fields: dict[str, Any]
    systems: dict[str, list[RateResult]]


def measure_rates(contender: Contender, settings: PathSettings) -> list[RateResult]:
    """Send at each rate in ascending order with each idle strategy, and return the best result at each rate."""
    senders = contender.senders()
    runs: dict[str, list[RateResult]] = {idle: [] for idle in senders}
    if settings.rates:
        contender.load(1, settings.seconds / 2)  # lets journals and followers catch up
    for rate in sorted(set(settings.rates)):
        for idle, send in senders.items():
            result = send(settings.window, settings.seconds, rate)
            # The last message is due an interval before the end, which would flatter a low rate.
            per_second = min(result.per_second, rate)
            runs[idle].append(RateResult(rate, per_second, np.minimum(result.latencies_ns, LATENCY_MAX_NS), idle))
    return best_at_each_rate(runs.values())


def best_at_each_rate(runs: Iterable[Sequence[RateResult]]) -> list[RateResult]:
    """For each rate, the sustained result with the lowest p99, or else the one that came nearest to the rate."""

    def rank(result: RateResult) -> tuple[int, float]:
        return (0, percentiles_us(result.latencies_ns)["p99"]) if result.is_sustained else (1, -result.per_second)

    return [min(results, key=rank) for results in zip(*runs, strict=True)]


def rate_fields(results: Sequence[RateResult]) -> dict[str, Any]:
    """The field `open_loop` of a result, with each metric keyed by rate. Empty if no rates were measured."""
    latencies_us = {str(each.rate): percentiles_us(each.latencies_ns) for each in results}
    fields = {
        "per_second": {str(each.rate): round(each.per_second) for each in results},
        "sustained": {str(each.rate): each.is_sustained for each in results},
        "idle": {str(each.rate): each.idle for each in results},
        **{f"{name}_us": {rate: values[name] for rate, values in latencies_us.items()} for name in NAMES},
    }
    return {"open_loop": fields} if results else {}
