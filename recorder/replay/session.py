"""A replay session: the service's state for one follower, with its send queue and quota."""

import sys
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from seriatim._common.log import Log
from seriatim._core.bus import Selection
from seriatim._core.follower import LiveStream
from seriatim._transport.tunnel import TunnelEnd
from seriatim.aeron import AeronError, ExclusivePublication, OfferResult
from seriatim.engine import EVENT
from seriatim.errors import FollowRefused, LogRewound, PositionGone, SeriatimError
from seriatim.journal import JournalError, JournalReader
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.position import LogHistory, LogPosition, check_history, seq_near
from seriatim.recorder.follow.bus_request import HEARTBEAT_INTERVAL_S
from seriatim.recorder.follow.journal_history import JournalHistory
from seriatim.recorder.follow.sources import JournalSource, LogSource, ServedSource
from seriatim.recorder.replay.bus_source import BusSource, Subscriber
from seriatim.recorder.replay.context import RecorderContext
from seriatim.recorder.replay.response import Response
from seriatim.recorder.replay.waits import Position, Progress, Wait, for_seq, for_session
from seriatim.schemas import SCHEMA, FollowContent, FollowEnd, FollowEnded, FollowPosition, FollowRequest
from seriatim.sequencer.replica import native_name
from seriatim.sequencer.service.quota import SendQuota

log = Log("seriatim.recorder")

CYCLE_BYTES = 2 << 20
"""Maximum bytes sent to one follower per duty cycle, but always at least one message."""
TIME_SLICE_S = 0.01
"""Time per duty cycle spent reading for one follower: a quiet session's events lie far apart in the log."""
SWEEP_INTERVAL_S = 0.04
"""Minimum time between two duty cycles that visit all sessions, for their heartbeats, quotas and timeouts."""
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
LIVE_RETRY_S = 1.0
"""Minimum time between a follower's hand-overs to the thread that executes the log, because each pauses that thread."""
PIECE_ROWS = 256 * 1024 // EVENT.itemsize
READ_ERRORS = (SeriatimError, OSError)


class Subscription(NamedTuple):
    """What a `LiveStream` sends, and on whose behalf."""

    user: bytes
    has_key: bool
    wants_events: bool
    wants_attribution: bool
    wants_commands: bool
    selection: Selection | None
    schema_version: int = SCHEMA.version
    is_selective: bool = False
    """True for only the selected messages; False for the events too."""
    is_private: bool = False
    """See `BusRequest`."""


