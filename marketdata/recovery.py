"""Gap recovery of a receiver: it requests missing messages from the publisher, or gives up and waits for snapshots."""

import os
import time
from typing import NamedTuple

from seriatim._transport.response_stream import subscribe_to_responses
from seriatim.aeron import Aeron, Channel, ExclusivePublication, MessageBatch
from seriatim.marketdata.books import Books, Gap
from seriatim.marketdata.settings import MESSAGES_PER_REQUEST_MAX, PROTOCOL_VERSION, REQUEST_STREAM, ReceiverChannels
from seriatim.schemas import MarketRequest, MarketRequestEnd, MarketRequestKind

RETRY_S = 0.1
"""A gap is requested again after this long without progress."""
GAPS_MAX = 32
"""Maximum number of gaps requested at a time."""
GIVE_UP_S = 3.0
"""A gap is given up after this long without progress."""
SNAPSHOT_RETRY_S = 1.0
"""A snapshot is requested again after this long without a response."""
TERM_BYTES = 64 << 10
"""The term length of the request stream. Requests are few and small."""
RESPONSE_SOURCE = 1
"""The `source` of responses in `Books.take`, which keeps their snapshot fragments apart from the cycle's."""


class GapProgress(NamedTuple):
    """The first missing number of a gap, and the time at which it was seen."""

    from_number: int
    at: float


NO_PROGRESS = GapProgress(0, 0.0)


class GapRecovery:
    """Requests missing messages and snapshots. Without a request channel, gaps are given up at once."""

    def __init__(self, aeron: Aeron, books: Books, channels: ReceiverChannels, requests_sent: int) -> None:
        self._books = books
        self._publication: ExclusivePublication | None = None
        self.requests_sent = requests_sent
        """The number of requests sent, including those through earlier media drivers."""
        self._correlation_id = 0
        self._gaps: dict[int, GapProgress] = {}  # by the gap's end, which stays fixed while it is filled
        self._snapshot_requested_at = self._received_at = -SNAPSHOT_RETRY_S
        self._first_gap_progress = NO_PROGRESS
        if channels.requests is None:
            return
        self._subscription, self._response_stream = subscribe_to_responses(aeron, channels.requests, channels.response)
        channel = Channel.parse(channels.requests).with_defaults(term_length_bytes=TERM_BYTES)
        self._publication = aeron.add_exclusive_publication(channel, REQUEST_STREAM)
        self._response_channel = self._subscription.resolved_channel or self._subscription.channel
        self._batch = MessageBatch()

    def poll(self) -> None:
        """Apply responses and send any requests that are due."""
        if self._publication is not None and self._subscription.poll_batch(self._batch):
            batch = self._batch
            self._received_at = time.monotonic()
            self._books.take(batch.data, batch.offsets, batch.lengths, RESPONSE_SOURCE)
        state = self._books.standing
        if state.gap is not None:
            self._recover(state.gap)
            return
        self._first_gap_progress = NO_PROGRESS
        if not state.is_current and state.next_number:
            self._request_snapshot()

    def _recover(self, first_gap: Gap) -> None:
        now = time.monotonic()
        if self._first_gap_progress.from_number != first_gap.from_number:
            self._first_gap_progress = GapProgress(first_gap.from_number, now)
        if self._publication is None or self._is_unrecoverable(first_gap, now):
            self._books.skip_gap()
            self._gaps.clear()
            self._correlation_id = 0  # a late refusal of this request must not affect the next gap
            return
        gaps = {gap.from_number + gap.count: gap for gap in self._books.gaps(GAPS_MAX)}
        self._gaps = {end: progress for end, progress in self._gaps.items() if end in gaps}
        for end, gap in gaps.items():
            if not self._is_being_filled(end, gap, now):
                if not self._request(MarketRequestKind.MESSAGES, gap):
                    break
                self._gaps[end] = GapProgress(gap.from_number, now)

    def _is_being_filled(self, end: int, gap: Gap, now: float) -> bool:
        progress = self._gaps.get(end)
        if progress is None:
            return False
        if progress.from_number < gap.from_number:
            self._gaps[end] = GapProgress(gap.from_number, now)
            return True
        return now - progress.at < RETRY_S

    def _is_unrecoverable(self, first_gap: Gap, now: float) -> bool:
        reason = self._books.ended(self._correlation_id)
        refused = reason in (MarketRequestEnd.GONE, MarketRequestEnd.FAILED, MarketRequestEnd.UNSUPPORTED_VERSION)
        return refused or first_gap.count > MESSAGES_PER_REQUEST_MAX or now - self._first_gap_progress.at > GIVE_UP_S

    def _request_snapshot(self) -> None:
        """Request a snapshot, unless one is in flight."""
        now = time.monotonic()
        is_retry_due = now - max(self._snapshot_requested_at, self._received_at) > SNAPSHOT_RETRY_S
        if is_retry_due and self._request(MarketRequestKind.SNAPSHOT, Gap(0, 0)):
            self._snapshot_requested_at = now

    def _request(self, kind: MarketRequestKind, gap: Gap) -> bool:
        if self._publication is None:
            return False
        correlation_id = int.from_bytes(os.urandom(8), "little") >> 1
        request = MarketRequest(
            correlation_id=correlation_id,
            from_number=gap.from_number,
            count=gap.count,
            instrument=None,
            response_stream=self._response_stream,
            protocol_version=PROTOCOL_VERSION,
            kind=kind,
            response_channel=self._response_channel,
        )
        if self._publication.offer(request.encode()) < 0:
            return False  # no publisher is connected, or back pressure
        self.requests_sent += 1
        if kind is MarketRequestKind.MESSAGES:
            self._correlation_id = correlation_id
        return True
