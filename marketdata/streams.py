"""A receiver's resources at a media driver: the streams of public messages, snapshots and requests."""

import time

from seriatim.aeron import Aeron, Channel, MessageBatch
from seriatim.errors import FeedChanged
from seriatim.marketdata.books import Books
from seriatim.marketdata.recovery import GapRecovery
from seriatim.marketdata.settings import MARKET_STREAM, SNAPSHOT_STREAM, ReceiverChannels

SILENCE_S = 2.0
"""Books count as stale after this much silence. By default a publisher sends at least every tenth of a second."""
POLLS_MAX = 16
"""Maximum batches per stream and duty cycle, so that a receiver that lags still serves its other streams."""
CYCLE_SOURCE = 0
"""The `source` of the snapshot cycle in `Books.take`."""


class ReceiverStreams:
    """A receiver's streams at one media driver. `requests_sent` is the number of requests sent earlier. Raises Aeron's
    errors.
    """

    def __init__(self, aeron: Aeron, books: Books, channels: ReceiverChannels, requests_sent: int) -> None:
        # Untethered, so that a receiver that does not read is evicted and delays no other.
        channel = Channel.parse(channels.channel).with_defaults(tether=False)
        self._books = books
        self._messages = aeron.add_subscription(channel, MARKET_STREAM)
        self._snapshots = aeron.add_subscription(channel, SNAPSHOT_STREAM)
        self._recovery = GapRecovery(aeron, books, channels, requests_sent)
        self._batch = MessageBatch()
        self._received, self._foreign = books.heard  # messages of this feed, and of others
        self._received_at = time.monotonic()
        self._has_received = False
        self._publishers: set[int] = set()
        """The Aeron session of each publisher so far."""

    @property
    def requests_sent(self) -> int:
        """The number of requests sent."""
        return self._recovery.requests_sent

    @property
    def is_silent(self) -> bool:
        """True if nothing has been received for `SILENCE_S`, or nothing at all on these streams."""
        return not self._has_received or time.monotonic() - self._received_at > SILENCE_S

    def do_work(self) -> bool:
        """Apply received packets and request missing ones. Return True if any arrived. Raises FeedChanged."""
        for _ in range(POLLS_MAX):
            if not self._messages.poll_batch(self._batch):
                break
            self._take_messages()
        needs_snapshot = not self._books.is_all_current
        for _ in range(POLLS_MAX):
            if not self._snapshots.poll_batch(self._batch):  # always read, to avoid eviction
                break
            if needs_snapshot:
                self._books.take(self._batch.data, self._batch.offsets, self._batch.lengths, CYCLE_SOURCE)
        self._recovery.poll()
        return self._check_feed()

    def _take_messages(self) -> None:
        """Apply a batch. A publisher that is new to this receiver must prove that it continues the same history."""
        batch, start = self._batch, 0
        sessions = batch.session_ids.tolist()
        for index in sorted(map(sessions.index, set(sessions) - self._publishers)):
            self._books.take(batch.data, batch.offsets[start:index], batch.lengths[start:index])
            self._books.native().require_proof()
            self._publishers.add(sessions[index])
            start = index
        self._books.take(batch.data, batch.offsets[start:], batch.lengths[start:])

    def _check_feed(self) -> bool:
        received, foreign = self._books.heard
        now = time.monotonic()
        if received != self._received:
            self._received, self._foreign, self._received_at, self._has_received = received, foreign, now, True
            return True
        if foreign > self._foreign and now - self._received_at > SILENCE_S:
            raise FeedChanged(
                f"the feed on {self._messages.channel} has ended: the venue was restored, or the channel now carries "
                "another feed. Its last messages may be void; create a new receiver, which starts from a snapshot"
            )
        return False
