"""A replay session: the service's state for one follower, with its send queue and quota."""

import time
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from seriatim._common.log import Log
from seriatim._transport.tunnel import TunnelEnd
from seriatim.aeron import AeronError, ExclusivePublication, OfferResult
from seriatim.engine import EVENT
from seriatim.errors import FollowRefused, LogRewound, PositionGone, SeriatimError
from seriatim.journal import JournalError, JournalReader
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.position import LogPosition, check_history
from seriatim.recorder.follow.journal_history import JournalHistory
from seriatim.recorder.follow.sources import JournalSource, LogSource, ServedSource
from seriatim.recorder.replay.response import Response
from seriatim.schemas import FollowContent, FollowEnd, FollowEnded, FollowPosition, FollowRequest
from seriatim.sequencer.service.quota import SendQuota

log = Log("seriatim.recorder")

CYCLE_BYTES = 2 << 20
"""Maximum bytes sent to one follower per duty cycle, but always at least one message."""
TIME_SLICE_S = 0.01
"""Time per duty cycle spent reading for one follower: a quiet session's events lie far apart in the log."""
POSITION_INTERVAL_S = 1.0
STALLED_S = 10.0
"""A follower that accepts nothing for this long while messages are queued is disconnected. It resumes from the log when
it reads again.
"""
CONNECT_TIMEOUT_S = 5.0
CYCLE_COUNTED_S_MAX = 0.5
"""The most that one duty cycle counts towards CONNECT_TIMEOUT_S. While the service is held up, as by opening other
sessions' streams, it reads no request; closing those sessions would make their peers open new ones.
"""
PIECE_ROWS = 256 * 1024 // EVENT.itemsize
READ_ERRORS = (SeriatimError, OSError)


