"""A thread that runs only while the thread that has resumed it waits, so that their order is the same in every run."""

import sys
import threading
import time
from asyncio import CancelledError
from collections.abc import Callable
from contextlib import nullcontext
from traceback import walk_stack

from seriatim._common.virtual import not_simulated
from seriatim.simulator.loop.isolation import switched_to
from seriatim.simulator.loop.randomness import ProcessGenerators

STALL_S = 10.0
"""Real time without any progress after which a thread is taken to wait for the real world."""
IDLE_LOAD = 0.05
"""The share of a processor below which no library is computing for that thread."""
DEBUGGERS = "bdb", "pydevd", "_pydevd"


class VirtualThread:
    """Runs `work` in a thread of the system, from one `suspend` to the next. With a `process_seed` it stands in for a
    process, which has global generators of its own.
    """

    def __init__(self, work: Callable[[], None], name: str, process_seed: int | None) -> None:
        self.is_process = process_seed is not None
        self._generators = nullcontext() if process_seed is None else ProcessGenerators(process_seed)
        self.is_cancelled = False
        """Makes the next return from `suspend` raise CancelledError."""
        self.is_abandoned = self.has_ended = False
        with switched_to(None, None):
            self._resumed, self._suspended = threading.Lock(), threading.Lock()
            self._resumed.acquire()
            self._suspended.acquire()
            self._thread = threading.Thread(target=self._run, args=(work,), name=name, daemon=True)
            self._thread.start()
        self.ident = self._thread.ident or 0

    def _run(self, work: Callable[[], None]) -> None:
        self._resumed.acquire()
        try:
            work()
        finally:
            self.has_ended = True
            self._suspended.release()

    def resume(self) -> None:
        """Let it run until it suspends itself or ends. Raises NotSimulated if it waits for something real instead.

        After any error, such as a second Ctrl-C, it is abandoned: it runs on alone, up to its next `suspend`.
        """
        try:
            with self._generators, switched_to(None, None):
                self._resumed.release()
                has_stalled = self._await_suspension()
            if has_stalled:
                frame = sys._current_frames()[self.ident]
                raise not_simulated(
                    f"wait for the real world in a thread, as at {frame.f_code.co_filename}:{frame.f_lineno}",
                    "wait with time.sleep, a client, a queue or the classes of `threading`",
                )
        except BaseException:
            self.is_abandoned = True
            raise

    def suspend(self) -> None:
        """Called in the thread: wait for the next `resume`. An abandoned thread waits for ever."""
        with switched_to(None, None):
            self._suspended.release()
            self._resumed.acquire()
        if self.is_cancelled:
            self.is_cancelled = False
            raise CancelledError

    def _await_suspension(self) -> bool:
        """Return True if the thread has stalled instead."""
        before, timeout_s = None, STALL_S / 10
        while not self._suspended.acquire(timeout=timeout_s):
            if self.has_ended:
                continue
            own_s, all_s = time.clock_gettime(time.pthread_getcpuclockid(self.ident)), time.process_time()
            is_idle = before is not None and own_s == before[0] and all_s - before[1] < IDLE_LOAD * STALL_S
            if is_idle and not self._has_reason_to_wait():
                return True
            before, timeout_s = (own_s, all_s), STALL_S
        if self.has_ended:
            self._thread.join()
        return False

    def _has_reason_to_wait(self) -> bool:
        """True at a debugger's prompt, and while it watches a thread that it has resumed itself."""
        return any(
            frame.f_code is VirtualThread.resume.__code__ or frame.f_globals.get("__name__", "").startswith(DEBUGGERS)
            for frame, _ in walk_stack(sys._current_frames()[self.ident])
        )
