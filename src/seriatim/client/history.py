"""Replays a session's events and commands from a recorder, so that a gateway can rebuild the messages that it sent."""

from collections.abc import Callable
from typing import Any

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import FINAL_REASONS, RecorderQuery
from seriatim.config import ClientConfig
from seriatim.engine import EVENT
from seriatim.errors import PositionGone
from seriatim.schemas import Boolean, EventsRequest, FollowEnd, SessionEvents

OnEvents = Callable[[int, memoryview, memoryview], None]


class SessionHistory:
    """A replay of a session's events `first` to `last`. Each is delivered once and in order, even across reconnects.

    `on_events(first_event, rows, commands)` receives EVENT rows numbered from `first_event`, and the commands that
    caused them if those carry gateway fields, or are messages or a service's outputs; docs/reference/protocol.md has
    the format. Several replays can share the connection pool `lines`.
    """

    def __init__(
        self,
        config: ClientConfig,
        session: int,
        first: int,
        last: int,
        on_events: OnEvents,
        *,
        lines: RecorderConnectionPool | None = None,
    ) -> None:
        self._config, self._session, self._on_events = config, session, on_events
        self._next, self._last, self._is_pooled = first, last, lines is not None
        self.epoch = 0
        """The log epoch of the events passed to `on_events`; 0 if the recorder is too old to report it."""
        what = f"the events of session {session}"
        self._query = RecorderQuery(config, what, self._request, config.reconnect_s, lines)

    def poll(self) -> bool:
        """Advance without blocking. Returns True once all events are delivered.

        Raises NoRecorder if no recorder has responded for `config.reconnect_s`, FollowRefused, or PositionGone with the
        oldest available event. An error of `on_events` propagates, and those events are delivered again.
        """
        if not self._is_complete:
            for message, data in self._query.poll():
                self._on_message(message, data)
        return self._is_complete

    @property
    def _is_complete(self) -> bool:
        """True once all events are delivered, and a pooled connection has read the end of the response."""
        return self._next > self._last and not (self._is_pooled and self._query.is_in_flight)

    def _request(self, correlation_id: int, proof: bytes) -> EventsRequest:
        return EventsRequest(
            correlation_id=correlation_id,
            from_event=self._next,
            to_event=self._last,
            session=self._session,
            epoch=0,
            proof=proof,
            user=self._config.user,
            commands=Boolean.TRUE,
        )

    def _on_message(self, message: Any, data: memoryview) -> None:
        match message:
            case SessionEvents(first_event=self._next, row_bytes=EVENT.itemsize):
                rows_end = message.rows * EVENT.itemsize
                self.epoch = message.epoch or 0
                self._on_events(self._next, data[:rows_end], data[rows_end:])
                self._next += message.rows
            case SessionEvents(row_bytes=EVENT.itemsize):
                self._query.retry("the recorder skipped events")
            case SessionEvents():
                raise self._query.refusal_error(FollowEnd.UNSUPPORTED_VERSION)
            case _ if message.reason is FollowEnd.GONE:
                first = message.seq
                raise PositionGone(
                    f"event {self._next} of session {self._session} is gone; the oldest is {first}", first
                )
            case _ if message.reason in FINAL_REASONS:
                raise self._query.refusal_error(message.reason)

    def wait(self) -> None:
        """Block until the next poll is due, for at most 50 ms."""
        self._query.wait()

    def close(self) -> None:
        """Disconnect from the recorder. Idempotent."""
        self._query.close()
