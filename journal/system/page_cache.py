"""Recycles the page cache of a closed segment for a successor that is not in the cache yet."""

import os
from pathlib import Path

from seriatim._common.closeable import Closeable

STEP_BYTES = 8 << 20


class CacheHandover(Closeable):
    """Frees a closed segment's cached pages step by step, as the next segment grows into that memory.

    Recently used pages are the fastest. Otherwise each commit takes untouched pages, which a virtual machine must first
    get from its host: 3.2 ms of CPU time per MiB instead of 0.4. Only the cached copy is lost, so a reader that lags by
    a whole segment reads from disk.
    """

    def __init__(self, closed: Path) -> None:
        self._fd = os.open(closed, os.O_RDONLY)
        self._freed_bytes = 0
        self.follow(0)

    def follow(self, grown_bytes: int) -> None:
        """Keep at least one step ahead of the next segment, which has grown to `grown_bytes`."""
        if grown_bytes + STEP_BYTES > self._freed_bytes:
            _drop(self._fd, self._freed_bytes, 2 * STEP_BYTES)
            self._freed_bytes += 2 * STEP_BYTES

    def close(self) -> None:
        os.close(self._fd)


def _drop(fd: int, start: int, length: int) -> None:
    if hasattr(os, "posix_fadvise"):  # macOS has none
        os.posix_fadvise(fd, start, length, os.POSIX_FADV_DONTNEED)
