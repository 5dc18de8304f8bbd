"""Subscribes to published messages from asyncio."""

from collections.abc import Callable
from pathlib import Path
from typing import Generic, Literal, Self, overload

from seriatim._common.deferred import asyncio
from seriatim._common.virtual import VIRTUAL
from seriatim._common.worker import AsyncCloseable, create_worker
from seriatim.client._messages import SequencedMessage
from seriatim.config import ClientConfig
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.follow.bus import VenueBus
from seriatim.recorder.follow.messages import Item
from seriatim.recorder.follow.subscription import Inbox, Start, Subscription, T, checked_timeout

TIMEOUT_MIN_S = 0.001
"""Even a poll must leave the worker time to hand over its batch."""


class AsyncSubscription(AsyncCloseable, Generic[T]):
    """The result of `subscribe_async`: an asynchronous iterator that ends at `close`, and an asynchronous context
    manager. A thread reads the source. A wait that is cancelled or times out loses nothing.
    """

    def __init__(self, subscribe: Callable[[], Subscription[T]], start: Start) -> None:
        self._subscribe = subscribe
        self._subscription: Subscription[T] | None = None
        self._worker = create_worker("subscription", self._step, self._close)
        self._inbox: Inbox[T] = Inbox([], None, start if isinstance(start, LogPosition) else None)
        self._filling = asyncio.Lock()
        self._is_open = False

    @property
    def position(self) -> LogPosition | None:
        """See `Subscription.position`."""
        return self._inbox.position

    def _step(self) -> Inbox[T]:
        if self._subscription is None:
            self._subscription = self._subscribe()
            return Inbox([], None, self._subscription.position)
        start = self._subscription.position
        return Inbox(self._subscription.receive_many(self._worker.step_s), start, self._subscription.position)

    def _close(self) -> None:
        if self._subscription is not None:
            self._subscription.close()

    async def _enter(self) -> None:
        async with self._filling:
            if not self._is_open and (inbox := await self._worker.run()) is not None:
                self._inbox, self._is_open = inbox, True

    async def _fill(self, timeout_s: float | None) -> bool:
        """Return True once there is an item."""
        limit_s = None if timeout_s is None else max(checked_timeout(timeout_s), TIMEOUT_MIN_S)
        if not self._inbox.items:
            timeout = asyncio.timeout(limit_s)
            try:
                async with timeout, self._filling:
                    while not self._inbox.items and (inbox := await self._worker.run()) is not None:
                        self._inbox, self._is_open = inbox, True
            except TimeoutError:
                if not timeout.expired():
                    raise
        return bool(self._inbox.items) and not self._worker.is_closed

    async def receive(self, timeout_s: float | None = None) -> T | None:
        """Wait for the next item; None after `timeout_s`, or after `close`."""
        return self._inbox.items.popleft() if await self._fill(timeout_s) else None

    async def receive_many(self, timeout_s: float | None = None) -> list[T]:
        """Wait for the next batch of items; empty after `timeout_s`, or after `close`."""
        return self._inbox.take_all() if await self._fill(timeout_s) else []

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> T:
        if await self._fill(None):
            return self._inbox.items.popleft()
        raise StopAsyncIteration

    async def close(self) -> None:
        """Release all resources, and end any iteration. Idempotent, and completes even if it is cancelled."""
        self._worker.close()
        if self._worker.is_closed and self._subscription is not None:  # not in a forked child
            self._subscription.stop()
        await self._worker.wait_closed()


@overload
def subscribe_async(
    *topics: str,
    start: Start = "beginning",
    events: Literal[False] = False,
    journal: Path | str | None = None,
    log: Path | str | None = None,
    config: ClientConfig | None = None,
) -> AsyncSubscription[SequencedMessage]: ...
@overload
def subscribe_async(
    *topics: str,
    start: Start = "beginning",
    events: bool,
    journal: Path | str | None = None,
    log: Path | str | None = None,
    config: ClientConfig | None = None,
) -> AsyncSubscription[Item]: ...
def subscribe_async(
    *topics: str,
    start: Start = "beginning",
    events: bool = False,
    journal: Path | str | None = None,
    log: Path | str | None = None,
    config: ClientConfig | None = None,
) -> AsyncSubscription[SequencedMessage] | AsyncSubscription[Item]:
    """`subscribe` for asyncio. Entering the result with `async with`, or else the first wait, opens the source. That
    defines "now", and raises the errors of `subscribe`.
    """
    bus = VenueBus(journal, log, config)
    if VIRTUAL.venue is not None:
        bus = VIRTUAL.venue.reads.bus(config)
    return AsyncSubscription(lambda: Subscription[Item](bus, topics, start=start, events=events), start)
