"""The asyncio client."""

import asyncio
import math
from collections.abc import AsyncIterable, AsyncIterator, Callable, Iterable
from contextlib import closing, suppress
from functools import cached_property
from typing import Self

import numpy as np

from seriatim._core import client as core
from seriatim.client._async_publishing import publish_all_async
from seriatim.client._commands import AnyCommand, check_rows
from seriatim.client._messages import Payload, SequencedMessage
from seriatim.client._outcome import Outcome
from seriatim.client._publishing import (
    acknowledge_request,
    acknowledged_seq,
    check_payloads,
    encode_message,
    open_batch,
    take_reply,
)
from seriatim.client._session import (
    EVENTS_MAX,
    NO_EVENTS,
    BaseClient,
    LastEvent,
    SessionOrders,
    events_of,
    finish_closing,
    raise_or_attach,
)
from seriatim.client._session_orders import live_orders
from seriatim.client._waiters import SEND, Lane, Waiters
from seriatim.config import check_time
from seriatim.engine import Balance, ClientEvent, Customer, EventArray, Funds
from seriatim.engine.event_rows import read_event
from seriatim.errors import Disconnected, OutcomeUnknown, SessionEnded

NEXT_EVENT = Lane(core.Goal.EVENTS, math.inf)


class AsyncClient(BaseClient):
    """A `Client` for asyncio, with the same arguments and methods. Those that can wait are coroutines.

        async with AsyncClient() as client:
            await client.call(order)
            async for event in client:
                ...

    Any number of tasks of one event loop may use it at once, and their commands leave in the order of the calls. A
    cancelled call loses no events: they go to the next poll or iteration. Its command may have been sent. A call from a
    second event loop raises ConcurrentUse while the first is running or has waiting calls.
    """

    _disconnects = 0
    """The number of disconnects so far. It keeps a task that resumes late from closing a newer connection."""

    @cached_property
    def _waiters(self) -> Waiters:
        return Waiters(self._link.core)

    async def __aenter__(self) -> Self:
        await self.connect()
        return self

    async def __aexit__(
        self,
        _type: type[BaseException] | None = None,
        pending: BaseException | None = None,
        *_: object,
    ) -> None:
        try:
            await self.close()
        except OutcomeUnknown as error:
            raise_or_attach(error, pending)

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> ClientEvent:
        """Return the next event as an object. The iteration ends when the client is closed or has logged off."""
        while True:
            request = self._session.events(1, math.inf, False)
            try:
                if not self._waiters.completes_at_once(request):
                    await self._waiters.wait(request, NEXT_EVENT)
                if row := request.finish():
                    return read_event(row)
            except BaseException as error:
                request.cancel()
                is_closed = isinstance(error, Disconnected) and self._session.is_closed
                if is_closed or isinstance(error, SessionEnded):
                    self._session.logon()  # raises if it was never connected
                    raise StopAsyncIteration from None
                raise

    async def _events(self, request: core.Request, lane: Lane) -> EventArray:
        await self._waiters.wait(request, lane)
        return events_of(request)

    async def connect(self) -> None:
        """See `Client.connect`."""
        self._waiters.bind_loop()
        if self._session.is_closed:  # perhaps by an error, which leaves the descriptor watched
            self._disconnect(self._disconnects)
        request, disconnects = self._log_on(), self._disconnects
        try:
            await self._waiters.wait(request, Lane(core.Goal.LOGON))
        except BaseException:
            self._disconnect(disconnects)
            raise

    async def close(self) -> None:
        """See `Client.close`. Calls that still wait raise Disconnected."""
        if not self._link.core.is_forked:
            self._waiters.bind_loop()
            disconnects = self._disconnects
            with finish_closing([self], lambda: self._disconnect(disconnects)):
                await self._waiters.wait(self._session.delivered(self.config.timeout_s), Lane(core.Goal.DELIVERY))

    def _disconnect(self, disconnects: int) -> None:
        if disconnects != self._disconnects:
            return
        self._disconnects += 1
        self._waiters.unwatch()
        self._link.close(waits=False)
        self._waiters.wake_all()

    async def send(self, commands: np.ndarray) -> int:
        """See `Client.send`."""
        check_rows(commands)
        rows = np.require(commands, requirements=["C", "A"])
        while True:
            await self._waiters.wait(self._session.logged_on(), SEND)
            if (count := self._session.send(rows)) is not None:
                return count

    async def submit(
        self,
        message: AnyCommand,
        *,
        key: str | bytes | None = None,
        key_life_s: float | None = None,
        next_in: int | None = None,
    ) -> int:
        """See `Client.submit`."""
        request = self._session.command(message, key, key_life_s, next_in, False)
        if not self._waiters.completes_at_once(request):
            await self._waiters.wait(request, SEND)
        return request.number

    async def call(
        self,
        message: AnyCommand,
        *,
        key: str | bytes | None = None,
        key_life_s: float | None = None,
        next_in: int | None = None,
    ) -> EventArray:
        """See `Client.call`."""
        request = self._session.command(message, key, key_life_s, next_in, True)
        await self._waiters.wait(request, SEND)
        return events_of(request)

    async def publish(
        self, topic: str, payload: Payload, *, key: str | bytes | None = None, key_life_s: float | None = None
    ) -> int:
        """See `Client.publish`."""
        return acknowledged_seq(await self.call(encode_message(topic, payload), key=key, key_life_s=key_life_s))

    async def publish_many(
        self,
        topic: str,
        payloads: Iterable[Payload] | AsyncIterable[Payload],
        *,
        key: str | bytes | None = None,
        key_life_s: float | None = None,
    ) -> int:
        """See `Client.publish_many`. Other tasks' commands may come between the messages."""
        check_payloads(payloads, Iterable | AsyncIterable)
        self._waiters.bind_loop()
        with open_batch(self._session, topic, key, key_life_s) as batch:
            await self._waiters.wait(self._session.logged_on(), SEND)
            return await publish_all_async(batch, payloads, self._waiters)

    async def request(
        self, topic: str, payload: Payload, *, timeout_s: float | None = None, key: str | bytes | None = None
    ) -> SequencedMessage:
        """See `Client.request`."""
        check_time("timeout_s", timeout_s := self._timeout(timeout_s))
        message = encode_message(topic, payload)
        self._waiters.bind_loop()
        if self._virtual is not None and self._virtual.is_backtest:
            return await self._virtual.reads.reply(self, topic, await self.publish(topic, payload, key=key), timeout_s)
        with closing(self._session.expect_reply(topic)) as reply:
            acknowledge_request(reply, await self.call(message, key=key))
            with suppress(TimeoutError):
                async with asyncio.timeout(timeout_s):
                    await self._waiters.wait_for_read(reply)
            return take_reply(reply, topic, timeout_s)

    async def wait(self, timeout_s: float) -> bool:
        """See `Client.wait`."""
        request = self._session.events(EVENTS_MAX, timeout_s, False)
        await self._waiters.wait(request, Lane(core.Goal.READABLE, timeout_s))
        return request.wait()

    async def events(
        self, until: Callable[[EventArray], bool] | None = None, timeout_s: float | None = None
    ) -> AsyncIterator[EventArray]:
        """See `Client.events`."""
        while True:
            request = self._session.events(EVENTS_MAX, self._timeout(timeout_s), True)
            if (batch := await self._events(request, Lane(core.Goal.EVENTS, timeout_s))) is NO_EVENTS:
                return
            yield batch
            if until is not None and until(batch):
                return

    async def wait_all(self) -> EventArray:
        """See `Client.wait_all`."""
        return await self._events(self._session.all_responses(), Lane(core.Goal.ALL_RESPONSES))

    async def outcome(self, number: int, timeout_s: float | None = None) -> Outcome:
        """See `Client.outcome`."""
        self._waiters.bind_loop()  # before the query is sent
        return self._outcome_of(
            await self._events(self._query_outcome(number, timeout_s), Lane(core.Goal.OUTCOME, timeout_s))
        )

    async def orders(self) -> SessionOrders:
        """See `Client.orders`. The query runs in a thread."""
        if self._virtual is not None:
            return await self._virtual.reads.orders(self)
        last_known = LastEvent(*self._session.last_known_event)
        return await asyncio.to_thread(live_orders, self._link.config, self.session, last_known, self._link)

    async def balances(self) -> tuple[Balance, ...]:
        """See `Client.balances`. The query runs in a thread."""
        return (await self._funds(all_owners=False)).balances

    async def funds(self, owner: str | None = None) -> Funds:
        """See `Client.funds`. The query runs in a thread."""
        return await (self._funds(all_owners=True) if owner is None else asyncio.to_thread(self._funds_of, owner))

    async def customers(self, name: str | None = None) -> tuple[Customer, ...]:
        """See `Client.customers`. The query runs in a thread."""
        return await asyncio.to_thread(self._customers, name)

    async def _funds(self, *, all_owners: bool) -> Funds:
        if self._virtual is not None:
            return await self._virtual.reads.funds(self, all_owners)
        return await asyncio.to_thread(self._funds_query(all_owners=all_owners))
