"""A receiver of the public feed for asyncio."""

import asyncio
import time
from typing import Self

import numpy as np

from seriatim._common.worker import AsyncCloseable, Worker
from seriatim.aeron import AeronError
from seriatim.marketdata.base_receiver import BaseReceiver

IDLE_S = 0.001
"""Pause after an empty poll. An event loop's timers are no finer."""


class AsyncReceiver(BaseReceiver, AsyncCloseable):
    """A `Receiver` for asyncio, with the same arguments and queries: an asynchronous context manager, and an
    asynchronous iterator over UPDATE arrays that ends at `close`. It yields an empty array if only `is_current` has
    changed.

    The books change only on the event loop, while a task iterates or polls, so they are consistent between two awaits.
    A thread opens and closes the streams, so the loop never blocks. A wait that is cancelled or times out loses no
    update.

    Entering raises ConfigError if no media driver is running.
    """

    def _start(self) -> None:
        self._worker = Worker("receiver", self._maintain, self._link.close)
        self._has_connected = self._was_current = False
        self._stream_error: AeronError | None = None

    def _maintain(self) -> None:
        """Connect, reconnect and open lines. Runs on the worker thread, because these steps may block."""
        if not self._has_connected:
            self._connect()
            self._has_connected = True
        if self._stream_error is not None:
            error, self._stream_error = self._stream_error, None
            self._link.disconnect(str(error))
        self._link.check()
        self._maintain_lines()

    async def poll(self) -> np.ndarray:
        """Like `Receiver.poll`: return the messages that have arrived, which may be none."""
        await self._receive()
        self._check_usable(is_closed=self._worker.is_closed)
        return self.books.updates()

    async def _receive(self) -> bool:
        """Apply the received packets. Return True if there were any."""
        self._check_not_forked()
        if self._worker.is_busy or self._link.is_check_due or self._stream_error is not None:
            await self._worker.run()
        else:
            await asyncio.sleep(0)  # a busy feed must not starve other tasks
        streams = self._link.service
        if self._worker.is_closed or self._worker.is_busy or streams is None:
            return False
        try:
            return streams.do_work()
        except AeronError as error:
            self._stream_error = error
            return False

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> np.ndarray:
        """Wait for updates, or for a change of `is_current`. Raises FeedChanged, UsedAfterFork."""
        while not self._worker.is_closed:
            has_received = await self._receive()
            updates, is_current = self.books.updates(), self.is_current
            if len(updates) or is_current != self._was_current:
                self._was_current = is_current
                return updates
            if not has_received:
                await asyncio.sleep(IDLE_S)
        raise StopAsyncIteration

    async def wait_until_current(self, timeout_s: float = 10.0) -> None:
        """Like `Receiver.wait_until_current`, which discards the updates."""
        deadline = time.monotonic() + timeout_s
        while True:
            updates = await self.poll()
            self._was_current = self._has_become_current(deadline, timeout_s)
            if self._was_current:
                return
            if not len(updates):
                await asyncio.sleep(IDLE_S)
