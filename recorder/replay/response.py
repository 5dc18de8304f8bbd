"""The response to a query: a finite sequence of messages."""

from abc import ABC, abstractmethod
from collections.abc import Callable

import numpy as np

from seriatim.engine import EVENT
from seriatim.journal.format.block import crc32c
from seriatim.recorder.replay.waits import Wait
from seriatim.schemas import Message


class Response(ABC):
    """A finite source of messages."""

    next_seq = 0
    """Always 0: a response has no position in the log."""
    wait: Wait
    """Set whenever an incomplete response has no messages."""

    @property
    @abstractmethod
    def is_complete(self) -> bool:
        """True if the whole response has been read."""

    @abstractmethod
    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        """The next messages; empty if there are none yet."""

    def _suspend(self, wait: Wait) -> list[bytes]:
        """The result of `messages` while the response must wait."""
        self.wait = wait
        return []

    def pause(self) -> None:  # noqa: B027  required of every source
        """Do nothing: all results are copies."""

    def close(self) -> None:  # noqa: B027
        """Do nothing: the underlying log is shared."""


def chunk_messages(rows: np.ndarray, rows_max: int, header: Callable[..., Message]) -> list[bytes]:
    """Split an array into one or more messages of at most `rows_max` rows, each with a header built by `header`."""
    pieces = []
    for start in range(0, max(len(rows), 1), rows_max):
        data = rows[start : start + rows_max].tobytes()
        count = len(data) // rows.itemsize
        rows_left = len(rows) - start - count
        pieces.append(
            header(rows=count, rows_left=rows_left, row_bytes=rows.itemsize, crc=crc32c(0, data)).encode() + data
        )
    return pieces


def chunk_bytes(data: bytes, rows_max: int, header: Callable[..., Message]) -> list[bytes]:
    """Like `chunk_messages`, for bytes. A chunk is at most as long as `rows_max` events."""
    messages, length = [], rows_max * EVENT.itemsize
    for start in range(0, max(len(data), 1), length):
        chunk = data[start : start + length]
        messages.append(header(bytes_left=len(data) - start - len(chunk), crc=crc32c(0, chunk)).encode() + chunk)
    return messages
