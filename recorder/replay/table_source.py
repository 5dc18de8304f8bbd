"""Responds to a query for a table of the recorder's replica: the instruments, or a user's named sessions."""

import time
from collections.abc import Callable
from pathlib import Path

import numpy as np

from seriatim._common.limits import RECORDER_LAG_S
from seriatim.journal.storage.bounds import journal_end
from seriatim.recorder.replay.response import Response, chunk_messages
from seriatim.schemas import Message
from seriatim.sequencer.replica import Replica

STALE_DELAY_S = RECORDER_LAG_S + 1.0
"""Delay before a possibly outdated table is sent, so that a client with other recorders fails over first."""


class TableSource(Response):
    """The rows that `read` returns, in chunks that each have a `header`. Waits until the replica has executed all that
    was in the journal at the time of the query, so a client sees an instrument that it has just defined.
    """

    def __init__(
        self,
        journal: Path,
        replica: Replica,
        read: Callable[[], np.ndarray],
        header: type[Message],
        may_be_stale: Callable[[], bool],
    ) -> None:
        self._may_be_stale, self._stale_response_at = may_be_stale, time.monotonic() + STALE_DELAY_S
        self._journal, self._replica = journal, replica
        self._read, self._header = read, header
        self._end_seq: int | None = None
        self._is_sent = False

    @property
    def is_complete(self) -> bool:
        return self._is_sent

    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        del last_index  # the table reflects only executed commands
        if self._end_seq is None:
            self._end_seq = journal_end(self._journal)
        if self._is_sent or self._replica.state.seq < self._end_seq:
            return []
        if time.monotonic() < self._stale_response_at and self._may_be_stale():
            return []
        self._is_sent = True
        return chunk_messages(self._read(), rows_max, self._header)
