"""A block is one entry of the log: a `BlockHeader` message, then frames that each have a `Sequenced` header."""

import hashlib
import struct
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

from seriatim._common.deferred import np
from seriatim._core import crc as _crc
from seriatim._core.blocks import frame_starts
from seriatim.journal.errors import JournalDamaged

SCHEMA_ID = 5301
BLOCK_TEMPLATE, FRAME_TEMPLATE = 4, 2
ENTRY_BLOCK, ENTRY_EMPTY, ENTRY_MEMBERSHIP = 1, 2, 3
NO_HASH = bytes(32)

# SBE header (blockLength, templateId, schemaId, version), then the fields of the message in the schema's order.
HEADER = struct.Struct("<HHHHQQQq32sIIB3xI")
FRAME = struct.Struct("<HHHHQqII")
HEADER_BYTES, FRAME_BYTES = HEADER.size, FRAME.size
SBE_HEADER_BYTES = 8
_CRC_OFFSET = HEADER_BYTES - 4
_BODY_BYTES = struct.Struct("<76xI8x")
"""A block header, of which only `bodyLength` is decoded."""


def crc32c(crc: int, data: Any) -> int:
    """CRC-32C of any contiguous buffer, continuing from `crc` (0 to start)."""
    return _crc.crc32c(data, crc)


def block_bytes(header: Any, start: int = 0) -> int:
    """Total length of the block at offset `start`, according to its header."""
    return HEADER_BYTES + _BODY_BYTES.unpack_from(header, start)[0]


@dataclass(frozen=True, slots=True)
class Frame:
    """A sequenced command; `body` is the command frame, a view into the block."""

    seq: int
    time_ns: int
    epoch: int
    body: memoryview


@dataclass(frozen=True, slots=True)
class FrameTable:
    """All frames of a block as columns: `offset` and `length_bytes` locate each command frame in `Block.body`."""

    seq: "np.ndarray"
    time_ns: "np.ndarray"
    epoch: "np.ndarray"
    offset: "np.ndarray"
    length_bytes: "np.ndarray"


class Block:
    """A zero-copy view of a block, with its header decoded.

    Raises `JournalDamaged` if the bytes are not a block of the length given in its header.
    """

    __slots__ = (
        "body", "body_bytes", "count", "crc", "data", "entry_type", "first_seq", "header", "index", "previous_hash",
        "term", "time_ns",
    )  # fmt: skip

    def __init__(self, data: Any) -> None:
        view = memoryview(data).cast("B")
        if len(view) < HEADER_BYTES:
            raise JournalDamaged(f"a block of {len(view)} bytes is shorter than its header of {HEADER_BYTES}")
        (
            block_length, template, schema, _version, self.index, self.term, self.first_seq, self.time_ns,
            self.previous_hash, self.count, self.body_bytes, self.entry_type, self.crc,
        ) = HEADER.unpack_from(view)  # fmt: skip
        if template != BLOCK_TEMPLATE or schema != SCHEMA_ID or block_length != HEADER_BYTES - SBE_HEADER_BYTES:
            raise JournalDamaged(
                f"not a block: template {template}, schema {schema}, header of {block_length} bytes "
                f"(expected {BLOCK_TEMPLATE}, {SCHEMA_ID}, {HEADER_BYTES - SBE_HEADER_BYTES})"
            )
        if len(view) != HEADER_BYTES + self.body_bytes:
            raise JournalDamaged(
                f"block {self.index} has {len(view)} bytes, its header says {HEADER_BYTES + self.body_bytes}"
            )
        self.data = view
        self.header = view[:HEADER_BYTES]
        self.body = view[HEADER_BYTES:]

    def __len__(self) -> int:
        return HEADER_BYTES + self.body_bytes

    def __repr__(self) -> str:
        return f"Block(index={self.index}, term={self.term}, first_seq={self.first_seq}, count={self.count})"

    @property
    def next_seq(self) -> int:
        """The sequence number of the first frame after this block."""
        return self.first_seq + self.count

    def hash(self) -> bytes:
        """SHA-256 of the header, which the next block carries as `previousHash`."""
        return hashlib.sha256(self.header).digest()

    def check_crc(self) -> None:
        """Raise `JournalDamaged` if the checksum does not match the header and frames."""
        if crc32c(crc32c(0, self.data[:_CRC_OFFSET]), self.body) != self.crc:
            raise JournalDamaged(f"block {self.index}: the checksum does not match", index=self.index)

    def frames(self) -> Iterator[Frame]:
        """The frames in order. Raises `JournalDamaged` if they do not fill the block exactly."""
        for start in self._frame_starts():
            header_length, _, _, _, seq, time_ns, epoch, length = FRAME.unpack_from(self.body, start)
            command = start + SBE_HEADER_BYTES + header_length
            yield Frame(seq, time_ns, epoch, self.body[command : command + length])

    def frame_table(self) -> FrameTable:
        """The frames as numpy columns (copies, so they outlive the block). Raises `JournalDamaged`."""
        if self.entry_type == ENTRY_BLOCK and (table := _fixed_stride_table(self.count, self.body)) is not None:
            return table
        starts = self._all_frame_starts() // 8
        return _gather(self.body if len(starts) else b"", starts)

    def _all_frame_starts(self) -> "np.ndarray":
        """Native version of `_frame_starts`; falls back to it to describe a malformed block."""
        if self.entry_type == ENTRY_BLOCK and 0 < self.count <= self.body_bytes // FRAME_BYTES:
            starts = np.empty(self.count, np.int64)
            if frame_starts(self.body, starts):
                return starts
        return np.array(self._frame_starts(), np.int64)

    def _frame_starts(self) -> list[int]:
        """Offset of each frame in the body."""
        if self.entry_type != ENTRY_BLOCK:
            return []
        if self.body_bytes % 8:
            raise self._malformed(f"{self.body_bytes} bytes of frames are not a multiple of 8")
        starts, word, end = [], 0, self.body_bytes // 4
        with self.body.cast("I") as words:
            for number in range(self.count):
                if word + FRAME_BYTES // 4 > end:
                    raise self._malformed(f"frame {number} of {self.count} begins past the end")
                header_length = words[word] & 0xFFFF
                if header_length < FRAME_BYTES - SBE_HEADER_BYTES:
                    raise self._malformed(f"frame {number} has a header of {header_length} bytes")
                starts.append(word * 4)
                # `words[word + 7]` is the command's length. The frame is padded to 8 bytes, which are two words.
                word += (SBE_HEADER_BYTES + header_length + words[word + 7] + 7) >> 3 << 1
        if word != end:
            raise self._malformed(f"{self.count} frames take {word * 4} bytes of {self.body_bytes}")
        return starts

    def _malformed(self, problem: str) -> JournalDamaged:
        return JournalDamaged(f"block {self.index}: {problem}", index=self.index)

    def prefix(self, count: int) -> "Block":
        """A block of the first `count` frames, at least one. It has the same predecessor, but a different hash."""
        starts = [*self._all_frame_starts()[count - 1 : count + 1].tolist(), self.body_bytes]
        body, fields = self.body[: starts[1]], HEADER.unpack_from(self.header)
        time_ns = FRAME.unpack_from(body, starts[0])[5]
        header = HEADER.pack(*fields[:7], time_ns, self.previous_hash, count, len(body), self.entry_type, 0)
        header = header[:_CRC_OFFSET]
        return Block(b"".join((header, struct.pack("<I", crc32c(crc32c(0, header), body)), body)))

    def release(self) -> None:
        """Release the views into the block, so that a later use raises instead of crashing."""
        for view in (self.body, self.header, self.data):
            view.release()

    @classmethod
    def build(
        cls,
        index: int,
        first_seq: int,
        commands: Sequence[bytes],
        *,
        term: int = 1,
        epoch: int = 1,
        time_ns: int = 0,
        previous_hash: bytes = NO_HASH,
        entry_type: int = ENTRY_BLOCK,
    ) -> "Block":
        """Build a block of command frames that all carry `time_ns`, as the sequencer would."""
        body = b"".join(
            _frame(first_seq + position, time_ns, epoch, command) for position, command in enumerate(commands)
        )
        header = bytearray(HEADER_BYTES)
        fields = (index, term, first_seq, time_ns, previous_hash, len(commands), len(body), entry_type)
        HEADER.pack_into(header, 0, HEADER_BYTES - SBE_HEADER_BYTES, BLOCK_TEMPLATE, SCHEMA_ID, 0, *fields, 0)
        struct.pack_into("<I", header, _CRC_OFFSET, crc32c(crc32c(0, header[:_CRC_OFFSET]), body))
        return cls(bytes(header) + body)


