"""The waits of `waiting`, for an event loop. The FIX gateway does not import asyncio."""

import asyncio
import time
from collections.abc import Awaitable, Callable

from seriatim.gateways.waiting import POLL_INTERVAL_S, TICK_S, descriptors_of
from seriatim.metrics.counters import WRITE_INTERVAL_S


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
