"""Serves the clients, receivers and followers that a program creates in virtual time."""

import asyncio
import weakref
from collections.abc import Callable, Collection
from functools import cached_property
from random import Random
from typing import TypeVar

import numpy as np

from seriatim._core import simulator as core
from seriatim.client._messages import SequencedMessage
from seriatim.client._session import BaseClient, SessionOrders
from seriatim.config import ClientConfig, check_settings
from seriatim.engine import Funds
from seriatim.errors import Disconnected, NoRecorder
from seriatim.marketdata import Books
from seriatim.recorder.follow.subscription import Subscription
from seriatim.simulator._log import SimulatedLog
from seriatim.simulator._subscription import SimulatedBus
from seriatim.simulator.client import RECORDER_STOPPED, funds_query, orders_of
from seriatim.simulator.feed._line import SimulatedFeed
from seriatim.simulator.loop.feed import AwaitedLine
from seriatim.simulator.loop.following import HostSource, InlineWorker
from seriatim.simulator.loop.market import Line, Publisher
from seriatim.simulator.loop.scheduler import Scheduler

T = TypeVar("T")
Feed = tuple[SimulatedFeed, Collection[str]]
"""A venue's feed, and the names of the faults that a program's receivers meet."""
QUERY_S = 0.001
"""The round trip of a query to a recorder."""


class VirtualLink:
    """Stands in for a client's `NativeLink`. Of the settings, only the timeouts apply: the rest is about access."""

    def __init__(self, scheduler: Scheduler, config: ClientConfig) -> None:
        client = scheduler.host.add_client(False, config.timeout_s, config.reconnect_s)
        self._scheduler = loop = weakref.proxy(scheduler)  # the garbage collector cannot see a cycle through the link
        self.config, self.core = config, core.Link(scheduler.host, client, lambda: loop.on_alarm())  # noqa: PLW0108
        self.open = self.core.open

    def close(self, *, waits: bool = True) -> None:  # noqa: ARG002
        self.core.close()
        self._scheduler.wake_log_waiters()  # those that wait for replies


class VirtualVenue:
    """The value of `VIRTUAL.venue`."""

    def __init__(self, scheduler: Scheduler, random: Random, feed: Feed | None) -> None:
        self._feed = feed
        self._scheduler, self._host, self.random = scheduler, scheduler.host, random
        self._log = SimulatedLog(scheduler.host)
        self.bus = SimulatedBus(self._log)
        self._clients: list[BaseClient] = []
        """Keeps the clients connected, so that a run does not depend on the garbage collector."""

    @cached_property
    def _publisher(self) -> Publisher:
        return Publisher(self._scheduler)

    def link(self, config: ClientConfig | None) -> VirtualLink:
        """Return the link of a new client."""
        config = ClientConfig() if config is None else config
        check_settings(config, ClientConfig)
        return VirtualLink(self._scheduler, config)

    def release_at_exit(self, client: BaseClient) -> None:
        """Have `close_clients` close this client."""
        self._clients = [*(other for other in self._clients if not other._session.is_closed), client]

    def line(self, books: Books, *, asks: bool, gap_max: int | None) -> Line | AwaitedLine:
        """Return the stream of a new receiver."""
        if self._feed is None:
            return Line(self._publisher, books)
        feed, fault_names = self._feed
        return AwaitedLine(self._scheduler, feed, books, fault_names, asks=asks, gap_max=gap_max)

    def source(self, content: str, seq: int, index: int) -> HostSource:
        """Return the source of a new follower."""
        return HostSource(self._scheduler, self._log, content, seq, index)

    def worker(self, step: Callable[[], T], close: Callable[[], None]) -> InlineWorker[T]:
        """Return the substitute of a `Worker`."""
        return InlineWorker(self._scheduler, step, close)

    def instruments(self) -> np.ndarray:
        """Like `query_instruments`."""
        if not self._host.has_recorder():
            raise NoRecorder(RECORDER_STOPPED)
        self._publisher.refresh()
        return self._publisher.replica.listings_with_minimums()

    async def orders(self, session: int, known_event: int) -> SessionOrders:
        """Like `live_orders`."""
        while True:
            await asyncio.sleep(QUERY_S)
            if (found := orders_of(self._host, session)).last_event.number >= known_event:
                return found

    def blocking_orders(self, session: int, known_event: int) -> SessionOrders:
        """Like `orders`, but no other task runs meanwhile."""
        while True:
            self._scheduler.block(QUERY_S)
            if (found := orders_of(self._host, session)).last_event.number >= known_event:
                return found

    async def funds(self, session: int, all_owners: bool) -> Funds:
        """Like `query_funds`."""
        query = funds_query(self._host, session, all_owners)
        while True:
            await asyncio.sleep(QUERY_S)
            if (found := query()) is not None:
                return found

    def blocking_funds(self, session: int, all_owners: bool) -> Funds:
        """Like `funds`, but no other task runs meanwhile."""
        query = funds_query(self._host, session, all_owners)
        while True:
            self._scheduler.block(QUERY_S)
            if (found := query()) is not None:
                return found

    async def reply(self, client: BaseClient, seq: int) -> SequencedMessage:
        """Wait for the first reply to a client's request."""
        replies = Subscription[SequencedMessage](self.bus, (), start=seq, recipient=client.session)
        while not client._session.is_closed:
            for reply in replies.receive_many(0) if self._host.has_recorder() else ():
                if reply.reply_to == seq:
                    return reply
            await self._scheduler.log_grown(self._host.block_count())
        raise Disconnected("the client was closed before the reply arrived")

    def close_clients(self) -> None:
        """Close the open clients, as the exit of a process does."""
        while self._clients:
            self._clients.pop(0)._release_at_exit()

    def close(self) -> None:
        """Free the replicas."""
        self._log.close()
        vars(self).pop("_publisher", None)
