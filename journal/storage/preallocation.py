"""Preallocates segment files ahead of the writer, so that a full disk does not stop it at once.

With a write-ahead log, their space is only reserved. In older formats every ack waits for a segment, so they are also
zeroed: a commit into disk blocks that were already written changes no file system metadata, which saves one flush. The
zeros bypass the page cache (`O_DIRECT`) where possible, so no commit waits for a mass of dirty pages. The file is then
read into the cache, so that a commit need not allocate pages. All this runs in small steps with pauses: at full speed
it would delay commits by more than it saves.
"""

import errno
import fcntl
import mmap
import os
import threading
from collections import deque
from collections.abc import Callable
from pathlib import Path

import lmdb

from seriatim._common.atomic_files import sync_folder
from seriatim.journal.format.layout import lock_path, spare_path, unfinished_path
from seriatim.journal.storage.environment import create_environment
from seriatim.journal.storage.lock import pairing_with_lock_file
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.journal.storage.segment_size import next_segment_bytes, target_segment_bytes
from seriatim.journal.system.disk_space import make_lock_file, reserve
from seriatim.journal.system.permissions import file_mode

STEP_BYTES = 1 << 20
PAUSE_S = 0.004
BUSY_BYTES_PER_S = 100e6
"""Preallocation pauses while blocks arrive faster than this. It would compete with the writer for disk and CPU, which
costs more than committing into a segment that is only reserved.
"""
BUSY_PAUSE_S = 0.05
RETRY_S = 1.0


def make_segment_file(path: Path, size_bytes: int, fill: Callable[[Path, int, int], None]) -> None:
    """Create an empty segment file durably. Raises OSError (no space, not writable).

    `fill(path, start, end)` allocates its space: `write_zeros`, or `reserve`, which is instant but makes commits
    slower.
    """
    unfinished = unfinished_path(path)
    discard(unfinished)
    try:
        create_environment(unfinished, size_bytes).close()
        fill(unfinished, used_bytes(unfinished), size_bytes)
        adopt(unfinished, path)
    except lmdb.Error as error:
        discard(unfinished)
        raise OSError(error.code, error.reason, str(path)) from error
    except BaseException:
        discard(unfinished)
        raise


def discard(path: Path) -> None:
    """Delete an environment's file and its lock file."""
    path.unlink(missing_ok=True)
    lock_path(path).unlink(missing_ok=True)


def adopt(spare: Path, target: Path) -> None:
    """Durably rename a complete environment to `target`, replacing any lock file of that name. The new lock file is
    allocated here, because LMDB maps it and a full disk would later kill the process with SIGBUS.
    """
    lock = lock_path(target)
    os.chmod(spare, file_mode(target.parent))
    with pairing_with_lock_file(target, fcntl.LOCK_EX):
        lock.unlink(missing_ok=True)
        if lock_path(spare).exists():
            os.replace(lock_path(spare), lock)
        else:
            make_lock_file(lock)
        os.replace(spare, target)
    sync_folder(target.parent)


def write_zeros(path: Path, start: int, end: int, pace: Callable[[], None] = lambda: None) -> None:
    """Fill a file with zeros from `start` to `end` and sync it, calling `pace` before each step. Raises OSError."""
    fd = open_direct(path, os.O_RDWR)
    try:
        with mmap.mmap(-1, min(STEP_BYTES, end - start)) as buffer, memoryview(buffer) as zeros:
            while start < end:
                pace()
                start += os.pwrite(fd, zeros[: end - start], start)
        os.fsync(fd)
    finally:
        os.close(fd)


def read_into_cache(path: Path, pace: Callable[[], None]) -> None:
    """Load a file into the page cache. A sequential read creates large folios, into which a 1 MiB commit writes 1.5
    times as fast as into the small ones of on-demand read-ahead. `sendfile` to /dev/null avoids a copy, which took a
    sixth of a core while the log grew at full speed.
    """
    with path.open("rb") as file, open(os.devnull, "wb") as null:
        offset = 0
        while sent := os.sendfile(null.fileno(), file.fileno(), offset, STEP_BYTES):
            offset += sent
            pace()


def open_direct(path: Path, flags: int) -> int:
    """Open a file for direct I/O, or for buffered I/O where that is unsupported (macOS, tmpfs)."""
    try:
        return os.open(path, flags | getattr(os, "O_DIRECT", 0))
    except OSError as error:
        if error.errno != errno.EINVAL:
            raise
        return os.open(path, flags)


class _Stopped(Exception):
    """Aborts the thread's current file on `close`."""


