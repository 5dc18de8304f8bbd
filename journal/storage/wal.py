"""The write-ahead log (WAL) of format 4: a preallocated ring that holds the newest blocks until a checkpoint moves them
to a segment. An LMDB commit writes to several places before its flush; a record of the WAL is a single write.

`wal` holds the records. `wal-index` publishes the committed blocks, and readers continue there at the end of the
segments. Only Rust (`journal/io`) reads and writes their contents; this module allocates the files and wraps that code.
"""

import errno
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from seriatim._common.atomic_files import sync_folder
from seriatim._core import journal as native
from seriatim.journal.errors import JournalDamaged
from seriatim.journal.format.layout import WAL_INDEX_NAME, WAL_NAME, not_readable, unfinished_path
from seriatim.journal.format.packing import StoredBlocks
from seriatim.journal.format.position import Position
from seriatim.journal.storage.environment import file_key
from seriatim.journal.storage.preallocation import write_zeros
from seriatim.journal.system.permissions import PRIVATE, file_mode

PAGE_BYTES = 4096
WAL_BYTES_MAX = (4 << 30) - PAGE_BYTES
"""The largest size that `Ring::create` accepts."""
INDEX_BYTES = 16 + 16 * (1 << 14)
"""A header and `PUBLISHED_BLOCKS_MAX` slots."""
OVERWRITTEN = b"\0"
"""Placeholder for a published block whose bytes have changed. It is not a valid block."""
CANNOT_REJOIN = (
    "This member may have forgotten votes and blocks, so it cannot rejoin: keep it stopped, do not restore its "
    "files from a copy, and replace it with `seriatim cluster join` in a new directory"
)
"""The advice for a cluster member whose WAL is lost or damaged."""
_NOT_DAMAGE = (errno.ENOTDIR, errno.EMFILE, errno.ENFILE, errno.ENOMEM)


class WalDamaged(JournalDamaged):
    """The WAL has lost data that was durable. `intact` holds the committed blocks before the damage."""

    def __init__(self, message: str, path: Path | None = None, index: int | None = None) -> None:
        super().__init__(message, path, index)
        self.intact = StoredBlocks()


class Wal:
    """Reads the WAL for checkpoints. Opening resets the index to block `checkpointed`. Raises OSError."""

    def __init__(self, folder: Path, checkpointed: int) -> None:
        _allocate_index(folder)
        self.native = native.Wal(os.fspath(folder), checkpointed)
        self.keys = {folder / name: file_key((folder / name).stat()) for name in (WAL_NAME, WAL_INDEX_NAME)}
        """The `file_key` of both files."""

    def batches(self, end: Position, bytes_max: int) -> Iterator[list[memoryview]]:
        """The blocks after `end` published so far, checked and in their stored form. A batch has as many as
        fit into `bytes_max`, but at least one. Raises OSError.
        """
        last_index = None
        while last_index is None or end.index < last_index:
            blocks, published = self.native.batch(end, bytes_max)
            last_index = published if last_index is None else min(last_index, published)
            if values := list(map(memoryview, blocks)):
                end = Position.after_stored(values[-1])
                yield values

    def close(self) -> None:
        self.native.close()


class Appender:
    """Creates an empty WAL after `end`, replacing any other, and appends a single node's blocks. Raises OSError."""

    def __init__(self, folder: Path, size_bytes: int, end: Position) -> None:
        unfinished = unfinished_path(folder / WAL_NAME)
        try:
            _allocate_index(folder)
            _allocate_log(unfinished, size_bytes)
            salt = int.from_bytes(os.urandom(8))
            self.native = native.Appender(os.fspath(folder), salt, end)
            """The object through which a node appends blocks without Python."""
        except BaseException:
            unfinished.unlink(missing_ok=True)
            raise

    def append(self, stored: memoryview, block_bytes: int) -> bool:
        """Commit and publish the next block. Return False if it does not fit. Raises OSError."""
        return self.native.append(stored, block_bytes)

    @property
    def end(self) -> Position:
        return Position(*self.native.end())

    @property
    def appended_bytes(self) -> int:
        """Total unpacked size of the appended blocks."""
        return self.native.appended_bytes()

    def checkpointed(self, index: int) -> None:
        """Free the space of the blocks through `index`, which are durable in segments."""
        self.native.checkpointed(index)

    def continue_after(self, end: Position) -> None:
        """Continue after blocks that were committed directly to a segment."""
        self.native.continue_after(end)

    def request_checkpoint(self) -> None:
        self.native.request_checkpoint()

    def await_checkpoint_request(self, timeout_ms: int) -> bool:
        """Wait until a quarter of the WAL is in use, or `request_checkpoint` is called. Return False on timeout."""
        return self.native.await_checkpoint_request(timeout_ms)

    def close(self) -> None:
        self.native.close()


