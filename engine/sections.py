"""Index of a snapshot's sections, for reading a single section without parsing the others."""

from seriatim._core.crc import crc32c
from seriatim.engine.errors import SnapshotError
from seriatim.engine.state.snapshot import FORMAT_VERSIONS
from seriatim.engine.state.snapshot.packing import HEADER, SECTION, SectionReader, size_of

MAGIC_HINTS = {b"SRTMREPL": "; it is a replica snapshot", b"SRTMENGN": "; it is an engine snapshot"}
"""Hints for the error message, by the magic that was found instead."""


class Sections:
    """Locates the sections of a snapshot. A section's checksum is verified when it is opened.

    Raises `SnapshotError` if the bytes do not begin with `magic`, or if the section lengths are inconsistent.
    """

    def __init__(self, snapshot: memoryview, magic: bytes) -> None:
        self._data = snapshot
        reader = SectionReader(self._data)
        actual_magic = bytes(self._data[: len(magic)])
        reader.check(actual_magic == magic, "not a snapshot of the expected kind" + MAGIC_HINTS.get(actual_magic, ""))
        _magic, version, zero, length = reader.take(HEADER)
        reader.check(version in FORMAT_VERSIONS, f"format version {version}, which this release does not support", at=8)
        reader.check(zero == 0, "the reserved field is not zero", at=12)
        reader.check(length == len(self._data), "the snapshot is truncated or has trailing bytes", at=16)
        self._spans: dict[bytes, tuple[int, int, int]] = {}
        offset = size_of(HEADER)
        while offset < length:
            name, crc, size = SectionReader(self._data, offset).take(SECTION)
            start = offset + size_of(SECTION)
            offset = start + size
            reader.check(offset <= length, "the section extends past the end", at=start - 8)
            reader.check(name not in self._spans, "a duplicate section", at=start - size_of(SECTION))
            self._spans[name] = start, offset, crc

    def __contains__(self, name: bytes) -> bool:
        return name in self._spans

    def open(self, name: bytes) -> SectionReader:
        """Return a reader of one section. Raises `SnapshotError` if the section is missing or corrupt."""
        start, end = self._verified_span(name)
        return SectionReader(self._data, start, end, name.decode())

    def payload(self, name: bytes) -> memoryview:
        """Return a section's bytes without copying. Raises `SnapshotError` as `open` does."""
        start, end = self._verified_span(name)
        return self._data[start:end]

    def _verified_span(self, name: bytes) -> tuple[int, int]:
        if name not in self._spans:
            raise SnapshotError(f'the snapshot has no section "{name.decode()}"')
        start, end, crc = self._spans[name]
        if crc32c(self._data[start:end]) != crc:
            at = start - size_of(SECTION) + 4  # the checksum follows the 4-byte name
            raise SnapshotError(f'at byte {at} of the snapshot, section "{name.decode()}": the checksum does not match')
        return start, end
