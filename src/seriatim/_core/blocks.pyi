from typing import Any

from numpy.typing import NDArray
from typing_extensions import Buffer

from seriatim.journal.format.position import Position

__all__ = ["frame_starts", "frames_follow", "locate_commands", "pack", "unpack", "valid_prefix"]

def valid_prefix(data: Buffer, after: Position) -> tuple[int, tuple[int, bytes, int, int, int]]:
    """The length of the prefix of valid blocks that follow `after`, and the fields of the position after them."""

def locate_commands(data: Buffer, rows: NDArray[Any]) -> bool:
    """Fill a `COMMAND_ROW` array. False unless the blocks are valid and hold exactly that many commands."""

def pack(block: Buffer, format_version: int) -> tuple[bytearray, int] | None:
    """Pack a block. Return a buffer and the packed length; None if the block is invalid or might not shrink."""

def unpack(data: Buffer, block_bytes: int) -> tuple[bytearray, int] | None:
    """Unpack the block at the start of `data`. Return it and the bytes consumed, or None if it is invalid."""

def frame_starts(frames: Buffer, starts: NDArray[Any]) -> bool:
    """Fill an int64 array with the offsets of one block's frames. False unless there are exactly that many."""

def frames_follow(blocks: Buffer) -> bool:
    """True if each block has as many commands as its header states, numbered from its first seq, with timestamps
    that rise to the header's time.
    """
