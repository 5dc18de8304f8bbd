"""A segment: one LMDB environment that holds consecutive blocks, keyed by log index."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Self

import lmdb

from seriatim.journal.errors import JournalDamaged
from seriatim.journal.format.block import HEADER, HEADER_BYTES, Block, block_bytes
from seriatim.journal.format.layout import FORMAT_VERSION, KEY, segment_path
from seriatim.journal.format.packing import restored, stored_value
from seriatim.journal.storage.environment import Environment, open_environment


class Segment:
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

    def last(self, end_index: int | None = None) -> Block | None:
        """The last block (below `end_index`), as a copy that outlives the segment; None if there is none."""
        if end_index is None:
            return self._copy(lambda cursor: cursor.last())
        return self._copy(lambda cursor: cursor.prev() if cursor.set_range(KEY.pack(end_index)) else cursor.last())

    def holds(self, index: int) -> bool:
        """True if the segment has this block, which is not decoded. Raises `JournalDamaged`."""
        with self._cursor() as cursor:
            return cursor.set_key(KEY.pack(index))

    def first(self) -> Block | None:
        """The first block, as a copy; None if there is none."""
        return self._copy(lambda cursor: cursor.first())

    def get(self, index: int) -> Block | None:
        """The block of that index, as a copy; None if the segment does not hold it."""
        return self._copy(lambda cursor: cursor.set_key(KEY.pack(index)))

    def read(self, index: int, end_index: int | None, bytes_max: int) -> bytes:
        """Concatenate the unchecked blocks from `index` up to `end_index`: as many as fit in `bytes_max`, but at least
        one. Empty if block `index` is absent. Raises `lmdb.Error`.
        """
        blocks: list[Any] = []
        remaining_bytes = bytes_max
        with self.environment.reading(buffers=True) as transaction, transaction.cursor() as cursor:
            if index == end_index or not cursor.set_key(KEY.pack(index)):
                return b""
            for key, value in cursor:
                remaining_bytes -= len(value) if len(value) < HEADER_BYTES else block_bytes(value)
                if key != KEY.pack(index) or index == end_index or (blocks and remaining_bytes < 0):
                    break
                blocks.append(restored(value))
                index += 1
            return b"".join(blocks)

    def read_stored(self, index: int, end_index: int | None, bytes_max: int) -> list[bytes]:
        """Like `read`, but the blocks are separate and in their stored form. Raises `JournalDamaged`."""
        values: list[bytes] = []
        with self._cursor() as cursor:
            for key, value in cursor if cursor.set_key(KEY.pack(index)) else ():
                bytes_max -= len(value)
                if key != KEY.pack(index) or index == end_index or (values and bytes_max < 0):
                    break
                values.append(value)
                index += 1
        return values

    def _copy(self, seek: Any) -> Block | None:
        with self._cursor() as cursor:
            return self.decode(cursor.key(), cursor.value()) if seek(cursor) else None

    @contextmanager
    def _cursor(self) -> Iterator[Any]:
        try:
            with self.environment.reading() as transaction, transaction.cursor() as cursor:
                yield cursor
        except lmdb.Error as error:
            raise JournalDamaged(f"its pages are damaged: {error}", self.path) from error

    def first_seq(self, index: int) -> int:
        """The first sequence number of a block that the segment holds, from its unchecked header."""
        with self.environment.reading(buffers=True) as transaction:
            value = transaction.get(KEY.pack(index))
            if value is None or len(value) < HEADER_BYTES:
                raise JournalDamaged(f"block {index} is missing", self.path, index)
            _length, _template, _schema, _version, _index, _term, first_seq, *_ = HEADER.unpack_from(value)
            return first_seq

    def decode(self, key: bytes, value: Any) -> Block:
        """Decode a record as a block. Raises `JournalDamaged` unless header, checksum and key agree."""
        try:
            block = Block(restored(value))
            block.check_crc()
        except JournalDamaged as error:
            raise JournalDamaged(error.detail, self.path, int.from_bytes(key, "big")) from None
        if bytes(key) != KEY.pack(block.index):
            raise JournalDamaged(f"block {block.index} is stored under key {bytes(key).hex()}", self.path, block.index)
        return block

    def close(self) -> None:
        self.environment.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
