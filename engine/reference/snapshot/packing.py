"""Encoding of snapshot fields: little-endian, without padding."""

import struct
from enum import IntEnum
from typing import Any, TypeVar

from seriatim.engine.errors import SnapshotError

HEADER = "8sIIQ"
"""Snapshot header: magic, format version, a reserved zero, and total length."""
SECTION = "4sIQ"
"""Section header: name, CRC-32C and payload length."""

GROUP = "IBI"
"""Header of the live orders of one instrument and side."""
ORDER = "QQqqII"
"""Fields of every live order."""
ATTRIBUTES = "BBBIqq"
"""Additional fields of stops and of orders with extended attributes."""

EnumT = TypeVar("EnumT", bound=IntEnum)


def pack(layout: str, *values: Any) -> bytes:
    """Pack values by a `struct` layout."""
    return struct.pack("<" + layout, *values)


def size_of(layout: str) -> int:
    """Return the size of a layout in bytes."""
    return struct.calcsize("<" + layout)


def with_presence_flag(value: int | None) -> tuple[bool, int]:
    """Encode an optional value as a presence flag and the value."""
    return value is not None, value or 0


def crc32c(data: bytes | bytearray | memoryview) -> int:
    """Compute the CRC-32C (Castagnoli, reflected) as in RFC 3720."""
    crc = 0xFFFF_FFFF
    for byte in data:
        crc = _CRC_TABLE[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc ^ 0xFFFF_FFFF


def _crc_of_byte(byte: int) -> int:
    for _ in range(8):
        byte = byte >> 1 ^ (0x82F6_3B78 if byte & 1 else 0)
    return byte


_CRC_TABLE = [_crc_of_byte(byte) for byte in range(256)]


class SectionReader:
    """Sequential reader of a snapshot or of one section. Its errors give the section and offset."""

    def __init__(self, data: bytes | memoryview, offset: int = 0, end: int | None = None, name: str = "") -> None:
        self._data, self._offset, self._name = data, offset, name
        self._field_offset = offset
        """Offset of the fields read last."""
        self._end = len(data) if end is None else end

    @property
    def has_remaining(self) -> bool:
        """True if bytes remain."""
        return self._offset < self._end

    def is_at(self, name: bytes) -> bool:
        """Return True if the next section has this name."""
        return self._data[self._offset : self._offset + len(name)] == name

    def take(self, layout: str) -> tuple[Any, ...]:
        """Read the next fields."""
        self._field_offset = self._offset
        self.check(self._offset + size_of(layout) <= self._end, "the section is truncated")
        self._offset += size_of(layout)
        return struct.unpack_from("<" + layout, self._data, self._field_offset)

    def section(self, name: bytes) -> "SectionReader":
        """Read the next section, which must have this name and a valid checksum."""
        actual_name, crc, length = self.take(SECTION)
        start, end = self._offset, self._offset + length
        section = SectionReader(self._data, start, end, name.decode())
        section.check(actual_name == name, "this section was expected here", at=self._field_offset)
        section.check(end <= self._end, "the section extends past the end", at=self._field_offset + 8)
        section.check(crc32c(self._data[start:end]) == crc, "the checksum does not match", at=self._field_offset + 4)
        self._offset = end
        return section

    def to_enum(self, enum: type[EnumT], value: int) -> EnumT:
        """Convert a value to a member of the enum."""
        self.check(value in set(enum), f"{value} is not a valid {enum.__name__}")
        return enum(value)

    def check(self, condition: bool, problem: str, *, at: int | None = None) -> None:
        """Raise `SnapshotError` unless `condition` is true. `at` defaults to the offset of the fields read last."""
        if not condition:
            section = f', section "{self._name}"' if self._name else ""
            offset = self._field_offset if at is None else at
            raise SnapshotError(f"at byte {offset} of the snapshot{section}: {problem}")

    def finish(self) -> None:
        """Raise `SnapshotError` if bytes remain."""
        self.check(not self.has_remaining, "trailing bytes", at=self._offset)
