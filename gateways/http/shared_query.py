"""A query for one of a recorder's tables, which concurrent requests share."""

import asyncio
import math
import threading
import time
from collections.abc import Callable, Sized
from concurrent.futures import ThreadPoolExecutor
from typing import Generic, TypeVar

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client._named_sessions import WATCH_INTERVAL_S
from seriatim.errors import Disconnected, SeriatimError
from seriatim.gateways.query_pacing import RETRY_S, pause_after

Table = TypeVar("Table", bound=Sized)
Query = Callable[[RecorderConnectionPool, Callable[[], None]], Table]

SILENCE_S = 2.0
"""A recorder that has not responded for this long counts as away."""


class SharedQuery(Generic[Table]):
    """Runs `query` in a thread, one at a time, and passes each result to `on_table` in the event loop. `query` gets the
    pool and a function that raises to end its wait. Times are those of `time.monotonic`. With `is_watch`, the query is
    one that a recorder holds until the table may have changed. Several queries can share their `threads`.
    """

    def __init__(
        self,
        query: Query[Table],
        pool: RecorderConnectionPool,
        on_table: Callable[[Table], None],
        *,
        is_watch: bool = False,
        threads: ThreadPoolExecutor | None = None,
    ) -> None:
        self._interval_s = WATCH_INTERVAL_S if is_watch else 0.0
        self._query, self._pool, self._on_table = query, pool, on_table
        self._owns_thread = threads is None
        self._thread, self._stopping = threads or ThreadPoolExecutor(1, "seriatim-query"), threading.Event()
        self._running: asyncio.Task[SeriatimError | None] | None = None
        self._started_at = self._next_at = -math.inf
        self.as_of = -math.inf
        """The start of the last successful query."""

    def start(self) -> asyncio.Task[SeriatimError | None]:
        """Start a query unless one is running, and return its task."""
        if self._running is None or self._running.done():
            self._running = asyncio.create_task(self._run())
        return self._running

    async def refresh(self, since: float) -> None:
        """Wait for the result of a query that began at or after `since`. Raises SeriatimError."""
        while self.as_of < since:
            error = await asyncio.shield(self.start())
            if error is not None and (self._started_at >= since or time.monotonic() > since + SILENCE_S):
                raise error

    async def close(self) -> None:
        """End the running query, and wait for it."""
        self._stopping.set()
        if self._running is not None:
            await self._running
        if self._owns_thread:
            self._thread.shutdown()

    async def _run(self) -> SeriatimError | None:
        await asyncio.sleep(max(self._next_at - time.monotonic(), 0))
        self._started_at = time.monotonic()
        try:
            self._check_running()
            table = await asyncio.wrap_future(self._thread.submit(self._query, self._pool, self._check_running))
        except (SeriatimError, OSError) as error:
            self._next_at = self._started_at + RETRY_S
            return error if isinstance(error, SeriatimError) else Disconnected(f"the query failed: {error}; try again")
        self._next_at = self._started_at + max(self._interval_s, pause_after(len(table)))
        self.as_of = self._started_at
        self._on_table(table)
        return None

    def _check_running(self) -> None:
        if self._stopping.is_set():
            raise Disconnected("the gateway is stopping")
