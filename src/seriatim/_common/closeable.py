"""Closing resources at the end of a `with` block, and in a forked child."""

import os
import weakref
from typing import Self


class Closeable:
    """Base class that makes an object with a `close` method a context manager."""

    def close(self) -> None:
        """Release the object's resources."""
        raise NotImplementedError

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


_locks: "weakref.WeakSet[Closeable]" = weakref.WeakSet()


def close_in_forked_child(lock: Closeable) -> None:
    """Close a file lock in every forked child. Otherwise the child would still hold the lock after the parent exits."""
    _locks.add(lock)


def _close_locks() -> None:
    for lock in list(_locks):
        lock.close()


os.register_at_fork(after_in_child=_close_locks)
