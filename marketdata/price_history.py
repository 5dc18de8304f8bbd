"""Transfers the price history from the publisher to the gateways that serve bars.

The publisher sends it whole and repeatedly, but only while its stream has a subscriber. A gateway subscribes until it
has one copy, which it then keeps up to date from the feed.
"""

import struct
import time

from seriatim.aeron import Aeron, Channel
from seriatim.marketdata.outbox import publisher_channel
from seriatim.marketdata.receiver import Receiver
from seriatim.marketdata.replica import MarketReplica
from seriatim.marketdata.settings import HISTORY_STREAM

CHUNK_HEADER = struct.Struct("<II")
"""The chunk's offset in the history, and the length of the whole history; see `src/reader/history.rs`."""
CHUNK_BYTES = 4_096
"""Half of the longest message on a channel with Aeron's smallest term."""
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


class HistoryReceiver(Receiver):
    """A receiver that can also fetch the price history."""

    def poll_history(self) -> bytearray | None:
        """Return the history once a copy has arrived. Call it after each poll, until `end_history`."""
        history = self._reader.poll_history()
        self._reader.arm()
        return history

    def end_history(self) -> None:
        """Stop fetching the history."""
        self._reader.end_history()
