"""A local reader's position in the ring of a journal or an event log, and its wait for the next entry.

A running writer shares its newest entries in a ring in memory, and wakes the readers. Whatever the ring lacks is read
from the files, and without a ring a reader is woken by writes to them.
"""

import os
import select
import time
from pathlib import Path

from seriatim._core.broadcast import Receiver
from seriatim._core.waiter import Waiter
from seriatim.journal.errors import UsedAfterFork
from seriatim.journal.storage.environment import file_key, is_in_place
from seriatim.journal.system.inotify import DirectoryWatch

WAIT_MAX_S = 0.25
"""The longest blocking wait, because a writer that is killed wakes nobody."""
RETRY_MIN_S, RETRY_MAX_S, WATCHED_RETRY_MAX_S = 0.002, 0.05, 1.0
"""Bounds of the backoff between reads of the files. Even a watched directory needs it: LMDB publishes a commit after
writing it, and a new ring changes no file.
"""
BACKOFF_FACTOR = 4


class Ring:
    """The ring of a directory, across restarts of its writer."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.pid = folder, os.getpid()
        self.receiver: Receiver | None = None
        self.changes = 0
        """Increases whenever a ring is opened or left. The log's history can change only between two rings."""
        self.next_key: int | None = None
        """The key that the reader needs next from the ring; None while it depends on the files."""
        self.is_catching_up = False
        """True if the reader's last read came from the files, which may have more."""

    def refresh(self) -> Receiver | None:
        """The receiver of the running writer. A closed ring is left unread: a restore may have replaced its history."""
        if self.receiver is not None and self.receiver.is_closed():
            self.close()
        if self.receiver is None:
            self.receiver = Receiver.open(str(self.folder))
            self.changes += self.receiver is not None
        return self.receiver

    def receive(self, from_key: int, bytes_max: int) -> list[bytes] | None:
        """Like `Receiver.receive`; also None if there is no ring."""
        receiver = self.refresh()
        return None if receiver is None else receiver.receive(from_key, bytes_max)

    def expect(self, key: int) -> None:
        """Record that the reader continues in the ring, with this key."""
        self.next_key, self.is_catching_up = key, False

    def expect_files(self, *, has_read: bool = False) -> None:
        """Record that the reader continues in the files: at once if it `has_read` something."""
        self.next_key, self.is_catching_up = None, has_read

    def close(self) -> None:
        """Leave the ring. The next read opens the directory's current one."""
        self.changes += self.receiver is not None
        self.receiver = self.next_key = None


class RingWakeup:
    """The `Wakeup` of a local reader."""

    def __init__(self, ring: Ring) -> None:
        if ring.pid != os.getpid():
            raise UsedAfterFork(f"this follower belongs to process {ring.pid}; create a new one after a fork")
        self._ring = ring
        self._waiter = Waiter()
        self._epoll = select.epoll()
        self._epoll.register(self._waiter, select.EPOLLIN)
        self._watch: DirectoryWatch | None = None
        self._watched_key = 0, 0
        self._active_at = time.monotonic()

    def wait(self, timeout_s: float) -> None:
        ring, timeout_s = self._ring, min(max(timeout_s, 0.0), WAIT_MAX_S)
        if ring.receiver is not None and ring.next_key is not None:
            self._unwatch()
            ring.receiver.wait(ring.next_key, timeout_s)
        else:
            self._waiter.arm(self._retry_s())
            self._epoll.poll(timeout_s)
            self.clear()

    def wake(self) -> None:
        self._waiter.wake()
        if (receiver := self._ring.receiver) is not None:
            receiver.interrupt()

    def fileno(self) -> int:
        return self._epoll.fileno()

    def clear(self) -> None:
        self._waiter.clear()
        if self._watch is not None and self._watch.wait(0):
            self._active_at = time.monotonic()

    def arm(self) -> None:
        receiver, key = self._ring.receiver, self._ring.next_key
        if receiver is not None and key is not None and receiver.notify(self._waiter):
            self._unwatch()
            self._waiter.arm(0.0 if receiver.last_key() >= key else None)
        else:
            self._waiter.arm(self._retry_s())

    def _retry_s(self) -> float:
        """The time until the files should be read again."""
        if self._ring.is_catching_up:
            self._active_at = time.monotonic()
            return 0.0
        limit_s = WATCHED_RETRY_MAX_S if self._ring.receiver is None and self._watch_files() else RETRY_MAX_S
        return min(max(BACKOFF_FACTOR * (time.monotonic() - self._active_at), RETRY_MIN_S), limit_s)

    def _watch_files(self) -> bool:
        """Watch the directory, or its replacement. Return False if that is impossible."""
        folder = self._ring.folder
        if self._watch is None or not is_in_place(folder, self._watched_key):
            self._unwatch()
            try:
                self._watched_key = file_key(folder.stat())
            except OSError:
                return False
            self._watch, self._active_at = DirectoryWatch(folder), time.monotonic()
            if self._watch.fileno() >= 0:
                self._epoll.register(self._watch, select.EPOLLIN)
        return self._watch.fileno() >= 0

    def _unwatch(self) -> None:
        if self._watch is not None:
            if self._watch.fileno() >= 0 and not self._epoll.closed:
                self._epoll.unregister(self._watch)  # closing would not, while a forked child has the descriptor
            self._watch.close()
            self._watch = None

    def close(self) -> None:
        self._epoll.close()
        self._unwatch()
