"""The rate limits of a key."""

import time

SECOND_NS = 1_000_000_000


class Throttle:
    """A token bucket whose burst size equals its rate per second; 0 for no limit."""

    def __init__(self, per_second: int) -> None:
        self._interval_ns = SECOND_NS // per_second if per_second else 0
        self._next_at_ns = 0
        """Theoretical arrival time of the next token, as in GCRA: when it would be due if all were evenly spaced."""

    def take(self, count: int = 1) -> float:
        """Take `count` tokens and return 0, or take none and return the seconds to wait."""
        if not self._interval_ns:
            return 0.0
        now_ns = time.monotonic_ns()
        next_at_ns = max(self._next_at_ns, now_ns) + count * self._interval_ns
        if next_at_ns - now_ns > SECOND_NS:
            return (next_at_ns - now_ns) / SECOND_NS - 1.0
        self._next_at_ns = next_at_ns
        return 0.0
