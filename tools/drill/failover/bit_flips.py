"""Flips bits in the journals of members that are down."""

import os
import random
import re
import struct
from collections.abc import Sequence
from pathlib import Path

from seriatim.errors import NodeFailed
from seriatim.journal import JournalError
from seriatim.journal.format.block import crc32c
from seriatim.journal.format.layout import scan
from seriatim.journal.storage.segment import Segment

WAL_NAME, WAL_INDEX_NAME = "wal", "wal-index"
PAGE_BYTES, HEADER_BYTES, SALT = 4_096, 128, slice(24, 32)
RECORD = struct.Struct("<4xIII8sQ")
"""The start of a write-ahead record: its body's checksum and size, its number of blocks, salt and sequence number."""
CHECKSUMMED_BYTES = 8, 76
"""The part of a stored block in which every bit counts. Packed frames have unused bits."""
NEWEST_BLOCKS = 100
"""Blocks are chosen among this many, so that a start must replay them, and they mostly share a segment."""


def flip_in_last_record(journal: Path, rng: random.Random) -> None:
    """Flip a bit in the newest complete write-ahead record that has blocks. Later records, which only note its commit,
    are erased, as if the power had failed before them. Raises NodeFailed if there is no such record.
    """
    path, offsets, bodies = journal / WAL_NAME, {}, {}
    data = path.read_bytes()
    for offset in range(PAGE_BYTES, len(data), PAGE_BYTES):
        crc, size_bytes, blocks, salt, sequence = RECORD.unpack_from(data, offset)
        if salt == data[SALT]:
            offsets[sequence], start = offset, offset + HEADER_BYTES
            if blocks and crc32c(0, data[start : start + size_bytes]) == crc:
                bodies[sequence] = range(start, start + size_bytes)
    if not bodies:
        raise NodeFailed(f"the write-ahead log in {journal} has no record to damage")
    _flip(path, rng.choice(bodies[last := max(bodies)]))
    with path.open("r+b", buffering=0) as file:
        for offset in (offset for sequence, offset in offsets.items() if sequence > last):
            os.pwrite(file.fileno(), bytes(HEADER_BYTES), offset)


def flip_in_different_blocks(journals: Sequence[Path], rng: random.Random) -> dict[Path, int]:
    """Damage one block of each journal that all others have intact, and return their indexes. Raises NodeFailed."""
    end = min(map(checkpointed_end, journals))
    damaged = dict(zip(journals, rng.sample(range(1, end)[-NEWEST_BLOCKS:], len(journals)), strict=True))
    for journal, index in damaged.items():
        with _segment_of(journal, index) as segment:
            (stored,) = segment.read_stored(index, index + 1, 0)
        offset = rng.randrange(*CHECKSUMMED_BYTES)
        for copy in re.finditer(re.escape(stored), segment.path.read_bytes()):  # LMDB's free pages have some too
            _flip(segment.path, copy.start() + offset)
        if is_intact(journal, index):
            raise NodeFailed(f"a flipped bit did not damage block {index} in {journal}")
    return damaged


def checkpointed_end(journal: Path) -> int:
    """The index after the last block in a journal's segments."""
    with Segment(journal, scan(journal).segments[-1]) as segment:
        return segment.end_index()


def is_intact(journal: Path, index: int) -> bool:
    """True if a segment holds this block with a valid checksum."""
    try:
        with _segment_of(journal, index) as segment:
            return segment.get(index) is not None
    except (JournalError, OSError):  # also while a repair replaces the file
        return False


def _segment_of(journal: Path, index: int) -> Segment:
    return Segment(journal, max((first for first in scan(journal).segments if first <= index), default=index))


def _flip(path: Path, offset: int) -> None:
    with path.open("r+b", buffering=0) as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ 1]), offset)
