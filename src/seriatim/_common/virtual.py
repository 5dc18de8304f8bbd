"""The switch by which clients, receivers and followers find the simulation or backtest that runs in their thread."""

import threading
from typing import Any
from weakref import WeakSet

from seriatim.errors import NotSimulated


class Virtual(threading.local):
    """The state of the calling thread."""

    venue: Any = None
    """The `seriatim.simulator.loop.venue.VirtualVenue` of the running loop. Its users may not import the simulator."""


VIRTUAL = Virtual()
LIBRARY_THREADS: WeakSet[threading.Thread] = WeakSet()
"""The real threads that libraries have started while a program in virtual time imported them, and the main thread
while it runs that program's exit handlers.
"""


def require_real_time(what: str, advice: str) -> None:
    """Raise NotSimulated in virtual time, so that a test or a backtest never reaches a live venue."""
    if VIRTUAL.venue is not None:
        raise not_simulated(what, advice)
    if LIBRARY_THREADS and threading.current_thread() in LIBRARY_THREADS:
        raise not_simulated(
            "reach a real venue from a library's thread or an exit handler",
            "trade in a task, or with asyncio.to_thread",
        )


def not_simulated(what: str, advice: str) -> NotSimulated:
    """Return the error for something that a program cannot do in virtual time."""
    if VIRTUAL.venue is not None:
        VIRTUAL.venue.loop.has_refused = True
    return NotSimulated(f"a program in virtual time cannot {what}, because no seed could repeat its run; {advice}")
