"""A segment: one LMDB environment that holds consecutive blocks, keyed by log index."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import lmdb

from seriatim._common.closeable import Closeable
from seriatim.journal.errors import JournalDamaged
from seriatim.journal.format.block import HEADER, HEADER_BYTES, Block
from seriatim.journal.format.layout import FORMAT_VERSION, KEY, segment_path
from seriatim.journal.format.packing import restored, stored_value
from seriatim.journal.storage.environment import Environment, open_environment
from seriatim.journal.storage.recent import NO_LIMIT

DAMAGED_TREE = (lmdb.CorruptedError, lmdb.PageNotFoundError, lmdb.CursorFullError, lmdb.PageFullError)
"""The errors of a commit that has met a damaged page."""


class Segment(Closeable):
    """The blocks from `first_index` on. Only the last segment is written; all others are immutable."""

    def __init__(self, folder: Path, first_index: int) -> None:
        self.first_index = first_index
        self.path = segment_path(folder, first_index)
        self.environment: Environment = open_environment(self.path, one_flush=True)

    @property
    def size_bytes(self) -> int:
        """The size that the segment was created with."""
        return self.environment.handle.info()["map_size"]

    def put(self, blocks: list[Block], format_version: int = FORMAT_VERSION) -> int:
        """Commit consecutive blocks; see `put_values`."""
        return (
            self.put_values(blocks[0].index, [stored_value(block, format_version) for block in blocks]) if blocks else 0
        )

    def put_values(self, first_index: int, values: Sequence[bytes | memoryview]) -> int:
        """Commit blocks in their stored form in one transaction, and return their size. The data pages are durable on
        return, the meta page after the next commit or `sync` (see `orphan_block`). Raises as `Environment.writing`.
        """
        size_bytes = sum(map(len, values))
        with self.environment.writing(size_bytes) as transaction:
            for index, value in enumerate(values, first_index):
                transaction.put(KEY.pack(index), value, append=True, overwrite=False)
        return size_bytes

    def sync(self) -> None:
        """Flush the meta page, which makes the last block reachable after a power cut. Raises `lmdb.Error`."""
        self.environment.handle.sync(True)

    def end_index(self) -> int:
        """The index after the last block. Raises `JournalDamaged`, as all reads do."""
        with self.environment.pages() as pages:
            entries, last_key = pages.extent()
            if last_key == (KEY.pack(self.first_index + entries - 1) if 0 < entries < NO_LIMIT else None):
                return self.first_index + entries
            first = pages.entries(b"", 1)
        if first and (index := int.from_bytes(first[0][0], "big")) != self.first_index:
            raise JournalDamaged(f"the segment is named {self.first_index} and starts with block {index}", self.path)
        raise JournalDamaged(f"its pages are damaged: they do not lead to the last of {entries} blocks", self.path)

    def last(self, end_index: int | None = None) -> Block | None:
        """The last block (below `end_index`), as a copy that outlives the segment; None if there is none."""
        return self.get(min(self.end_index(), end_index or NO_LIMIT) - 1)

    def holds(self, index: int) -> bool:
        """True if the segment has this block. The block is not validated."""
        return bool(self.read_stored(index, index + 1, 0))

    def first(self) -> Block | None:
        """The first block, as a copy; None if there is none."""
        return self.get(self.first_index)

    def get(self, index: int) -> Block | None:
        """The block of that index, as a copy; None if the segment does not hold it."""
        values = self.read_stored(index, index + 1, 0)
        return self._decode(index, values[0]) if values else None

    def read(self, index: int, end_index: int | None, bytes_max: int) -> Any:
        """Concatenate the unchecked blocks from `index` up to `end_index`: as many as fit in `bytes_max`, but at least
        one. Empty if block `index` is absent.
        """
        with self.environment.pages() as pages:
            data, is_stored = pages.run(self.first_index, _indices(index, end_index), bytes_max)
        return unpacked_value(data, self.path, index) if is_stored else data

    def read_stored(self, index: int, end_index: int | None, bytes_max: int) -> list[bytes]:
        """Like `read`, but the blocks are separate and in their stored form."""
        with self.environment.pages() as pages:
            return pages.stored(self.first_index, _indices(index, end_index), bytes_max)

    def first_seq(self, index: int) -> int:
        """The first sequence number of a block that the segment holds, from its unchecked header."""
        values = self.read_stored(index, index + 1, 0)
        if not values or len(values[0]) < HEADER_BYTES:
            raise JournalDamaged(f"block {index} is missing", self.path, index)
        _length, _template, _schema, _version, _index, _term, first_seq, *_ = HEADER.unpack_from(values[0])
        return first_seq

    def _decode(self, index: int, value: bytes) -> Block:
        """Decode a value as a block. Raises `JournalDamaged` unless header, checksum and key agree."""
        block = Block(unpacked_value(value, self.path, index))
        try:
            block.check_crc()
        except JournalDamaged:
            raise JournalDamaged(f"block {index}: the checksum does not match", self.path, index) from None
        if block.index != index:
            raise JournalDamaged(f"block {block.index} is stored as block {index}", self.path, index)
        return block

    def close(self) -> None:
        self.environment.close()


def unpacked_value(value: bytes, path: Path, index: int) -> memoryview:
    """The unchecked block for a stored value. Raises `JournalDamaged` if it is malformed."""
    try:
        return Block(restored(value)).data
    except JournalDamaged as error:
        raise JournalDamaged(f"block {index} cannot be decoded: {error.detail}", path, index) from None


def _indices(index: int, end_index: int | None) -> tuple[int, int]:
    """The bounds of a read, clamped to the range of valid indices."""
    return min(max(index, 0), NO_LIMIT), max(min(NO_LIMIT if end_index is None else end_index, NO_LIMIT), 0)
