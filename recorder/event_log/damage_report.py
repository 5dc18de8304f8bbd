"""A reader that meets damage reports it to the log's writer, by touching `writer.lock`. The writer examines the log
before it changes anything, so a wrong report does no harm.
"""

import os
from contextlib import suppress
from pathlib import Path

from seriatim.journal.errors import EventLogDamaged
from seriatim.journal.format.layout import WRITER_LOCK_NAME


def report_damage(folder: Path, problem: object, service: str = "recorder") -> EventLogDamaged:
    """Report damage, if this process may write to the log, and return the error to raise."""
    with suppress(OSError):
        os.utime(folder / WRITER_LOCK_NAME)
    return EventLogDamaged(f"{problem}; read it again when it has been rebuilt, or else restart the {service}")


def last_report_ns(folder: Path) -> int:
    """A time that changes with each report."""
    with suppress(OSError):
        return os.stat(folder / WRITER_LOCK_NAME).st_mtime_ns
    return 0
