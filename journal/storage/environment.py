"""LMDB environments: opened once per file and process, checked before they are mapped, and unusable after a fork.

LMDB's locks belong to the process, so a second environment on the same file would share and then drop them. Opening a
file again therefore returns the existing environment. LMDB also trusts its pages: a damaged one, or a file shorter
than its meta page states, kills the process. So the length is checked first, and all data is read through `pages`.

Each reader of a file that is being written takes a slot in LMDB's lock file, which keeps its pages from being reused.
Slots are limited, so one is held only while data is copied out.
"""

import errno
import fcntl
import os
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, nullcontext
from pathlib import Path
from typing import Any

import lmdb

from seriatim._core.pages import PageFile
from seriatim.journal.errors import (
    JournalClosed,
    JournalDamaged,
    JournalError,
    NotReadable,
    TooManyReaders,
    UnknownFormat,
    UsedAfterFork,
)
from seriatim.journal.format.layout import check_utf8_path, lock_path, not_readable, unfinished_path
from seriatim.journal.storage.lock import is_locked, is_marked_running, pairing_with_lock_file
from seriatim.journal.storage.meta_pages import check_file, used_bytes
from seriatim.journal.system.disk_space import NO_SPACE, probe_space, reserve_lock_file
from seriatim.journal.system.network_fs import network_file_system
from seriatim.journal.system.permissions import PRIVATE
from seriatim.journal.system.pid_lock import PidLock

TREE_BYTES = 64 << 10
"""Upper bound of the B-tree pages that a transaction writes in addition to the pages of its values."""
SLOT_TIMEOUT_S, PAUSE_S = 0.5, 0.001
"""Time that a reader waits for a free slot, and the pause between attempts."""

_open_environments: dict[tuple[int, int], "Environment"] = {}
_guard = threading.RLock()
"""Reentrant, because the garbage collector may close an abandoned reader at any time."""
os.register_at_fork(before=_guard.acquire, after_in_parent=_guard.release, after_in_child=_guard.release)


class Environment:
    """A reference-counted LMDB environment; `close` releases one reference.

    `handle` is the py-lmdb environment. Raises `UsedAfterFork` in a forked child, `JournalClosed` after `close`.
    """

    def __init__(
        self,
        path: Path,
        key: tuple[int, int],
        handle: Any,
        pages: PageFile,
        *,
        writable: bool,
        pid_lock: PidLock | None,
    ) -> None:
        self.path = path
        self.page_file = pages
        self._writable = writable
        self._pid_lock = pid_lock
        self.references = 1
        self.key = key
        """The file's identity: see `file_key`."""
        self._handle: Any = handle
        self._pid = os.getpid()
        self._reads: list[None] = []
        """An entry for each read in progress."""
        self._was_written = False

    @property
    def handle(self) -> Any:
        if self._pid != os.getpid():
            raise UsedAfterFork(f"{self.path} was opened by process {self._pid}; open the journal again in this one")
        if self._handle is None:
            raise JournalClosed(f"{self.path} is closed")
        return self._handle

    @contextmanager
    def reading(self, *, buffers: bool = False) -> Iterator[Any]:
        """A short read transaction. If the reader table is full and the environment is writable, falls back to a write
        transaction, which needs no slot but waits for a commit in progress.

        Raises `TooManyReaders` and `lmdb.Error`.
        """
        with self._holding_pid_lock(), self._begin(buffers) as transaction:
            yield transaction

    @contextmanager
    def pages(self) -> Iterator[PageFile]:
        """Like `reading`, but yields the file, for reads that survive damaged pages.

        Raises `TooManyReaders` and `JournalDamaged`.
        """
        with self._holding_pid_lock():
            try:
                if not self.page_file.has_meta_pages():  # LMDB reads them through its map
                    raise JournalDamaged("the file was cut short", self.path)
                with self._begin(False):
                    yield self.page_file
            except (lmdb.Error, OSError) as error:
                problem = error.strerror if isinstance(error, OSError) else error
                raise JournalDamaged(f"its pages are damaged: {problem}", self.path) from error

    @contextmanager
    def _holding_pid_lock(self) -> Iterator[None]:
        self.handle  # noqa: B018 - raises if closed or inherited from a fork, when the lock is unusable
        self._reads.append(None)
        try:
            with self._pid_lock.held() if self._pid_lock is not None else nullcontext():
                yield
        finally:
            self._reads.pop()

    def _begin(self, buffers: bool) -> Any:
        try:
            return self.handle.begin(buffers=buffers)
        except lmdb.ReadersFullError as error:
            if not self._writable:
                raise reader_table_full(self.path) from error
            return self.handle.begin(write=True, buffers=buffers)

    @contextmanager
    def writing(self, size_bytes: int) -> Iterator[Any]:
        """A write transaction for `size_bytes` of values. Raises OSError if there is no space, else `lmdb.Error`."""
        self._was_written = True
        try:
            with self.handle.begin(write=True) as transaction:
                yield transaction
        except lmdb.Error as error:
            code = error.code
            if code == errno.EIO:  # LMDB also reports a full disk as EIO.
                start = used_bytes(self.path)
                code = probe_space(unfinished_path(self.path), start, start + 2 * size_bytes + TREE_BYTES)
            if code in NO_SPACE:
                raise OSError(code, os.strerror(code)) from error
            raise

    def close(self) -> None:
        if self._pid != os.getpid():
            return  # The parent's environment: see `close_inherited`.
        with _guard:
            self.references -= 1
            if self.references == 0:
                self._close()

    def close_inherited(self) -> None:
        """Close a parent process's environment, so that py-lmdb opens the file again. LMDB frees only this process's
        reader slots, unless a transaction was open at the fork: then this raises `UsedAfterFork`.
        """
        if self._reads or self._was_written:
            raise UsedAfterFork(
                f"process {self._pid} was reading or writing {self.path} when it forked this one: "
                "fork when no other thread uses the journal, or use the start method 'spawn'"
            )
        self._close()

    def _close(self) -> None:
        del _open_environments[self.key]
        handle, self._handle = self._handle, None
        handle.close()
        self.page_file.close()
        if self._pid_lock is not None:
            self._pid_lock.close()


