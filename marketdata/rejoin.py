"""Decides when a receiver subscribes again after the media driver has evicted it.

Subscribers on one driver share a window, and one that does not read holds the others up until it is evicted. So its
subscription then closes itself, and it must not return before its program reads again.
"""

import math

from seriatim.marketdata.outbox import EVICTION_TIMEOUT_NS

PAUSE_S = EVICTION_TIMEOUT_NS / 1e9
STEADY_S = 0.25
"""A program that has polled for this long without a pause of `PAUSE_S` rejoins."""
DELAY_MIN_S, DELAY_MAX_S = 1.0, 60.0
"""Any other program rejoins after a delay, which doubles while it keeps being evicted."""


class RejoinPolicy:
    """The polls and evictions of one receiver. Times are monotonic."""

    def __init__(self) -> None:
        self._evicted_at = self._steady_since = math.inf
        self._polled_at = self._rejoined_at = -math.inf
        self._delay_s = DELAY_MIN_S

    def on_poll(self, now: float, *, is_evicted: bool) -> None:
        """Record a poll. Those of a receiver that was and remains subscribed may be omitted."""
        if not is_evicted:
            self._evicted_at = math.inf
        elif self._evicted_at == math.inf:
            is_repeated = now - self._rejoined_at < DELAY_MAX_S
            self._delay_s = min(2 * self._delay_s, DELAY_MAX_S) if is_repeated else DELAY_MIN_S
            self._evicted_at = self._steady_since = now
        elif now - self._polled_at > PAUSE_S:
            self._steady_since = now
        self._polled_at = now

    def try_rejoin(self, now: float) -> bool:
        """Return True if the receiver is evicted, and is to subscribe again now."""
        is_steady = now - self._polled_at <= PAUSE_S and now - self._steady_since >= STEADY_S
        if now < self._evicted_at + (0.0 if is_steady else self._delay_s):
            return False
        self._evicted_at, self._rejoined_at = math.inf, now
        return True
