"""Runs the blocking steps of an asyncio object in a dedicated thread. Cancellation never loses a result."""

import os
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from typing import Any, Generic, Self, TypeVar

from seriatim._common.deferred import asyncio
from seriatim._common.virtual import VIRTUAL, require_real_time
from seriatim.errors import UsedAfterFork

T = TypeVar("T")


class Worker(Generic[T]):
    """Calls `step` on demand and `close` at the end, in one thread. `what` names its owner in errors.

    Each step must end in bounded time, because the interpreter waits for it at exit.
    """

    step_s = 0.5
    """The longest that a step may wait."""

    def __init__(self, what: str, step: Callable[[], T], close: Callable[[], None]) -> None:
        self._what, self._step, self._close = what, step, close
        self._executor = ThreadPoolExecutor(1, f"seriatim-{what}")
        self._lock = asyncio.Lock()
        self._job: Future[T] | None = None
        self._closing: Future[None] | None = None
        self._pid = os.getpid()

    @property
    def is_busy(self) -> bool:
        """True from the start of a step until `run` has returned its result."""
        return self._job is not None

    @property
    def is_closed(self) -> bool:
        """True once `close` was called."""
        return self._closing is not None

    async def run(self) -> T | None:
        """Return the result of one step, or None after `close`. If this call is cancelled the step continues, and the
        next call returns its result. Raises UsedAfterFork, and the step's errors.
        """
        if self._pid != os.getpid():
            raise UsedAfterFork(f"this {self._what} belongs to process {self._pid}; create a new one after a fork")
        self._require_real_time()
        async with self._lock:
            if self.is_closed:
                return None
            if self._job is None:
                self._job = self._executor.submit(self._step)
            await _wait_done(self._job)
            job, self._job = self._job, None
            return job.result()

    def close(self) -> None:
        """Begin to close, after the current step. A forked child leaves its parent's resources open."""
        self._require_real_time()
        if self._closing is None and self._pid == os.getpid():
            self._closing = self._executor.submit(self._close)
            self._executor.shutdown(wait=False)

    def _require_real_time(self) -> None:
        require_real_time(f"use a {self._what} that is older than the program", "create it inside the coroutine")

    async def wait_closed(self) -> None:
        """Wait until closing is complete. It continues if this call is cancelled."""
        if self._closing is not None and self._pid == os.getpid():
            await _wait_done(self._closing)
            self._closing.result()


def create_worker(what: str, step: Callable[[], T], close: Callable[[], None]) -> Worker[T]:
    """Return a `Worker`, or in virtual time its substitute."""
    return Worker(what, step, close) if VIRTUAL.venue is None else VIRTUAL.venue.reads.worker(step, close)


async def _wait_done(job: Future[Any]) -> None:
    """Wait for a job. Unlike `asyncio.wrap_future`, this never cancels the job, which may outlive the loop."""
    loop, done = asyncio.get_running_loop(), asyncio.Event()

    def notify(_: object) -> None:
        with suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(done.set)

    job.add_done_callback(notify)
    await done.wait()


class AsyncCloseable:
    """Base class of asynchronous context managers that open and close their resources in a `Worker`."""

    _worker: Worker[Any]

    async def _enter(self) -> None:
        await self._worker.run()

    async def __aenter__(self) -> Self:
        try:
            await self._enter()
        except BaseException:
            self._worker.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Release all resources, and end any iteration. Idempotent, and completes even if it is cancelled."""
        self._worker.close()
        await self._worker.wait_closed()
