"""Estimates the log's time, which may be far from the host's wall clock."""

import math


class LogClock:
    """Converts a monotonic clock to log time. It is minus infinity until it has seen a stamp."""

    def __init__(self) -> None:
        self._offset_ns = -math.inf

    def at(self, now_ns: int) -> float:
        """The log time at this reading of the monotonic clock."""
        return now_ns + self._offset_ns

    def on_batch(self, time_ns: int, now_ns: int) -> None:
        """Note the time of a batch. That may be old, so it only advances the estimate."""
        self._offset_ns = max(self._offset_ns, time_ns - now_ns)

    def on_ack(self, time_ns: int, sent_ns: int, now_ns: int) -> None:
        """Note the time of a probe, which was stamped between `sent_ns` and `now_ns`."""
        self._offset_ns = min(max(self._offset_ns, time_ns - now_ns), time_ns - sent_ns)
