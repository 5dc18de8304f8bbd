"""Times one write and flush of a preallocated page: the lower bound for any durable write to a disk."""

import os
import time
from pathlib import Path

PAGE = b"\xa5" * 4096
PAGES = 256


class PageWriter:
    """Overwrites the pages of a preallocated file."""

    def __init__(self, path: Path) -> None:
        self._file = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
        os.pwrite(self._file, PAGE * PAGES, 0)
        os.fsync(self._file)
        self._written = 0

    def write(self) -> None:
        """Write the next page and flush it."""
        self._written += 1
        os.pwrite(self._file, PAGE, self._written % PAGES * len(PAGE))
        os.fdatasync(self._file)

    def time_writes(self, seconds: float) -> list[int]:
        """Write repeatedly for `seconds`, at least once, and return each write's duration in nanoseconds."""
        samples_ns, end_s = [], time.monotonic() + seconds
        while not samples_ns or time.monotonic() < end_s:
            start_ns = time.perf_counter_ns()
            self.write()
            samples_ns.append(time.perf_counter_ns() - start_ns)
        return samples_ns

    def close(self) -> None:
        """Close the file without removing it."""
        os.close(self._file)
