"""The base of the responses that are one payload from the recorder's replica."""

from abc import abstractmethod

from seriatim.recorder.replay.response import Response, chunk_bytes
from seriatim.recorder.replay.table_source import ReadBarrier
from seriatim.schemas import FundsChunk


class PayloadSource(Response):
    """The bytes that `_read` returns after the `barrier`, in chunks."""

    def __init__(self, barrier: ReadBarrier) -> None:
        self._barrier, self._is_sent = barrier, False

    @property
    def is_complete(self) -> bool:
        return self._is_sent

    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        del last_index  # the response reflects only executed commands
        if self._is_sent:
            return []
        if (wait := self._barrier.pending()) is not None:
            return self._suspend(wait)
        self._is_sent = True
        return chunk_bytes(self._read(), rows_max, FundsChunk)

    @abstractmethod
    def _read(self) -> bytes:
        """The payload. Raises FollowRefused."""