class ReplaySession:
    """Sends to one follower without ever blocking. `ended` is True when the session can be closed. `authorise`
    ends the session if it has lost access; it is called after each read, because the replica advances meanwhile.
    """

    def __init__(
        self,
        publication: ExclusivePublication,
        tunnel: TunnelEnd | None,
        bytes_per_s: int,
        authorise: "Callable[[ReplaySession], None]",
    ) -> None:
        self._authorise = authorise
        self.publication, self.tunnel = publication, tunnel
        self.correlation_id = 0
        self.nonce = b""
        """The challenge; empty until the follower's `Connect` has arrived."""
        self.user = ""
        """The authenticated user; empty for the operator."""
        self.key: bytes | None = None
        """The key that authenticated the follower's last request."""
        self.subscriber: Subscriber | None = None
        """Set before `begin` if the follower has asked for messages."""
        self.ended = False
        self.is_evicted = False
        self.wait: Wait | None = None
        """Set while the source has nothing more. It is not read until `wake`."""
        self._reached: Position | None = None
        """The position for which the request was last woken."""
        self._after: LogPosition | None = None
        """The position that the follower resumes after."""
        self._is_ahead_of_journal = False
        self._quota = SendQuota(bytes_per_s, STALLED_S)
        self._sweep_bytes = int(bytes_per_s * SWEEP_INTERVAL_S)
        self._source: ServedSource | Response | None = None
        self.is_query = False
        """True if its last request was a query, not a stream."""
        self._queue: deque[bytes] = deque()
        self._idle_s, self._checked_at = 0.0, time.monotonic()
        self._position_sent_at = 0.0
        self._was_connected = False
        self._read_seq = 0  # last seq read; the requested start may lie beyond the end of the log
        self._ending = False
        self._end_seq = 0
        self._last_index: int | None = None
        self._live: LiveStream | None = None
        """Sends in place of `_source` while the follower has caught up."""
        self._packets: deque[bytes] = deque()
        """Packets that the live stream has left unsent."""
        self._live_retry_at = 0.0

    @property
    def is_following(self) -> bool:
        """True if the follower has authenticated and has an active request."""
        return self._source is not None or self.is_live

    @property
    def is_live(self) -> bool:
        """True while the thread that executes the log sends to the follower."""
        return self._live is not None

    @property
    def has_unsent(self) -> bool:
        """True if there may be more to send, without the log having grown."""
        is_shaking_hands = self.tunnel is not None and not self.nonce
        is_reading = self._source is not None and self.wait is None
        return bool(self._queue or self._packets) or is_shaking_hands or is_reading

    @property
    def follows_events(self) -> bool:
        """True if the follower is served from the event log."""
        return isinstance(self._source, LogSource)

    @property
    def has_selection(self) -> bool:
        """True if the follower gets no other messages than those that it has selected."""
        return self.subscriber is not None and self.subscriber.selection() is not None

    @property
    def is_responding(self) -> bool:
        """True if the active request is a query."""
        return isinstance(self._source, Response)

    @property
    def next_seq(self) -> int:
        """The follower's position."""
        source = self._live or self._source
        return source.next_seq if source is not None else 0

    def send(self, message: bytes) -> None:
        """Queue a message."""
        if self._live is not None:
            self._live.send(message)
        else:
            self._queue.append(message)

    def begin(
        self, request: FollowRequest, journal: Path, event_log: EventLog, cluster_id: bytes, *, attributed: bool = False
    ) -> None:
        """Start streaming what the follower has requested."""
        self._cluster_id, self.user = cluster_id, request.user or ""
        is_within_command = request.time is not None and request.from_index > 0
        last_seq = request.from_seq if is_within_command else max(request.from_seq - 1, 0)
        self._after = LogPosition("", last_seq, request.epoch, request.time) if request.epoch else None
        self._journal, self._event_log, self._is_attributed = journal, event_log, attributed
        self._wants_events = request.content is FollowContent.EVENTS
        self._schema_version = request.acting_version
        time_ns = 0 if self.subscriber is None else self.subscriber.wanted.from_time_ns
        self._open_source(request.from_seq, request.from_index, self._after, time_ns)

    def _open_source(self, seq: int, index: int = 0, after: LogPosition | None = None, time_ns: int = 0) -> None:
        try:
            if self.subscriber is not None:
                _check_in_journal(self._journal, after)
                seq = seq_near(LogHistory(self._event_log), time_ns) if time_ns else seq
                self._source = BusSource(
                    self._event_log, seq, index, after, self.subscriber, version=self._schema_version
                )
            elif self._wants_events:
                _check_in_journal(self._journal, after)
                self._source = LogSource(
                    self._event_log,
                    seq,
                    index,
                    after,
                    attributed=self._is_attributed,
                    schema_version=self._schema_version,
                )
            else:
                self._source = JournalSource(self._journal, seq, after)
        except READ_ERRORS as error:
            self._end_with(error)

    def wake(self, *, is_reached: bool) -> None:
        """End the wait: because its position `is_reached`, or by its other condition."""
        if is_reached and self.wait is not None:
            self._reached = self.wait.position
        self.wait = None
        if self._is_ahead_of_journal and (source := self._source) is not None:
            self._source, self._is_ahead_of_journal = None, False
            source.close()  # it would read all blocks since the wait began, which may be truncated
            self._open_source(source.next_seq, after=self._after)

    def _suspend(self, source: ServedSource | Response) -> None:
        if isinstance(source, Response):
            wait = source.wait
        elif isinstance(source, BusSource) and source.unknown_session:
            wait = for_session(source.unknown_session)
        else:
            wait = for_seq(source.next_seq, self._may_have_more)
            self._is_ahead_of_journal = isinstance(source, JournalSource) and not self._has_begun(self._end_seq)
        # A source that lacks what it was woken for, as while its files are replaced, would be woken again at once.
        is_repeated = self._reached is not None and wait.position == self._reached
        self.wait = Wait(None, lambda _: True) if is_repeated else wait

    def _has_begun(self, end_seq: int) -> bool:
        """True if the follower's start does not lie beyond the next command of a journal that ends at `end_seq`."""
        return self._read_seq > 0 or self.next_seq <= end_seq + 1

    def _may_have_more(self, progress: Progress) -> bool:
        """True if the log may contradict the follower's start, or if it reads the journal ahead of the recorder."""
        if self._after is not None and not self._read_seq and progress.is_later_than(self._after):
            return True
        is_independent = isinstance(self._source, JournalSource) and self._last_index is None
        return is_independent and progress.is_lagging and self._has_begun(progress.end_seq)

    def go_live(self, context: RecorderContext, *, has_key: bool) -> None:
        """If the follower has caught up, hand it to the thread that executes the log. It must have received something,
        which shows that its start position is on the log's history.
        """
        source = self._source
        if source is None or not self._read_seq or self.is_responding or self.has_unsent or self._ending or self.ended:
            return
        if time.monotonic() < self._live_retry_at:
            return
        self._live_retry_at = time.monotonic() + LIVE_RETRY_S
        user, version = native_name(self.user), self._schema_version
        if self.subscriber is None:
            wanted = Subscription(user, has_key, self._wants_events, self._is_attributed, False, None, version)
        else:
            selection, bus = self.subscriber.selection(), self.subscriber.wanted
            wanted = Subscription(user, has_key, True, True, True, selection, version, bus.is_selective, bus.is_private)
        with context.follower.paused():
            state, deadline = context.replica.release().state(), time.monotonic() + TIME_SLICE_S
            context.committer.collect()
            self._last_index, self.wait = state.index, None
            while source.next_seq <= state.seq and self._read(deadline) and self.wait is None:
                pass
            if source.next_seq <= state.seq or self._ending:
                return
            tunnel = None if self.tunnel is None else self.tunnel.native
            live = LiveStream(self.publication._gate.address, tunnel, wanted, source.next_seq)
            self._grant_quota(live)
            while self._queue:
                live.send(self._queue.popleft())
            context.output.add_stream(live)
        self._live, self._source = live, None
        source.close()

    def check_live(self, *, is_stalled: bool) -> None:
        """Renew the live stream's quota. Return to reading if it has detached, or if execution `is_stalled`."""
        if (live := self._live) is None:
            return
        self._quota.spend(live.take_sent_bytes())
        self._quota.refill(time.monotonic())
        self._grant_quota(live)
        if is_stalled or not live.is_attached:
            self._detach()
            self._open_source(live.next_seq)

    def _grant_quota(self, live: LiveStream) -> None:
        """Include the bytes that accrue until the next sweep, which renews the quota."""
        live.set_quota(0 if self._quota.is_spent else min(self._quota.available_bytes + self._sweep_bytes, sys.maxsize))

    def _detach(self) -> None:
        if self._live is not None:
            packets, self._live = self._live.detach(), None
            self.ended |= packets is None
            self._packets.extend(packets or ())

    def respond(self, response: Response, user: str, cluster_id: bytes) -> None:
        """Send the response to a query. Another query may follow it."""
        self._cluster_id, self.user = cluster_id, user
        self._source, self._reached = response, None

    @property
    def is_ending(self) -> bool:
        """True if `end` was called."""
        return self._ending

    def end(self, reason: FollowEnd, seq: int = 0) -> None:
        """End the session after sending the queued messages and the reason."""
        self._detach()
        self.send(FollowEnded(correlation_id=self.correlation_id, seq=seq, reason=reason).encode())
        self._ending = True

    def do_work(
        self, end_seq: int, last_index: int | None = None, *, is_stale: bool = False, response_s: float = 0.0
    ) -> bool:
        """Send what the quota allows, up to block `last_index`. Return True if any work was done. `end_seq` is the end
        of the journal. While the journal `is_stale`, a peer that waits for more gets no heartbeat, so that it fails
        over. A response may take `response_s`, if that is more than the time slice.
        """
        if self.ended:
            return False
        self._end_seq, self._last_index = end_seq, last_index
        now, was_waiting = time.monotonic(), self.wait is not None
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
        if self._source is not None and not was_waiting:
            self._source.pause()  # releases what could block a writer, until the next read
        self._check_liveness(now, sent)
        return sent > 0

    def _send_position(self, now: float, end_seq: int) -> None:
        interval_s = POSITION_INTERVAL_S if self.subscriber is None else HEARTBEAT_INTERVAL_S
        if not self.is_following or self._queue or now - self._position_sent_at < interval_s:
            return
        self._position_sent_at = now
        next_seq = self.next_seq
        position = FollowPosition(
            next_seq=next_seq,
            end_seq=max(end_seq, next_seq - 1 if self.is_live else self._read_seq),
            time=time.time_ns(),
            cluster=self._cluster_id,
        )
        self.send(position.encode())

    def _offer_queued(self, deadline: float) -> Iterator[int]:
        """Offer queued messages, and yield the length of each one sent."""
        while self._packets:
            if self.publication.offer(self._packets[0]) < 0:
                return
            yield len(self._packets.popleft())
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
        if self._source is None or self.wait is not None or self._ending or time.monotonic() > deadline:
            return False
        try:
            messages = self._source.messages(PIECE_ROWS, self._last_index)
            if messages:
                self._authorise(self)
                self._queue.extend(() if self._ending else messages)
                self._read_seq = max(self._source.next_seq - 1, 0)
            elif isinstance(self._source, Response) and self._source.is_complete:
                self._complete()
            else:
                self._suspend(self._source)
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
        is_queued = bool(self._queue or self._packets)
        if sent or not is_queued:
            self._quota.progress_at = now
        self._idle_s += min(now - self._checked_at, CYCLE_COUNTED_S_MAX)
        self._checked_at = now
        request_timed_out = not (self.is_following or self._packets) and self._idle_s > CONNECT_TIMEOUT_S
        if (self._ending and not is_queued) or request_timed_out or self._has_disconnected():
            self.ended = True
        elif is_queued and self._quota.is_stalled(now):
            self.ended = self.is_evicted = True

    def _has_disconnected(self) -> bool:
        """True if the client received its response and disconnected."""
        return not self.is_following and self._was_connected and not self.publication.is_connected

    def close(self) -> None:
        """Close the publication. Messages already sent can still be read."""
        self._detach()
        if self._source is not None:
            self._source.close()
        self.publication.close()


def _check_in_journal(journal: Path, position: LogPosition | None) -> None:
    """Raise LogRewound if the journal contradicts `position`. Unlike the event log, it has the time of each command."""
    if position is not None and position.time_ns is not None:
        with suppress(PositionGone, JournalError), JournalReader(journal) as reader:
            check_history(JournalHistory(reader), position)
