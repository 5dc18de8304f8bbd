"""Builds a journal in a staging directory, and then puts it in the place of another.

The staging directory is beside the journal's, and replaces it by a rename. If the journal's directory cannot be
renamed, as a mount point, the staging directory is inside it, and the files are exchanged:

1. The old files move to `replacing`, `meta.lmdb` first. Without that file no process accepts the directory.
2. `replacing` is renamed to `replaced`. The new files move in, `meta.lmdb` last.
3. `replaced` is renamed to `replaced-N`.

The next attempt undoes an exchange that was interrupted before the end of step 2.
"""

import fcntl
import itertools
import os
import shutil
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from seriatim._common.atomic_files import sync_folder
from seriatim.journal.errors import JournalLocked
from seriatim.journal.format.layout import (
    LOST_AND_FOUND,
    META_NAME,
    REPLACED_NAME,
    REPLACING_NAME,
    STAGING_LOCK_NAME,
    is_vacant,
    own_paths,
    scan,
    sync_parent,
)
from seriatim.journal.system.permissions import PRIVATE, make_folder

INNER_NAME = ".staging"


class Staging:
    """The staging directory `path` for the resolved `folder`. It is called `name` if it is beside it."""

    def __init__(self, folder: Path, name: str) -> None:
        self.folder, self.is_inside = folder, folder.is_dir() and not _can_rename(folder)
        self.path = folder / INNER_NAME if self.is_inside else folder.with_name(name)

    def undo_interrupted(self) -> None:
        """Remove what a killed attempt has left inside the journal's directory. Raises `JournalLocked`, OSError."""
        if (inner := self.folder / INNER_NAME).is_dir():
            with self._locked(inner):
                self._undo_exchange()
                shutil.rmtree(inner)

    @contextmanager
    def open(self) -> Iterator[Path]:
        """Yield the empty staging directory, with the group and mode of the journal's, which decide who may read the
        files. It is removed afterwards. Raises `JournalLocked`, OSError.
        """
        make_folder(self.path)
        with self._locked(self.path):
            try:
                for path in set(self.path.iterdir()) - {self.path / STAGING_LOCK_NAME}:
                    path.unlink()
                with suppress(FileNotFoundError, PermissionError):
                    os.chown(self.path, -1, self.folder.stat().st_gid)
                    shutil.copymode(self.folder, self.path)
                yield self.path
            finally:
                if self.is_inside:
                    self._undo_exchange()
                shutil.rmtree(self.path, ignore_errors=True)

    def install(self) -> Path | None:
        """Put the staged journal in place. Return the directory with the previous one, if there was one."""
        folder = self.folder
        if not self.is_inside:
            replaced = None if is_vacant(folder) else folder.rename(_unused(f"{folder}.{REPLACED_NAME}"))
            self.path.replace(folder)
            sync_parent(folder)
            (folder / STAGING_LOCK_NAME).unlink()
            return replaced
        (folder / REPLACING_NAME).mkdir()
        shutil.copymode(self.path, folder / REPLACING_NAME)
        _move_files(folder, folder / REPLACING_NAME, is_meta_first=True)
        (folder / REPLACING_NAME).rename(folder / REPLACED_NAME)
        _move_files(self.path, folder, is_meta_first=False)
        return self._keep_replaced()

    def _keep_replaced(self) -> Path | None:
        replaced = self.folder / REPLACED_NAME
        kept = replaced.rmdir() if is_vacant(replaced) else replaced.rename(_unused(str(replaced)))
        sync_folder(self.folder)
        return kept

    def _undo_exchange(self) -> None:
        folder, replacing, replaced = self.folder, self.folder / REPLACING_NAME, self.folder / REPLACED_NAME
        if replaced.is_dir() and (folder / META_NAME).exists():
            self._keep_replaced()
        elif replaced.is_dir():
            _move_files(folder, folder / INNER_NAME, is_meta_first=True)
            replaced.rename(replacing)
        if replacing.is_dir():
            _move_files(replacing, folder, is_meta_first=False)
            replacing.rmdir()
            sync_folder(folder)

    @contextmanager
    def _locked(self, path: Path) -> Iterator[None]:
        with ExitStack() as stack:
            stack.callback(os.close, folder := os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW))
            stack.callback(os.close, descriptor := os.open(STAGING_LOCK_NAME, os.O_CREAT, PRIVATE, dir_fd=folder))
            try:
                fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise JournalLocked(f"another import or restore into {self.folder} is running") from None
            yield


def _move_files(source: Path, target: Path, *, is_meta_first: bool) -> None:
    """Move a journal's files, with a flush between `meta.lmdb` and the others."""
    files = set(own_paths(source)).difference(scan(source).foreign, [source / STAGING_LOCK_NAME])
    meta = files & {source / META_NAME}
    for batch in ((), meta, files - meta) if is_meta_first else ((), files - meta, meta):
        for path in sorted(batch):
            path.rename(target / path.name)
        sync_folder(target)
        sync_folder(source)


def _unused(stem: str) -> Path:
    return next(path for number in itertools.count(1) if not (path := Path(f"{stem}-{number}")).exists())


def _can_rename(folder: Path) -> bool:
    is_volume = folder.is_mount() or _mount_id(folder) != _mount_id(folder.parent)
    is_volume |= os.path.lexists(folder / LOST_AND_FOUND)
    return not is_volume and os.access(folder.parent, os.W_OK) and os.path.realpath("/proc/self/cwd") != str(folder)


def _mount_id(folder: Path) -> list[str]:
    """Unlike the device number, this also differs for a bind mount. Empty if it is unknown."""
    with ExitStack() as stack, suppress(OSError):
        stack.callback(os.close, descriptor := os.open(folder, os.O_PATH))
        return [line for line in Path(f"/proc/self/fdinfo/{descriptor}").read_text().splitlines() if "mnt_id" in line]
    return []
