"""Reads a media driver's warnings about the network: a path with too small an MTU, and refused streams."""

import time

from seriatim._common.closeable import Closeable
from seriatim._common.throttled_log import ThrottledLog
from seriatim.aeron import CncFile

PREFIX = "network: "
"""Marks them in the driver's error log, as in `aeron/io/c/warnings.h`."""


class DriverWarnings(Closeable):
    """Copies the warnings of the driver in `aeron_dir` to the log `name`. A context manager."""

    def __init__(self, aeron_dir: str, name: str) -> None:
        self._file = CncFile(aeron_dir)
        self._log = ThrottledLog(name)
        self._read_at = time.time()

    def log_new(self) -> None:
        """Log the warnings since the last call."""
        since, self._read_at = self._read_at, time.time()
        for warning in _warnings(self._file, since):
            self._log.warning(warning)

    def close(self) -> None:
        self._file.close()


def _warnings(file: CncFile, since: float) -> list[str]:
    records = file.errors(int(since * 1e3) - 10)  # the driver's clock is coarse
    return [record.text.removeprefix(PREFIX) for record in records if record.text.startswith(PREFIX)]
