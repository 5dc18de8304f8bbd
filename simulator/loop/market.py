"""The public feed of a host, for the receivers of a program in virtual time."""

import asyncio

from seriatim.marketdata import Books, MarketReplica
from seriatim.marketdata.replica import Packets
from seriatim.simulator.loop.scheduler import Scheduler
from seriatim.simulator.receiver import FEED

BLOCKS_PER_READ = 4_096


class Publisher:
    """Encodes the log with the production publisher's replica, whenever a receiver asks. No packet is lost."""

    def __init__(self, scheduler: Scheduler) -> None:
        self.scheduler, self.replica = scheduler, MarketReplica(FEED)
        self.blocks = 0
        self.lines: list[Line] = []

    def refresh(self) -> None:
        """Queue the packets of the new blocks on every line."""
        while blocks := self.scheduler.host.blocks(self.blocks, BLOCKS_PER_READ):
            self.blocks += len(blocks)
            packets = self.replica.apply_with_packets(b"".join(blocks))
            for line in self.lines:
                line.unread.append(packets)


class Line:
    """One receiver's stream. As on a real venue, it begins with a snapshot."""

    def __init__(self, publisher: Publisher, books: Books) -> None:
        self._publisher, self._books = publisher, books
        self.unread: list[Packets] = []
        self.is_open = False

    def open(self) -> None:
        """Join the feed, unless the line has done so."""
        if not self.is_open:
            self._publisher.refresh()
            replica = self._publisher.replica
            self.unread = [replica.heartbeat(), *map(replica.snapshot, range(replica.listed)), replica.heartbeat()]
            self._publisher.lines.append(self)
            self.is_open = True

    def receive(self) -> None:
        """Apply the packets that have arrived."""
        self.open()
        self._publisher.refresh()
        for packets in self.unread:
            self._books.take(packets.data, packets.offsets, packets.lengths)
        self.unread.clear()

    def readable(self) -> asyncio.Future[None]:
        """Return a future that is done when `receive` is due again."""
        return self._publisher.scheduler.log_grown(self._publisher.blocks)

    def close(self) -> None:
        """Leave the feed."""
        if self.is_open:
            self._publisher.lines.remove(self)
            self.is_open = False
