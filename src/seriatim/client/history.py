"""What a session was told and what it had said itself, read again from a recorder: for a gateway, which makes of both
what it had sent to its client."""

from collections.abc import Callable
from typing import Any

from seriatim._transport.recorder_connection import RecorderLines
from seriatim._transport.recorder_query import FINAL, Question
from seriatim.config import ClientConfig
from seriatim.engine import EVENT
from seriatim.errors import PositionGone
from seriatim.schemas import Boolean, EventsRequest, FollowEnd, SessionEvents

OnEvents = Callable[[int, memoryview, memoryview], None]


class SessionHistory:
    """The events of a session with the numbers `first` to `last`, each once and in order, whatever becomes of the
    recorder meanwhile.

    `on_events(first_event, rows, commands)` is given EVENT rows, the first of which has that number, and those of the
    session's commands which they answer and which carry words of a gateway: docs/reference/protocol.md has their form.
    Whoever reads many gives them `lines` to share.
    """

    def __init__(
        self,
        config: ClientConfig,
        session: int,
        first: int,
        last: int,
        on_events: OnEvents,
        *,
        lines: RecorderLines | None = None,
    ) -> None:
        self._config, self._session, self._on_events = config, session, on_events
        self._next, self._last, self._shares_line = first, last, lines is not None
        self.epoch = 0
        """The log epoch of the events that `on_events` is given; 0 if the recorder is too old to report it."""
        what = f"the events of session {session}"
        self._question = Question(config, what, self._request, config.reconnect_s, lines)

    def poll(self) -> bool:
        """Takes one step and never waits; True when all events were given.

        Raises NoRecorder if none has answered for `config.reconnect_s`, FollowRefused, PositionGone with the first
        event that there is, and what `on_events` raises, which is then given those events again.
        """
        if not self._is_over:
            for answer, data in self._question.poll():
                self._take(answer, data)
        return self._is_over

    @property
    def _is_over(self) -> bool:
        """A line that is shared must have told its last word."""
        return self._next > self._last and not (self._shares_line and self._question.is_asked)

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

    def _take(self, answer: Any, data: memoryview) -> None:
        match answer:
            case SessionEvents(first_event=self._next, row_bytes=EVENT.itemsize):
                rows_end = answer.rows * EVENT.itemsize
                self.epoch = answer.epoch or 0
                self._on_events(self._next, data[:rows_end], data[rows_end:])
                self._next += answer.rows
            case SessionEvents():
                self._question.lose("it speaks another version, or has left out events")
            case _ if answer.reason is FollowEnd.GONE:
                first = answer.seq
                raise PositionGone(f"event {self._next} of session {self._session} is gone; {first} is there", first)
            case _ if answer.reason in FINAL:
                raise self._question.refused(answer.reason)

    def close(self) -> None:
        """Lets go of the recorder; harmless when repeated."""
        self._question.close()
