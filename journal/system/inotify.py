"""Lets a follower that has read the whole journal sleep until the next write, using inotify(7)."""

import ctypes
import os
import select
from pathlib import Path

from seriatim._common.closeable import Closeable

IN_MODIFY, IN_MOVED_TO = 0x2, 0x80
EVENTS_BYTES = 1 << 16


class DirectoryWatch(Closeable):
    """Watches a directory for writes. Where inotify is unavailable (low limits, or a remote file system), every wait
    runs to its timeout.
    """

    def __init__(self, folder: Path) -> None:
        libc = ctypes.CDLL(None, use_errno=True)
        self._fd = libc.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)
        self._poll = select.poll()
        if self._fd >= 0 and libc.inotify_add_watch(self._fd, os.fsencode(folder), IN_MODIFY | IN_MOVED_TO) >= 0:
            self._poll.register(self._fd, select.POLLIN)

    def fileno(self) -> int:
        """A descriptor that is readable when `wait` would return True; -1 without inotify."""
        return self._fd

    def wait(self, timeout_s: float) -> bool:
        """Wait for a write since the last call; return False on timeout. If no new data is visible yet, retry soon:
        LMDB publishes a commit to readers just after writing it.
        """
        if not self._poll.poll(timeout_s * 1e3):
            return False
        os.read(self._fd, EVENTS_BYTES)
        return True

    def close(self) -> None:
        if self._fd >= 0:
            os.close(self._fd)
            self._fd = -1
