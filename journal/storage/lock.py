"""The journal's locks and its `running` marker. The kernel releases a lock when its process exits."""

import fcntl
import os
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from seriatim._common.atomic_files import sync_folder
from seriatim._common.closeable import Closeable, close_in_forked_child
from seriatim.journal.errors import JournalLocked, JournalReadOnly
from seriatim.journal.format.layout import RUNNING_NAME, WRITER_LOCK_NAME, not_readable
from seriatim.journal.system.permissions import file_mode, open_new

WRITER_TIMEOUT_S, LOCK_PAUSE_S = 0.1, 0.005
"""Time to wait for another writer to close, and the pause between attempts."""
PAIRING_TIMEOUT_S = 1.0
PROBE_TIMEOUT_S = 10.0
"""Time to wait for a process that was descheduled while it held a shared lock to test for an owner."""


class WriterLock(Closeable):
    """Holds `writer.lock`. Raises `JournalLocked` if it is already held, `JournalReadOnly` without write access."""

    def __init__(self, folder: Path) -> None:
        self._path = folder / WRITER_LOCK_NAME
        try:
            self._fd = os.open(self._path, os.O_RDWR | os.O_CREAT, file_mode(folder))
        except OSError as error:
            raise JournalReadOnly(f"cannot write to {folder}: {error.strerror}") from error
        try:
            lock_exclusively(self._fd, WRITER_TIMEOUT_S)
        except OSError:
            locked_error = _locked_error(self._fd, folder)
            os.close(self._fd)
            raise locked_error from None
        try:
            os.ftruncate(self._fd, 0)
            os.pwrite(self._fd, f"{os.getpid()}\n".encode(), 0)
        except OSError:  # on a full disk; this process may try again
            self.close()
            raise
        close_in_forked_child(self)

    @property
    def current_folder(self) -> Path | None:
        """The directory's current path, following renames; None if it was deleted."""
        try:
            name = os.readlink(f"/proc/self/fd/{self._fd}")
        except OSError:  # no /proc: assume the original path
            return self._path.parent
        return None if name.endswith(" (deleted)") else Path(name).parent

    def close(self) -> None:
        if self._fd >= 0:
            os.close(self._fd)
            self._fd = -1


@contextmanager
def pairing_with_lock_file(path: Path, operation: int) -> Iterator[None]:
    """Keep the opening (`LOCK_SH`) of an LMDB file and its lock file apart from their replacement (`LOCK_EX`), which
    takes two steps. A suspended process is waited for only briefly.
    """
    deadline = time.monotonic() + PAIRING_TIMEOUT_S
    with ExitStack() as stack:
        with suppress(OSError):  # no such file yet, or a file system without locks
            stack.callback(os.close, fd := os.open(path, os.O_RDONLY | os.O_NONBLOCK))
            while time.monotonic() < deadline:
                with suppress(BlockingIOError):
                    fcntl.flock(fd, operation | fcntl.LOCK_NB)
                    break
                time.sleep(LOCK_PAUSE_S)
        yield


def lock_exclusively(fd: int, timeout_s: float) -> None:
    """Become the owner of a lock file. Raises `BlockingIOError` if it still has another owner after `timeout_s`."""
    start_s = time.monotonic()
    while True:
        try:
            return fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            if time.monotonic() - start_s > (timeout_s if has_owner(fd) else PROBE_TIMEOUT_S):
                raise
        time.sleep(LOCK_PAUSE_S)


def has_owner(fd: int) -> bool:
    """True if the file is locked exclusively. `fd` itself must hold no lock."""
    try:
        fcntl.flock(fd, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    fcntl.flock(fd, fcntl.LOCK_UN)
    return False


@contextmanager
def preventing_truncation(folder: Path) -> Iterator[None]:
    """Prevent truncation while held. The lock is shared, and waits for a truncation in progress."""
    with _folder_lock(folder, fcntl.LOCK_SH):
        yield


@contextmanager
def truncating(folder: Path) -> Iterator[None]:
    """Take the exclusive lock for removing segments. Raises `JournalLocked` if truncation is running or prevented."""
    try:
        with _folder_lock(folder, fcntl.LOCK_EX | fcntl.LOCK_NB):
            yield
    except BlockingIOError:
        raise JournalLocked(
            f"{folder} is being copied, verified or truncated; try again when that has finished"
        ) from None


@contextmanager
def _folder_lock(folder: Path, operation: int) -> Iterator[None]:
    """Lock the directory itself, which needs only read access."""
    try:
        fd = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    except PermissionError as error:
        raise not_readable(folder, folder) from error
    try:
        fcntl.flock(fd, operation)
        yield
    finally:
        os.close(fd)


def check_unlocked(folder: Path) -> None:
    """Raise `JournalLocked` if a writer is open. Creates no file and keeps no lock."""
    try:
        fd = os.open(folder / WRITER_LOCK_NAME, os.O_RDONLY)
    except OSError:
        return  # never written to, or opening a writer will report the error
    try:
        fcntl.flock(fd, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except OSError:
        raise _locked_error(fd, folder) from None
    finally:
        os.close(fd)


def _locked_error(fd: int, folder: Path) -> JournalLocked:
    holder = os.pread(fd, 64, 0).decode(errors="replace").strip() or "unknown"
    return JournalLocked(f"process {holder} is writing to {folder}; stop it first")


def is_marked_running(folder: Path) -> bool:
    """True if a writer is open, or died without closing."""
    return (folder / RUNNING_NAME).exists()


def is_end_known(folder: Path) -> bool:
    """True if readers can see the last block. After a power cut it may stay hidden until a writer has restored the
    orphan block and renewed the `running` marker.
    """
    marker, lock = folder / RUNNING_NAME, folder / WRITER_LOCK_NAME
    try:
        # Neither proof is enough alone: a restart may reuse the process id, or find the clock set back.
        marked_ns, process = marker.stat().st_mtime_ns, marker.read_bytes()
        return is_locked(folder) and marked_ns >= lock.stat().st_mtime_ns and process == lock.read_bytes()
    except FileNotFoundError:
        return True


def is_locked(folder: Path) -> bool:
    """True if a writer is open."""
    try:
        check_unlocked(folder)
    except JournalLocked:
        return True
    return False


def mark_running(folder: Path) -> None:
    with open(folder / RUNNING_NAME, "w", opener=open_new) as file:
        os.fchmod(file.fileno(), file_mode(folder))
        file.write(f"{os.getpid()}\n")
    sync_folder(folder)


def clear_running(folder: Path) -> None:
    (folder / RUNNING_NAME).unlink(missing_ok=True)
    sync_folder(folder)