class Preallocator:
    """Keeps `spares` preallocated segment files ready. A thread creates them, and releases the GIL during I/O:
    on two cores a separate process would cost the writer more than this thread's brief use of the GIL.

    `log_bytes` returns the log's current size; files grow with it, up to `segment_bytes`. The thread pauses while
    `appended_bytes`, which counts unpacked bytes, grows fast. Files are zeroed only while `needs_zeros()`.

    Spares left by an earlier run are reused, because a spare gets its name only when complete. `failure` holds the
    error of the last failed attempt; the thread retries every second, and whenever a spare is requested.
    """

    def __init__(
        self,
        folder: Path,
        segment_bytes: int,
        spares: int,
        leftovers: list[Path],
        log_bytes: Callable[[], int],
        *,
        appended_bytes: Callable[[], int],
        needs_zeros: Callable[[], bool],
    ) -> None:
        self._log_bytes = log_bytes
        self._appended_bytes, self._needs_zeros = appended_bytes, needs_zeros
        self.failure: OSError | None = None
        self._folder = folder
        self._segment_bytes = segment_bytes
        self._target_count = spares
        self._ready: deque[Path] = deque()
        self._next_number = 0
        self._stopping = False
        self._waiter_count = 0
        self._changed = threading.Condition()
        for path in leftovers:
            self._keep_or_discard(path)
        self._thread = threading.Thread(target=self._run, name="journal-prepare", daemon=True)
        self._thread.start()

    def _keep_or_discard(self, path: Path) -> None:
        number = int("0" + "".join(filter(str.isdigit, path.stem)))
        self._next_number = max(self._next_number, number + 1)
        # The log has grown since this spare was created, so it may be smaller than a new one.
        sizes = range(
            target_segment_bytes(0, self._segment_bytes),
            target_segment_bytes(self._log_bytes(), self._segment_bytes) + 1,
        )
        if path.is_file() and path.stat().st_size in sizes and len(self._ready) < self._target_count:
            self._ready.append(path)
        else:
            discard(path)

    @property
    def ready(self) -> int:
        """Number of spares that are ready."""
        return len(self._ready)

    def take(self, target: Path, min_bytes: int = 0) -> bool:
        """Rename a spare to `target`. Return False if none of at least `min_bytes` is ready. Raises OSError."""
        with self._changed:
            self._changed.notify_all()
            if not self._ready or self._ready[0].stat().st_size < min_bytes:
                return False
            spare = self._ready.popleft()
        try:
            adopt(spare, target)
        except OSError:
            if spare.exists():  # it is gone if the rename succeeded and only the directory's sync failed
                self._ready.appendleft(spare)
            raise
        return True

    def wait_ready(self, count: int, timeout_s: float) -> bool:
        """Wait until `count` spares are ready. Return False on timeout, or if one could not be created."""
        with self._changed:
            self._waiter_count += 1
            self._changed.wait_for(lambda: len(self._ready) >= count or self.failure is not None, timeout_s)
            self._waiter_count -= 1
            return len(self._ready) >= count

    def close(self) -> None:
        """Stop the thread and discard an incomplete file."""
        with self._changed:
            self._stopping = True
            self._changed.notify_all()
        self._thread.join()

    def _run(self) -> None:
        while (path := self._next_spare_path()) is not None:
            try:
                size_bytes = next_segment_bytes(self._folder, self._log_bytes(), self._segment_bytes)
                make_segment_file(path, size_bytes, self._fill)
            except _Stopped:
                return
            except OSError as error:
                with self._changed:
                    self.failure = error
                    self._changed.notify_all()
                continue
            self.failure = None
            with self._changed:
                self._ready.append(path)
                self._changed.notify_all()

    def _fill(self, path: Path, start: int, end: int) -> None:
        if self._needs_zeros():
            write_zeros(path, start, end, self._pace)
            read_into_cache(path, self._pace)
        else:
            reserve(path, start, end)

    def _pace(self) -> None:
        """Pause between steps for as long as the writer is busy, unless a caller is waiting for the file."""
        with self._changed:
            pause_s = PAUSE_S
            while not (self._stopping or self._waiter_count):
                before_bytes = self._appended_bytes()
                self._changed.wait_for(lambda: self._stopping or self._waiter_count, pause_s)
                if self._appended_bytes() - before_bytes < BUSY_BYTES_PER_S * pause_s:
                    break
                pause_s = BUSY_PAUSE_S
            if self._stopping:
                raise _Stopped

    def _next_spare_path(self) -> Path | None:
        """Wait for work. Return the path of the next spare to create, or None to stop."""
        with self._changed:
            if self.failure is not None and not self._stopping:
                self._changed.wait(RETRY_S)
            self._changed.wait_for(lambda: self._stopping or len(self._ready) < self._target_count)
            if self._stopping:
                return None
            self._next_number += 1
            return spare_path(self._folder, self._next_number - 1)
