"""Responds to a query for a session's checkpoint, from the ledger or the event log."""

from collections.abc import Callable

from seriatim.engine import EVENT
from seriatim.journal.format.block import crc32c
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.checkpoints import StoredCheckpoint, session_checkpoint
from seriatim.recorder.ledger import LedgerReplica
from seriatim.recorder.replay.session_source import SessionResponse
from seriatim.schemas import CheckpointRequest, SessionCheckpoint


class CheckpointSource(SessionResponse):
    """A session's newest checkpoint at or before the requested event or, if that was truncated, its oldest one."""

    def __init__(
        self, log: EventLog, replica: LedgerReplica, request: CheckpointRequest, is_allowed: Callable[[], bool | None]
    ) -> None:
        super().__init__(request.session, is_allowed)
        self._log, self._replica, self._event = log, replica, request.last_event
        self._awaited_seq = 0
        """Once the log has passed this seq, stop waiting for a stored checkpoint and use the ledger's."""
        self._is_sent = False

    @property
    def is_complete(self) -> bool:
        return self._is_sent

    def _read(self, rows_max: int) -> list[bytes]:
        if self._is_sent or (checkpoint := self._find()) is None:
            return []
        self._is_sent = True
        data, chunk_bytes = checkpoint.data, rows_max * EVENT.itemsize
        messages = []
        for start in range(0, max(len(data), 1), chunk_bytes):
            chunk = data[start : start + chunk_bytes]
            header = SessionCheckpoint(
                last_event=checkpoint.last_event,
                bytes_left=len(data) - start - len(chunk),
                session=self._session,
                crc=crc32c(0, chunk),
            )
            messages.append(header.encode() + chunk)
        return messages

    def _find(self) -> StoredCheckpoint | None:
        """The checkpoint to send; None while the log has yet to commit records that may hold it."""
        ledger = self._replica.ledger
        assert ledger is not None, "a recorder rebuilds a missing ledger before it serves"
        last_event = ledger.last_event(self._session)
        if last_event > self._event:
            if (stored := session_checkpoint(self._log, self._session, self._event)) is not None:
                return stored
            self._awaited_seq = self._awaited_seq or self._replica.state.seq
            if self._log.next_seq <= self._awaited_seq:
                return None
        return StoredCheckpoint(last_event, ledger.checkpoint(self._session))
