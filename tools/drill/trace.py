"""The trace written by io_tracer.c: every change and sync in a directory, interleaved with acknowledgements."""

import os
import struct
from dataclasses import dataclass
from enum import IntEnum
from pathlib import Path

from seriatim._common.closeable import Closeable

_RECORD = struct.Struct("<IIQQqqqQ")


class RecordKind(IntEnum):
    """Record types. The drill writes `ACKNOWLEDGED` and `KILLED`; the I/O tracer writes the others."""

    DONE = 1
    WRITE = 2
    TRUNCATE = 3
    ALLOCATE = 4
    SYNC = 5
    CREATE = 6
    RENAME = 7
    UNLINK = 8
    MAKE_FOLDER = 9
    SYNC_FOLDER = 10
    SYNC_PARENT = 11
    FLUSH = 12
    """Announces any sync or O_DSYNC write, so that a drill can make it fail; `SYNC` is the sync of a file itself."""
    ACKNOWLEDGED = 100
    KILLED = 101


DURABLE_WHEN_DONE, ZEROS, FAILS = 1, 2, 4


@dataclass(frozen=True, slots=True)
class TraceRecord:
    """A trace record. `id` pairs an operation with its `DONE` and has the PID in its upper half.

    The meaning of the other fields depends on the kind.
    """

    kind: RecordKind
    flags: int
    id: int
    inode: int
    offset: int
    length: int
    result: int
    payload: bytes

    @property
    def data(self) -> bytes:
        """The bytes of a write."""
        return bytes(self.length) if self.flags & ZEROS else self.payload

    @property
    def names(self) -> list[str]:
        """The file name; for a rename, the old and the new name."""
        return os.fsdecode(self.payload).split("\0")


def read_trace(path: Path) -> list[TraceRecord]:
    """Read all records in order. A truncated last record is dropped."""
    data = memoryview(path.read_bytes())
    records, position = [], 0
    while position + _RECORD.size <= len(data):
        kind, flags, record_id, inode, offset, length, result, payload_bytes = _RECORD.unpack_from(data, position)
        end = position + _RECORD.size + payload_bytes
        if end > len(data):
            break
        content = bytes(data[position + _RECORD.size : end])
        records.append(TraceRecord(RecordKind(kind), flags, record_id, inode, offset, length, result, content))
        position = end
    return records


class Acknowledgements(Closeable):
    """Appends client acknowledgements and node kills to a trace, in order with the traced changes."""

    def __init__(self, path: Path) -> None:
        self._fd = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_CLOEXEC, 0o644)

    def note(self, seq: int) -> None:
        """Record that everything up to `seq` has been acknowledged."""
        os.write(self._fd, _RECORD.pack(RecordKind.ACKNOWLEDGED, 0, 0, 0, 0, 0, seq, 0))

    def killed(self, pid: int) -> None:
        """Record that the traced process `pid` is dead."""
        os.write(self._fd, _RECORD.pack(RecordKind.KILLED, 0, 0, 0, 0, 0, pid, 0))

    def close(self) -> None:
        os.close(self._fd)
