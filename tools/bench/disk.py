"""What a disk takes for one write and flush of a page that was written before: no durable path to it is shorter."""

import os
import time
from pathlib import Path

PAGE = b"\xa5" * 4096
WRITTEN_PLACES = 256


class Writer:
    """Writes pages of a file that has its size."""

    def __init__(self, path: Path) -> None:
        self._file = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
        os.pwrite(self._file, PAGE * WRITTEN_PLACES, 0)
        os.fsync(self._file)
        self._written = 0

    def write(self) -> None:
        """Writes the next page and flushes it."""
        self._written += 1
        os.pwrite(self._file, PAGE, self._written % WRITTEN_PLACES * len(PAGE))
        os.fdatasync(self._file)

    def time_writes(self, seconds: float) -> list[int]:
        """How many nanoseconds each takes, one after the other for so long; one at least."""
        samples_ns, end_s = [], time.monotonic() + seconds
        while not samples_ns or time.monotonic() < end_s:
            start_ns = time.perf_counter_ns()
            self.write()
            samples_ns.append(time.perf_counter_ns() - start_ns)
        return samples_ns

    def close(self) -> None:
        """Leaves the file."""
        os.close(self._file)