def file_key(status: os.stat_result) -> tuple[int, int]:
    """Device and inode, which identify an open file whatever its name."""
    return status.st_dev, status.st_ino


def is_in_place(path: Path, key: tuple[int, int]) -> bool:
    """True if `path` still names the open file: neither it nor its directory was moved, deleted or replaced."""
    try:
        return file_key(path.stat()) == key
    except OSError:  # missing, or no permission
        return False


def create_environment(path: Path, map_bytes: int, **options: bool) -> Any:
    """A py-lmdb environment for a new file that no other process uses. `lib_version=0` avoids LMDB 1.0's format, which
    `pages` cannot read. Raises `lmdb.Error`.
    """
    return lmdb.open(str(path), subdir=False, lock=False, map_size=map_bytes, mode=PRIVATE, lib_version=0, **options)


def open_environment(path: Path, *, one_flush: bool = False) -> Environment:
    """Open an existing environment, or share it if this process already has it open. With `one_flush` a commit does not
    flush its meta page; the next commit or `sync` does.

    Raises `FileNotFoundError`, `NotReadable`, `JournalDamaged` (too short, not LMDB), `UnknownFormat` (another LMDB
    version), `JournalFull` (no space for the lock file), `NotAJournal` (name not UTF-8), `JournalError`.
    """
    check_utf8_path(path.parent)
    try:
        while (environment := _open(path, one_flush)) is None:
            pass
        return environment
    except PermissionError as error:
        raise not_readable(path, path.parent) from error


