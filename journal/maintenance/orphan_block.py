"""Recovers the orphan block: a last block that is on disk, but unreachable from LMDB's root after a power cut.

A commit flushes its data pages and then writes the meta page that refers to them without flushing it; the next commit's
flush covers that. After a power cut the last block may therefore be complete in its segment's file while no tree leads
to it. It was acknowledged, so recovery searches for it before writing anything. There is at most one orphan, except
after a checkpoint, whose blocks are still in the write-ahead log. The orphan cannot have been overwritten: LMDB does
not reuse a page that the second newest tree can reach.
"""

import mmap
import os
import re
import struct
from pathlib import Path

from seriatim._common.atomic_files import sync_folder
from seriatim.journal.errors import JournalDamaged, OutOfOrder
from seriatim.journal.format.block import (
    BLOCK_TEMPLATE,
    HEADER,
    HEADER_BYTES,
    SBE_HEADER_BYTES,
    SCHEMA_ID,
    Block,
    block_bytes,
)
from seriatim.journal.format.layout import ORPHAN_NAME, segment_path, unfinished_path
from seriatim.journal.format.packing import unpacked
from seriatim.journal.format.position import Position
from seriatim.journal.storage.meta_pages import surviving_layout
from seriatim.journal.storage.segment import Segment
from seriatim.journal.system.permissions import open_new

_PAGE_HEADER = struct.Struct("<12xH2x")
"""LMDB's page header, of which only the end of the node offsets is decoded."""
_VALUE_OFFSET = 16
"""Offset of the value in an LMDB node, after the node's header and key."""


def restore_orphan(folder: Path, segments: list[int], position: Position, format_version: int) -> Position:
    """Put the orphan block after `position`, if any, back into its segment, and return the new end of the log. Raises
    OSError and `lmdb.Error`.
    """
    copy_path = folder / ORPHAN_NAME
    block = find_orphan(folder, segments, position)
    if block is not None:
        _write(copy_path, block)
        with Segment(folder, _next_block_segment(segments, position)) as segment:
            segment.put([block], format_version)
            segment.sync()
        position = Position.after(block)
    copy_path.unlink(missing_ok=True)
    return position


def find_orphan(folder: Path, segments: list[int], position: Position) -> Block | None:
    """The block after `position`, if it is in a segment's file but unreachable."""
    copy_path, first_index = folder / ORPHAN_NAME, _next_block_segment(segments, position)
    if not first_index:
        return None
    # An interrupted recovery leaves this copy, and may have overwritten the original pages.
    block = _decode_successor(copy_path.read_bytes(), position) if copy_path.exists() else None
    return block or _find(segment_path(folder, first_index), first_index, position)


def _next_block_segment(segments: list[int], position: Position) -> int:
    """First index of the segment that would hold the next block; 0 if there is none."""
    return max((first for first in segments if first <= position.index + 1), default=0)


def _find(path: Path, first_index: int, position: Position) -> Block | None:
    """Search a segment's raw bytes for the block after `position`."""
    with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as pages:
        for start in [match.start() for match in _header_pattern(position.index + 1).finditer(pages)]:
            header = pages[start : start + HEADER_BYTES]
            # A command can imitate a header with any length, but cannot know the last block's hash.
            if len(header) == HEADER_BYTES and position.hash in header:
                data = pages[start : start + block_bytes(header)]
                block = _decode_successor(data, position) or _decode_successor(unpacked(data)[0], position)
                if block is not None and not _is_misdirected(pages, start, surviving_layout(path)[0], first_index):
                    return block
    return None


def _is_misdirected(pages: mmap.mmap, start: int, page_bytes: int, first_index: int) -> bool:
    """True if the block at `start` is in a leaf page that lists the last block of the previous segment."""
    offset = start % page_bytes
    if offset == _PAGE_HEADER.size:  # an overflow page
        return False
    page = pages[start - offset : start - offset + page_bytes].ljust(page_bytes, b"\0")
    nodes = memoryview(page).cast("H")[_PAGE_HEADER.size // 2 : _PAGE_HEADER.unpack_from(page)[0] // 2]
    previous = _header_pattern(first_index - 1)
    return any(previous.match(page, node + _VALUE_OFFSET) for node in nodes)


def _header_pattern(index: int) -> re.Pattern[bytes]:
    """Pattern for the start of a block header with this index, in any schema version."""
    header = HEADER.pack(HEADER_BYTES - SBE_HEADER_BYTES, BLOCK_TEMPLATE, SCHEMA_ID, 0, index, 0, 0, 0, b"", 0, 0, 0, 0)
    return re.compile(re.escape(header[:6]) + b".." + re.escape(header[8:16]), re.DOTALL)


def _decode_successor(data: bytes, position: Position) -> Block | None:
    """`data` as a block, if it is valid and follows `position`."""
    try:
        block = Block(data)
        block.check_crc()
        position.check_next(block)
    except (JournalDamaged, OutOfOrder):
        return None
    return block


def _write(path: Path, block: Block) -> None:
    """Save a durable copy of the block, because restoring it may overwrite the pages it was found in."""
    with open(unfinished_path(path), "wb", opener=open_new) as file:
        file.write(block.data)
        file.flush()
        os.fsync(file.fileno())
    unfinished_path(path).replace(path)
    sync_folder(path.parent)
