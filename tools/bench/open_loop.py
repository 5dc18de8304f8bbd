"""Latency at fixed rates. It counts from the time at which a message was due, which avoids coordinated omission."""

from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

import numpy as np

from seriatim.tools.bench.contenders import Contender
from seriatim.tools.bench.percentiles import NAMES, percentiles_us

MESSAGES_MAX = 50_000_000
"""Limit on the messages at one rate, because each one's latency is kept."""
LATENCY_MAX_NS = 2**32 - 1
"""The load generator's limit, which is applied to the peer too."""
SUSTAINED_SHARE = 0.98
"""The share of a rate that counts as keeping up. The time includes the wait for the last response."""


class RateResult(NamedTuple):
    """The result at one offered rate."""

    rate: int
    per_second: float
    latencies_ns: np.ndarray

    @property
    def is_sustained(self) -> bool:
        """False if a backlog was left. The latencies then grow with the length of the run."""
        return self.per_second >= SUSTAINED_SHARE * self.rate


def measure_rates(contender: Contender, rates: Iterable[int], window: int, seconds: float) -> list[RateResult]:
    """Send at each rate for `seconds`, in ascending order."""
    results = []
    for rate in sorted(set(rates)):
        per_second, latencies_ns = contender.load(window, seconds, rate)
        # The last message is due an interval before the end, which would flatter a low rate.
        results.append(RateResult(rate, min(per_second, rate), np.minimum(latencies_ns, LATENCY_MAX_NS)))
    return results


def best_at_each_rate(runs: Iterable[Sequence[RateResult]]) -> list[RateResult]:
    """For each rate, the sustained result with the lowest p99, or else the one that came nearest to the rate."""

    def rank(result: RateResult) -> tuple[int, float]:
        return (0, percentiles_us(result.latencies_ns)["p99"]) if result.is_sustained else (1, -result.per_second)

    return [min(results, key=rank) for results in zip(*runs, strict=True)]


def rate_fields(results: Sequence[RateResult]) -> dict[str, Any]:
    """The field `open_loop` of a result, with each measure by rate; nothing without rates."""
    latencies_us = {str(each.rate): percentiles_us(each.latencies_ns) for each in results}
    fields = {
        "per_second": {str(each.rate): round(each.per_second) for each in results},
        "sustained": {str(each.rate): each.is_sustained for each in results},
        **{f"{name}_us": {rate: values[name] for rate, values in latencies_us.items()} for name in NAMES},
    }
    return {"open_loop": fields} if results else {}
