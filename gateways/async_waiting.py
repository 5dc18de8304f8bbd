"""The waits of `waiting`, for an event loop. The FIX gateway does not import asyncio."""

import asyncio
import time
from collections.abc import Awaitable, Callable

from seriatim.gateways.waiting import POLL_INTERVAL_S, TICK_S, descriptors_of, wait_readable
from seriatim.metrics.counters import WRITE_INTERVAL_S


async def wait_for_event(event: asyncio.Event, timeout_s: float) -> None:
    """Wait until `event` is set or the time has passed, and clear it."""
    timer = asyncio.get_running_loop().call_later(timeout_s, event.set)
    try:
        await event.wait()
    finally:
        timer.cancel()
    event.clear()


async def run_until(ended: Callable[[], bool], tick: Callable[[], Awaitable[None]], *, may_block: bool = False) -> None:
    """Call `tick` at once and then every `TICK_S`, until `ended()` is true. If that `may_block` once its descriptor is
    readable, another thread calls it then.
    """
    loop, readable, descriptors, ticked_at = asyncio.get_running_loop(), asyncio.Event(), descriptors_of(ended), 0.0
    while not (await asyncio.to_thread(ended) if may_block and wait_readable(descriptors, 0) else ended()):
        if time.monotonic() >= ticked_at + WRITE_INTERVAL_S:
            await tick()
            ticked_at = time.monotonic()
        for descriptor in descriptors:  # only for this wait, or the loop would spin while `ended` blocks
            loop.add_reader(descriptor, readable.set)
        try:
            await wait_for_event(readable, ticked_at + TICK_S - time.monotonic() if descriptors else POLL_INTERVAL_S)
        finally:
            for descriptor in descriptors:
                loop.remove_reader(descriptor)
