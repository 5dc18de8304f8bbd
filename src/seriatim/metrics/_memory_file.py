"""Status files in shared memory, which the same user can read without disturbing the process that writes them."""

import json
import os
import time
from collections.abc import Iterator
from contextlib import suppress
from glob import escape, glob
from pathlib import Path
from typing import Any

from seriatim.config import memory_folder

SILENCE_S = 5.0
"""Age after which a file's process counts as dead. Checking its process id would not work across containers."""


class MemoryFile:
    """A status file, which must be written at least once every SILENCE_S."""

    def __init__(self, kind: str, name: str | int) -> None:
        self._path = Path(f"{memory_folder()}-{kind}-{name}.json")
        self._written = ""
        list(_current(kind))  # removes the files of killed processes, which may have other names

    def write(self, text: str) -> None:
        """Replace the content, or refresh the modification time if it is unchanged."""
        with suppress(OSError):
            if text == self._written:
                with suppress(FileNotFoundError):  # a reader has taken this process for dead
                    os.utime(self._path)
                    return
            temporary = self._path.with_suffix(".new")
            with open(os.open(temporary, os.O_CREAT | os.O_WRONLY | os.O_TRUNC, 0o600), "w") as file:
                file.write(text)
            temporary.replace(self._path)
            self._written = text

    def remove(self) -> None:
        """Remove the file when the process ends."""
        self._path.unlink(missing_ok=True)


def read_statuses(kind: str) -> Iterator[Any]:
    """The current status of each process of this kind."""
    for path in _current(kind):
        with suppress(OSError, ValueError):
            yield json.loads(path.read_text())


def _current(kind: str) -> Iterator[Path]:
    """The files of processes of this kind. Removes those of processes that were killed."""
    for path in map(Path, sorted(glob(f"{escape(memory_folder())}-{kind}-*.json"))):
        with suppress(OSError):
            if time.time() - path.stat().st_mtime > SILENCE_S:
                path.unlink()
            else:
                yield path
