"""Snapshot files: a replica's state after a journal block, which makes the earlier blocks unnecessary. See
`docs/internals/snapshot-format.md` for the format.
"""

import os
import stat
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

from seriatim._common.atomic_files import sync_folder
from seriatim.errors import SnapshotRefused
from seriatim.journal import JournalReader
from seriatim.journal.system.permissions import open_new
from seriatim.sequencer.recovery.overrides import OverrideWatcher
from seriatim.sequencer.replica import Replica

MAGIC = b"SRTMREPL"
"""Magic bytes of a replica's snapshot."""
MAGIC_PREFIX = b"SRTM"
"""Prefix of the magic bytes of all snapshots, including a publisher's, which holds additional state."""
HEADER_BYTES = 24
LENGTH = slice(16, 24)
"""Position of the total length in the header."""

R = TypeVar("R", bound=Replica)


def check_target(path: Path, journal: Path) -> None:
    """Raise SnapshotRefused if `path` is inside the journal, or would overwrite anything but an older snapshot. Raises
    FileNotFoundError if its directory is missing, and OSError if it cannot be checked.
    """
    if (path.parent.resolve() / path.name).is_relative_to(journal.resolve()):
        raise SnapshotRefused(f"{path} is in the journal's own directory; specify a file elsewhere")
    if not path.parent.is_dir():
        raise FileNotFoundError(f"cannot write {path.name}: the directory {path.parent} does not exist")
    try:
        mode = path.lstat().st_mode
    except FileNotFoundError:
        return
    if not stat.S_ISREG(mode):
        raise SnapshotRefused(f"{path} exists and is not a regular file; specify another path")
    with path.open("rb") as file:
        if file.read(len(MAGIC)) != MAGIC:
            raise SnapshotRefused(f"{path} exists and is not a snapshot; remove it or specify another path")


def save_snapshot(path: Path, replica: Replica, reader: JournalReader) -> int:
    """Write the state of a replica of the reader's journal to a file, atomically and durably, and return its size.
    Raises OSError with the file's name, and SnapshotRefused as `check_target` does.
    """
    check_target(path, reader.folder)
    data = replica.save(reader.meta.cluster_id)
    write_atomically(path, data, lambda fd: _copy_access(fd, path))
    return len(data)


def write_atomically(
    path: Path, data: bytes, prepare: Callable[[int], None], check: Callable[[Path], None] | None = None
) -> None:
    """Write a temporary file, sync it, pass it to `check` if given, and rename it to `path`. `prepare` receives the
    descriptor of the still empty file. Raises OSError with the file's name, and the errors of both callbacks.
    """
    temporary = path.with_name(f"{path.name}.{os.getpid()}.new")
    try:
        with open(temporary, "xb", opener=open_new) as file:
            prepare(file.fileno())
            file.write(data)
            file.flush()
            os.fsync(file.fileno())
        if check is not None:
            check(temporary)
        temporary.replace(path)
    except OSError as error:
        if error.filename is None:  # for example after a write to a full disk
            error.filename = str(path)
        raise
    finally:
        temporary.unlink(missing_ok=True)
    sync_folder(path.parent)


def _copy_access(fd: int, path: Path) -> None:
    """Copy the group and mode of the file being replaced, if any. Otherwise only the owner may read a snapshot."""
    with suppress(FileNotFoundError, PermissionError):
        status = path.stat()
        os.fchown(fd, -1, status.st_gid)
        os.fchmod(fd, stat.S_IMODE(status.st_mode))


def load_snapshot(path: Path, reader: JournalReader, key: bytes, kind: type[R] = Replica) -> R:
    """Load a replica from a file, and position the reader at the next block. The replica gets the journal's overrides,
    including any added while the reader is open.

    Raises SnapshotRefused if the file is not a valid snapshot of this journal, OSError if it cannot be read,
    OverrideRefused, and HistoryTruncated if the next block was truncated.
    """
    try:
        snapshot = read_snapshot(path)
        replica = OverrideWatcher(lambda: reader, key).attach(kind.load(snapshot, reader.meta.cluster_id))
    except SnapshotRefused as error:
        raise SnapshotRefused(f"{path} cannot be loaded for the journal in {reader.folder}: {error}") from None
    try:
        _seek_after(path, reader, replica)
    except BaseException:
        replica.close()
        raise
    return replica


def read_snapshot(path: Path) -> bytes:
    """Read a snapshot file. If the header has the wrong magic or length, return only the header: the file may not fit
    in memory, and loading the header reports the problem.
    """
    # O_NONBLOCK, so that opening a FIFO does not wait for a writer.
    with open(os.open(path, os.O_RDONLY | os.O_NONBLOCK | os.O_CLOEXEC), "rb") as file:
        status = os.fstat(file.fileno())
        if not stat.S_ISREG(status.st_mode):
            raise SnapshotRefused("it is not a regular file")
        header = file.read(HEADER_BYTES)
        if not header.startswith(MAGIC_PREFIX) or int.from_bytes(header[LENGTH], "little") != status.st_size:
            return header
        try:
            return header + file.read(status.st_size - len(header))
        except MemoryError:
            raise SnapshotRefused(f"there is not enough memory for its {status.st_size} bytes") from None


def _seek_after(path: Path, reader: JournalReader, replica: Replica) -> None:
    """Seek past the snapshot's last block, whose hash must match the journal's. If that block was truncated, compare
    with the `previous_hash` of the next one.
    """
    state = replica.state
    is_truncated = state.index < reader.first_index
    reader.seek(state.index + is_truncated)
    block = reader.step()
    if not is_truncated and block is None:
        problem = "ends before it"
    elif block is not None and state.header_hash != (block.previous_hash if is_truncated else block.hash()):
        problem = "has a different block there"
    else:
        reader.seek(state.index + 1)
        return
    raise SnapshotRefused(
        f"{path} was made after block {state.index} of this journal, but the copy in {reader.folder} {problem}: it has "
        "lost its tail, and may have written a different one; take a new snapshot"
    )
