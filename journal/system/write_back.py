"""Finds and rewrites pages that a failed flush has left only in the page cache.

When writeback fails, Linux marks the pages clean and keeps them. Reads then return bytes that the disk does not have,
and the next `fsync` succeeds without writing them. The process may die before it can record the failure, so nothing
here depends on such a record: the cache is compared with the disk, read with `O_DIRECT`.

Dropping the pages would not work, because the kernel keeps those that a reader has mapped.
"""

import errno
import mmap
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from seriatim.journal.storage.preallocation import open_direct

PAGE_BYTES = mmap.PAGESIZE
HEAD_BYTES = 2 * PAGE_BYTES
"""LMDB's two meta pages. Any other page becomes reachable only after a flush of it has succeeded."""
CHUNK_BYTES = 1 << 20


def cache_only_pages(path: Path, end_bytes: int | None = None, start_bytes: int = 0) -> dict[int, bytes]:
    """The pages in this range whose cached content is not on the disk, by offset. A page that is being written
    meanwhile is left out. Finds none on a file system without direct I/O. Raises OSError."""
    pages: dict[int, bytes] = {}
    with (
        _closing(os.open(path, os.O_RDONLY)) as cached_fd,
        _closing(open_direct(path, os.O_RDONLY)) as direct_fd,
        mmap.mmap(-1, CHUNK_BYTES) as buffer,  # aligned, as direct I/O requires
    ):
        for start, length in _chunks(cached_fd, start_bytes, end_bytes):
            cached_chunk = os.pread(cached_fd, length, start)
            if _read_direct(direct_fd, buffer, start, length) == cached_chunk:
                continue
            for offset in range(start, start + len(cached_chunk), PAGE_BYTES):
                page = cached_chunk[offset - start : offset - start + PAGE_BYTES]
                on_disk = _read_direct(direct_fd, buffer, offset, PAGE_BYTES)
                if on_disk != page and os.pread(cached_fd, PAGE_BYTES, offset) == page:
                    pages[offset] = page
    return pages


def _read_direct(fd: int, buffer: mmap.mmap, start: int, length: int) -> bytes | None:
    """Read from the disk, after the kernel has written any dirty pages. None on EIO, which ext4 reports for pages that
    a failed writeback left without a disk block.
    """
    try:
        with memoryview(buffer)[:length] as view:
            count = os.preadv(fd, [view], start)
    except OSError as error:
        if error.errno == errno.EIO:
            return None
        raise
    return buffer[:count]


def write_back(path: Path) -> None:
    """Make a file's cached content durable. The file must not be written meanwhile. Raises OSError."""
    with _closing(os.open(path, os.O_RDWR)) as cached_fd:
        head = os.pread(cached_fd, HEAD_BYTES, 0)
        if pages := cache_only_pages(path):
            _write_direct(path, pages)
        # Rewrite the head even if no difference was found: direct I/O may be unavailable, or the drive's cache may have
        # failed to flush.
        _write_all(cached_fd, head, 0)
        os.fsync(cached_fd)


def _write_direct(path: Path, pages: dict[int, bytes]) -> None:
    """Write with direct I/O, which discards the stale block mappings that a failed writeback left in the cache."""
    with _closing(open_direct(path, os.O_RDWR)) as direct_fd, mmap.mmap(-1, PAGE_BYTES) as buffer:
        for offset in sorted(pages):
            if offset >= HEAD_BYTES:
                buffer[:] = pages[offset].ljust(PAGE_BYTES, b"\0")
                _write_all(direct_fd, buffer, offset)
        os.fsync(direct_fd)  # before the meta pages that may refer to them


def _write_all(fd: int, data: bytes | mmap.mmap, offset: int) -> None:
    if os.pwrite(fd, data, offset) < len(data):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))  # a quota or limit was reached mid-write


def _chunks(fd: int, start: int, end_bytes: int | None) -> Iterator[tuple[int, int]]:
    """Offset and length of the parts of a file to compare, in whole pages. Holes are skipped."""
    end = os.fstat(fd).st_size if end_bytes is None else end_bytes
    while start < end:
        try:
            start = os.lseek(fd, start, os.SEEK_DATA) // PAGE_BYTES * PAGE_BYTES
        except OSError as error:
            if error.errno == errno.ENXIO:  # only a hole follows
                return
            raise
        if start < end:
            yield start, min(CHUNK_BYTES, -((start - end) // PAGE_BYTES) * PAGE_BYTES)
        start += CHUNK_BYTES


@contextmanager
def _closing(fd: int) -> Iterator[int]:
    try:
        yield fd
    finally:
        os.close(fd)
