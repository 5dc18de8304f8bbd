"""A run: consecutive blocks of the log, contiguous in one buffer.

At low load a block holds a single command. Replay, recording and following work on runs, so they pay Python's overhead
once per hundreds of blocks.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Self

from seriatim._core.blocks import valid_prefix
from seriatim.journal.format.block import Block, block_bytes
from seriatim.journal.format.position import Position

RUN_BYTES = 64 << 10
"""Maximum bytes copied out of the journal at once, but always at least one block."""


@dataclass(frozen=True, slots=True)
class Run:
    """Consecutive blocks, at least one. `data` is a copy that outlives the reader's next step."""

    data: memoryview
    first_index: int
    first_seq: int
    end: Position
    """The log's position after the last block."""

    @classmethod
    def check(cls, data: bytes | memoryview, after: Position) -> Self | None:
        """The longest prefix of `data` that consists of valid blocks following `after`; None if it is empty."""
        valid_bytes, end = valid_prefix(data, after)
        if not valid_bytes:
            return None
        return cls(memoryview(data)[:valid_bytes], after.index + 1, after.next_seq, Position(*end))

    def __iter__(self) -> Iterator[Block]:
        start = 0
        while start < len(self.data):
            block = self.block_at(start)
            yield block
            start += len(block)

    def block_at(self, start: int) -> Block:
        """The block at byte offset `start`."""
        return Block(self.data[start : start + block_bytes(self.data, start)])

    def suffix(self, start: int) -> Self:
        """The blocks from byte offset `start` on. There must be at least one."""
        first = self.block_at(start)
        return type(self)(self.data[start:], first.index, first.first_seq, self.end)

    def through(self, last_seq: int) -> Self:
        """The commands up to `last_seq`, which must be in this run. The last block may be a `Block.prefix`."""
        start = 0
        while (block := self.block_at(start)).next_seq <= last_seq:
            start += len(block)
        if block.next_seq > last_seq + 1:
            block = block.prefix(last_seq + 1 - block.first_seq)
        data = memoryview(b"".join((self.data[:start], block.data)))
        return type(self)(data, self.first_index, self.first_seq, Position.after(block))
