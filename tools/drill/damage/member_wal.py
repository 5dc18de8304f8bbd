"""Writes a member's write-ahead log as docs/internals/journal-format.md specifies it, without a cluster."""

import os
import struct
from collections.abc import Sequence
from pathlib import Path

from seriatim.journal import Block
from seriatim.journal.format.block import crc32c
from seriatim.journal.format.layout import NEWEST_FORMAT, WAL_INDEX_NAME, WAL_NAME
from seriatim.journal.format.packing import stored_value

PAGE_BYTES, HEADER_BYTES, SLOTS = 4096, 128, 1 << 14


class RecordWriter:
    """Appends records to an empty log, without wrapping around."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._salt = (folder / WAL_NAME).read_bytes()[24:32]
        self._sequence, self._end = 1, 2 * PAGE_BYTES
        self._slots: dict[int, bytes] = {}

    def write(self, blocks: Sequence[Block], *, commit: int = 0) -> int:
        """Write a record, and return its offset."""
        offset, body = self._end, b""
        for block in blocks:
            stored = bytes(stored_value(block, NEWEST_FORMAT))
            body += struct.pack("<I", len(stored))
            slot = block.index, offset + HEADER_BYTES + len(body), len(stored), crc32c(0, stored)
            self._slots[block.index] = struct.pack("<4I", *slot)
            body += stored
        self._sequence += 1
        fields = self._salt, self._sequence, blocks[-1].term, 1, commit, blocks[0].index
        header = struct.pack("<3I8s5Q", crc32c(0, body), len(body), len(blocks), *fields)
        header += bytes(48) + struct.pack("<8H", 1, 2, 3, 0, 0, 0, 0, 0)  # the first membership, and the participants
        record = struct.pack("<I", crc32c(0, header)) + header + body
        self.overwrite(WAL_NAME, offset, record)
        self._end += len(record) + -len(record) % PAGE_BYTES
        return offset

    def publish(self, first_index: int, last_index: int) -> None:
        for index in range(first_index, last_index + 1):
            self.overwrite(WAL_INDEX_NAME, 16 + 16 * (index % SLOTS), self._slots[index])
        self.overwrite(WAL_INDEX_NAME, 0, struct.pack("<Qq", last_index, ~last_index))

    def overwrite(self, name: str, offset: int, data: bytes) -> None:
        with (self.folder / name).open("r+b") as file:
            os.pwrite(file.fileno(), data, offset)