def remove_wal(folder: Path) -> None:
    """Delete a single node's WAL. The index goes first, because it refers to the records."""
    for name in (WAL_INDEX_NAME, WAL_NAME):
        (folder / name).unlink(missing_ok=True)


def read_wal(folder: Path, first: int, last: int, bytes_max: int) -> tuple[bytes | None, int] | None:
    """The published blocks from `first` to at most `last`, and the index of the last published one. None if there is no
    valid index file. For the blocks see `recent.read_recent`. Raises `NotReadable`, `JournalDamaged`.
    """
    with _reading(folder):
        blocks, last_index, is_overwritten = native.read_published(os.fspath(folder), first, last, bytes_max)
    if last_index is None:
        return None
    if blocks or first > min(last, last_index):
        return blocks, last_index
    return OVERWRITTEN if is_overwritten else None, last_index


def recoverable_wal(folder: Path, end: Position) -> StoredBlocks:
    """The committed blocks after `end` in a WAL that has no writer. Raises `WalDamaged`, `NotReadable`."""
    with _reading(folder):
        stored, problem = native.recover(os.fspath(folder), end)
    blocks = StoredBlocks(list(map(memoryview, stored)))
    if problem:
        error = WalDamaged(f"the write-ahead log is damaged: {problem}", folder / WAL_NAME, end.index + len(blocks) + 1)
        error.intact = blocks
        raise error
    return blocks


def logged_blocks(folder: Path, end: Position) -> list[bytes]:
    """All stored blocks after `end` in a member's WAL, including uncommitted ones. Raises as `recoverable_wal`."""
    with _reading(folder):
        stored, problem = native.read_logged(os.fspath(folder), end)
    if problem:
        raise WalDamaged(f"the write-ahead log is damaged: {problem}", folder / WAL_NAME)
    return stored


def rebuilt_wal(
    folder: Path, checkpointed: int, lost: tuple[int, int, int]
) -> tuple[bytes, tuple[int, int, int]] | None:
    """The start of a replacement for a member's WAL, and `Meta.lost_blocks` extended by its loss. None if every record
    is readable. Raises as `recoverable_wal`.
    """
    with _reading(folder):
        start, lost, problem = native.rebuild(os.fspath(folder), checkpointed, lost)
    if problem:
        raise WalDamaged(f"the write-ahead log is damaged: {problem}", folder / WAL_NAME)
    return None if start is None else (start, lost)


def replace_wal(folder: Path, start: bytes, kept: Path) -> None:
    """Durably replace a member's WAL, and keep the old one as `kept`. Raises OSError."""
    path, unfinished = folder / WAL_NAME, unfinished_path(folder / WAL_NAME)
    try:
        _allocate_log(unfinished, path.stat().st_size)
        _allocate_index(folder)
        for target, data in ((unfinished, start), (folder / WAL_INDEX_NAME, bytes(INDEX_BYTES))):
            with target.open("r+b") as file:
                file.write(data)
                file.flush()
                os.fsync(file.fileno())
        kept.unlink(missing_ok=True)
        kept.hardlink_to(path)
        unfinished.rename(path)
    finally:
        unfinished.unlink(missing_ok=True)
    sync_folder(folder)


def _allocate_log(path: Path, size_bytes: int) -> None:
    os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, PRIVATE))
    write_zeros(path, 0, size_bytes)  # so that a flush writes no file system metadata
    path.chmod(file_mode(path.parent))


def _allocate_index(folder: Path) -> None:
    """Create the index file if needed, and allocate it, so that a full disk cannot prevent publishing a block."""
    fd = os.open(folder / WAL_INDEX_NAME, os.O_RDWR | os.O_CREAT, PRIVATE)
    try:
        os.fchmod(fd, file_mode(folder))
        os.posix_fallocate(fd, 0, INDEX_BYTES)
    finally:
        os.close(fd)


@contextmanager
def _reading(folder: Path) -> Iterator[None]:
    try:
        yield
    except PermissionError as error:
        raise not_readable(folder / WAL_NAME, folder) from error
    except OSError as error:
        if error.errno in _NOT_DAMAGE:
            raise
        raise WalDamaged(f"the write-ahead log cannot be read: {error.strerror}", folder / WAL_NAME) from error
