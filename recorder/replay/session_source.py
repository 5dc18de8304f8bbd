"""Responds to a query for the events that a session missed while disconnected, from the event log."""

from abc import abstractmethod
from collections.abc import Callable

from seriatim.errors import FollowRefused, LogRewound, PositionGone
from seriatim.journal import HistoryTruncated
from seriatim.journal.format.block import crc32c
from seriatim.recorder.event_log import EventLog, SessionEventBatch
from seriatim.recorder.event_log.reader import READ_BATCH_BYTES
from seriatim.recorder.event_log.record import rows_for_peer
from seriatim.recorder.replay.response import Response
from seriatim.recorder.replay.waits import Wait, for_session
from seriatim.schemas import Boolean, EventsRequest, FollowEnd, SessionEvents
from seriatim.sequencer.replica import Replica

COMMAND_BYTES_MAX = 256 << 10
"""Maximum size of the commands in one message, so that commands and events together fit Aeron's message limit."""
BYTES_PER_EVENT = 1 << 10
"""Bytes to read ahead per remaining event of a request, because most sessions miss only a few events."""


class SessionResponse(Response):
    """A response about one session, for clients that may log on to it. `is_allowed` checks that, and returns None while
    the session is still unknown.

    Raises FollowRefused for another user's session.
    """

    def __init__(self, session: int, is_allowed: Callable[[], bool | None]) -> None:
        self._session = session
        self._is_allowed: Callable[[], bool | None] | None = is_allowed

    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        del last_index  # only executed commands have events
        if self._is_allowed is not None:
            if (allowed := self._is_allowed()) is None:
                return self._suspend(for_session(self._session))
            if not allowed:
                raise FollowRefused("the session belongs to another user", FollowEnd.NOT_ALLOWED)
            self._is_allowed = None
        return self._read(rows_max)

    @abstractmethod
    def _read(self, rows_max: int) -> list[bytes]:
        """The next messages, once the client is authorised."""


class SessionSource(SessionResponse):
    """A session's events in an inclusive range of event numbers. Waits for those that the replica has not emitted yet.
    `collect` extends the log to the replica's position.

    Raises PositionGone with the first available event number. Raises LogRewound with the first event number that a
    crash has rolled back, if the client saw it in the request's epoch.
    """

    def __init__(
        self,
        log: EventLog,
        replica: Replica,
        collect: Callable[[], None],
        request: EventsRequest,
        is_allowed: Callable[[], bool | None],
    ) -> None:
        super().__init__(request.session, is_allowed)
        self._log, self._replica, self._collect = log, replica, collect
        self._epoch = request.epoch
        """The client's epoch, until its last event is verified against the log; then 0."""
        self._next_event, self._to_event = request.from_event, request.to_event
        self._with_commands = request.commands is Boolean.TRUE
        self._schema_version = request.acting_version
        self._logged_event = 0
        """The log reaches at least this event of the session."""

    @property
    def is_complete(self) -> bool:
        return self._is_allowed is None and self._next_event > self._to_event and not self._epoch

    def _read(self, rows_max: int) -> list[bytes]:
        if self._epoch and self._matches_client():
            self._epoch = 0
        if self._epoch or self.is_complete:
            return []
        batch_bytes = min(READ_BATCH_BYTES, (self._to_event - self._next_event) * BYTES_PER_EVENT)
        batch = self._read_batch(self._next_event, batch_bytes)
        if batch is None:
            return []
        requested = batch.between(self._next_event, self._to_event)
        self._next_event = requested.next_event
        return [self._message(piece) for piece in requested.pieces(rows_max, COMMAND_BYTES_MAX)]

    def _read_batch(self, event: int, batch_bytes: int = READ_BATCH_BYTES) -> SessionEventBatch | None:
        """The batch that holds an event; None while it must be awaited. A search in vain could open every segment."""
        if event > self._logged_event:
            if event > (last := self._replica.last_event(self._session)):
                self.wait = Wait((self._session, event))
                return None
            self._collect()
            self._logged_event = last
        try:
            batch = self._log.session_events(self._session, event, batch_bytes)
        except HistoryTruncated as error:
            raise PositionGone(str(error), error.first_index) from error
        if batch is None:
            last = self._logged_event
            raise PositionGone(f"the log has none of the {last} events of session {self._session}", last + 1)
        return batch

    def _matches_client(self) -> bool:
        """True if the log has the same events as the client; False while that is still unknown. A crash can roll back
        an epoch's last events, and the next epoch reuses their numbers.
        """
        last_seen, first = self._next_event - 1, min(self._next_event - 1, self._to_event) + 1
        while first > 1:
            try:
                batch = self._read_batch(first - 1)
            except PositionGone:
                break  # a quiet session's last event may be truncated, while those that it missed are not
            if batch is None:
                return False
            if batch.epoch <= self._epoch:
                break
            first = batch.first_event
        if first <= last_seen:
            raise LogRewound(first)
        return True

    def _message(self, batch: SessionEventBatch) -> bytes:
        commands = batch.commands if self._with_commands else b""
        data = rows_for_peer(batch.rows, self._schema_version).tobytes() + commands
        header = SessionEvents(
            first_event=batch.first_event,
            session=self._session,
            rows=len(batch.rows),
            row_bytes=batch.rows.itemsize,
            crc=crc32c(0, data),
            command_bytes=len(commands),
            epoch=batch.epoch,
        )
        return header.encode() + data