def _frame(seq: int, time_ns: int, epoch: int, command: bytes) -> bytes:
    header_fields = (FRAME_BYTES - SBE_HEADER_BYTES, FRAME_TEMPLATE, SCHEMA_ID, 0, seq, time_ns, epoch, len(command))
    return FRAME.pack(*header_fields) + command + bytes(-len(command) % 8)


def _fixed_stride_table(count: int, body: memoryview) -> FrameTable | None:
    """Fast path: the table if all frames have the same length, else None."""
    if count == 0 or len(body) % count:
        return None
    stride = len(body) // count
    if stride < FRAME_BYTES or stride % 8:
        return None
    rows = np.frombuffer(body, _frame_header_dtype(stride))
    header_length, length = rows["header_length"], rows["length"].copy()
    padded = (length.astype(np.int64) + 7) & ~7
    if (header_length != FRAME_BYTES - SBE_HEADER_BYTES).any() or (padded != stride - FRAME_BYTES).any():
        return None
    offset = np.arange(FRAME_BYTES, len(body) + FRAME_BYTES, stride, dtype=np.int64)
    return FrameTable(rows["seq"].copy(), rows["time"].copy(), rows["epoch"].copy(), offset, length)


@lru_cache(maxsize=64)
def _frame_header_dtype(stride: int) -> "np.dtype":
    """A dtype with a frame header every `stride` bytes; the offsets match `FRAME`."""
    return np.dtype(
        {
            "names": ["header_length", "seq", "time", "epoch", "length"],
            "formats": ["<u2", "<u8", "<i8", "<u4", "<u4"],
            "offsets": [0, 8, 16, 24, 28],
            "itemsize": stride,
        }
    )


def _gather(body: memoryview | bytes, starts: "np.ndarray") -> FrameTable:
    """The table of frames that start at the given multiples of 8 bytes."""
    words = np.frombuffer(body, "<u8")
    first, last = words[starts], words[starts + 3]
    header_bytes = (first & 0xFFFF).astype(np.int64) + SBE_HEADER_BYTES
    epoch, length = (last & 0xFFFFFFFF).astype(np.uint32), (last >> np.uint64(32)).astype(np.uint32)
    return FrameTable(words[starts + 1], words[starts + 2].view(np.int64), epoch, starts * 8 + header_bytes, length)
