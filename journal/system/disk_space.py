"""Reserves disk space for files before they are used, and diagnoses a full disk."""

import contextlib
import errno
import os
import stat
from pathlib import Path

from seriatim.journal.errors import JournalFull
from seriatim.journal.format.layout import lock_path
from seriatim.journal.system.permissions import PRIVATE, lock_mode

LOCK_BYTES = 16 << 10
"""Size of LMDB's lock file: 254 reader slots."""
_LOCK_HEADER_BYTES, _READER_BYTES = 192, 64
"""The lock file's layout on 64-bit Linux; the header includes the first slot."""
NO_SPACE = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)
OTHER_BYTES = 5 << 20
"""Space that a journal needs besides its segments: `meta.lmdb`, lock files and a single node's write-ahead log."""
SEGMENT_MIB_MIN = 2
"""The smallest segment of a node's journal; see `NODE_SEGMENT_BYTES_MIN`."""
_STAT_BLOCK_BYTES = 512


def reserve(path: Path, start: int, end: int) -> None:
    """Durably allocate a file's space from `start` to `end` without writing to it. Raises OSError."""
    fd = os.open(path, os.O_RDWR)
    try:
        os.posix_fallocate(fd, start, end - start)
        os.fsync(fd)
    finally:
        os.close(fd)


def reserve_lock_file(path: Path) -> int:
    """Create an environment's lock file if needed, and allocate its space: LMDB would map a sparse file, and a full
    disk would later kill the process with SIGBUS. This process must not have the file open.

    Return the number of reader slots. It never changes, because processes that have the file open rely on it.

    Raises `JournalFull`. Other write errors are ignored; LMDB then reports whether it can work without the file.
    """
    lock = lock_path(path)
    status = None
    with contextlib.suppress(FileNotFoundError):
        status = lock.stat()
    size = status.st_size if status is not None and status.st_size > _LOCK_HEADER_BYTES else LOCK_BYTES
    try:
        if status is None or status.st_blocks * _STAT_BLOCK_BYTES < size:
            make_lock_file(lock, size)
        elif stat.S_IMODE(status.st_mode) != lock_mode(lock.parent):
            lock.chmod(lock_mode(lock.parent))  # an operator has since granted read access
    except OSError as error:
        if error.errno in NO_SPACE:
            raise JournalFull(f"no space for LMDB's reader table {lock}: {error.strerror}") from error
    return (size - _LOCK_HEADER_BYTES) // _READER_BYTES + 1


def make_lock_file(lock: Path, size_bytes: int = LOCK_BYTES) -> None:
    """Create LMDB's lock file with its space allocated, or allocate a sparse one. Raises OSError."""
    is_new = not lock.exists()
    try:
        lock.touch(PRIVATE)
        if is_new:
            lock.chmod(lock_mode(lock.parent))
        reserve(lock, 0, size_bytes)
    except OSError:
        if is_new:
            lock.unlink(missing_ok=True)
        raise


def check_space(folder: Path, segment_bytes: int, segments: int) -> None:
    """Raise `JournalFull`, with advice, if a new journal does not fit on the disk of `folder`, which need not exist."""
    existing = next(path for path in (folder, *folder.absolute().parents) if path.exists())
    disk = os.statvfs(existing)
    free_bytes = (disk.f_bavail if os.geteuid() else disk.f_bfree) * disk.f_frsize
    needed_bytes = segments * segment_bytes + OTHER_BYTES
    if not disk.f_blocks or needed_bytes <= free_bytes:  # some file systems do not report their size
        return
    problem = f"a new journal in {folder} needs {_mib(needed_bytes)}, and {existing} has {_mib(free_bytes)} free"
    fitting_mib = (free_bytes - OTHER_BYTES) // segments >> 20
    if fitting_mib < SEGMENT_MIB_MIN:
        raise JournalFull(f"{problem}: free some space, or specify a directory on another disk")
    smaller_mib = 1 << fitting_mib.bit_length() - 1
    reduced = _mib(segments * (smaller_mib << 20) + OTHER_BYTES)
    raise JournalFull(
        f"{problem}: free some space, or use smaller segments; with --segment-mib {smaller_mib} it needs {reduced}"
    )


def _mib(size_bytes: int) -> str:
    return f"{size_bytes / (1 << 20):.0f} MiB"


def probe_space(probe: Path, start: int, end: int) -> int:
    """Test whether a scratch file can get the space from `start` to `end`. Return the errno from `NO_SPACE` if not,
    else 0.

    LMDB reports a short write as EIO. This distinguishes a full disk, quota or size limit from a real I/O error.
    """
    try:
        probe.touch(PRIVATE)
        reserve(probe, start, end)
    except OSError as error:
        return error.errno if error.errno in NO_SPACE else 0
    finally:
        with contextlib.suppress(OSError):
            probe.unlink()
    return 0


def remedy(code: int) -> str:
    """Advice to the operator for an errno from `NO_SPACE`."""
    return "raise the limit on file sizes (prlimit --fsize, LimitFSIZE)" if code == errno.EFBIG else "free some space"
