"""A file whose modification time shows a journal's readers when its cluster member was last in sync with a leader.

An idle venue writes no blocks, so the journal itself looks the same when its member is down, paused or cut off.
"""

import os
import time
from contextlib import suppress
from pathlib import Path

from seriatim.journal.format.layout import IN_SYNC_NAME
from seriatim.journal.system.permissions import file_mode

IN_SYNC_S = 2.0
"""Lifetime of a mark. A member renews it several times a second, and an election takes less than this."""


def mark_in_sync(folder: Path) -> None:
    """Renew the mark. If that fails, readers treat the journal as stale, which is safe."""
    with suppress(OSError):
        try:
            os.utime(folder / IN_SYNC_NAME)
        except FileNotFoundError:
            (folder / IN_SYNC_NAME).touch(file_mode(folder))


class SyncMarker:
    """Renews a member's mark, except for `settle_s` after a pause. A member that resumes still believes it is the
    leader, or reads the outdated reports that its socket has buffered.
    """

    def __init__(self, folder: Path, settle_s: float) -> None:
        self._folder, self._settle_s = folder, settle_s
        self._updated_at = self._settled_at = _uptime_s()

    def update(self, *, seems_in_sync: bool) -> None:
        """Call this several times a second, even while the member is behind."""
        now = _uptime_s()
        if now - self._updated_at > IN_SYNC_S:
            self._settled_at = now + self._settle_s
        self._updated_at = now
        if seems_in_sync and now >= self._settled_at:
            mark_in_sync(self._folder)


def _uptime_s() -> float:
    """Seconds since boot. Unlike `time.monotonic`, this includes time spent suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def is_in_sync(folder: Path) -> bool:
    """True if the journal had all of the cluster's committed blocks a moment ago."""
    try:
        return abs(time.time() - (folder / IN_SYNC_NAME).stat().st_mtime) < IN_SYNC_S
    except OSError:
        return False
