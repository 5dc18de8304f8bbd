"""Distinct, incompressible payloads, and the native load generator that publishes them."""

import time
from collections.abc import Iterator

import numpy as np

from seriatim._core.bus import encode
from seriatim._core.client import load_messages
from seriatim.client import Client
from seriatim.errors import NoAnswer
from seriatim.tools.bench.load import SEED, LoadResult

TOPIC = "bench"
POOL_BYTES = 4 << 20
"""Several times the largest block, which is the unit of the journal's compression."""
PERIOD_BYTES_MAX = 2 << 30
"""A period of load ends early once all nodes together may have logged this much."""
OVERHEAD_BYTES_MAX = 112
"""Headers and padding of a logged message, in any of the systems."""
LATENCIES = 1 << 20
"""As many as the peer keeps."""


class Payloads:
    """Random payloads of one size, which are used cyclically. Each use increments a payload's last eight bytes."""

    def __init__(self, size_bytes: int, nodes: int = 1) -> None:
        self.size_bytes = size_bytes
        self.count_max = PERIOD_BYTES_MAX // nodes // (size_bytes + OVERHEAD_BYTES_MAX)
        body = np.frombuffer(encode(TOPIC, bytes(size_bytes), 0, 0), np.uint8)
        self._bodies = np.tile(body, (POOL_BYTES // size_bytes, 1))
        self._payloads = self._bodies[:, -size_bytes:]
        self._payloads[:] = np.random.default_rng(SEED).integers(0, 256, self._payloads.shape, np.uint8)
        self.taken = 0
        """The number of payloads that `take` has returned."""

    def take(self, count: int) -> list[bytes]:
        """The next `count` payloads."""
        payloads: list[bytes] = []
        while missing := count - len(payloads):
            rows = self._payloads[self.taken % len(self._payloads) :][:missing]
            payloads += rows.view(f"V{self.size_bytes}")[:, 0].tolist()
            rows[:, -8:].view("<u8")[:] += 1
            self.taken += len(rows)
        return payloads

    def batches(self, length: int, seconds: float) -> Iterator[list[bytes]]:
        """Yield lists of payloads for one period of load."""
        end_s = time.monotonic() + seconds
        for _ in range(self.count_max // length):
            yield self.take(length)
            if time.monotonic() >= end_s:
                return

    def load(self, client: Client, window: int, seconds: float, count: int | None = None) -> LoadResult:
        """Publish natively for `seconds`, or until `count` are acknowledged. Raises NoAnswer."""
        latencies_ns = np.ones(LATENCIES, np.uint32)  # ones: keeps page faults out of the timing
        bodies, count_max = self._bodies, min(count or self.count_max, self.count_max)
        acked, _, elapsed_ns = load_messages(
            client._session, bodies.ravel(), bodies.shape[1], window, seconds, count_max, latencies_ns
        )
        if client.answered < client.next_number - 1:
            raise NoAnswer("the venue has stopped responding to the benchmark; repeat it on a quiet machine")
        return LoadResult(acked, 0, elapsed_ns / 1e9, latencies_ns[:acked])
