"""Waits for locks and queues in virtual time. Events, conditions, semaphores and futures are built on these."""

import queue
import sys
from collections.abc import Callable
from threading import Condition
from typing import Any
from weakref import WeakSet

from seriatim.errors import NoAnswer
from seriatim.simulator.loop import virtual_thread
from seriatim.simulator.loop.executors import DEADLOCK
from seriatim.simulator.loop.scheduler import NEVER_NS, ns_after
from seriatim.simulator.loop.thread_scheduler import ThreadScheduler

MUTEX_S = 0.05
"""Real time for which a real thread may hold a mutex, such as that of `logging`, without changing the run."""
REAL_WAITS_S = 10.0
"""Real time that a run may lose in timed waits that a real thread could have ended, but did not."""


class Locks:
    """The substitutes of `Lock`, `RLock` and `SimpleQueue`."""

    def __init__(self, scheduler: ThreadScheduler) -> None:
        self._scheduler = scheduler
        self._held_long: WeakSet[Any] = WeakSet()
        """The mutexes that the program holds while it waits, so that `MUTEX_S` would be wasted on them."""
        self._real_waits_left_s = REAL_WAITS_S

    def acquire(self, lock: Any, blocking: bool = True, timeout: float = -1) -> bool:
        """Like `Lock.acquire` and `RLock.acquire`."""
        return self._acquire(lock, blocking, timeout, is_mutex=sys._getframe(1).f_code is not Condition.wait.__code__)

    def reacquire(self, lock: Any, state: object) -> None:
        """Take an `RLock` back after the wait of its condition."""
        self._acquire(lock, True, -1, is_mutex=True)
        lock.release()
        lock._acquire_restore(state)

    def _acquire(self, lock: Any, blocking: bool, timeout: float, *, is_mutex: bool) -> bool:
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

    def get(self, items: queue.SimpleQueue[Any], block: bool = True, timeout: float | None = None) -> Any:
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
            return take(None) if timeout_s is None else self._wait_alone(take, timeout_s)
        end_ns = NEVER_NS if timeout_s is None else ns_after(scheduler.now_ns(), timeout_s)
        while scheduler.now_ns() < end_ns:
            may_continue = scheduler.wait(is_ready, end_ns)
            if take(virtual_thread.STALL_S if not may_continue and scheduler.has_real_threads else 0):
                return True
            if not may_continue:
                raise NoAnswer(DEADLOCK)
        return False

    def _wait_alone(self, take: Callable[[float], bool], timeout_s: float) -> bool:
        """Only a real thread can end this wait. If none does, the whole timeout passes in virtual time."""
        if self._real_waits_left_s > 0 and self._scheduler.has_foreign_threads:
            if take(real_s := min(timeout_s, self._real_waits_left_s)):
                return True
            self._real_waits_left_s -= real_s
        self._scheduler.block(timeout_s)
        return take(0)


def _is_free(lock: Any) -> bool:
    """Any thread may ask, also one that owns this `RLock`."""
    if (hasattr(lock, "_is_owned") and lock._is_owned()) or not lock.acquire(False):
        return False
    lock.release()
    return True
