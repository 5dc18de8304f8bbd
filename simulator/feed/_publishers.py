"""The publishers of a simulated venue. The production replica encodes their packets, when a receiver first asks."""

from bisect import bisect_right
from typing import NamedTuple

from seriatim._core import simulator as core
from seriatim.marketdata import MarketReplica, Packets
from seriatim.schemas import FeedLag, MarketPacket

FEED = 1
CLOCK_START_NS = 1_000 * 10**9
"""A receiver's clock at the start of a run. A real one never shows 0."""


class BlockEnd(NamedTuple):
    """The public log after a block."""

    batches: int
    next_number: int
    listed: int


class SimulatedPublisher:
    """The publisher beside one member. All have the same packets, as far as their journals reach."""

    def __init__(self, publishers: "Publishers", index: int) -> None:
        self._publishers, self.index = publishers, index
        self.blocks = 0
        self.heartbeat_ns: int | None = None
        """The last time at which it was sending heartbeats."""
        self.lag_ns = 0
        self._market: MarketReplica | None = None
        self._market_blocks = 0

    @property
    def end(self) -> BlockEnd:
        return self._publishers.ends[self.blocks]

    def heartbeat(self, time_ns: int) -> Packets:
        _, number, listed = self.end
        header = MarketPacket(feed=FEED, first_number=number, instruments=listed, count=0, body_length=0)
        return Packets.of(header.encode() + FeedLag(lag=self.lag_ns, uptime=time_ns).encode())

    @property
    def market(self) -> MarketReplica:
        """A replica with its books. It executes the log a second time only if it trails."""
        if self.end.next_number == self._publishers.market.next_number:
            return self._publishers.market
        if self._market is None:
            self._market = MarketReplica(FEED)
        for block in self._publishers.venue.blocks(self._market_blocks, self.blocks - self._market_blocks):
            self._market.apply_with_packets(block)
        self._market_blocks = self.blocks
        return self._market


class Publishers:
    """The publishers of all members, and their public log."""

    def __init__(self, venue: core.Venue) -> None:
        self.venue, self.market = venue, MarketReplica(FEED)
        self.batches: list[Packets] = []
        """The packets of each block that has any."""
        self.ends = [BlockEnd(0, 1, 0)]
        self.all = [SimulatedPublisher(self, index) for index in range(len(venue.publishers()))]

    def refresh(self) -> None:
        """Let each publisher catch up with its member."""
        for publisher, (blocks, heartbeat) in zip(self.all, self.venue.publishers(), strict=True):
            publisher.blocks = blocks
            if heartbeat is not None:
                publisher.heartbeat_ns, publisher.lag_ns = CLOCK_START_NS + heartbeat[0], heartbeat[1]
        for block in self.venue.blocks(len(self.ends) - 1):
            if len(packets := self.market.apply_with_packets(block)):
                self.batches.append(packets)
            self.ends.append(BlockEnd(len(self.batches), packets.next_number, self.market.listed))

    def batch_with(self, number: int) -> Packets:
        """Return the packets of the block that has this message."""
        return self.batches[bisect_right(self.batches, number, key=lambda batch: batch.next_number)]
