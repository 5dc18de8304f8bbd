"""Responds to a query for a table of the recorder's replica: the instruments, or a user's named sessions."""

import math
import struct
import time
from collections.abc import Callable

import numpy as np

from seriatim._common.limits import RECORDER_HOLD_S, RECORDER_LAG_S
from seriatim.recorder.replay.response import Response, chunk_messages
from seriatim.recorder.replay.waits import Wait, for_seq
from seriatim.schemas import Message
from seriatim.sequencer.replica import Replica

STALE_DELAY_S = RECORDER_LAG_S + 1.0
"""Delay before a watch gets a possibly outdated table, so that a client with other recorders fails over first."""
SEQ_TRAILER, SEQ_MARK = struct.Struct("<8sQ"), b"reflects"
"""Names the seq that a response must reflect. It precedes a request's other trailer."""


def split_seq(trailer: bytes) -> tuple[int, bytes]:
    """Return the seq that a request's trailer names, or 0, and the rest of the trailer."""
    if trailer.startswith(SEQ_MARK) and len(trailer) >= SEQ_TRAILER.size:
        return SEQ_TRAILER.unpack_from(trailer)[1], trailer[SEQ_TRAILER.size :]
    return 0, trailer


class ReadBarrier:
    """Delays a response until the replica has executed `seq`. If that is 0, it waits for all that the journal holds
    once it can no longer be stale.
    """

    def __init__(
        self, journal_end: Callable[[], int], replica: Replica, may_be_stale: Callable[[], bool], seq: int
    ) -> None:
        self._journal_end, self._replica, self._may_be_stale = journal_end, replica, may_be_stale
        self._end_seq = seq or None

    def pending(self, accepts_stale_at: float = math.inf) -> Wait | None:
        """The remaining wait; None if the replica may be read. From the given time on, a stale journal is accepted."""

        def is_end_usable(_: object = None) -> bool:
            return not self._may_be_stale() or time.monotonic() >= accepts_stale_at

        if self._end_seq is None:
            if not is_end_usable():
                return Wait(None, is_end_usable)
            self._end_seq = self._journal_end()
        return None if self._replica.state.seq >= self._end_seq else for_seq(self._end_seq)


class TableSource(Response):
    """The rows that `read` returns after the `barrier`, in chunks that each have a `header`.

    A watch passes `has_rows`. If that is true, it also waits for the next command, but at most `RECORDER_HOLD_S`.
    """

    def __init__(
        self,
        replica: Replica,
        barrier: ReadBarrier,
        read: Callable[[], np.ndarray],
        header: type[Message],
        *,
        has_rows: Callable[[np.ndarray], bool] | None = None,
    ) -> None:
        self._has_rows, self._held_until = has_rows, time.monotonic() + RECORDER_HOLD_S
        self._stale_response_at = math.inf if has_rows is None else time.monotonic() + STALE_DELAY_S
        self._replica, self._barrier = replica, barrier
        self._read, self._header = read, header
        self._is_sent = False

    @property
    def is_complete(self) -> bool:
        return self._is_sent

    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        del last_index  # the table reflects only executed commands
        if self._is_sent:
            return []
        if (wait := self._barrier.pending(self._stale_response_at)) is not None:
            return self._suspend(wait)
        seq, rows = self._replica.state.seq, self._read()
        if self._has_rows is not None and self._has_rows(rows):
            self._has_rows, held_until = None, self._held_until
            return self._suspend(for_seq(seq + 1, lambda _: time.monotonic() >= held_until))
        self._is_sent = True
        return chunk_messages(rows, rows_max, self._header)
