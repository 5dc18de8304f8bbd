"""The position of a log after a block, which the next block must continue."""

import hashlib
from dataclasses import dataclass
from typing import Any

from seriatim.journal.errors import OutOfOrder
from seriatim.journal.format.block import HEADER, HEADER_BYTES, NO_HASH, Block


@dataclass(frozen=True, slots=True)
class Position:
    """The end of a log. `index` is that of its last block, `hash` the SHA-256 of that block's header."""

    index: int = 0
    hash: bytes = NO_HASH
    next_seq: int = 1
    term: int = 0
    time_ns: int = 0

    @classmethod
    def after(cls, block: Block) -> "Position":
        return cls(block.index, block.hash(), block.next_seq, block.term, block.time_ns)

    @classmethod
    def before(cls, block: Block) -> "Position":
        """The position before a block, according to its header."""
        return cls(block.index - 1, block.previous_hash, block.first_seq, block.term)

    @classmethod
    def after_stored(cls, value: Any) -> "Position":
        """The position after a block in its stored form, according to its header."""
        *_, index, term, first_seq, time_ns, _hash, count, _body_bytes, _type, _crc = HEADER.unpack_from(value)
        return cls(index, hashlib.sha256(value[:HEADER_BYTES]).digest(), first_seq + count, term, time_ns)

    def check_next(self, block: Block) -> None:
        """Raise `OutOfOrder` unless the block directly follows this position."""
        if block.index != self.index + 1:
            raise OutOfOrder(f"block {block.index} cannot follow block {self.index}")
        if block.previous_hash != self.hash:
            raise OutOfOrder(
                f"block {block.index} does not name block {self.index} as its predecessor: the chain is broken"
            )
        if block.first_seq != self.next_seq:
            raise OutOfOrder(f"block {block.index} starts at seq {block.first_seq} where {self.next_seq} is next")
        if block.term < self.term:
            raise OutOfOrder(f"block {block.index} has term {block.term} after term {self.term}")


START = Position()
