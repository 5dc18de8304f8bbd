"""The write-ahead log (WAL) of format 4: a preallocated ring that holds the newest blocks until a checkpoint moves them
to a segment. An LMDB commit writes to several places before its flush; a record of the WAL is a single write.

`wal` holds the records. `wal-index` publishes the committed blocks, and readers continue there at the end of the
segments. Only Rust (`journal/io`) reads and writes their contents; this module allocates the files and calls it.
"""

import errno
import os
import struct
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from seriatim._common.native_results import error_message, take_bytes
from seriatim._native import ffi, lib
from seriatim.journal.errors import JournalDamaged
from seriatim.journal.format.layout import WAL_INDEX_NAME, WAL_NAME, not_readable, unfinished_path
from seriatim.journal.format.packing import StoredBlocks
from seriatim.journal.format.position import Position
from seriatim.journal.storage.environment import file_key
from seriatim.journal.storage.preallocation import write_zeros
from seriatim.journal.system.permissions import PRIVATE, file_mode

PAGE_BYTES = 4096
WAL_BYTES_MAX = (4 << 30) - PAGE_BYTES
"""The limits of `Ring::create`."""
INDEX_BYTES = 16 + 16 * (1 << 14)
"""A header and `PUBLISHED_BLOCKS_MAX` slots."""
OVERWRITTEN = b"\0"
"""Stands for a published block whose bytes have changed. It is not a valid block."""
CANNOT_REJOIN = (
    "This member may have forgotten votes and blocks, so it cannot rejoin: keep it stopped, and do not restore its "
    "files from a copy. The cluster continues while a majority runs"
)
"""The advice for a cluster member whose WAL is lost or damaged."""
_NOT_DAMAGE = (errno.ENOTDIR, errno.EMFILE, errno.ENFILE, errno.ENOMEM)
_LENGTH = struct.Struct("<I")


class WalDamaged(JournalDamaged):
    """The WAL has lost data that was durable. `intact` holds the committed blocks before the damage."""

    def __init__(self, message: str, path: Path | None = None, index: int | None = None) -> None:
        super().__init__(message, path, index)
        self.intact = StoredBlocks()


class Wal:
    """The open files, for checkpoints. Opening resets the index to block `checkpointed`. Raises OSError."""

    def __init__(self, folder: Path, checkpointed: int) -> None:
        _allocate_index(folder)
        handle = ffi.new("seriatim_wal_t **")
        _check(lib.seriatim_wal_open(os.fsencode(folder), checkpointed, handle))
        self._native = ffi.gc(handle[0], lib.seriatim_wal_free)
        self.keys = {folder / name: file_key((folder / name).stat()) for name in (WAL_NAME, WAL_INDEX_NAME)}
        """The `file_key` of both files."""

    def batches(self, end: Position, bytes_max: int) -> Iterator[list[memoryview]]:
        """The blocks after `end` that are published by now, checked and in their stored form. A batch has as many as
        fit into `bytes_max`, but at least one. Raises OSError.
        """
        blocks, published = ffi.new("seriatim_bytes_t **"), ffi.new("uint64_t *")
        last_index = None
        while last_index is None or end.index < last_index:
            _check(lib.seriatim_wal_batch(self._native, end.to_native(), bytes_max, blocks, published))
            last_index = published[0] if last_index is None else min(last_index, published[0])
            if values := _split(take_bytes(blocks[0])):
                end = Position.after_stored(values[-1])
                yield values

    def close(self) -> None:
        ffi.release(self._native)


