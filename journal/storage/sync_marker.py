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
    """Renew the mark. If that fails, readers take the journal for stale, which is safe."""
    with suppress(OSError):
        try:
            os.utime(folder / IN_SYNC_NAME)
        except FileNotFoundError:
            (folder / IN_SYNC_NAME).touch(file_mode(folder))


def is_in_sync(folder: Path) -> bool:
    """True if the journal had all of the cluster's committed blocks a moment ago."""
    try:
        return abs(time.time() - (folder / IN_SYNC_NAME).stat().st_mtime) < IN_SYNC_S
    except OSError:
        return False
