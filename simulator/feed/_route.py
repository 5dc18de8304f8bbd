"""The network between one simulated publisher and one receiver."""

import numpy as np

from seriatim._core.simulator import QueueReader
from seriatim.marketdata import Packets
from seriatim.marketdata.requester import respond
from seriatim.schemas import MarketRequest, MarketRequestKind
from seriatim.simulator.feed._faults import FeedFault, FeedFaults
from seriatim.simulator.feed._publishers import Publishers, SimulatedPublisher

HEARTBEAT_INTERVAL_NS, SNAPSHOT_INTERVAL_NS = 100_000_000, 1_000_000_000
NO_PACKETS = Packets(np.zeros(0, np.uint8), np.zeros(0, np.int64), np.zeros(0, np.int64), 0, 0)


class Route:
    """Sends a publisher's packets to a reader, from the batch `first_batch` of the public log on. It is also the
    publisher's `PacketHistory` for that reader.
    """

    def __init__(
        self,
        publishers: Publishers,
        publisher: SimulatedPublisher,
        reader: QueueReader,
        faults: FeedFaults,
        first_batch: int,
    ) -> None:
        self._publishers, self.publisher, self._reader, self._faults = publishers, publisher, reader, faults
        self._index, self._next_batch = publisher.index, first_batch
        self.heartbeat_ns = self._snapshots_ns = 0
        """The times of the last heartbeat and of the last snapshot cycle."""
        self.heartbeats = 0
        self._gone_until = 0
        """The number before which the publisher repeats no message."""

    @property
    def next_number(self) -> int:
        return self.publisher.end.next_number

    def packets(self, from_number: int, to_number: int) -> Packets:  # noqa: ARG002  (a receiver ignores the excess)
        return NO_PACKETS if from_number < self._gone_until else self._publishers.batch_with(from_number)

    def send_messages(self, fault: FeedFault | None) -> None:
        """Send the packets of the publisher's new blocks."""
        first, self._next_batch = self._next_batch, self.publisher.end.batches
        for batch in self._publishers.batches[first : self._next_batch]:
            offsets, lengths = batch.offsets, batch.lengths
            if fault is not None and any(drops := fault.drops(self._index, batch.first_number, len(batch))):
                self._faults.record(fault)
                is_kept = np.logical_not(drops)
                offsets, lengths = offsets[is_kept], lengths[is_kept]
                self._gone_until = batch.next_number if fault.name == "feed-gap" else self._gone_until
            self._reader.send(self._index, (batch.data, offsets, lengths))

    def send_heartbeat(self, now_ns: int, fault: FeedFault | None, *, is_forced: bool) -> None:
        """Send a heartbeat if one is due. The last one before a silence is sent late, with its own time."""
        if self.publisher.heartbeat_ns is None:
            return
        time_ns = min(self.publisher.heartbeat_ns, now_ns)
        if time_ns - self.heartbeat_ns >= (1 if is_forced else HEARTBEAT_INTERVAL_NS):
            self.heartbeat_ns = time_ns
            if not self._drops(fault, time_ns):
                self.heartbeats += 1
                self._reader.send(self._index, _arrays(self.publisher.heartbeat(time_ns)))

    def is_sending(self, now_ns: int) -> bool:
        """True unless the publisher has fallen silent."""
        return self.publisher.heartbeat_ns is not None and self.publisher.heartbeat_ns >= now_ns

    def send_snapshots(self, now_ns: int, fault: FeedFault | None) -> None:
        """Send a snapshot cycle if one is due, and the reader has subscribed."""
        if now_ns - self._snapshots_ns < SNAPSHOT_INTERVAL_NS or not self.is_sending(now_ns):
            return
        self._snapshots_ns = now_ns
        for place in range(self.publisher.end.listed if self._reader.takes_snapshots(self._index) else 0):
            if not self._drops(fault, now_ns + place):
                self._reader.send_snapshot(self._index, _arrays(self.publisher.market.snapshot(place)))

    def serve(self, fault: FeedFault | None) -> None:
        """Respond to the requests so far, with the production publisher's code."""
        for request in map(MarketRequest.wrap, self._reader.take_requests(self._index)):
            if not self._drops(fault, request.correlation_id):
                market = (
                    self.publisher.market if request.kind is MarketRequestKind.SNAPSHOT else self._publishers.market
                )
                for packets in respond(request, self, market):
                    self._reader.respond(self._index, _arrays(packets))

    def _drops(self, fault: FeedFault | None, key: int) -> bool:
        if fault is None or not fault.drops(self._index, key)[0]:
            return False
        self._faults.record(fault)
        return True


def _arrays(packets: Packets) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    return packets.data, packets.offsets, packets.lengths