class ReplaySession:
    """Sends to one follower without ever blocking. `ended` is True when the session can be closed."""

    def __init__(self, publication: ExclusivePublication, tunnel: TunnelEnd | None, bytes_per_s: int) -> None:
        self.publication, self.tunnel = publication, tunnel
        self.correlation_id = 0
        self.nonce = b""
        """The challenge; empty until the follower's `Connect` has arrived."""
        self.user = ""
        """The authenticated user; empty for the operator."""
        self.key: bytes | None = None
        """The key that authenticated the follower's last request."""
        self.ended = False
        self.is_evicted = False
        self._quota = SendQuota(bytes_per_s, STALLED_S)
        self._source: ServedSource | Response | None = None
        self._queue: deque[bytes] = deque()
        self._idle_s, self._checked_at = 0.0, time.monotonic()
        self._position_sent_at = 0.0
        self._was_connected = False
        self._read_seq = 0  # last seq read; the requested start may lie beyond the end of the log
        self._ending = False
        self._last_index: int | None = None

    @property
    def is_following(self) -> bool:
        """True if the follower has authenticated and has an active request."""
        return self._source is not None

    @property
    def is_responding(self) -> bool:
        """True if the active request is a query."""
        return isinstance(self._source, Response)

    @property
    def next_seq(self) -> int:
        """The follower's position."""
        return self._source.next_seq if self._source is not None else 0

    def send(self, message: bytes) -> None:
        """Queue a message."""
        self._queue.append(message)

    def begin(
        self, request: FollowRequest, journal: Path, event_log: EventLog, cluster_id: bytes, *, attributed: bool = False
    ) -> None:
        """Start streaming what the follower has requested."""
        self._cluster_id, self.user = cluster_id, request.user or ""
        is_within_command = request.time is not None and request.from_index > 0
        last_seq = request.from_seq if is_within_command else max(request.from_seq - 1, 0)
        after = LogPosition("", last_seq, request.epoch, request.time) if request.epoch else None
        try:
            if request.content is FollowContent.EVENTS:
                _check_in_journal(journal, after)
                self._source = LogSource(event_log, request.from_seq, request.from_index, after, attributed=attributed)
            else:
                self._source = JournalSource(journal, request.from_seq, after)
        except READ_ERRORS as error:
            self._end_with(error)

    def respond(self, response: Response, user: str, cluster_id: bytes) -> None:
        """Send the response to a query. Another query may follow it."""
        self._cluster_id, self.user = cluster_id, user
        self._source = response

    @property
    def is_ending(self) -> bool:
        """True if `end` was called."""
        return self._ending

    def end(self, reason: FollowEnd, seq: int = 0) -> None:
        """End the session after sending the queued messages and the reason."""
        self.send(FollowEnded(correlation_id=self.correlation_id, seq=seq, reason=reason).encode())
        self._ending = True

    def do_work(
        self, end_seq: int, last_index: int | None = None, *, is_stale: bool = False, response_s: float = 0.0
    ) -> bool:
        """Send what the quota allows, up to block `last_index`. Return True if any work was done. `end_seq` is the end
        of the journal. While the journal `is_stale`, a peer that waits for more gets no heartbeat, so that it fails
        over. A response may take `response_s`, if that is more than the time slice.
        """
        self._last_index = last_index
        now = time.monotonic()
        self._quota.refill(now)
        try:
            if self.tunnel is not None and not self.nonce:
                self.tunnel.flush()
            if not is_stale or (not self.is_responding and self.next_seq <= end_seq):
                self._send_position(now, end_seq)
            sent = sum(self._offer_queued(now + max(TIME_SLICE_S, response_s if self.is_responding else 0.0)))
        except AeronError:
            self.ended = True
            return False
        if self._source is not None:
            self._source.pause()  # releases what could block a writer, until the next read
        self._check_liveness(now, sent)
        return sent > 0

    def _send_position(self, now: float, end_seq: int) -> None:
        if self._source is None or self._queue or now - self._position_sent_at < POSITION_INTERVAL_S:
            return
        self._position_sent_at = now
        position = FollowPosition(
            next_seq=self._source.next_seq,
            end_seq=max(end_seq, self._read_seq),
            time=time.time_ns(),
            cluster=self._cluster_id,
        )
        self.send(position.encode())

    def _offer_queued(self, deadline: float) -> Iterator[int]:
        """Offer queued messages, and yield the length of each one sent."""
        sent = 0
        is_response = self.is_responding  # exempt from the quota: it is finite, and a client is waiting
        while sent < CYCLE_BYTES and (self._queue or self._read(deadline)):
            if self._quota.is_spent and not is_response:
                return
            message = self._queue[0]
            result = (self.tunnel or self.publication).offer(message)
            if result == OfferResult.NOT_CONNECTED and self._was_connected:
                self.ended = True
            if result < 0:
                return
            self._was_connected = True
            self._queue.popleft()
            self._quota.spend(0 if is_response else len(message))
            sent += len(message)
            yield len(message)

    def _read(self, deadline: float) -> bool:
        """Queue the source's next messages. Return False if there are none, or the time slice is used up."""
        if self._source is None or self._ending or time.monotonic() > deadline:
            return False
        try:
            if messages := self._source.messages(PIECE_ROWS, self._last_index):
                self._queue.extend(messages)
                self._read_seq = self._source.next_seq - 1
            elif isinstance(self._source, Response) and self._source.is_complete:
                self._complete()
        except READ_ERRORS as error:
            self._end_with(error)
        return bool(self._queue)

    def _complete(self) -> None:
        """Finish a response. Another query may follow."""
        if self._source is not None:
            self._source.close()
        self._source, self._idle_s = None, 0.0
        self.send(FollowEnded(correlation_id=self.correlation_id, seq=0, reason=FollowEnd.COMPLETE).encode())

    def _end_with(self, error: Exception) -> None:
        match error:
            case PositionGone(seq=seq):
                self.end(FollowEnd.GONE, seq)
            case LogRewound(seq=seq):
                self.end(FollowEnd.REWOUND, seq)
            case FollowRefused(reason=reason):
                self.end(FollowEnd(reason))
            case _:
                log.error("follower disconnected: cannot read the log or journal", error=str(error),
                          next_seq=self.next_seq)  # fmt: skip
                self.end(FollowEnd.FAILED)

    def _check_liveness(self, now: float, sent: int) -> None:
        if sent or not self._queue:
            self._quota.progress_at = now
        self._idle_s += min(now - self._checked_at, CYCLE_COUNTED_S_MAX)
        self._checked_at = now
        request_timed_out = not self.is_following and self._idle_s > CONNECT_TIMEOUT_S
        if (self._ending and not self._queue) or request_timed_out or self._has_disconnected():
            self.ended = True
        elif self._queue and self._quota.is_stalled(now):
            self.ended = self.is_evicted = True

    def _has_disconnected(self) -> bool:
        """True if the client received its response and disconnected."""
        return not self.is_following and self._was_connected and not self.publication.is_connected

    def close(self) -> None:
        """Close the publication. Messages already sent can still be read."""
        if self._source is not None:
            self._source.close()
        self.publication.close()


def _check_in_journal(journal: Path, position: LogPosition | None) -> None:
    """Raise LogRewound if the journal contradicts `position`. Unlike the event log, it has the time of each command."""
    if position is not None and position.time_ns is not None:
        with suppress(PositionGone, JournalError), JournalReader(journal) as reader:
            check_history(JournalHistory(reader), position)
