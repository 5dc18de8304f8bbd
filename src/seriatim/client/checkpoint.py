"""Queries a recorder for a session's checkpoint, so that a gateway need not replay the events before it."""

from typing import Any, NamedTuple

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import FINAL_REASONS, RecorderQuery
from seriatim.config import ClientConfig
from seriatim.schemas import CheckpointRequest, SessionCheckpoint

SCHEMA_VERSION_MIN = 6
"""Recorders of earlier schema versions ignore the request."""


class Checkpoint(NamedTuple):
    """A session's state after one of its events."""

    last_event: int
    """The number of that event; 0 if the session must be replayed from the start."""
    data: bytes
    """The encoded state (docs/internals/checkpoint-format.md); empty before the first event."""


class CheckpointQuery:
    """A query for a session's newest checkpoint at or before `event`. If the recorder no longer has the events after
    that checkpoint, the result is its oldest checkpoint, which is later than `event`.

    Unnamed sessions and recorders of earlier releases have no checkpoints. Several queries can share the connection
    pool `lines`.
    """

    def __init__(
        self, config: ClientConfig, session: int, event: int, *, lines: RecorderConnectionPool | None = None
    ) -> None:
        self._config, self._session, self._event = config, session, event
        self._chunks: list[memoryview] = []
        self._result: Checkpoint | None = None
        what = f"the checkpoint of session {session}"
        self._query = RecorderQuery(config, what, self._request, config.reconnect_s, lines)

    def poll(self) -> Checkpoint | None:
        """Return the checkpoint, or None if it has not arrived yet. Never blocks.

        Raises NoRecorder if no recorder has responded for `config.reconnect_s`, and FollowRefused.
        """
        if self._result is None or self._query.is_in_flight:
            for message, data in self._query.poll():
                self._on_message(message, data)
            if 0 < self._query.schema_version < SCHEMA_VERSION_MIN:
                self._query.close()
                self._result = Checkpoint(0, b"")
        # A pooled connection can be reused only once the whole response has been read.
        return None if self._query.is_in_flight else self._result

    def _request(self, correlation_id: int, proof: bytes) -> CheckpointRequest:
        self._chunks.clear()  # a new connection delivers all chunks again
        return CheckpointRequest(
            correlation_id=correlation_id,
            last_event=self._event,
            session=self._session,
            proof=proof,
            user=self._config.user,
        )

    def _on_message(self, message: Any, data: memoryview) -> None:
        if isinstance(message, SessionCheckpoint):
            self._chunks.append(data)
            if not message.bytes_left:
                self._result = Checkpoint(message.last_event, b"".join(self._chunks))
        elif message.reason in FINAL_REASONS:
            raise self._query.refusal_error(message.reason)

    def wait(self) -> None:
        """Block until the next poll is due, for at most 50 ms."""
        self._query.wait()

    def close(self) -> None:
        """Disconnect from the recorder. Idempotent."""
        self._query.close()
