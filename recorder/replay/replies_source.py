"""Responds to a query for the replies that a caller has missed, from the event log."""

import struct
import time
from collections.abc import Callable

from seriatim._core.bus import LOOKUPS_MAX
from seriatim.errors import FollowRefused
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.message_index import ReplySearch
from seriatim.recorder.replay.response import Response, chunk_bytes
from seriatim.recorder.replay.table_source import ReadBarrier
from seriatim.recorder.replay.waits import Wait
from seriatim.schemas import FollowEnd, FundsChunk, RepliesRequest

LOOKUP = struct.Struct("<QI")
SLICE_S = 0.02
"""A longer search, as of records without an index, continues after the other sessions' turn."""


class RepliesSource(Response):
    """The first reply to each listed request. `collect` extends the log to the replica's position. While
    `has_reservations` returns True, only a reply on its request's topic counts.

    Raises FollowRefused for a malformed list, and for a session that the user may not log on to.
    """

    def __init__(
        self,
        log: EventLog,
        collect: Callable[[], None],
        barrier: ReadBarrier,
        request: RepliesRequest,
        may_log_on: Callable[[int], bool | None],
        *,
        has_reservations: Callable[[], bool],
    ) -> None:
        self._log, self._collect, self._barrier = log, collect, barrier
        self._lookups, self._may_log_on = bytes(request.requests), may_log_on
        self._has_reservations = has_reservations
        self._search: ReplySearch | None = None
        self._is_sent = False

    @property
    def is_complete(self) -> bool:
        return self._is_sent

    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        del last_index  # everything in the event log has been executed
        if self._is_sent:
            return []
        if (wait := self._barrier.pending()) is not None:
            return self._suspend(wait)
        search, needs_same_topic = self._search, self._has_reservations()
        if search is None or search.needs_same_topic != needs_same_topic:
            search = self._search = self._begin(needs_same_topic)
        deadline = time.monotonic() + SLICE_S
        while not search.step():
            if time.monotonic() > deadline:
                return self._suspend(Wait(None, lambda _: True))
        self._is_sent = True
        return chunk_bytes(b"".join(frame for _, frame in sorted(search.frames.items())), rows_max, FundsChunk)

    def _begin(self, needs_same_topic: bool) -> ReplySearch:
        if len(self._lookups) % LOOKUP.size or len(self._lookups) > LOOKUPS_MAX * LOOKUP.size:
            raise FollowRefused("the list of requests is malformed, or too long", FollowEnd.UNSUPPORTED_VERSION)
        requests = list(LOOKUP.iter_unpack(self._lookups))
        if not all(map(self._may_log_on, {session for _, session in requests})):
            raise FollowRefused("a session has expired, or belongs to another user", FollowEnd.NOT_ALLOWED)
        self._collect()
        return ReplySearch(self._log, requests, needs_same_topic=needs_same_topic)
