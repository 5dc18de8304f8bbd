"""The stored form of a block. From format 2 on, its frames may be packed (`sequencer/src/log/packing.rs`).

The header is unchanged, so a packed block is recognised by being shorter than its header states. Checksum and hash
cover the unpacked block, and readers only ever see unpacked blocks.
"""

from collections.abc import Sequence
from typing import Any

from seriatim._core.blocks import pack, unpack
from seriatim.journal.format.block import ENTRY_BLOCK, HEADER_BYTES, Block, block_bytes
from seriatim.journal.format.layout import PACKED_FORMAT, TIGHT_FORMAT

PLAIN_BYTES_MAX = 4096
"""Blocks up to this size are stored unpacked, because packing would not shorten the write."""
GROWTH_MAX = 64
"""Upper bound of the ratio of unpacked to packed size."""


class StoredBlocks:
    """Consecutive blocks in their stored form. Indexing unpacks one."""

    values: Sequence[memoryview] = ()  # pickle skips `__setstate__` for an empty state

    def __init__(self, values: Sequence[memoryview] = ()) -> None:
        self.values = values

    def __len__(self) -> int:
        return len(self.values)

    def __getitem__(self, offset: int) -> Block:
        return Block(restored(self.values[offset]))

    def __getstate__(self) -> list[bytes]:
        """Copy the values, because a memoryview cannot be pickled and `WalDamaged` carries these blocks."""
        return [bytes(value) for value in self.values]

    def __setstate__(self, values: list[bytes]) -> None:
        self.values = [memoryview(value) for value in values]


def stored_value(block: Block, format_version: int, packed: Any = None) -> memoryview:
    """The value that a segment of this format stores for a block. `packed` is the block in the newest format, if the
    caller already has it.
    """
    if format_version < PACKED_FORMAT or len(block) <= PLAIN_BYTES_MAX or block.entry_type != ENTRY_BLOCK:
        return block.data
    if packed is not None and format_version >= TIGHT_FORMAT:
        return memoryview(packed)
    if (result := pack(block.data, format_version)) is None:
        return block.data
    value, length = result
    return memoryview(value)[:length]


def restored(value: Any) -> Any:
    """Unpack a stored value if it is packed, without checking the block. A corrupt value is returned unchanged."""
    if len(value) <= HEADER_BYTES or len(value) >= block_bytes(value):
        return value
    block, consumed_bytes = unpacked(value)
    return block if consumed_bytes == len(value) else value


def unpacked(data: Any) -> tuple[Any, int]:
    """Unpack the block at the start of `data`, unchecked. Return it and the bytes consumed, or `(b"", 0)` on
    failure.
    """
    size_bytes = block_bytes(data)
    if size_bytes > GROWTH_MAX * len(data) or (result := unpack(data, size_bytes)) is None:
        return b"", 0
    block, consumed_bytes = result
    return memoryview(block).toreadonly(), consumed_bytes
