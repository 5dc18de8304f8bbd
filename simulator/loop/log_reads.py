"""The queries, followers and subscribers of a program in a backtest. That has no faults, so they read its log."""

import asyncio
from bisect import bisect_right
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import Generic, NoReturn, Self, TypeVar, cast

import numpy as np

from seriatim._common.virtual import not_simulated
from seriatim._core import simulator as core
from seriatim._transport.state_query import NodeState
from seriatim.client._messages import SequencedMessage
from seriatim.client._session import BaseClient, LastEvent, SessionOrders
from seriatim.engine import LIVE_ORDER, Funds
from seriatim.engine.funds import read_funds
from seriatim.errors import Disconnected, NoAnswer
from seriatim.journal import Block
from seriatim.recorder.event_log.position import LogPosition, at_or_after
from seriatim.recorder.event_log.record import Events
from seriatim.recorder.follow.arguments import check_start
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.recorder.follow.commands import Commands
from seriatim.recorder.follow.remote import Start
from seriatim.recorder.follow.sources import Batch
from seriatim.recorder.follow.subscription import Subscription
from seriatim.sequencer.replica import read_owners
from seriatim.simulator._log import SimulatedLog
from seriatim.simulator.loop.market import Publisher
from seriatim.simulator.loop.scheduler import NEVER_NS, Scheduler

T = TypeVar("T")
QUERY_S = 0.001
"""The round trip of a query to a recorder."""


class LogReads:
    """The `reads` of a `VirtualVenue`, with the methods of `RecorderReads` and those for replies."""

    def __init__(self, scheduler: Scheduler, publisher: Callable[[], Publisher]) -> None:
        self._scheduler, self._publisher = scheduler, publisher
        self._host, self._log = cast("core.BacktestVenue", scheduler.host), SimulatedLog(scheduler.host)

    def instruments(self, _: object) -> np.ndarray:
        (publisher := self._publisher()).refresh()
        return publisher.replica.listings_with_minimums()

    async def orders(self, client: BaseClient) -> SessionOrders:
        known_event, _ = client._session.last_known_event
        while True:
            await asyncio.sleep(QUERY_S)
            if (found := self._orders(client.session)).last_event.number >= known_event:
                return found

    def blocking_orders(self, client: BaseClient) -> SessionOrders:
        known_event, _ = client._session.last_known_event
        while True:
            self._scheduler.block(QUERY_S)
            if (found := self._orders(client.session)).last_event.number >= known_event:
                return found

    def _orders(self, session: int) -> SessionOrders:
        rows, last_event = self._host.orders(session)
        return SessionOrders(np.frombuffer(rows, LIVE_ORDER), LastEvent(last_event))

    async def funds(self, client: BaseClient, all_owners: bool) -> Funds:
        await asyncio.sleep(QUERY_S)
        return self._funds(client, all_owners)

    def blocking_funds(self, client: BaseClient, all_owners: bool) -> Funds:
        self._scheduler.block(QUERY_S)
        return self._funds(client, all_owners)

    def _funds(self, client: BaseClient, all_owners: bool) -> Funds:
        if not client.session:
            raise Disconnected("this client has no session yet; call connect() first")
        funds, owners = self._host.funds(client.session, all_owners and not client._claim.tenant)
        return replace(read_funds(funds), owners=read_owners(owners))

    async def reply(self, client: BaseClient, topic: str, seq: int, timeout_s: float) -> SequencedMessage:
        """Wait for the first reply to a client's request."""
        replies = Subscription[SequencedMessage](self.bus(None), (), start=seq, recipient=client.session)
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while not client._session.is_closed:
                    if reply := self._take_reply(replies, topic, seq):
                        return reply
                    await self._scheduler.log_grown(self._host.block_count())
                raise Disconnected("the client was closed before the reply arrived")
        raise _no_reply(topic, seq, timeout_s)

    def blocking_reply(self, client: BaseClient, topic: str, seq: int, timeout_s: float) -> SequencedMessage:
        """Like `reply`. In the loop's thread, no other task runs meanwhile."""
        replies = Subscription[SequencedMessage](self.bus(None), (), start=seq, recipient=client.session)
        self._scheduler.block(QUERY_S)
        end_ns = self._host.now_ns() + round(min(timeout_s * 1e9, NEVER_NS))
        while not (reply := self._take_reply(replies, topic, seq)):
            if self._host.now_ns() >= end_ns:
                raise _no_reply(topic, seq, timeout_s)
            self._scheduler.block((end_ns - self._host.now_ns()) / 1e9, self._host.block_count())
        return reply

    def _take_reply(self, replies: Subscription[SequencedMessage], topic: str, seq: int) -> SequencedMessage | None:
        own = (it for it in replies.receive_many(0) if it.reply_to == seq)
        return next((it for it in own if it.topic == topic or not self._host.has_reservations()), None)

    def source(self, content: str, start: Start, *_: float) -> "HostSource":
        return HostSource(self._scheduler, self._log, content, *start[:2])

    def bus(self, _: object) -> "LogBus":
        return LogBus(self._log)

    def worker(self, step: Callable[[], T], close: Callable[[], None]) -> "InlineWorker[T]":
        return InlineWorker(self._scheduler, step, close)

    def close(self) -> None:
        """Free the replica."""
        self._log.close()


