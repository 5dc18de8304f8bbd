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


class TimerHeap:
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


class Timers:
    """All timers of a service. A name is that of a single or of a repeating one."""

    def __init__(self, single: Iterable[Timer] = (), repeating: Iterable[tuple[Timer, int]] = ()) -> None:
        intervals_ns = dict(repeating)
        self.single, self.repeating = TimerHeap(single), TimerHeap(intervals_ns)
        self._intervals_ns = {timer.name: interval_ns for timer, interval_ns in intervals_ns.items()}
        self.next_ns = min(self.single.next_ns, self.repeating.next_ns)
        """The earliest deadline."""
        self.has_repeated = False
        """True once a repeating timer has fired."""

    def repeating_in_order(self) -> list[tuple[Timer, int]]:
        """The repeating timers, each with its interval."""
        return [(timer, self._intervals_ns[timer.name]) for timer in self.repeating.in_order()]

    def set(self, name: str, time_ns: int, seq: int, interval_ns: int = 0) -> None:
        """Add or replace a timer. With an interval, it repeats."""
        if interval_ns:
            self.single.cancel(name)
            self._intervals_ns[name] = interval_ns
        elif self._intervals_ns.pop(name, 0):
            self.repeating.cancel(name)
        (self.repeating if interval_ns else self.single).set(name, time_ns, seq)
        self.next_ns = min(self.single.next_ns, self.repeating.next_ns)

    def cancel(self, name: str) -> None:
        """Remove a timer, if it exists."""
        (self.repeating if self._intervals_ns.pop(name, 0) else self.single).cancel(name)
        self.next_ns = min(self.single.next_ns, self.repeating.next_ns)

    def pop(self) -> Timer:
        """Remove and return the earliest single timer."""
        timer = self.single.pop()
        self.next_ns = min(self.single.next_ns, self.repeating.next_ns)
        return timer

    def repeat(self, now_ns: int, seq: int) -> Timer:
        """Return the earliest repeating timer, and set it again. If it is late by half an interval, it continues from
        now, so that two calls never come close together.
        """
        timer, self.has_repeated = self.repeating.pop(), True
        interval_ns = self._intervals_ns[timer.name]
        start_ns = timer.time_ns if 2 * (now_ns - timer.time_ns) < interval_ns else now_ns
        self.set(timer.name, start_ns + interval_ns, seq, interval_ns)
        return timer
