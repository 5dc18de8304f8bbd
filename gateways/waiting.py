"""Waits of the gateways' Python loops.

A main loop runs until `ended()` is true. If that callable has a `fileno`, which is readable when it needs a call, the
loop waits on it. Any other callable has to be polled.
"""

import asyncio
import select
import time
from collections.abc import Awaitable, Callable, Iterable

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


async def wait_for_event(event: asyncio.Event, timeout_s: float) -> None:
    """Wait until `event` is set or the time has passed, and clear it."""
    timer = asyncio.get_running_loop().call_later(timeout_s, event.set)
    try:
        await event.wait()
    finally:
        timer.cancel()
    event.clear()


async def run_until(ended: Callable[[], bool], tick: Callable[[], Awaitable[None]]) -> None:
    """Call `tick` at once and then every `TICK_S`, until `ended()` is true."""
    loop, readable, descriptors, ticked_at = asyncio.get_running_loop(), asyncio.Event(), descriptors_of(ended), 0.0
    for descriptor in descriptors:
        loop.add_reader(descriptor, readable.set)
    try:
        while not ended():
            if time.monotonic() >= ticked_at + WRITE_INTERVAL_S:
                await tick()
                ticked_at = time.monotonic()
            await wait_for_event(readable, ticked_at + TICK_S - time.monotonic() if descriptors else POLL_INTERVAL_S)
    finally:
        for descriptor in descriptors:
            loop.remove_reader(descriptor)
