"""A service's timers, in log time."""

import heapq
import math
from collections.abc import Iterable
from typing import NamedTuple

STALE_ENTRIES_MIN = 64


class Timer(NamedTuple):
    """Timers fire in the order of these fields, which a snapshot preserves."""

    time_ns: int
    seq: int
    """The input that set it, directly or through other timers."""
    name: str


class Timers:
    """Pending timers by name. A replaced or cancelled timer stays in the heap until it is first, or is compacted."""

    def __init__(self, timers: Iterable[Timer] = ()) -> None:
        self._by_name = {timer.name: timer for timer in timers}
        self._heap = self.in_order()
        self.next_ns: float = math.inf
        """The earliest deadline."""
        self._drop_stale()

    def in_order(self) -> list[Timer]:
        """The timers, in the order in which they fire."""
        return sorted(self._by_name.values())

    def set(self, name: str, time_ns: int, seq: int) -> None:
        """Add or replace a timer."""
        timer = self._by_name[name] = Timer(time_ns, seq, name)
        heapq.heappush(self._heap, timer)
        self._drop_stale()

    def cancel(self, name: str) -> None:
        """Remove a timer, if it exists."""
        if self._by_name.pop(name, None) is not None:
            self._drop_stale()

    def pop(self) -> Timer:
        """Remove and return the earliest timer."""
        timer = self._heap[0]
        self.cancel(timer.name)
        return timer

    def _drop_stale(self) -> None:
        if len(self._heap) > 2 * len(self._by_name) + STALE_ENTRIES_MIN:
            self._heap = self.in_order()
        heap = self._heap
        while heap and self._by_name.get(heap[0].name) is not heap[0]:
            heapq.heappop(heap)
        self.next_ns = heap[0].time_ns if heap else math.inf
