"""The send quota of one reader of a service: a token bucket, with slow consumer detection."""

import sys
import time

BURST_S = 0.25
"""Size of the bucket, in seconds at the full rate."""


class SendQuota:
    """The bytes that a reader may be sent now, and the time of its last progress. A reader is stalled after `stalled_s`
    without progress while messages are queued.
    """

    def __init__(self, bytes_per_s: int, stalled_s: float) -> None:
        self._bytes_per_s = bytes_per_s
        self._stalled_s = stalled_s
        self._available_bytes = 0.0
        self._refilled_at = self.progress_at = time.monotonic()

    @property
    def is_spent(self) -> bool:
        """True if nothing more may be sent now."""
        return self._available_bytes <= 0

    @property
    def available_bytes(self) -> int:
        """The bytes that may be sent now."""
        return max(0, min(int(self._available_bytes), sys.maxsize))

    def refill(self, now: float) -> None:
        """Add the quota for the elapsed time."""
        capacity_bytes = self._bytes_per_s * BURST_S
        self._available_bytes = min(
            capacity_bytes, self._available_bytes + (now - self._refilled_at) * self._bytes_per_s
        )
        self._refilled_at = now

    def spend(self, sent_bytes: int) -> None:
        """Deduct sent bytes."""
        self._available_bytes -= sent_bytes

    def is_stalled(self, now: float) -> bool:
        """True if the reader has quota left but has made no progress for too long. Call only while messages are
        queued.
        """
        return not self.is_spent and now - self.progress_at > self._stalled_s
