"""A receiver of the public feed for asyncio."""

import asyncio
import math
import os
import time
from typing import Self

import numpy as np

from seriatim._common.virtual import VIRTUAL
from seriatim._common.worker import AsyncCloseable, create_worker
from seriatim.marketdata.base_receiver import BaseReceiver


class AsyncReceiver(BaseReceiver, AsyncCloseable):
    """A `Receiver` for asyncio, with the same arguments and queries: an asynchronous context manager, and an
    asynchronous iterator over UPDATE arrays that ends at `close`. It yields an empty array if only `is_current` has
    changed.

    The books change only on the event loop, while a task iterates or polls, so they are consistent between two awaits.
    A thread connects and disconnects, so the loop never blocks. A wait that is cancelled or times out loses no
    update.

    Entering raises ConfigError if no media driver is running.
    """

    def _start(self) -> None:
        venue = VIRTUAL.venue
        line = None if venue is None else venue.line(self.books, asks=self._asks, gap_max=self._gap_max)
        self._virtual_line = line
        steps = (self._maintain, self._close_reader) if line is None else (line.open, line.close)
        self._status = self._reader if line is None else line
        self._worker = create_worker("receiver", *steps)
        self._has_connected = self._was_current = False
        self._waiting: set[asyncio.Event] = set()

    def _maintain(self) -> None:
        """Connect, and follow the cluster file. Runs on the worker thread, because these steps may block."""
        if not self._has_connected:
            self._connect()
            self._has_connected = True
        self._follow_cluster()

    async def poll(self) -> np.ndarray:
        """Like `Receiver.poll`: return the messages that have arrived, which may be none."""
        if self._virtual_line is None:
            await self._receive()
        else:
            await asyncio.sleep(0)
            if not self._worker.is_closed:
                self._virtual_line.receive()
        self._check_usable(is_closed=self._worker.is_closed)
        return self.books.updates()

    async def _receive(self) -> None:
        """Apply the received packets of a real feed."""
        self._check_not_forked()
        if self._worker.is_busy or time.monotonic() >= self._check_at:
            await self._worker.run()
        else:
            await asyncio.sleep(0)  # a busy feed must not starve other tasks
        if self._worker.is_closed or self._worker.is_busy:
            return
        try:
            self._read(announces=True)
        finally:
            if self._waiting:  # this task may have consumed the timeout that another relies on
                self._reader.arm()

    async def _wait(self, deadline: float = math.inf) -> None:
        """Wait until a poll is due."""
        if self._worker.is_closed or self._worker.is_busy:
            return
        if self._virtual_line is not None:
            await self._virtual_line.readable()
            return
        loop, waiter, is_due = asyncio.get_running_loop(), self._waiter, asyncio.Event()
        self._reader.arm()
        loop.add_reader(waiter.fileno(), self._wake_tasks)
        self._waiting.add(is_due)
        timer = None if deadline == math.inf else loop.call_later(deadline - time.monotonic(), is_due.set)
        try:
            await is_due.wait()
        finally:
            if timer is not None:
                timer.cancel()
            self._waiting.remove(is_due)
            if not self._waiting:
                loop.remove_reader(waiter.fileno())

    def _wake_tasks(self) -> None:
        for is_due in self._waiting:
            is_due.set()

    async def close(self) -> None:
        """Release all resources, and end any iteration. Idempotent, and completes even if it is cancelled."""
        if self._pid == os.getpid():
            self._wake_tasks()
        await super().close()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> np.ndarray:
        """Wait for updates, or for a change of `is_current`. Raises FeedChanged, UsedAfterFork."""
        if (line := self._virtual_line) is not None and self._was_current and line.is_drained:
            await line.readable()
        while not self._worker.is_closed:
            if line is None:
                await self._receive()
            is_current = self.is_current if line is None else line.receive()
            updates = self.books.updates()
            if len(updates) or is_current != self._was_current:
                self._was_current = is_current
                return updates
            await self._wait()
        raise StopAsyncIteration

    async def wait_until_current(self, timeout_s: float = 10.0) -> None:
        """Like `Receiver.wait_until_current`, which discards the updates."""
        deadline = time.monotonic() + timeout_s
        while True:
            await self.poll()
            self._was_current = self._has_become_current(deadline, timeout_s)
            if self._was_current:
                return
            await self._wait(deadline)
