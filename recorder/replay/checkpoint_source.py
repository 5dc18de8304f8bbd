"""Responds to a query for a session's checkpoint, from the ledger or the event log."""

from collections.abc import Callable
from functools import partial

from seriatim._common.numbers import U64_MAX
from seriatim._core.ledger import without_position_fees
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.checkpoints import StoredCheckpoint, session_checkpoint
from seriatim.recorder.replay.context import RecorderContext
from seriatim.recorder.replay.response import chunk_bytes
from seriatim.recorder.replay.session_source import SessionResponse
from seriatim.schemas import CheckpointRequest, SessionCheckpoint

POSITION_FEES_SCHEMA_VERSION = 8
"""An older gateway would discard all holdings of a checkpoint that has the fees of positions."""


class CheckpointSource(SessionResponse):
    """A session's newest checkpoint at or before the requested event or, if that was truncated, its oldest one."""

    def __init__(
        self, log: EventLog, context: RecorderContext, request: CheckpointRequest, is_allowed: Callable[[], bool | None]
    ) -> None:
        super().__init__(request.session, is_allowed)
        self._log, self._context, self._event = log, context, request.last_event
        self._is_older_peer = request.acting_version < POSITION_FEES_SCHEMA_VERSION
        self._is_sent = False

    @property
    def is_complete(self) -> bool:
        return self._is_sent

    def _read(self, rows_max: int) -> list[bytes]:
        if self._is_sent:
            return []
        checkpoint, self._is_sent = self._find(), True
        header = partial(SessionCheckpoint, last_event=checkpoint.last_event, session=self._session)
        data = without_position_fees(checkpoint.data) if self._is_older_peer else checkpoint.data
        return chunk_bytes(data, rows_max, header)

    def _find(self) -> StoredCheckpoint:
        if (newest := self._from_ledger(self._event)) is not None:
            return newest
        self._context.committer.collect()
        checkpoint = session_checkpoint(self._log, self._session, self._event) or self._from_ledger(U64_MAX)
        assert checkpoint is not None
        return checkpoint

    def _from_ledger(self, event_max: int) -> StoredCheckpoint | None:
        """The session's current checkpoint, unless that is after `event_max`."""
        ledger = self._context.replica.ledger
        assert ledger is not None, "a recorder rebuilds a missing ledger before it serves"
        found = ledger.checkpoint_up_to(self._context.replica.release(), self._session, event_max)
        return None if found is None else StoredCheckpoint(*found)
