"""Gap recovery of a receiver: it requests missing messages from a publisher, or gives up and waits for snapshots."""

import time
from typing import NamedTuple

from seriatim.marketdata.books import Books, Gap
from seriatim.marketdata.line import Line
from seriatim.marketdata.settings import MESSAGES_PER_REQUEST_MAX
from seriatim.schemas import MarketRequestKind

RETRY_S = 0.1
"""A gap is requested again after this long without progress, from the next publisher that has it."""
GAPS_MAX = 32
"""Maximum number of gaps requested at a time."""
GIVE_UP_S = 3.0
"""A gap is abandoned after this long without progress, while a publisher that has it is live."""
SNAPSHOT_RETRY_S = 1.0
"""A snapshot is requested again after this long without a response, from the next publisher."""


class GapProgress(NamedTuple):
    """The first missing number of a gap, and the time at which it was seen."""

    from_number: int
    at: float


NO_PROGRESS = GapProgress(0, 0.0)


class GapRecovery:
    """Requests missing messages and snapshots over `lines`, which may change. A gap that no line can fill is
    abandoned at once.
    """

    def __init__(self, books: Books, lines: list[Line], requests_sent: int) -> None:
        self._books, self._lines = books, lines
        self.requests_sent = requests_sent
        """The number of requests sent, including those through earlier media drivers."""
        self._gaps: dict[int, GapProgress] = {}  # by the gap's end, which stays fixed while it is filled
        self._snapshot_requested_at = self._received_at = -SNAPSHOT_RETRY_S
        self._first_gap_progress = NO_PROGRESS
        self._rotation, self._rotated_at = 0, 0.0

    def poll(self) -> bool:
        """Apply responses and send any requests that are due. Return True if there were responses."""
        responses = sum(line.poll_responses() for line in self._lines)
        if responses:
            self._received_at = time.monotonic()
        self._send_requests()
        return responses > 0

    def _send_requests(self) -> None:
        state = self._books.feed_state
        if state.gap is not None:
            self._recover(state.gap)
            return
        if self._first_gap_progress is not NO_PROGRESS:
            self._end_gap()
        if not state.is_current and state.next_number:
            self._request_snapshot(state.next_number)

    def _recover(self, first_gap: Gap) -> None:
        now = time.monotonic()
        ahead = [line for line in self._lines if line.next_number > first_gap.from_number]
        if self._first_gap_progress.from_number != first_gap.from_number:
            self._first_gap_progress, self._rotated_at = GapProgress(first_gap.from_number, now), now
        servers = [line for line in ahead if line.has_request_channel and not line.has_refused]
        if not any(line.is_live for line in ahead):  # there would be no snapshot either, so giving up gains nothing
            self._first_gap_progress = GapProgress(first_gap.from_number, now)
        elif self._is_unrecoverable(first_gap, now, has_server=bool(servers)):
            self._books.skip_gap()
            self._end_gap()
            return
        if now - self._rotated_at >= RETRY_S:
            self._rotation, self._rotated_at = self._rotation + 1, now
            self._gaps.clear()
        if servers:
            self._request_gaps(self._choose(servers), now)

    def _is_unrecoverable(self, first_gap: Gap, now: float, *, has_server: bool) -> bool:
        may_still_arrive = any(line.is_live and line.next_number <= first_gap.from_number for line in self._lines)
        is_overdue = now - self._first_gap_progress.at > GIVE_UP_S
        return is_overdue or first_gap.count > MESSAGES_PER_REQUEST_MAX or not (has_server or may_still_arrive)

    def _end_gap(self) -> None:
        self._first_gap_progress = NO_PROGRESS
        self._gaps.clear()
        for line in self._lines:
            line.forget_requests()

    def _choose(self, servers: list[Line]) -> Line:
        servers = [line for line in servers if line.is_live] or servers
        return servers[self._rotation % len(servers)]

    def _request_gaps(self, line: Line, now: float) -> None:
        gaps = {gap.from_number + gap.count: gap for gap in self._books.gaps(GAPS_MAX)}
        self._gaps = {end: progress for end, progress in self._gaps.items() if end in gaps}
        for end, gap in gaps.items():
            if not self._is_being_filled(end, gap, now):
                if not line.request(MarketRequestKind.MESSAGES, gap):
                    break
                self.requests_sent += 1
                self._gaps[end] = GapProgress(gap.from_number, now)

    def _is_being_filled(self, end: int, gap: Gap, now: float) -> bool:
        progress = self._gaps.get(end)
        if progress is None:
            return False
        if progress.from_number < gap.from_number:
            self._gaps[end] = GapProgress(gap.from_number, now)
            return True
        return now - progress.at < RETRY_S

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
