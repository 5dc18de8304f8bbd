"""An outgoing packet stream. Under back pressure, packets are queued briefly, and then dropped.

Receivers request what was dropped, or take a snapshot. So a subscriber that does not read delays the others on its
channel only briefly: it is untethered, and Aeron evicts it.
"""

import time
from collections import deque

from seriatim.aeron import Aeron, Channel, ExclusivePublication, OfferResult
from seriatim.marketdata.replica import Packets

QUEUED_BYTES_MAX = 8 << 20
STALL_TIMEOUT_S = 2.0
"""The queue is dropped after this long without progress. A driver evicts a stalled subscriber sooner."""
EVICTION_TIMEOUT_NS = 200_000_000
"""An untethered subscriber that has not read for this long is evicted at the driver's next timer check."""
RESTING_TIMEOUT_NS = 1_000_000_000
"""Time until an evicted subscriber may rejoin."""
TERM_BYTES = 4 << 20
"""The term length of each stream. A stream takes the memory of three terms."""


def with_eviction(channel: Channel) -> Channel:
    """Add the timeouts for untethered subscribers. Aeron takes them from the publication on IPC, but from the
    subscription on UDP.
    """
    return channel.with_defaults(
        untethered_window_limit_timeout_ns=EVICTION_TIMEOUT_NS, untethered_resting_timeout_ns=RESTING_TIMEOUT_NS
    )


def publisher_channel(uri: str) -> Channel:
    """Return the channel with a publisher's defaults, which keep slow subscribers from blocking it."""
    channel = with_eviction(Channel.parse(uri)).with_defaults(term_length_bytes=TERM_BYTES)
    is_multi_destination = channel.media == "udp" and (is_multicast(channel) or "control" in channel.parameters)
    return channel.with_defaults(flow_control="max") if is_multi_destination else channel


def is_multicast(channel: Channel) -> bool:
    """Return True if the channel's endpoint is a multicast group."""
    host = channel.parameters.get("endpoint", "").rpartition(":")[0].strip("[]")
    first_octet = host.partition(".")[0]
    return (first_octet.isdigit() and 224 <= int(first_octet) <= 239) or host.lower().startswith("ff")


class Outbox:
    """A stream of packets that never waits for a subscriber. Raises Aeron's errors."""

    def __init__(self, aeron: Aeron, uri: str, stream: int) -> None:
        self._publication: ExclusivePublication = aeron.add_exclusive_publication(publisher_channel(uri), stream)
        self._queue: deque[Packets] = deque()
        self._queued_bytes = 0
        self._progress_at = 0.0
        self.sent = 0
        """The number of packets sent."""
        self.dropped = 0
        """The number of packets dropped."""

    @property
    def is_busy(self) -> bool:
        """True if packets are queued under back pressure."""
        return bool(self._queue)

    def send(self, packets: Packets) -> None:
        """Send packets, or queue them under back pressure."""
        if self._queue:
            self._enqueue(packets, 0)
            return
        sent_count = self._offer(packets)
        if sent_count < len(packets):
            self._progress_at = time.monotonic()
            self._enqueue(packets, sent_count)

    def poll(self) -> bool:
        """Send queued packets. Return True if any was sent."""
        worked = False
        while self._queue:
            packets = self._queue[0]
            sent_count = self._offer(packets)
            worked |= sent_count > 0
            if sent_count:
                self._progress_at = time.monotonic()
            if sent_count < len(packets):
                self._queue[0] = packets.after(sent_count)
                break
            self._queue.popleft()
            self._queued_bytes -= len(packets.data)
        if self._queue and time.monotonic() - self._progress_at > STALL_TIMEOUT_S:
            self._drop_queue()
        return worked

    def _offer(self, packets: Packets) -> int:
        """Return the number of packets disposed of: those sent, or all if there is no subscriber."""
        if not len(packets):
            return 0
        offered = self._publication.offer_many(packets.data, packets.lengths, packets.offsets)
        self.sent += offered.sent
        if offered.stopped == OfferResult.NOT_CONNECTED:
            return len(packets)
        return offered.sent

    def _enqueue(self, packets: Packets, start: int) -> None:
        if self._queued_bytes + len(packets.data) > QUEUED_BYTES_MAX:
            self._drop_queue()
        self._queue.append(packets.copy(start))
        self._queued_bytes += len(packets.data)

    def _drop_queue(self) -> None:
        self.dropped += sum(map(len, self._queue))
        self._queue.clear()
        self._queued_bytes = 0
        self._progress_at = time.monotonic()
