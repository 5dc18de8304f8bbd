"""The periodic snapshot cycle: one instrument after another, each as of the moment when it is sent."""

import math
import time

from seriatim.aeron import ExclusivePublication
from seriatim.marketdata.outbox import outbox_of
from seriatim.marketdata.replica import MarketReplica

TIME_SLICE_S = 0.001
"""Time spent on snapshots per duty cycle, before incremental messages are served again."""


class SnapshotCycle:
    """The snapshot cycle of one channel. It runs at that channel's pace, independently of the others."""

    def __init__(self, publication: ExclusivePublication, interval_s: float) -> None:
        self._publication, self.outbox = publication, outbox_of(publication)
        self._interval_s = interval_s
        self._started_at = -math.inf
        self._index: int | None = None
        self.done = 0
        """The number of completed cycles. One without a subscriber is empty."""

    def until_due_s(self, backoff_s: float) -> float:
        """The time until the next cycle; `backoff_s` under back pressure."""
        if self._index is not None or not self.outbox.flush():
            return backoff_s
        return self._started_at + self._interval_s - time.monotonic()

    def poll(self, market: MarketReplica) -> bool:
        """Send the next snapshots. Return True if any was sent."""
        now = time.monotonic()
        if self._index is None:
            if now - self._started_at < self._interval_s:
                return False
            self._started_at, self._index = now, 0 if self._publication.is_connected else market.listed
        sent = 0
        while self._index < market.listed and self.outbox.flush() and time.monotonic() < now + TIME_SLICE_S:
            packets = market.snapshot(self._index)
            self.outbox.send(packets.data, packets.offsets, packets.lengths)
            self._index += 1
            sent += 1
        if self._index >= market.listed:
            self._index = None
            self.done += 1
        return sent > 0
