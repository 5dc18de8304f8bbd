"""Waits for locks and queues in virtual time. Events, conditions, semaphores and futures are built on these."""

import queue
from collections.abc import Callable
from typing import Any
from weakref import WeakSet

from seriatim.errors import NoAnswer
from seriatim.simulator.loop import thread
from seriatim.simulator.loop.executors import DEADLOCK
from seriatim.simulator.loop.scheduler import NEVER_NS, _after
from seriatim.simulator.loop.threads import ThreadScheduler

MUTEX_S = 0.05
"""Real time for which a real thread may hold a mutex, such as that of `logging`, without changing the run."""


class Locks:
    """Its methods must be called with the real built-ins. Without virtual threads, only a real one can end a wait, so
    that wait is real and takes no virtual time.
    """

    def __init__(self, scheduler: ThreadScheduler) -> None:
        self._scheduler = scheduler
        self._held_long: WeakSet[Any] = WeakSet()
        """The mutexes that the program holds while it waits, so that `MUTEX_S` would be wasted on them."""
        self.expired_ns = 0
        """The sum of the real waits that have timed out."""

    def acquire(self, lock: Any, blocking: bool, timeout: float, *, is_mutex: bool) -> bool:
        """Like `Lock.acquire` and `RLock.acquire`."""
        if not blocking or not (timeout > 0 or timeout == -1):
            return lock.acquire(blocking, timeout)
        if lock.acquire(False):
            return True
        scheduler = self._scheduler
        if is_mutex and scheduler.has_threads and scheduler.has_real_threads and lock not in self._held_long:
            if lock.acquire(True, MUTEX_S):
                return True
            self._held_long.add(lock)
        return self._wait(
            lambda timeout_s: lock.acquire(True, -1 if timeout_s is None else timeout_s),
            lambda: _is_free(lock),
            None if timeout == -1 else timeout,
        )

    def get(self, items: queue.SimpleQueue[Any], block: bool, timeout: float | None) -> Any:
        """Like `SimpleQueue.get`."""
        if not block or not items.empty() or not (timeout is None or timeout > 0):
            return items.get(block, timeout)
        taken = []

        def take(timeout_s: float | None) -> bool:
            try:
                taken.append(items.get(True, timeout_s))
            except queue.Empty:
                return False
            return True

        if not self._wait(take, lambda: not items.empty(), timeout):
            raise queue.Empty
        return taken[0]

    def _wait(
        self, take: Callable[[float | None], bool], is_ready: Callable[[], bool], timeout_s: float | None
    ) -> bool:
        """`take` waits in real time, and returns False after its timeout."""
        scheduler = self._scheduler
        if not scheduler.has_threads:
            if not (has_taken := take(timeout_s)):
                self.expired_ns += _after(0, timeout_s or 0)
            return has_taken
        end_ns = NEVER_NS if timeout_s is None else _after(scheduler.now_ns(), timeout_s)
        while scheduler.now_ns() < end_ns:
            may_continue = scheduler.wait(is_ready, end_ns)
            if take(thread.STALL_S if not may_continue and scheduler.has_real_threads else 0):
                return True
            if not may_continue:
                raise NoAnswer(DEADLOCK)
        return False


def _is_free(lock: Any) -> bool:
    """Any thread may ask, also one that owns this `RLock`."""
    if getattr(lock, "_is_owned", bool)() or not lock.acquire(False):
        return False
    lock.release()
    return True
