"""A backtest's feed. It is lossless, and has no heartbeats, because days may pass between two blocks."""

import math
from asyncio import CancelledError

import numpy as np

from seriatim.marketdata import Books, MarketReplica
from seriatim.simulator.feed._publishers import FEED
from seriatim.simulator.loop.scheduler import Scheduler

BLOCKS_PER_READ = 4_096
SILENCE_NS = 2_000_000_000
BYTE, INT64 = np.dtype(np.uint8), np.dtype(np.int64)


class Publisher:
    """Encodes the log with the production publisher's replica, whenever a receiver asks. No packet is lost."""

    def __init__(self, scheduler: Scheduler) -> None:
        self.scheduler, self.replica = scheduler, MarketReplica(FEED)
        self.blocks = 0
        self.lines: list[Line] = []

    def refresh(self) -> None:
        """Queue the packets of the new blocks on every line."""
        host, replica = self.scheduler.host, self.replica
        while self.blocks < host.block_count():
            blocks = host.blocks(self.blocks, BLOCKS_PER_READ)
            self.blocks += len(blocks)
            # This runs for every update of a backtest, and `apply_with_packets` takes several times as long.
            data, (offsets, lengths) = replica._market.apply(replica._native, b"".join(blocks))
            packets = np.frombuffer(data, BYTE), np.frombuffer(offsets, INT64), np.frombuffer(lengths, INT64)
            for line in self.lines:
                line.unread.append(packets)


class Line:
    """One receiver's stream. As on a real venue, it begins with a snapshot."""

    requests_sent = 0

    def __init__(self, publisher: Publisher, books: Books) -> None:
        self._publisher, self._books = publisher, books
        self.unread: list[tuple[np.ndarray, np.ndarray, np.ndarray]] = []
        """The arguments of `Books.take`."""
        self._is_observed = getattr(books.take, "__func__", None) is not Books.take
        self.is_open = False
        self._now_ns, self._heard_ns, self._waiting_tasks = publisher.scheduler.now_ns, 0, 0

    def open(self) -> None:
        """Join the feed, unless the line has done so."""
        if not self.is_open:
            self._publisher.refresh()
            replica = self._publisher.replica
            first = replica.heartbeat(), *map(replica.snapshot, range(replica.listed)), replica.heartbeat()
            self.unread = [(each.data, each.offsets, each.lengths) for each in first]
            self._publisher.lines.append(self)
            self.is_open = True

    def receive(self) -> None:
        """Apply the packets that have arrived."""
        self.open()
        self._publisher.refresh()
        for packets in self.unread:
            if self._is_observed:
                self._books.take(*packets)
            else:
                self._books._native.take(packets, 0)
        self.unread.clear()
        self._heard_ns = self._now_ns()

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
        return (
            self.is_open and not self.unread and self._publisher.blocks == self._publisher.scheduler.host.block_count()
        )

    async def readable(self) -> None:
        """Wait until `receive` is due again."""
        self._waiting_tasks += 1
        try:
            await self._publisher.scheduler.log_grown(self._publisher.blocks)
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
