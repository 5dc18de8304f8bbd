"""The tail: a small write-ahead file that holds the newest blocks, one per page, until a checkpoint moves them to a
segment in one commit.

An LMDB commit writes to several places before its flush; a block in the tail is a single write. A page is reused only
after its block is durable in a segment, so the only copy of a block is never overwritten.

`tail` holds the pages. `tail-end` publishes which of their blocks are durable; readers continue there at the end of the
segments. After a power cut it may be stale or missing, so recovery relies on the pages. Recovery checkpoints what it
finds, so a writer starts with an empty tail and each segment holds blocks of one epoch.
"""

import contextlib
import errno
import os
import struct
from pathlib import Path
from typing import Any

from seriatim._native import ffi
from seriatim.journal.errors import JournalDamaged, OutOfOrder
from seriatim.journal.format.block import HEADER_BYTES, Block, block_bytes
from seriatim.journal.format.layout import TAIL_END_NAME, TAIL_NAME, not_readable, sync_folder, unfinished_path
from seriatim.journal.format.position import Position
from seriatim.journal.format.run import Run
from seriatim.journal.storage.environment import file_key
from seriatim.journal.storage.preallocation import write_zeros
from seriatim.journal.system.permissions import PRIVATE, file_mode

PAGE_BYTES = 4096
"""A larger block is written directly to its segment."""
PAGES_MAX, BYTES_MAX = 128, 96 << 10
"""Capacity in blocks and in bytes. A checkpoint stalls appends for about a millisecond."""
PAGES_RECOVERED_MAX = 256
"""Size of the largest tail of any release; recovery reads this many pages."""
PAGES_MIN = 16
"""Size of the smallest tail of any release."""
RESERVED_BYTES_PER_BLOCK = 4 * PAGE_BYTES
"""Space that one block may take in an empty segment: two LMDB pages, and its share of the tree."""
END = struct.Struct("<QQ")
"""Content of `tail-end`: the index of the block in the first page, and that of the last durable block."""


class Tail:
    """The writer's side of the tail. `pages` blocks must fit into an empty segment."""

    def __init__(self, folder: Path, last_index: int, pages: int) -> None:
        """All blocks up to `last_index` must be durable in segments. Raises OSError."""
        self.blocks: list[bytes] = []
        """The blocks that are not yet in a segment, in page order."""
        self.path = folder / TAIL_NAME
        self._pages = pages
        self.size_bytes = pages * PAGE_BYTES
        if not self.path.exists() or self.path.stat().st_size != self.size_bytes:
            _make(self.path, pages)
        self._end_file = _make_end(folder / TAIL_END_NAME, last_index)
        self._published = last_index
        self._file = os.open(self.path, os.O_RDWR)
        files = {self.path: self._file, folder / TAIL_END_NAME: self._end_file}
        self.keys = {path: file_key(os.fstat(file)) for path, file in files.items()}
        """The `file_key` of both files."""
        self.lent: Any = ffi.new("seriatim_tail_t *", {"file": self._file, "end_file": self._end_file})
        """State shared with a node, which appends small blocks itself between `lend` and `take_back`."""

    def accepts(self, block: Block) -> bool:
        """True if the block fits in a page."""
        return len(block) <= PAGE_BYTES

    def has_capacity(self, block: Block) -> bool:
        """True if the block can be added without a checkpoint."""
        return len(self.blocks) < self._pages and len(block) <= self._free_bytes

    @property
    def _free_bytes(self) -> int:
        return BYTES_MAX - sum(map(len, self.blocks))

    def put(self, block: Block) -> None:
        """Store a copy of a block, durably. Raises OSError."""
        data = bytes(block.data)
        # Write the whole page: for a partial write the kernel would first read an uncached page from disk.
        if os.pwrite(self._file, data.ljust(PAGE_BYTES, b"\0"), len(self.blocks) * PAGE_BYTES) < PAGE_BYTES:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))  # a quota or limit was reached mid-page
        os.fdatasync(self._file)
        self.blocks.append(data)

    def publish(self) -> None:
        """Make the durable blocks visible to readers. If this write fails, the next one covers it."""
        if self.blocks and (last := Block(self.blocks[-1]).index) != self._published:
            with contextlib.suppress(OSError):
                os.pwrite(self._end_file, END.pack(last + 1 - len(self.blocks), last), 0)
                self._published = last

    def lend(self, end: Position) -> None:
        """Let the holder of `lent` append the blocks after `end`."""
        lent = self.lent
        lent.end = (end.index, end.next_seq, end.term, end.time_ns, end.hash)
        lent.used, lent.room_bytes, lent.pages, lent.error = len(self.blocks), self._free_bytes, self._pages, 0

    def take_back(self, before: Position) -> Run | None:
        """End the loan, and return the blocks appended during it, which follow `before`. Raises OSError."""
        lent, block_count = self.lent, len(self.blocks)
        if not lent.pages:
            return None
        run = None
        if lent.used > block_count:
            pages = os.pread(self._file, (lent.used - block_count) * PAGE_BYTES, block_count * PAGE_BYTES)
            blocks = _blocks_in(pages)
            run = Run.check(b"".join(blocks), before)
            if run is None or run.end.index != lent.end.index:
                raise OSError(errno.EIO, f"{self.path} has changed since it was written")
            self.blocks.extend(blocks)
            self._published = run.end.index
        lent.pages = 0
        return run

    def clear(self) -> None:
        """Forget all blocks, once they are durable in a segment."""
        self.blocks.clear()

    def close(self) -> None:
        """Close the files and leave them for the next recovery."""
        os.close(self._file)
        os.close(self._end_file)


