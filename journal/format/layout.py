"""The files in a journal's directory, and their names.

    meta.lmdb                    identity and commit position (see storage/meta.py)
    00000000000000000001.lmdb    a segment: the blocks from index 1 to the start of the next segment
    00000000000000004711.lmdb    the next segment; the last one is being written
    0000000000000000….snapshot   the state after the block with that index; recovery starts from it
    recorder-1a2b3c4d.claim      a reader's position, which holds back truncation (see storage/claims.py)
    *.lmdb-lock                  LMDB's reader tables; they hold nothing durable
    spare-0000.lmdb              a preallocated segment file, zeroed and synced, not yet part of the log
    *.new                        a file being created; garbage after a crash
    wal, wal-index               the newest blocks, not yet in a segment (see storage/wal.py)
    tail, tail-end               the same, as older releases write them (see storage/tail.py)
    writer.lock                  locked while a writer is open
    running                      exists while a writer is open, and remains after a crash
    in-sync                      touched while a member is in sync with its leader (see storage/sync_marker.py)
    unfiled                      the last block, while recovery restores it (see maintenance/orphan_block.py)

A segment ends where the next one begins: a block at or beyond the next segment's first index is not part of the log.
So after a failed commit, a new segment that starts at its first index hides whatever it may have written.
"""

import contextlib
import os
import struct
from dataclasses import dataclass
from itertools import zip_longest
from pathlib import Path

from seriatim._common.atomic_files import sync_folder
from seriatim.journal.errors import NotAJournal, NotReadable

FORMAT_VERSION = 1
"""Format of a new journal."""
PACKED_FORMAT = 2
"""First format in which large blocks are packed."""
TIGHT_FORMAT = 3
"""First format with the current, tighter packing."""
WAL_FORMAT = 4
"""First format with a write-ahead log."""
NEWEST_FORMAT = 4
KEY = struct.Struct(">Q")

META_NAME = "meta.lmdb"
LOG_META_NAME = "log.json"
"""The metadata file of an event log."""
WRITER_LOCK_NAME = "writer.lock"
RUNNING_NAME, IN_SYNC_NAME = "running", "in-sync"
ORPHAN_NAME = "unfiled"
TAIL_NAME, TAIL_END_NAME = "tail", "tail-end"
WAL_NAME, WAL_INDEX_NAME = "wal", "wal-index"
LOST_AND_FOUND = "lost+found"
"""An empty ext4 volume has this directory."""
REPLACING_NAME, REPLACED_NAME = "replacing", "replaced"
"""The subdirectories of an unfinished exchange of files (see maintenance/staging.py)."""
STAGING_LOCK_NAME = "staging.lock"
_MARKER_NAMES = WRITER_LOCK_NAME, STAGING_LOCK_NAME, RUNNING_NAME, IN_SYNC_NAME
_AUXILIARY_NAMES = *_MARKER_NAMES, ORPHAN_NAME, TAIL_NAME, TAIL_END_NAME, WAL_NAME, WAL_INDEX_NAME, LOST_AND_FOUND

_SUFFIX = ".lmdb"
_SNAPSHOT_SUFFIX = ".snapshot"
_CLAIM_SUFFIX = ".claim"
_LOCK_SUFFIX = ".lmdb-lock"
_NEW_SUFFIX = ".new"
_SPARE_PREFIX = "spare-"
_INDEX_DIGITS = 20


def check_utf8_path(path: Path) -> None:
    """Raise `NotAJournal` if the path is not UTF-8, because LMDB cannot open it."""
    name = str(path)
    try:
        name.encode()
    except UnicodeEncodeError:
        printable = name.encode(errors="backslashreplace").decode()
        raise NotAJournal(f"the name {printable} is not UTF-8; rename the directory") from None


def not_readable(path: Path, folder: Path) -> NotReadable:
    """The error for a file or directory that this user has no permission to read."""
    return NotReadable(f"this user may not read {path}; its owner can grant the group access: `chmod -R g+rX {folder}`")


def segment_path(folder: Path, first_index: int) -> Path:
    return folder / f"{first_index:0{_INDEX_DIGITS}d}{_SUFFIX}"


