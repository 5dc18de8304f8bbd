"""The lock by which LMDB detects a live reader: one byte of the lock file, at the offset of the process id.

LMDB holds that lock for as long as an environment is open. But processes in two containers may have the same id, and
the second would then be unable to read. So here the lock is held only during a read.
"""

import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from threading import Lock


class PidLock:
    """This process's pid lock in the lock file of an open environment. Close it after the environment: closing any
    descriptor of a file drops all of the process's locks on it.
    """

    def __init__(self, lock: Path) -> None:
        self._fd = os.open(lock, os.O_RDWR | os.O_CLOEXEC)
        self._thread_lock = Lock()  # a process has one such lock, whichever thread takes it
        fcntl.lockf(self._fd, fcntl.LOCK_UN, 1, os.getpid())

    @contextmanager
    def held(self) -> Iterator[None]:
        """Hold the lock during a read. Waits for another process with the same id."""
        with self._thread_lock:
            fcntl.lockf(self._fd, fcntl.LOCK_EX, 1, os.getpid())
            try:
                yield
            finally:
                fcntl.lockf(self._fd, fcntl.LOCK_UN, 1, os.getpid())

    def close(self) -> None:
        os.close(self._fd)
