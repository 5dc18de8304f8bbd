"""Reads a media driver's warnings about the network: a path with too small an MTU, and refused streams."""

import time
from contextlib import suppress

from seriatim._common.closeable import Closeable
from seriatim._common.throttled_log import ThrottledLog
from seriatim.aeron import AeronError, CncFile

PREFIX = "network: "
"""Marks them in the driver's error log, as in `aeron/io/c/warnings.h`."""
RECENT_S = 15
"""Age up to which a warning may explain a timeout, as in `aeron/io/c/client_warnings.c`."""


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


def with_mtu_warning(message: str, aeron_dir: str) -> str:
    """Extend a timeout's message if the driver has recently found a path's MTU too small."""
    with suppress(AeronError, OSError), CncFile(aeron_dir) as file:
        if found := [warning for warning in _warnings(file, time.time() - RECENT_S) if "MTU" in warning]:
            return f"{message}; {found[-1]}"
    return message


def _warnings(file: CncFile, since: float) -> list[str]:
    records = file.errors(int(since * 1e3) - 10)  # the driver's clock is coarse
    return [record.text.removeprefix(PREFIX) for record in records if record.text.startswith(PREFIX)]
