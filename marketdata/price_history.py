"""Transfers the price history from the publisher to the gateways that serve bars.

The publisher sends it whole and repeatedly, but only while its stream has a subscriber. A gateway subscribes until it
has one copy, which it then keeps up to date from the feed.
"""

import struct
import time
from contextlib import ExitStack

from seriatim.aeron import Aeron, Channel, MessageBatch, Subscription
from seriatim.marketdata.line import Line
from seriatim.marketdata.outbox import publisher_channel
from seriatim.marketdata.receiver import Receiver
from seriatim.marketdata.replica import MarketReplica
from seriatim.marketdata.settings import HISTORY_STREAM
from seriatim.marketdata.streams import ReceiverStreams

CHUNK_HEADER = struct.Struct("<II")
"""The chunk's offset in the history, and the length of the whole history."""
CHUNK_BYTES = 4_096
"""Half of the longest message on a channel with Aeron's smallest term."""
HISTORY_BYTES_MAX = 1 << 30
"""Size limit of a received history; enough for the maximum number of instruments."""
TERM_BYTES = 1 << 20
TIME_SLICE_S = 0.001
"""Time spent on sending per duty cycle, before incremental messages are served again."""
PAUSE_S, PAUSE_FACTOR = 0.25, 20
"""The pause between two copies is `PAUSE_FACTOR` times the serialization time, but at least `PAUSE_S`."""


class HistorySender:
    """Sends the price history on one channel, without blocking. Raises Aeron's errors."""

    def __init__(self, aeron: Aeron, uri: str) -> None:
        channel = publisher_channel(str(Channel.parse(uri).with_defaults(term_length_bytes=TERM_BYTES)))
        self._publication = aeron.add_exclusive_publication(channel, HISTORY_STREAM)
        self._history, self._offset = b"", 0
        self._pause_s = self._next_at = 0.0

    @property
    def has_unsent(self) -> bool:
        """True while a copy is being sent."""
        return bool(self._history)

    def poll(self, market: MarketReplica) -> bool:
        """Send the next chunks. Return True if any was sent."""
        if not self._publication.is_connected:
            self._history = b""
            return False
        if not self._history and (started_at := time.monotonic()) >= self._next_at:
            self._history, self._offset = market.price_history(), 0
            self._pause_s = max(PAUSE_S, PAUSE_FACTOR * (time.monotonic() - started_at))
        deadline, has_sent = time.monotonic() + TIME_SLICE_S, False
        while self._history and (not has_sent or time.monotonic() < deadline) and self._send_chunk():
            self._next_at, has_sent = time.monotonic() + self._pause_s, True
        return has_sent

    def _send_chunk(self) -> bool:
        history, offset = self._history, self._offset
        chunk = CHUNK_HEADER.pack(offset, len(history)) + history[offset : offset + CHUNK_BYTES]
        if self._publication.offer(chunk) < 0:
            return False
        self._offset += CHUNK_BYTES
        if self._offset >= len(history):
            self._history = b""
        return True


class HistorySubscriber:
    """Reassembles the price history from its chunks. Raises Aeron's errors."""

    def __init__(self, aeron: Aeron, lines: list[Line]) -> None:
        self._aeron, self._lines, self._line = aeron, lines, lines[0]
        self._subscription: Subscription | None = None
        self._batch = MessageBatch()
        self._received = bytearray()

    @property
    def has_received(self) -> bool:
        """True if the last poll has found chunks, and so may have left others."""
        return len(self._batch) > 0

    def poll(self) -> bytearray | None:
        """Subscribe to the most advanced publisher if necessary, and return the history once a copy is complete."""
        if not self._lines:
            return None
        best = max(self._lines, key=lambda line: (line.is_live, line.next_number))
        if best.is_live and not self._line.is_live:
            self.unsubscribe()
        if self._subscription is None:
            self._line, self._subscription = best, self._aeron.add_subscription(best.channel, HISTORY_STREAM)
        self._subscription.poll_batch(self._batch)
        for chunk in (chunk for chunk in self._batch if len(chunk) > CHUNK_HEADER.size):
            offset, total_bytes = CHUNK_HEADER.unpack_from(chunk)
            if offset != len(self._received):  # subscribed in the middle of a copy, or a new copy has begun
                self._received.clear()
            if offset == len(self._received) < total_bytes <= HISTORY_BYTES_MAX:
                self._received += chunk[CHUNK_HEADER.size :]
                if len(self._received) >= total_bytes:
                    history, self._received = self._received, bytearray()
                    return history
        return None

    def unsubscribe(self) -> None:
        """Close the subscription, so that the publisher can stop sending."""
        if self._subscription is not None:
            self._subscription.close()
            self._subscription, self._received = None, bytearray()


class HistoryReceiver(Receiver):
    """A receiver that can also fetch the price history."""

    def _open(self, aeron: Aeron, stack: ExitStack) -> ReceiverStreams:
        streams = super()._open(aeron, stack)
        self._subscriber = HistorySubscriber(aeron, streams.lines)
        return streams

    def poll_history(self) -> bytearray | None:
        """Return the history once a copy has arrived. Call it until `end_history`."""
        history = self._link.attempt(lambda _: self._subscriber.poll(), None)
        has_more = self._link.attempt(lambda _: self._subscriber.has_received, False)
        self._link.waiter.arm(0.0 if has_more else self._until_due_s())
        return history

    def end_history(self) -> None:
        """Stop fetching the history."""
        self._link.attempt(lambda _: self._subscriber.unsubscribe(), None)
