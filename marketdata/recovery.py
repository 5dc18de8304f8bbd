"""Gap recovery of a receiver: it requests missing messages from a publisher, or gives up and waits for snapshots.

A long gap is requested page by page, and each page is applied as it arrives, so its length costs no memory.
"""

import time

from seriatim.marketdata.books import Books, Gap
from seriatim.marketdata.line import Line
from seriatim.marketdata.settings import MESSAGES_PER_REQUEST_MAX
from seriatim.schemas import MarketRequestKind

RETRY_S = 0.1
"""A gap is requested again after this long without a response or progress, from the next publisher that has it."""
RETRY_MESSAGES = 4_096
"""The page of such a retry. It is short because a publisher that was only slow serves it after the first request."""
GAPS_MAX = 32
"""Maximum number of gaps requested at a time."""
GIVE_UP_S = 3.0
"""A gap is abandoned after this long without progress, while a publisher that has it is live."""
BUSY_FACTOR = 20
"""A receiver without `gap_max` waits this many times longer if a publisher gets its requests. One that serves too many
others drops them.
"""
POLL_INTERVAL_MAX_S = 0.25
"""No more than this counts between two polls: the rest is the receiver's own pause."""
SNAPSHOT_RETRY_S = 1.0
"""A snapshot is requested again after this long without a response, from the next publisher."""


class GapRecovery:
    """Requests missing messages and snapshots over `lines`, which may change. A gap is abandoned at once if no line can
    fill it, or if it begins more than `gap_max` messages before the feed's end.
    """

    def __init__(self, books: Books, lines: list[Line], requests_sent: int, gap_max: int | None) -> None:
        self._books, self._lines, self._gap_max = books, lines, gap_max
        self.requests_sent = requests_sent
        """The number of requests sent, including those through earlier media drivers."""
        self._snapshot_requested_at = self._received_at = -SNAPSHOT_RETRY_S
        self._first_missing = self._requested_until = self._page_end = self._rotation = 0
        self._stalled_s = self._polled_at = self._retry_at = 0.0

    def poll(self) -> bool:
        """Apply responses and buffered packets, and send any requests that are due. Return True if more may be left."""
        responses = sum(line.poll_responses() for line in self._lines)
        if responses:
            self._received_at = time.monotonic()
        if self._books.native().drain():
            return True
        self._send_requests()
        return responses > 0

    def _send_requests(self) -> None:
        state = self._books.feed_state
        if state.gap is not None:
            self._recover(state.gap.from_number)
            return
        if self._first_missing:
            self._end_gap()
        if not state.is_exact and state.next_number:
            self._request_snapshot(state.next_number)

    def _recover(self, first_missing: int) -> None:
        now = time.monotonic()
        self._stalled_s += min(now - self._polled_at, POLL_INTERVAL_MAX_S)
        self._polled_at = now
        if first_missing != self._first_missing:
            self._first_missing, self._stalled_s, self._retry_at = first_missing, 0.0, now + RETRY_S
        is_retry_due = now >= max(self._retry_at, self._received_at + RETRY_S)
        ahead = [line for line in self._lines if line.next_number > first_missing]
        servers = [line for line in ahead if line.has_request_channel and not line.has_refused]
        if not any(line.is_live for line in ahead):  # there would be no snapshot either, so giving up gains nothing
            self._stalled_s = 0.0
        elif (is_retry_due and self._has_waited_out(servers)) or self._is_unrecoverable(has_server=bool(servers)):
            self._books.skip_gap()
            self._end_gap()
            return
        if is_retry_due:
            self._rotation, self._retry_at = self._rotation + 1, now + RETRY_S
            self._requested_until, self._page_end = 0, first_missing + RETRY_MESSAGES
        if servers:
            line = self._choose(servers)
            if self._requested_until <= first_missing and not (is_retry_due or line.awaits_response):
                self._page_end = first_missing + MESSAGES_PER_REQUEST_MAX
            self._request_page(line)

    def _has_waited_out(self, servers: list[Line]) -> bool:
        may_be_busy = self._gap_max is None and any(line.takes_requests for line in servers)
        return self._stalled_s > GIVE_UP_S * (BUSY_FACTOR if may_be_busy else 1)

    def _is_unrecoverable(self, *, has_server: bool) -> bool:
        may_still_arrive = any(line.is_live and line.next_number <= self._first_missing for line in self._lines)
        behind = max(line.next_number for line in self._lines) - self._first_missing
        return (self._gap_max is not None and behind > self._gap_max) or not (has_server or may_still_arrive)

    def _end_gap(self) -> None:
        self._first_missing = self._requested_until = 0
        for line in self._lines:
            line.forget_requests()

    def _choose(self, servers: list[Line]) -> Line:
        servers = [line for line in servers if line.is_live] or servers
        return servers[self._rotation % len(servers)]

    def _request_page(self, line: Line) -> None:
        """Request the missing messages of the page that are not requested yet."""
        for gap in self._books.gaps(GAPS_MAX) if self._requested_until < self._page_end else ():
            start, end = max(gap.from_number, self._requested_until), min(gap.from_number + gap.count, self._page_end)
            if start < end:
                if not line.request(MarketRequestKind.MESSAGES, Gap(start, end - start)):
                    return
                self.requests_sent, self._requested_until = self.requests_sent + 1, end

    def _request_snapshot(self, next_number: int) -> None:
        """Request a snapshot, unless one is in flight. Lagging publishers are skipped, as theirs may be too old."""
        now = time.monotonic()
        servers = [line for line in self._lines if line.has_request_channel and line.next_number >= next_number]
        if not servers or now - max(self._snapshot_requested_at, self._received_at) <= SNAPSHOT_RETRY_S:
            return
        self._rotation += 1
        if self._choose(servers).request(MarketRequestKind.SNAPSHOT, Gap(0, 0)):
            self.requests_sent += 1
            self._snapshot_requested_at = now
