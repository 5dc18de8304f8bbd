"""The recent blocks: those that are committed but not yet in a segment. They are in the write-ahead log, or in the tail
if an older release writes the journal.
"""

from pathlib import Path

from seriatim.journal.errors import JournalDamaged
from seriatim.journal.format.block import HEADER_BYTES, Block, block_bytes
from seriatim.journal.format.layout import TAIL_NAME, WAL_NAME
from seriatim.journal.format.packing import StoredBlocks
from seriatim.journal.format.position import Position
from seriatim.journal.storage.tail import last_published_in_tail, read_tail, recoverable_tail
from seriatim.journal.storage.wal import read_wal, recoverable_wal

NO_LIMIT = (1 << 63) - 1


def read_recent(folder: Path, index: int, last_index: int, bytes_max: int) -> tuple[bytes | None, int]:
    """Concatenate the published blocks from `index` to at most `last_index`, and return them with the index of the last
    published block. The result is empty if block `index` is not published yet; None if only a segment has it.

    The blocks are unchecked: the writer may be reusing their space, in which case a segment has them.
    """
    return read_wal(folder, index, last_index, bytes_max) or read_tail(folder, index, last_index)


def published_index(folder: Path) -> int:
    """The index of the last published block; 0 after a single node's clean stop, and possibly after a power cut."""
    in_wal = read_wal(folder, 1, 0, 0)
    return last_published_in_tail(folder) if in_wal is None else in_wal[1]


def recent_block(folder: Path, index: int) -> Block | None:
    """The published block with this index. If there is none, a checkpoint may just have moved it to a segment."""
    block = first_block(read_recent(folder, index, index, 0)[0] or b"") if index else None
    return block if block is not None and block.index == index else None


def last_recent_block(folder: Path) -> Block | None:
    """The last published block; see `recent_block`."""
    return recent_block(folder, published_index(folder))


def recoverable_blocks(folder: Path, end: Position) -> StoredBlocks:
    """The committed blocks that the last writer left after `end`, the end of the segments. Raises `JournalDamaged` if
    a possibly acknowledged block is lost.
    """
    return recoverable_wal(folder, end) or StoredBlocks([block.data for block in recoverable_tail(folder, end)])


def recent_path(folder: Path) -> Path:
    """The file that holds the recent blocks. It need not exist."""
    return folder / (TAIL_NAME if (folder / TAIL_NAME).exists() and not (folder / WAL_NAME).exists() else WAL_NAME)


def first_block(data: bytes | memoryview) -> Block | None:
    """The block at the start of `data`; None if it is incomplete or corrupt."""
    if len(data) < HEADER_BYTES:
        return None
    try:
        block = Block(data[: block_bytes(data)])
        block.check_crc()
    except JournalDamaged:
        return None
    return block
