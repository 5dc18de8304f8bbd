from typing import Self, final

from typing_extensions import Buffer

from seriatim.journal.format.position import Position

__all__ = ["Appender", "Wal", "read_logged", "read_published", "rebuild", "recover"]

@final
class Wal:
    """The files behind `seriatim.journal.storage.wal.Wal`."""

    def __new__(cls, folder: str, checkpointed: int) -> Self: ...
    def batch(self, end: Position, bytes_max: int) -> tuple[list[Buffer], int]:
        """The next batch of stored blocks, and the index of the last published block."""

    def close(self) -> None: ...

@final
class Appender:
    """The appender behind `seriatim.journal.storage.wal.Appender`. Any thread may call it."""

    def __new__(cls, folder: str, salt: int, end: Position) -> Self:
        """Turn the zero-filled file `wal.new` into an empty log after `end`. `salt` must be random and secret."""

    def append(self, stored: Buffer, block_bytes: int) -> bool: ...
    def end(self) -> tuple[int, bytes, int, int, int]: ...
    def appended_bytes(self) -> int: ...
    def checkpointed(self, index: int) -> None: ...
    def continue_after(self, end: Position) -> None: ...
    def request_checkpoint(self) -> None: ...
    def await_checkpoint_request(self, timeout_ms: int) -> bool: ...
    def close(self) -> None: ...

def read_published(folder: str, first: int, last: int, bytes_max: int) -> tuple[bytes, int | None, bool]:
    """Read published blocks from `first` to at most `last`: as many as fit into `bytes_max`, but at least one.

    Return them unpacked and concatenated; the last published index, or None without a valid index file; and whether the
    next block is in a segment by now, or corrupt. Raises OSError.
    """

def recover(folder: str, end: Position) -> tuple[list[bytes], str | None]:
    """The committed stored blocks after `end` in a log without a writer, and any damage after them. Raises OSError."""

def read_logged(folder: str, end: Position) -> tuple[list[bytes], str | None]:
    """All stored blocks after `end` in a member's log, committed or not, or a damage report. Raises OSError."""

def rebuild(
    folder: str, checkpointed: int, lost: tuple[int, int, int]
) -> tuple[bytes | None, tuple[int, int, int], str | None]:
    """The start of a member's rebuilt log if it needs one, the extended loss, and a damage report. Raises OSError."""
