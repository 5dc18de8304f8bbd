"""Reduces a failing test's faults to a minimal failing set (delta debugging, Zeller and Hildebrandt 2002)."""

from collections.abc import Callable, Sequence


def shrink_faults(faults: Sequence[int], fails: Callable[[Sequence[int]], bool]) -> Sequence[int]:
    """Return a subset of `faults` with which the test still `fails`, by removing chunks of decreasing size."""
    size = len(faults)
    while faults and size:
        before, start = len(faults), 0
        while start < len(faults):
            rest = [*faults[:start], *faults[start + size :]]
            faults, start = (rest, start) if fails(rest) else (faults, start + size)
        size = 1 if size == 1 and len(faults) < before else min(size, len(faults) + 1) // 2
    return faults