def _no_reply(topic: str, seq: int, timeout_s: float) -> NoAnswer:
    return NoAnswer(f"the request on {topic!r} is in the log as seq {seq}, but has no reply after {timeout_s:g} s")


class InlineWorker(Generic[T]):
    """A `Worker` without a thread. The first step opens, and each later one reads all of the log without waiting."""

    step_s, is_busy = 0.0, False

    def __init__(self, scheduler: Scheduler, step: Callable[[], T], close: Callable[[], None]) -> None:
        self._scheduler, self._step, self._close = scheduler, step, close
        self._read_blocks: int | None = None
        self.is_closed = False

    async def run(self) -> T | None:
        host = self._scheduler.host
        while not self.is_closed and self._read_blocks == host.block_count():
            await self._scheduler.log_grown(host.block_count())
        if self.is_closed:
            return None
        result = self._step()
        self._read_blocks = 0 if self._read_blocks is None else host.block_count()
        return result

    def close(self) -> None:
        if not self.is_closed:
            self.is_closed = True
            self._close()
            self._scheduler.wake_log_waiters()

    async def wait_closed(self) -> None:
        """Do nothing: `close` has completed."""


class HostSource:
    """A `FollowedSource` of commands or events, and its own `Wakeup`."""

    def __init__(self, scheduler: Scheduler, log: SimulatedLog, content: str, seq: int, index: int) -> None:
        self._scheduler, self._host, self._log = scheduler, scheduler.host, log
        self._events = LogReader(log, seq, index) if content == "events" else None
        self._read_blocks = bisect_right(range(self._host.block_count()), seq, key=log.seq_after)
        self.next_seq, self.origin = seq, ("", 0)

    @property
    def end_seq(self) -> int:
        return self._log.last_seq

    def poll(self) -> Batch | None:
        batch = self._commands() if self._events is None else self._events.wait(0)
        if self._events is not None and self._events.read_position is not None:
            self.origin = "", self._events.read_position.epoch
        self._read_blocks, self.next_seq = self._host.block_count(), max(self.next_seq, self.end_seq + 1)
        return batch

    def _commands(self) -> Commands | None:
        if not (blocks := self._host.blocks(self._read_blocks)):
            return None
        commands = Commands.of(b"".join(blocks), Block(blocks[0]).first_seq, Block(blocks[-1]).next_seq)
        return commands.after(self.next_seq - 1)

    def open_wakeup(self) -> Self:
        return self

    def wait(self, timeout_s: float) -> None:
        self._scheduler.block(timeout_s, self._read_blocks)

    def fileno(self) -> NoReturn:
        raise not_simulated("wait for a follower's descriptor", "use follow_async")

    def close(self) -> None:
        """Do nothing: the host owns the log, and no other thread waits."""

    pause = wake = clear = arm = close


class LogBus:
    """The `Bus` of a backtest."""

    def __init__(self, log: SimulatedLog) -> None:
        self._log = log

    def monotonic(self) -> float:
        return self._log.host.now_ns() / 1e9

    def end(self) -> NodeState:
        return NodeState(self._log.last_seq)

    def follow(self, from_seq: int, after: LogPosition | None, wanted: BusRequest) -> "LogReader":  # noqa: ARG002
        seq, index = (from_seq, 0) if after is None else check_start(1, 0, None, after, "events")[:2]
        return LogReader(self._log, seq, index)


class LogReader:
    """A `BusReader` that returns what is committed, without waiting."""

    journal_id = ""

    def __init__(self, log: SimulatedLog, seq: int, index: int) -> None:
        self._log, self._seq, self._index = log, seq, index
        self.read_position: LogPosition | None = None

    def wait(self, timeout_s: float) -> Events | None:  # noqa: ARG002
        self._log.refresh()
        if (start := self._log.index_after(self._seq - 1)) == len(self._log):
            return None
        batch, self.read_position = self._log.read(start, len(self._log))
        batch = batch.where(at_or_after(batch.rows, self._seq, self._index))
        self._seq, self._index = self.read_position.seq + 1, 0
        return batch

    def stop(self) -> None:
        """Do nothing: it has no wait to end."""

    def close(self) -> None:
        """Do nothing: the venue owns the log."""