def _open(path: Path, one_flush: bool) -> Environment | None:
    """Make one attempt to open the file. Return None if it was replaced or removed meanwhile, because LMDB and `pages`
    might then have opened different files.
    """
    with _guard, pairing_with_lock_file(path, fcntl.LOCK_SH), ExitStack() as cleanup:
        status = path.stat()
        key = file_key(status)
        shared = _open_environments.get(key)
        if shared is not None and shared._pid == os.getpid():
            shared.references += 1
            return shared
        if shared is not None:
            shared.close_inherited()
        pages = PageFile(os.fspath(path), check_file(path)[1])
        cleanup.callback(pages.close)
        readers_max = reserve_lock_file(path)
        network = network_file_system(path.parent)
        has_lock = network is None and os.access(lock_path(path), os.R_OK | os.W_OK)
        if network is None and not has_lock:  # a writer that replaces the file may just have removed its lock file
            readers_max, has_lock = reserve_lock_file(path), os.access(lock_path(path), os.R_OK | os.W_OK)
        if not has_lock:
            if not is_in_place(path, key):  # its lock file was removed with it
                return None
            _check_not_written(path, network)
        # Open for writing if permitted, because the process's readers and its writer share one environment.
        writable = has_lock and os.access(path, os.W_OK) and os.access(path.parent, os.W_OK)
        options = {"map_size": status.st_size, "max_readers": readers_max, "readonly": not writable, "lock": has_lock,
                   "metasync": not one_flush}  # fmt: skip
        handle = _open_lmdb(path, options)
        if not is_in_place(path, key):
            was_created = writable and _was_created_by_open(path, handle)
            handle.close()
            if was_created:
                path.unlink(missing_ok=True)
                lock_path(path).unlink(missing_ok=True)
            return None
        try:
            pid_lock = PidLock(lock_path(path)) if has_lock else None
        except FileNotFoundError:  # the writer removes the lock file before it replaces the data file
            handle.close()
            return None
        cleanup.pop_all()
        environment = Environment(path, key, handle, pages, writable=writable, pid_lock=pid_lock)
        _open_environments[key] = environment
        return environment


def _was_created_by_open(path: Path, handle: Any) -> bool:
    """True if LMDB itself created the file, as it does despite `create=False` if the file was removed just before a
    writable open. Such a file has only its two meta pages; a writer's replacement is larger.
    """
    try:
        return path.stat().st_size <= 2 * handle.stat()["psize"]
    except FileNotFoundError:
        return False


def _check_not_written(path: Path, network: str | None) -> None:
    """Raise `NotReadable` if the file is being written, because reading it without a reader slot is unsafe."""
    folder = path.parent
    if network is not None and (is_locked(folder) or is_marked_running(folder)):  # a lock may not reach other machines
        raise NotReadable(
            f"{folder} is on a network file system ({network}), where it cannot be read safely while it is being "
            "written: read it on the machine that writes it, or follow its recorder's channel"
        )
    if network is None and is_locked(folder):
        raise NotReadable(
            f"{folder} is being written, and LMDB's reader table {lock_path(path)} is not writable here. "
            f"Mount it writable, or grant the group access: `chmod -R g+rX {folder} && chmod g+w {folder}/*-lock`"
        )


def reader_table_full(path: Path) -> TooManyReaders:
    """The error for a full reader table."""
    return TooManyReaders(
        f"LMDB has no slot for another reader of {path}: its reader table is full, or a reader of an older release "
        f"has the same process id, {os.getpid()}, in another container. Nothing is damaged: stop a reader, or try again"
    )


def _open_lmdb(path: Path, options: dict[str, Any]) -> Any:
    """Open with retries. The map is as large as the file, which the writer created at full size."""
    deadline = time.monotonic() + SLOT_TIMEOUT_S
    while True:
        try:
            return _try_to_open(path, options)
        except (lmdb.ReadersFullError, lmdb.LockError) as error:  # opening takes a reader slot, and does not wait
            if time.monotonic() > deadline:
                raise reader_table_full(path) from error
            time.sleep(PAUSE_S)


def _try_to_open(path: Path, options: dict[str, Any]) -> Any:
    try:
        # No spare transactions: each would keep its reader slot.
        handle = lmdb.open(str(path), subdir=False, create=False, max_dbs=0, max_spare_txns=0, **options)
        if not options["readonly"]:
            handle.reader_check()  # frees the slots of dead readers
        return handle
    except (lmdb.ReadersFullError, lmdb.LockError):
        raise
    except (lmdb.CorruptedError, lmdb.InvalidError, lmdb.PanicError) as error:
        raise JournalDamaged(f"LMDB cannot open the file: {error}", path) from error
    except lmdb.VersionMismatchError as error:
        raise UnknownFormat(f"{path} or {lock_path(path)} was written by another version of LMDB: {error}") from error
    except lmdb.Error as error:
        if error.code == errno.ENOENT:  # moved or deleted a moment ago
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), str(path)) from error
        raise JournalError(f"cannot open {path}: {error}") from error
