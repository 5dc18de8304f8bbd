"""Reads the tail, which older releases write in place of a write-ahead log.

`tail` holds the newest blocks, one per page. `tail-end` publishes which of them are durable; readers continue there at
the end of the segments. After a power cut it may be stale or missing, so recovery relies on the pages.
"""

import os
import struct
from pathlib import Path

from seriatim.journal.errors import JournalDamaged, OutOfOrder
from seriatim.journal.format.block import HEADER_BYTES, Block, block_bytes
from seriatim.journal.format.layout import TAIL_END_NAME, TAIL_NAME, not_readable
from seriatim.journal.format.packing import StoredBlocks
from seriatim.journal.format.position import Position

PAGE_BYTES = 4096
PAGES_RECOVERED_MAX = 256
"""Size of the largest tail of any release; recovery reads this many pages."""
PAGES_MIN = 16
"""Size of the smallest tail of any release."""
END = struct.Struct("<QQ")
"""Content of `tail-end`: the index of the block in the first page, and that of the last durable block."""
_NUMBERS = struct.Struct("<8xQ8xQ")
"""The start of a block's header: its index and its first seq."""


class TailDamaged(JournalDamaged):
    """The tail has lost a block that was durable. `intact` holds the blocks before it."""

    def __init__(self, message: str, path: Path | None = None, index: int | None = None) -> None:
        super().__init__(message, path, index)
        self.intact = StoredBlocks()


def remove_tail(folder: Path) -> None:
    """Delete a tail whose blocks are in segments. `tail-end` goes first, because it refers to the pages."""
    for name in (TAIL_END_NAME, TAIL_NAME):
        (folder / name).unlink(missing_ok=True)


def recoverable_tail(folder: Path, end: Position) -> list[Block]:
    """The blocks that a crashed writer left in the tail after `end`, the end of the segments. Raises `JournalDamaged`
    if a missing block precedes others or was published as durable: it may have been acknowledged.
    """
    blocks: list[Block] = []
    for block in remaining_tail(folder):
        if block.index <= end.index:
            continue  # already in a segment
        try:
            end.check_next(block)
        except OutOfOrder as error:
            problem = f"block {end.index + 1} is corrupt: {error}" if block.index > end.index + 1 else str(error)
            raise _damaged_error(folder, problem, end.index + 1, blocks) from None
        end = Position.after(block)
        blocks.append(block)
    published = _published(folder)
    if (published is not None and end.index < published[1]) or any(
        _has_later_block(page, end) for page in _pages(folder)
    ):
        raise _damaged_error(folder, f"block {end.index + 1} is corrupt", end.index + 1, blocks)
    return blocks


def remaining_tail(folder: Path) -> list[Block]:
    """The valid blocks in the tail's pages. The other pages were never written, are torn, or are corrupt."""
    return [block for block in map(_block_in_page, _pages(folder)) if block is not None]


def _pages(folder: Path) -> list[bytes]:
    content = _read(folder, TAIL_NAME, PAGES_RECOVERED_MAX * PAGE_BYTES)
    return [content[start : start + PAGE_BYTES] for start in range(0, len(content) - HEADER_BYTES + 1, PAGE_BYTES)]


def _has_later_block(page: bytes, end: Position) -> bool:
    """True if a page, even a corrupt one, holds a block after `end.index + 1`. Block `end.index + 1` must then have
    been written completely, so its loss is not a torn write.
    """
    index, first_seq = _NUMBERS.unpack_from(page)
    has_later_index = 1 < index - end.index <= PAGES_RECOVERED_MAX
    has_later_seq = 0 < first_seq - end.next_seq <= PAGES_RECOVERED_MAX * PAGE_BYTES
    if has_later_index == has_later_seq:
        return has_later_index
    for bit in range(8 * _NUMBERS.size):  # the index or the seq is corrupt; the checksum identifies a flipped bit
        repaired = bytearray(page)
        repaired[bit // 8] ^= 1 << bit % 8
        if (block := _block_in_page(bytes(repaired))) is not None:
            return block.index > end.index + 1
    return False


def _damaged_error(folder: Path, problem: str, index: int, intact: list[Block]) -> TailDamaged:
    hint = f"if an older backup was restored here, delete {TAIL_NAME} and {TAIL_END_NAME}, which loses their orders"
    error = TailDamaged(f"{problem}; {hint}", folder / TAIL_NAME, index)
    error.intact = StoredBlocks([block.data for block in intact])
    return error


def _read(folder: Path, name: str, length: int, start: int = 0) -> bytes:
    """Read up to `length` bytes of a file; empty if it does not exist. Raises `NotReadable`."""
    try:
        fd = os.open(f"{folder}/{name}", os.O_RDONLY | os.O_CLOEXEC)  # readers do this for each block
    except FileNotFoundError:
        return b""
    except PermissionError as error:
        raise not_readable(folder / name, folder) from error
    try:
        return os.pread(fd, length, start)
    finally:
        os.close(fd)


def _published(folder: Path) -> tuple[int, int] | None:
    """The content of `tail-end`; None after a clean stop, possibly after a power cut, and if it is corrupt."""
    content = _read(folder, TAIL_END_NAME, END.size + 1)
    if len(content) != END.size:
        return None
    first, last = END.unpack(content)
    return (first, last) if 0 <= last + 1 - first <= PAGES_RECOVERED_MAX else None


def last_published_in_tail(folder: Path) -> int:
    """The last block that `tail-end` reports as on disk; 0 without that file."""
    return (_published(folder) or (0, 0))[1]


def read_tail(folder: Path, index: int, last_index: int) -> tuple[bytes | None, int]:
    """Read the published blocks from `index` to at most `last_index` from the tail, and return them with the index of
    the last published block. They are empty if block `index` is not published yet, and None if it can only be in a
    segment.
    """
    published = _published(folder)
    if published is None:
        return None, 0
    first, last = published[0], min(published[1], last_index)
    if not first <= index <= last:
        return b"" if index > last else None, published[1]
    pages = _read(folder, TAIL_NAME, (last + 1 - index) * PAGE_BYTES, (index - first) * PAGE_BYTES)
    return b"".join(_blocks_in(pages)) or None, published[1]


def _blocks_in(pages: bytes) -> list[bytes]:
    return [_unchecked_block(pages, start) for start in range(0, len(pages) - HEADER_BYTES + 1, PAGE_BYTES)]


def _unchecked_block(pages: bytes, start: int) -> bytes:
    return pages[start : start + min(block_bytes(pages, start), PAGE_BYTES)]


def _block_in_page(data: bytes) -> Block | None:
    """The block at the start of `data`; None if it is incomplete or corrupt."""
    if len(data) < HEADER_BYTES:
        return None
    try:
        block = Block(_unchecked_block(data, 0))
        block.check_crc()
    except JournalDamaged:
        return None
    return block
