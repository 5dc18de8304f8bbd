"""A backtest's feed. It is lossless, and has no heartbeats, because days may pass between two blocks."""

import math
from asyncio import CancelledError
from typing import cast

from seriatim._core.simulator import BacktestVenue
from seriatim.marketdata import Books, MarketReplica
from seriatim.marketdata.replica import Packets
from seriatim.simulator.loop.scheduler import Scheduler

BLOCKS_PER_READ = 4_096
SILENCE_NS = 2_000_000_000


class Publisher:
    """Replays the log with the production publisher's replica, for what the venue does not keep: snapshots, listings,
    and the packets of old blocks.
    """

    def __init__(self, scheduler: Scheduler) -> None:
        self.scheduler, self.replica = scheduler, MarketReplica(BacktestVenue.FEED)
        cast("BacktestVenue", scheduler.host).carry_over_to(self.replica._attachment)
        self.blocks = 0
        self.lines: list[Line] = []

    def refresh(self) -> None:
        """Execute the new blocks, and queue their packets on the lines that have not had them."""
        host = self.scheduler.host
        while self.blocks < host.block_count():
            leads = (line.blocks - self.blocks for line in self.lines if line.blocks > self.blocks)
            blocks = host.blocks(self.blocks, min([BLOCKS_PER_READ, *leads]))
            packets = self.replica.apply_with_packets(b"".join(blocks))
            self.blocks += len(blocks)
            for line in self.lines:
                if line.blocks < self.blocks:
                    line.blocks = self.blocks
                    line.unread.append(packets)


class Line:
    """One receiver's stream. As on a real venue, it begins with a snapshot. The books change only when it is read."""

    requests_sent = 0

    def __init__(self, publisher: Publisher, books: Books) -> None:
        self._publisher, self._books, self._native_books = publisher, books, books.native()
        self._scheduler, self._host = publisher.scheduler, cast("BacktestVenue", publisher.scheduler.host)
        self.blocks = 0
        """The number of blocks whose packets are applied or in `unread`."""
        self.unread: list[Packets] = []
        self._is_observed = getattr(books.take, "__func__", None) is not Books.take
        self.is_open = False
        self._now_ns, self._heard_ns, self._waiting_tasks = publisher.scheduler.now_ns, 0, 0

    def open(self) -> None:
        """Join the feed, unless the line has done so."""
        if not self.is_open:
            self._publisher.refresh()
            replica, self.blocks = self._publisher.replica, self._publisher.blocks
            self.unread = [replica.heartbeat(), *map(replica.snapshot, range(replica.listed)), replica.heartbeat()]
            self._publisher.lines.append(self)
            self.is_open = True

    def receive(self) -> bool:
        """Apply the packets that have arrived, and return `is_current`."""
        is_direct = self.is_open and not self.unread and not self._is_observed
        if is_direct and (blocks := self._host.publish(self._native_books, self.blocks)) is not None:
            self.blocks = blocks
        else:
            self.open()
            self._publisher.refresh()
            for packets in self.unread:
                self._books.take(packets.data, packets.offsets, packets.lengths)
            self.unread.clear()
        self._heard_ns = self._now_ns()
        return self._native_books.is_all_current

    @property
    def is_live(self) -> bool:
        """False once nobody has read for `SILENCE_NS`. A task that waits on a real line reads its heartbeats."""
        return self.is_open and (self._waiting_tasks > 0 or self._now_ns() - self._heard_ns <= SILENCE_NS)

    @property
    def live_publishers(self) -> int:
        return int(self.is_live)

    @property
    def is_silent(self) -> bool:
        return not self.is_live

    @property
    def lag_s(self) -> float:
        return 0.0 if self.is_live else math.inf

    @property
    def is_current(self) -> bool:
        return self._books.is_all_current and self.is_live

    def explain(self, channels: str) -> str:
        return f"no market data was received on {channels}"

    @property
    def is_drained(self) -> bool:
        """True if `receive` would change nothing."""
        return self.is_open and not self.unread and self.blocks == self._host.block_count()

    async def readable(self) -> None:
        """Wait until `receive` is due again."""
        self._waiting_tasks += 1
        try:
            await self._scheduler.log_grown(self.blocks)
        except CancelledError:
            self._heard_ns = self._now_ns()
            raise
        finally:
            self._waiting_tasks -= 1

    def close(self) -> None:
        """Leave the feed."""
        if self.is_open:
            self._publisher.lines.remove(self)
            self.is_open = False
