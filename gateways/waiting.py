"""Waits of the gateways' Python loops.

A main loop runs until `ended()` is true. If that callable has a `fileno`, which is readable when it needs a call, the
loop waits on it. Any other callable has to be polled.
"""

import select
from collections.abc import Callable, Iterable

from seriatim.metrics.counters import WRITE_INTERVAL_S

POLL_INTERVAL_S = 0.05
TICK_S = WRITE_INTERVAL_S + 0.005
"""Interval of a main loop's periodic work. A timer that fired early would skip a write of the counters."""


def descriptors_of(ended: Callable[[], bool]) -> list[int]:
    """Return the descriptor of a stop condition, if it has one."""
    fileno = getattr(ended, "fileno", None)
    return [] if fileno is None else [fileno()]


def wait_readable(descriptors: Iterable[int], timeout_s: float) -> list[int]:
    """Wait for readable descriptors, and return them. Unlike `select`, this accepts descriptors above 1,023."""
    poller = select.poll()
    for descriptor in descriptors:
        poller.register(descriptor, select.POLLIN)
    return [descriptor for descriptor, _ in poller.poll(max(timeout_s, 0.0) * 1_000)]