class Appender:
    """Creates an empty WAL after `end`, replacing any other, and appends a single node's blocks. Raises OSError."""

    def __init__(self, folder: Path, size_bytes: int, end: Position) -> None:
        unfinished, handle = unfinished_path(folder / WAL_NAME), ffi.new("seriatim_appender_t **")
        try:
            _allocate_index(folder)
            os.close(os.open(unfinished, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, PRIVATE))
            write_zeros(unfinished, 0, size_bytes)  # so that a flush writes no file system metadata
            unfinished.chmod(file_mode(folder))
            salt = int.from_bytes(os.urandom(8))
            _check(lib.seriatim_appender_new(os.fsencode(folder), salt, end.to_native(), handle))
        except BaseException:
            unfinished.unlink(missing_ok=True)
            raise
        self.native: Any = ffi.gc(handle[0], lib.seriatim_appender_free)
        """The `seriatim_appender_t`, through which a node appends blocks without Python."""

    def append(self, stored: memoryview, block_bytes: int) -> bool:
        """Commit and publish the next block. Return False if it does not fit. Raises OSError."""
        is_appended = ffi.new("bool *")
        with ffi.from_buffer("uint8_t[]", stored) as data:
            _check(lib.seriatim_appender_append(self.native, data, len(stored), block_bytes, is_appended))
        return is_appended[0]

    @property
    def end(self) -> Position:
        end = ffi.new("seriatim_log_end_t *")
        lib.seriatim_appender_end(self.native, end)
        return Position.from_native(end)

    @property
    def appended_bytes(self) -> int:
        """Total unpacked size of the appended blocks."""
        return lib.seriatim_appender_bytes(self.native)

    def checkpointed(self, index: int) -> None:
        """Free the space of the blocks through `index`, which are durable in segments."""
        lib.seriatim_appender_checkpointed(self.native, index)

    def continue_after(self, end: Position) -> None:
        """Continue after blocks that were committed directly to a segment."""
        lib.seriatim_appender_continue_after(self.native, end.to_native())

    def request_checkpoint(self) -> None:
        lib.seriatim_appender_request_checkpoint(self.native)

    def await_checkpoint_request(self, timeout_ms: int) -> bool:
        """Wait until a quarter of the WAL is in use, or `request_checkpoint` is called. Return False on timeout."""
        return lib.seriatim_appender_await_request(self.native, timeout_ms)

    def close(self) -> None:
        ffi.release(self.native)


def remove_wal(folder: Path) -> None:
    """Delete a single node's WAL. The index goes first, because it refers to the records."""
    for name in (WAL_INDEX_NAME, WAL_NAME):
        (folder / name).unlink(missing_ok=True)


def read_wal(folder: Path, first: int, last: int, bytes_max: int) -> tuple[bytes | None, int] | None:
    """The published blocks from `first` to at most `last`, and the index of the last published one. None if there is no
    valid index file. For the blocks see `recent.read_recent`. Raises `NotReadable`, `JournalDamaged`.
    """
    result = ffi.new("seriatim_wal_published_t *")
    _check_read(folder, lib.seriatim_wal_read(os.fsencode(folder), first, last, bytes_max, result))
    if not result.has_index:
        return None
    if result.blocks:
        return take_bytes(result.blocks), result.last_index
    if first > min(last, result.last_index):
        return b"", result.last_index
    return OVERWRITTEN if result.is_overwritten else None, result.last_index


def recoverable_wal(folder: Path, end: Position) -> StoredBlocks:
    """The committed blocks after `end` in a WAL that has no writer. Raises `WalDamaged`, `NotReadable`."""
    stored, damage = ffi.new("seriatim_bytes_t **"), ffi.new("seriatim_bytes_t **")
    _check_read(folder, lib.seriatim_wal_recover(os.fsencode(folder), end.to_native(), stored, damage))
    blocks = StoredBlocks(_split(take_bytes(stored[0])))
    if problem := take_bytes(damage[0]).decode():
        error = WalDamaged(f"the write-ahead log is damaged: {problem}", folder / WAL_NAME, end.index + len(blocks) + 1)
        error.intact = blocks
        raise error
    return blocks


def _allocate_index(folder: Path) -> None:
    """Create the index file if needed, and allocate it, so that a full disk cannot keep a block from readers."""
    fd = os.open(folder / WAL_INDEX_NAME, os.O_RDWR | os.O_CREAT, PRIVATE)
    try:
        os.fchmod(fd, file_mode(folder))
        os.posix_fallocate(fd, 0, INDEX_BYTES)
    finally:
        os.close(fd)


def _split(blocks: bytes) -> list[memoryview]:
    """Split a native list of stored blocks."""
    view, values, end = memoryview(blocks), [], 0
    while end < len(view):
        start = end + _LENGTH.size
        end = start + _LENGTH.unpack_from(view, end)[0]
        values.append(view[start:end])
    return values


def _check(result: int) -> None:
    if result:
        raise OSError(result, os.strerror(result)) if result > 0 else OSError(errno.EIO, error_message())


def _check_read(folder: Path, result: int) -> None:
    try:
        _check(result)
    except PermissionError as error:
        raise not_readable(folder / WAL_NAME, folder) from error
    except OSError as error:
        if error.errno in _NOT_DAMAGE:
            raise
        raise WalDamaged(f"the write-ahead log cannot be read: {error.strerror}", folder / WAL_NAME) from error
