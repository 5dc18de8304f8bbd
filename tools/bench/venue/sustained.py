"""The rule for falling behind, and the search for the highest rate at which no reader does."""

from collections import defaultdict, deque
from collections.abc import Callable, Mapping
from math import isqrt
from statistics import median

LAG_MEDIAN_S, LAG_MAX_S = 0.25, 2.0
"""Limits of a reader's lag: for its median within a window, and for any one moment."""
WINDOW_S = 10.0
STAGES = "acks", "node", "recorder", "publisher", "follower", "receiver"
"""The kinds of readers. A lag spreads only to later ones."""

RATE_MIN, RATE_FIRST = 1_000, 100_000
PROBE_S = 3.0
STEP, RESOLUTION = 4, 1.1
"""The factor between the first probes, and the ratio of a failed to a passed rate that ends the bisection."""
BACKOFF = 0.9
"""A probe is too short to show an overload of up to a tenth, so this share of its rate is confirmed."""


class Lags:
    """The recent lags of all readers behind the schedule of a trial that lasts `seconds`."""

    def __init__(self, seconds: float) -> None:
        self._window_s = min(WINDOW_S, seconds / 2)
        self._samples: defaultdict[str, deque[tuple[float, float]]] = defaultdict(deque)

    def add(self, elapsed_s: float, lags_s: Mapping[str, float]) -> str | None:
        """Add a sample. If a reader has fallen behind, return the earliest one that has half of the largest lag."""
        for name, lag_s in lags_s.items():
            samples = self._samples[name]
            samples.append((elapsed_s, lag_s))
            while samples[0][0] < elapsed_s - self._window_s:
                samples.popleft()
        latest_s = {name: samples[-1][1] for name, samples in self._samples.items()}
        medians_s = {name: median(lag_s for _, lag_s in samples) for name, samples in self._samples.items()}
        return _cause(latest_s, LAG_MAX_S) or (_cause(medians_s, LAG_MEDIAN_S) if elapsed_s >= self._window_s else None)


def _cause(lags_s: Mapping[str, float], limit_s: float) -> str | None:
    if (largest_s := max(lags_s.values())) <= limit_s:
        return None
    behind = (name for name, lag_s in lags_s.items() if lag_s >= largest_s / 2)
    return min(behind, key=lambda name: STAGES.index(name.split()[0]))


def search(behind_at: Callable[[int, float], str | None], seconds: float) -> tuple[int | None, str | None]:
    """The highest rate that was sustained for `seconds`, if any, and the reader that fell behind at the next one.

    `behind_at` sends at a rate for a time, and returns the reader that fell behind. A returned rate was its last call.
    """
    passed, failed, rate, limit, probe_s = 0, 0, RATE_FIRST, None, min(PROBE_S, seconds)
    while rate >= RATE_MIN and not 0 < failed <= passed * RESOLUTION:
        # One stall can fail a probe. That would cost a whole step if the probe is the first to bound the search.
        if (behind := behind_at(rate, probe_s)) and (failed or (behind := behind_at(rate, probe_s))):
            failed, limit = rate, behind
        else:
            passed = rate
        rate = isqrt(passed * failed) or passed * STEP or failed // STEP
    rate, backoff = passed, BACKOFF
    while (rate := round(rate * backoff)) >= RATE_MIN:
        if not (behind := behind_at(rate, seconds)):
            return rate, limit
        limit, backoff = behind, backoff * BACKOFF
    return None, limit
