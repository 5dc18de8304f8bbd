"""A directory with one writer, in which files appear and disappear in crash-safe commits.

    place.json    the manifest: the store's state, and the moves and removals of the last commit
    staged/       new files, until they are moved to their final paths

A commit takes effect when its manifest is renamed into place. Recovery completes it, and deletes uncommitted files.
"""

import ctypes
import errno
import fcntl
import json
import os
import shutil
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq

from seriatim._common.closeable import Closeable
from seriatim.errors import ConfigError
from seriatim.journal.format.layout import LOST_AND_FOUND
from seriatim.sinks.formats import PARQUET_FORMAT
from seriatim.sinks.store import StoreUnavailable

MANIFEST, STAGED, REPLACED = "place.json", "staged", "staged/replaced"
COMPRESSION = "zstd"
_AT_FDCWD, _RENAME_EXCHANGE = -100, 2


class ParquetDirectory(Closeable):
    """Locks and recovers a directory; a new one gets the `initial` manifest. Raises OSError and ConfigError."""

    def __init__(self, folder: Path, initial: Mapping[str, Any]) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self.folder, self._fd = folder, _lock(folder)
        try:
            self.manifest = self._read_manifest() or self._initialize(initial)
            if self.manifest.get("format", 1) > PARQUET_FORMAT:
                raise ConfigError(f"{folder} was written by a later release; use that release's `seriatim sink`")
            os.fsync(self._fd)  # the last writer may have stopped before its manifest was durable
            self._complete()
            shutil.rmtree(folder / STAGED, ignore_errors=True)
        except BaseException:
            os.close(self._fd)
            raise

    @property
    def next_number(self) -> str:
        """The number of the next commit, for the names of its files. No number is used twice."""
        return f"{self.manifest.get('commit', 0) + 1:010}"

    def check(self) -> None:
        """Raise StoreUnavailable if the directory was removed or replaced."""
        if self._read_manifest() != self.manifest:
            raise StoreUnavailable(f"{self.folder} was removed or replaced")

    def commit(
        self, changes: Mapping[str, Any], files: Iterable[tuple[str, pa.Table]] = (), removals: Iterable[str] = ()
    ) -> None:
        """Update the manifest, remove files and add new ones. Paths are relative to the directory."""
        self.check()
        shutil.rmtree(self.folder / REPLACED, ignore_errors=True)
        number, moves = int(self.next_number), list[str]()
        staged = self.folder / STAGED / str(number)
        shutil.rmtree(staged, ignore_errors=True)  # of an abandoned commit
        staged.mkdir(parents=True)
        for path, table in files:
            with open(staged / str(len(moves)), "wb") as file:
                pq.write_table(table, file, compression=COMPRESSION)
            moves.append(path)
        # This also syncs the previous commit's moves, which the new manifest no longer lists.
        self._sync()
        steps = {"format": PARQUET_FORMAT, "commit": number, "moves": moves, "removals": list(removals)}
        self.manifest = self._write_manifest({**self.manifest, **changes, **steps})
        self._complete()

    @contextmanager
    def replacing(self, path: Path) -> Iterator[tuple[Path, str]]:
        """Yield an empty directory to fill and a number for its file names, then exchange it with `path` atomically.

        The old directory stays in `REPLACED` until the next commit, because a reader may be listing it.
        """
        number, replacement = self.next_number, self.folder / REPLACED
        self.commit({})
        replacement.mkdir()
        yield replacement, number
        self._sync()
        paths = _AT_FDCWD, os.fsencode(replacement), _AT_FDCWD, os.fsencode(path)
        try:
            _call_libc("renameat2", *paths, _RENAME_EXCHANGE)
        except OSError as error:
            if error.errno == errno.EINVAL:
                raise ConfigError(
                    f"the file system of {self.folder} cannot exchange directories atomically; omit --merge-after"
                ) from error
            raise
        self._sync()

    def _initialize(self, initial: Mapping[str, Any]) -> dict[str, Any]:
        if set(os.listdir(self.folder)) - {f"{MANIFEST}.new", LOST_AND_FOUND}:
            raise ConfigError(f"{self.folder} contains other files; use a new directory")
        return self._write_manifest({**initial, "format": PARQUET_FORMAT, "commit": 0, "moves": []})

    def _read_manifest(self) -> dict[str, Any] | None:
        try:
            return json.loads((self.folder / MANIFEST).read_text())
        except FileNotFoundError:
            return None
        except ValueError as error:
            raise ConfigError(f"{self.folder / MANIFEST} is damaged ({error}); use a new directory") from error

    def _write_manifest(self, manifest: dict[str, Any]) -> dict[str, Any]:
        """Replace the manifest atomically and durably."""
        temporary = self.folder / f"{MANIFEST}.new"
        with open(temporary, "w") as file:
            json.dump(manifest, file)
            file.flush()
            os.fsync(file.fileno())
        temporary.replace(self.folder / MANIFEST)
        os.fsync(self._fd)
        return manifest

    def _complete(self) -> None:
        """Perform the remaining removals and moves of the last commit."""
        manifest = self.manifest
        for path in manifest.get("removals", ()):
            (self.folder / path).unlink(missing_ok=True)
            for parent in Path(path).parents[:-1]:
                with suppress(OSError):  # it is not empty
                    (self.folder / parent).rmdir()
        staged = self.folder / STAGED / str(manifest.get("commit", f"{manifest['seq']}-{manifest['event']}"))
        for index, path in enumerate(manifest["moves"]):
            if (staged / str(index)).exists():
                (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
                (staged / str(index)).replace(self.folder / path)
        shutil.rmtree(staged, ignore_errors=True)

    def _sync(self) -> None:
        """Sync the whole file system: one wait for any number of files."""
        _call_libc("syncfs", self._fd)

    def close(self) -> None:
        """Release the lock."""
        if self._fd >= 0:
            shutil.rmtree(self.folder / REPLACED, ignore_errors=True)
            os.close(self._fd)
            self._fd = -1


def _lock(folder: Path) -> int:
    """Open and lock the directory, and return its file descriptor."""
    fd = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        os.close(fd)
        raise ConfigError(f"another sink is writing to {folder}; stop one of them") from None
    return fd


def _call_libc(function: str, *arguments: int | bytes) -> None:
    if getattr(ctypes.CDLL(None, use_errno=True), function)(*arguments):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
