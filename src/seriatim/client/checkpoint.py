"""Queries a recorder for a session's checkpoint, so that a gateway need not replay the events before it."""

from typing import NamedTuple

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import UNSIGNED, Form, RecorderQuery
from seriatim.config import ClientConfig
from seriatim.errors import FollowRefused
from seriatim.schemas import CheckpointRequest, FollowEnd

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
        form = Form(
            CheckpointRequest(last_event=event, session=session, user=config.user, **UNSIGNED), SCHEMA_VERSION_MIN
        )
        what = f"the checkpoint of session {session}"
        self._query = RecorderQuery(config, what, [form], lines, is_current=False, outage_s=config.reconnect_s)
        self._result: Checkpoint | None = None

    def poll(self) -> Checkpoint | None:
        """Return the checkpoint, or None if it has not arrived yet. Never blocks.

        Raises NoRecorder if no recorder has responded for `config.reconnect_s`, and FollowRefused.
        """
        try:
            if self._result is None and (response := self._query.poll()) is not None:
                self._result = Checkpoint(response.header.last_event, bytes(response.payload))
        except FollowRefused as error:
            if error.reason != FollowEnd.UNSUPPORTED_VERSION:
                raise
            self._result = Checkpoint(0, b"")
        return self._result

    def wait(self) -> None:
        """Block until the next poll is due, for at most 50 ms."""
        self._query.wait()

    def close(self) -> None:
        """Disconnect from the recorder. Idempotent."""
        self._query.close()
