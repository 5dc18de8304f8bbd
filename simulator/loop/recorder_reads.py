"""The queries, followers and subscribers of a program on a simulated venue, which read from its recorders."""

import asyncio
import weakref
from collections.abc import Callable
from contextlib import closing
from functools import cached_property
from typing import Any, Generic, TypeVar, cast

import numpy as np

from seriatim._core import client as real
from seriatim._core import simulator as core
from seriatim._transport.read_values import StateFields
from seriatim._transport.state_query import NodeState
from seriatim.client._instruments import instrument_rows, instruments_query
from seriatim.client._session import BaseClient, SessionOrders
from seriatim.config import ClientConfig
from seriatim.engine import Funds
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.recorder.follow.recorder_list import RecorderList
from seriatim.recorder.follow.remote import Start
from seriatim.simulator._reads import ReaderLink, SimulatedSource, StreamReader, query_funds, query_orders
from seriatim.simulator.loop.scheduler import Scheduler

T = TypeVar("T")


class RecorderReads:
    """The `reads` of a `VirtualVenue`. As in production, each stream has a link of its own."""

    def __init__(self, scheduler: Scheduler, venue: core.Venue) -> None:
        self.scheduler, self._venue = scheduler, venue
        self.stepping: StreamWorker[Any] | None = None
        """The worker whose step is running."""
        self._sources: list[SimulatedSource] = []
        """Keeps the streams running, so that a run does not depend on the garbage collector."""

    def link(self, timeout_s: float, reconnect_s: float) -> ReaderLink:
        """Return a new link."""
        loop = weakref.proxy(self.scheduler)  # the garbage collector cannot see a cycle through the link
        return ReaderLink(self._venue, lambda: loop.on_alarm(), timeout_s, reconnect_s)  # noqa: PLW0108

    @cached_property
    def _spare_link(self) -> ReaderLink:
        return self.link(ClientConfig.timeout_s, ClientConfig.reconnect_s)

    def instruments(self, config: ClientConfig) -> np.ndarray:
        """Like `query_instruments`. No other task runs meanwhile."""
        with closing(self.link(config.timeout_s, config.reconnect_s)) as link:
            return instrument_rows(instruments_query(link.config, link).result())

    async def orders(self, client: BaseClient) -> SessionOrders:
        """Like `AsyncClient.orders`."""
        return await query_orders(client, lambda: self._spare_link).wait()

    def blocking_orders(self, client: BaseClient) -> SessionOrders:
        """Like `Client.orders`. No other task runs meanwhile."""
        return query_orders(client, lambda: self._spare_link).result()

    async def funds(self, client: BaseClient, all_owners: bool) -> Funds:
        """Like `AsyncClient.funds`."""
        return await query_funds(client, lambda: self._spare_link, all_owners=all_owners).wait()

    def blocking_funds(self, client: BaseClient, all_owners: bool) -> Funds:
        """Like `Client.funds`. No other task runs meanwhile."""
        return query_funds(client, lambda: self._spare_link, all_owners=all_owners).result()

    def source(self, content: str, start: Start, timeout_s: float, reconnect_s: float) -> SimulatedSource:
        """Return the source of a new follower."""
        worker = self.stepping
        link = self.link(timeout_s, reconnect_s) if worker is None else worker.link(timeout_s, reconnect_s)
        source = SimulatedSource.following(cast("RecorderList", link), content, start, timeout_s, shared=bool(worker))
        self.keep(source)
        if worker is None:
            source.open()
        return source

    def keep(self, source: SimulatedSource) -> None:
        """Take note of a new stream, which belongs to the worker that is stepping, if any."""
        self._sources.append(source)
        if self.stepping is not None:
            self.stepping.source = source

    def bus(self, config: ClientConfig | None) -> "WorkerBus":
        """Return the `Bus` of a new `AsyncSubscription`."""
        return WorkerBus(self, ClientConfig() if config is None else config)

    def worker(self, step: Callable[[], T], close: Callable[[], None]) -> "StreamWorker[T]":
        """Return the substitute of a `Worker`."""
        return StreamWorker(self, step, close)

    def close(self) -> None:
        """Forget the streams."""
        self._sources.clear()


class Pending(Exception):
    """Ends a worker's step, which is repeated once this read is ready."""

    def __init__(self, read: "real.Read[Any]") -> None:
        self.read = read


class StreamWorker(Generic[T]):
    """A `Worker` without a thread. Its steps never wait: it waits between them, while other tasks run."""

    step_s, is_busy = 0.0, False

    def __init__(self, reads: RecorderReads, step: Callable[[], T], close: Callable[[], None]) -> None:
        self._reads, self._step, self._close = reads, step, close
        self._lock, self._is_due = asyncio.Lock(), asyncio.Event()
        self._link: ReaderLink | None = None
        self._results: list[T] = []
        """The result of the step that has begun the stream, until a recorder has accepted that."""
        self.source: SimulatedSource | None = None
        self._is_open = self.is_closed = False

    def link(self, timeout_s: float, reconnect_s: float) -> ReaderLink:
        """Return its link, which is created with these timeouts."""
        self._link = self._link or self._reads.link(timeout_s, reconnect_s)
        return self._link

    async def run(self) -> T | None:
        async with self._lock:
            if self.source is not None and not self._results:
                await self._wait(self.source.read)
            while not (self._results or self.is_closed):
                self._reads.stepping = self
                try:
                    self._results.append(self._step())
                except Pending as pending:
                    self._reads.stepping = None
                    await self._wait(pending.read)
                finally:
                    self._reads.stepping = None
            await self._await_opening()
            return None if self.is_closed else self._results.pop()

    async def _await_opening(self) -> None:
        while not (self._is_open or self.is_closed) and self.source is not None:
            self._is_open = self.source.has_opened()  # after an error, the next poll tries again
            if not self._is_open:
                await self._wait(self.source.read)

    async def _wait(self, read: "real.Read[Any]") -> None:
        """Return when a poll of the read is due."""
        if self.is_closed or self._link is None:
            return
        loop, link = self._reads.scheduler, self._link.core
        self._is_due.clear()
        loop.add_reader(link.fileno(), self._is_due.set)
        try:
            link.watch_stream(read)
            await self._is_due.wait()
        finally:
            loop.remove_reader(link.fileno())

    def close(self) -> None:
        if not self.is_closed:
            self.is_closed = True
            self._is_due.set()
            self._close()
            if self._link is not None:
                self._link.close()

    async def wait_closed(self) -> None:
        """Do nothing: `close` has completed."""


class WorkerBus:
    """The `Bus` of one subscription, which uses it only in the steps of its worker."""

    def __init__(self, reads: RecorderReads, config: ClientConfig) -> None:
        self._reads, self._config = reads, config
        self._state: real.Read[StateFields] | None = None

    def _link(self) -> ReaderLink:
        assert self._reads.stepping is not None
        return self._reads.stepping.link(self._config.timeout_s, self._config.reconnect_s)

    def monotonic(self) -> float:
        return self._reads.scheduler.now_ns() / 1e9

    def end(self) -> NodeState:
        read, self._state = self._state or self._link().ask_for_seq(), None
        if (state := read.poll()) is None:
            self._state = read
            raise Pending(read)
        read.close()
        return NodeState(*state)

    def follow(self, from_seq: int, after: LogPosition | None, wanted: BusRequest) -> StreamReader:
        reader = StreamReader.start(self._link(), from_seq, after, wanted)
        self._reads.keep(reader.source)
        return reader
