"""The files of an import: their order, the numbers of their messages, and how much of them has been read."""

from functools import cached_property
from pathlib import Path
from typing import BinaryIO

import numpy as np

from seriatim.dataset.importing.rows import MESSAGES_PER_FILE


class InputFiles:
    """The files that a feed reads, one at a time."""

    def __init__(self, path: Path) -> None:
        self.paths = [path]
        """The files to read, in time order."""
        self.current = path
        """The file that is being read."""
        self._first_numbers: dict[Path, int] = {}
        self._numbered: list[Path] = []
        self._file: BinaryIO | None = None
        self._file_bytes = self._read_bytes = 0

    def __str__(self) -> str:
        return f"{self.paths[0]} to {self.paths[-1]}" if len(self.paths) > 1 else str(self.paths[0])

    def first_number(self, path: Path) -> int:
        """The number to add to those of a file's messages, so that `locate` finds the file."""
        if path not in self._first_numbers:
            self._first_numbers[path] = len(self._numbered) * MESSAGES_PER_FILE
            self._numbered.append(path)
        return self._first_numbers[path]

    def numbered(self, rows: np.ndarray) -> np.ndarray:
        """Mark rows as those of the current file, in place."""
        rows["message"] += np.uint64(self.first_number(self.current))
        return rows

    def locate(self, message: int) -> tuple[Path, int]:
        """The file of a row, and the number of its message or line there."""
        index, number = divmod(int(message), MESSAGES_PER_FILE)
        return self._numbered[index], number

    def on_open(self, file: BinaryIO) -> None:
        """Note the start of a pass over the current file."""
        self._read_bytes += self._file_bytes
        self._file, self._file_bytes = file, self.current.stat().st_size

    def progress(self, passes: int) -> float:
        """The fraction that has been read of this many passes over all files."""
        offset = self._file_bytes if self._file is None or self._file.closed else self._file.tell()
        return min((self._read_bytes + offset) / self._total_bytes / passes, 1)

    @cached_property
    def _total_bytes(self) -> int:
        return max(sum(path.stat().st_size for path in self.paths), 1)
