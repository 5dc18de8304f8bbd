"""A supervised process's heartbeat. It shows that the interpreter runs, and names the threads that must keep running.

A thread of its own sends it, so that no long step of a loop, such as a replay, delays it. The supervisor asks the
kernel whether the named threads wake up (`seriatim.venue.supervisor.watchdog`), which costs them nothing.
"""

import os
import signal
import threading
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

INTERVAL_S = 2.0
STACKS_SIGNAL = signal.SIGRTMAX
"""Has a supervised process log the stacks of its Python threads, even without the GIL. Services may use SIGUSR1."""
MAIN = "main"
DRIVER, DRIVER_COMM = "media driver", b"[conductor, sen\n"
"""The driver's thread is not Python's. It is found by the name that Aeron gives it, as the kernel truncates that."""
PARKS_S = {
    MAIN: 1.0,
    DRIVER: 0.1,
    "seriatim-agent": 0.1,
    "seriatim-journal": 0.5,
    "seriatim-watchdog": 0.5,
    "seriatim-checkpoint": 60.0,
    "seriatim-supervisor": 120.0,  # a catch-up waits for its source
    "seriatim-copier_0": 120.0,
    "follower_0": 0.25,
    "publisher_0": 0.25,
    "seriatim-fix": 1.0,
    "seriatim-web": 60.0,
    "seriatim-metrics": 0.5,
    "service": 60.0,  # a callback may wait for another system
}
"""The longest park of each watched thread, by name. A sink's thread is missing: it may wait for its store for ever."""


def watched_threads() -> Iterator[tuple[int, str, float]]:
    """Yield the id, the name and the longest park of each watched thread of this process."""
    names = {thread.native_id: thread.name for thread in threading.enumerate() if thread is not threading.main_thread()}
    names[os.getpid()] = MAIN  # after a fork, Python 3.11 keeps the parent's `native_id`
    with suppress(OSError):  # no /proc, no free descriptor, or a thread has just ended
        for thread_id in map(int, os.listdir("/proc/self/task")):
            if thread_id not in names and Path(f"/proc/self/task/{thread_id}/comm").read_bytes() == DRIVER_COMM:
                names[thread_id] = DRIVER
                break  # a later one is a helper that has inherited the name
    for thread_id, name in names.items():
        if thread_id is not None and name in PARKS_S:
            yield thread_id, name, PARKS_S[name]