def snapshot_path(folder: Path, last_index: int) -> Path:
    """Path of the snapshot taken after block `last_index`."""
    return folder / f"{last_index:0{_INDEX_DIGITS}d}{_SNAPSHOT_SUFFIX}"


def claim_path(folder: Path, name: str) -> Path:
    return folder / f"{name}{_CLAIM_SUFFIX}"


def spare_path(folder: Path, number: int) -> Path:
    return folder / f"{_SPARE_PREFIX}{number:04d}{_SUFFIX}"


def unfinished_path(path: Path) -> Path:
    """Temporary name of a file until it is complete."""
    return path.with_name(path.name + _NEW_SUFFIX)


def lock_path(path: Path) -> Path:
    """Path of an environment's LMDB lock file."""
    return path.with_name(path.name + "-lock")


@dataclass(frozen=True, slots=True)
class Contents:
    """The files of a journal's directory, by kind. `segments` holds first indices and `snapshots` the last index that
    each covers, both ascending. `foreign` files do not belong to the journal.
    """

    has_meta: bool
    segments: list[int]
    snapshots: list[int]
    claims: list[Path]
    spares: list[Path]
    unfinished: list[Path]
    foreign: list[Path]

    def ranges(self) -> list[tuple[int, int | None]]:
        """First index and end of every segment; the last one has no end."""
        return list(zip_longest(self.segments, self.segments[1:]))


def scan(folder: Path) -> Contents:
    """Classify the files of a directory. Raises FileNotFoundError, NotADirectoryError and `NotReadable`."""
    try:
        names = os.listdir(folder)
    except PermissionError as error:
        raise not_readable(folder, folder) from error
    segments: list[int] = []
    snapshots: list[int] = []
    claims, spares, unfinished, foreign = [], [], [], []
    has_meta = False
    for name in names:
        if name == META_NAME:
            has_meta = True
        elif (first_index := _index(name, _SUFFIX)) is not None:
            segments.append(first_index)
        elif (last_index := _index(name, _SNAPSHOT_SUFFIX)) is not None:
            snapshots.append(last_index)
        elif name.endswith(_CLAIM_SUFFIX):
            claims.append(folder / name)
        elif name.endswith(_NEW_SUFFIX):
            unfinished.append(folder / name)
        elif name.startswith(_SPARE_PREFIX) and name.endswith(_SUFFIX):
            spares.append(folder / name)
        elif not name.endswith(_LOCK_SUFFIX) and name not in _AUXILIARY_NAMES:
            foreign.append(folder / name)
    files = map(sorted, (claims, spares, unfinished, foreign))
    return Contents(has_meta, sorted(segments), sorted(snapshots), *files)


def own_paths(folder: Path) -> list[Path]:
    """The entries of a directory, without the one that belongs to a volume that is mounted there."""
    return sorted(path for path in folder.iterdir() if path.name != LOST_AND_FOUND)


def is_vacant(folder: Path) -> bool:
    """True for a missing or empty directory, and for the root of an empty volume."""
    return not folder.exists() or (folder.is_dir() and not own_paths(folder))


def check_not_half_replaced(folder: Path) -> None:
    """Raise `NotAJournal` if a directory lacks its `meta.lmdb` because an exchange of its files was interrupted."""
    if any(os.path.isdir(folder / name) for name in (REPLACING_NAME, REPLACED_NAME)):
        raise NotAJournal(f"a restore or import into {folder} was interrupted; run it again")


def _index(name: str, suffix: str) -> int | None:
    """The block index in a file name with this suffix; None for any other name."""
    digits = name.removesuffix(suffix)
    if len(digits) != _INDEX_DIGITS or len(name) != _INDEX_DIGITS + len(suffix) or not digits.isascii():
        return None
    return int(digits) if digits.isdigit() and int(digits) > 0 else None


def sync_parent(path: Path) -> None:
    """Make a new directory's entry in its parent durable."""
    with contextlib.suppress(PermissionError):  # an unreadable parent was not created by this process
        sync_folder(path.parent)