def remove_tail(folder: Path) -> None:
    """Delete the tail after a clean stop. `tail-end` goes first, because it refers to the pages."""
    for name in (TAIL_END_NAME, TAIL_NAME):
        (folder / name).unlink(missing_ok=True)


def _make(path: Path, pages: int) -> None:
    """Create the tail filled with zeros, so that a flush writes no file system metadata. Raises OSError."""
    unfinished = unfinished_path(path)
    try:
        os.close(os.open(unfinished, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, PRIVATE))
        write_zeros(unfinished, 0, pages * PAGE_BYTES)
        unfinished.chmod(file_mode(path.parent))
        unfinished.replace(path)
    except BaseException:
        unfinished.unlink(missing_ok=True)
        raise
    sync_folder(path.parent)


def _make_end(path: Path, last_index: int) -> int:
    """Write a `tail-end` for an empty tail after `last_index`, and return its descriptor. Raises OSError."""
    fd = os.open(path, os.O_RDWR | os.O_CREAT, PRIVATE)
    try:
        os.fchmod(fd, file_mode(path.parent))
        os.pwrite(fd, END.pack(last_index + 1, last_index), 0)
    except BaseException:
        os.close(fd)
        raise
    return fd


def recoverable_tail(folder: Path, end: Position) -> list[Block]:
    """The blocks that a crashed writer left in the tail after `end`, the end of the segments. Raises `JournalDamaged`
    if a block is missing that precedes others or was published as durable: it may have been acknowledged.
    """
    pages = _read(folder, TAIL_NAME, PAGES_RECOVERED_MAX * PAGE_BYTES)
    blocks: list[Block] = []
    for start in range(0, len(pages), PAGE_BYTES):
        block = _block_in_page(pages[start : start + PAGE_BYTES])
        if block is None or block.index <= end.index:
            continue  # never written, torn, or already in a segment
        try:
            end.check_next(block)
        except OutOfOrder as error:
            problem = f"block {end.index + 1} is corrupt: {error}" if block.index > end.index + 1 else str(error)
            raise _damaged_error(folder, problem, end.index + 1) from None
        end = Position.after(block)
        blocks.append(block)
    published = _published(folder)
    if published is not None and end.index < published[1]:
        raise _damaged_error(folder, f"block {end.index + 1} is corrupt", end.index + 1)
    return blocks


def _damaged_error(folder: Path, problem: str, index: int) -> JournalDamaged:
    hint = f"if an older backup was restored here, delete {TAIL_NAME} and {TAIL_END_NAME}, which loses their orders"
    return JournalDamaged(f"{problem}; {hint}", folder / TAIL_NAME, index)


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
    """The content of `tail-end`; None after a clean stop, and possibly after a power cut."""
    content = _read(folder, TAIL_END_NAME, END.size + 1)
    return END.unpack(content) if len(content) == END.size else None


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
