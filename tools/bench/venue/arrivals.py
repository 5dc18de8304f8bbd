"""The memory in which a reader's process reports its position and its arrival times."""

import mmap
import time

import numpy as np

IS_CURRENT, SEQ, LOSSES, IS_TIMING, BATCHES, HEADER_WORDS = range(6)
BATCHES_MAX = 1 << 21
"""More than Python can receive while latencies are measured."""
SHARED_BYTES = 8 * (HEADER_WORDS + 2 * BATCHES_MAX)
STATE_INTERVAL_S = 0.1


class Arrivals:
    """A reader's state in shared memory: a header, and then the last seq and the time of each timed batch."""

    def __init__(self, descriptor: int) -> None:
        self.words = memoryview(mmap.mmap(descriptor, SHARED_BYTES)).cast("q")

    def record(self, seq: int) -> None:
        """Note that everything through `seq` has arrived."""
        words = self.words
        if seq <= words[SEQ]:
            return
        if words[IS_TIMING] and words[BATCHES] < BATCHES_MAX:
            index = HEADER_WORDS + 2 * words[BATCHES]
            words[index], words[index + 1] = seq, time.monotonic_ns()
            words[BATCHES] += 1
        words[SEQ] = seq

    def delays_ns(self, seqs: np.ndarray, since_ns: np.ndarray) -> np.ndarray:
        """The time from `since_ns` to the arrival of each seq, for those that have arrived."""
        batches = np.array(self.words[HEADER_WORDS : HEADER_WORDS + 2 * self.words[BATCHES]]).reshape(-1, 2)
        indices = np.searchsorted(batches[:, 0], seqs)
        has_arrived = indices < len(batches)
        return batches[indices[has_arrived], 1] - since_ns[has_arrived]
