"""Collects the substitutes of the built-ins for `set_clock`."""

import _signal  # pyright: ignore[reportMissingImports]
import _thread
import sys
from random import Random
from types import SimpleNamespace
from typing import Any

from seriatim.simulator.loop.clock import VirtualClock
from seriatim.simulator.loop.locks import Locks
from seriatim.simulator.loop.randomness import Entropy
from seriatim.simulator.loop.sockets import Sockets
from seriatim.simulator.loop.thread_scheduler import ThreadScheduler


class ThreadCalls:
    """The built-ins that start a thread, or that only the main thread of a process may call."""

    def __init__(self, scheduler: ThreadScheduler) -> None:
        self._scheduler = scheduler

    def start_new_thread(self, _: object, *arguments: Any) -> int:
        """Raise the audit event, which early releases of Python 3.11 omit."""
        sys.audit("_thread.start_new_thread", *arguments)
        return _thread.start_new_thread(*arguments)

    def signal(self, _: object, number: int, handler: Any) -> Any:
        """Ignore the handlers of a process pool's worker, which gets no signal."""
        thread = self._scheduler.calling_thread
        return _signal.getsignal(number) if thread and thread.is_process else _signal.signal(number, handler)


def substitutes(scheduler: ThreadScheduler, random: Random) -> SimpleNamespace:
    """Return the public methods of all parts. Each gets the built-in's module, class or instance first, and may call
    the real built-ins.
    """
    parts = VirtualClock(scheduler), Locks(scheduler), Entropy(random), Sockets(scheduler), ThreadCalls(scheduler)
    methods = {name: getattr(part, name) for part in parts for name in vars(type(part)) if not name.startswith("_")}
    return SimpleNamespace(**methods, wait_for_client=scheduler.wait_for_client)
