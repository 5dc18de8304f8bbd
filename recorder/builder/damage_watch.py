"""Finds the damage in a running service's log, and determines how much of it the journal can rebuild."""

import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

from seriatim._common.closeable import Closeable
from seriatim._common.log import Log
from seriatim.journal import JournalReader
from seriatim.journal.errors import EventLogDamaged
from seriatim.journal.format.layout import scan
from seriatim.recorder.event_log import EventLogWriter, Examination, SegmentEnd
from seriatim.recorder.event_log.damage_report import last_report_ns
from seriatim.sequencer.recovery.snapshot_store import load_newest_snapshot
from seriatim.sequencer.replica import Replica

T = TypeVar("T")

PAUSE_FACTOR = 10
"""Damage that cannot be rebuilt is reported again and again. So the pause after a requested examination is this many
times its duration.
"""


class RebuildDue(EventLogDamaged):
    """A service has set damaged records aside, and rebuilds them when it is started again."""


def rebuilding(run_service: Callable[[], T]) -> T:
    """Call a function that starts and runs a service, and again whenever that has set damaged records aside."""
    while True:
        with suppress(RebuildDue):
            return run_service()


class DamageWatch(Closeable):
    """Examines a log in the background: up to the segment of `until_seq` now, and all of it after a reader's report."""

    def __init__(self, writer: EventLogWriter, until_seq: int) -> None:
        self._writer, self._report_ns = writer, last_report_ns(writer.folder)
        self._examination = Examination(writer.folder, until_seq)
        self._requested_at: float | None = None
        self._next_at = 0.0

    @property
    def is_examining(self) -> bool:
        """True until `poll` has returned the results of the current examination."""
        return self._examination._is_running

    def poll(self) -> list[SegmentEnd]:
        """The damaged segments, once for each examination. Never blocks."""
        damaged, now = list(iter(self._examination.poll, None)), time.monotonic()
        if damaged or self.is_examining:
            return damaged
        if self._requested_at is not None:
            self._next_at, self._requested_at = now + PAUSE_FACTOR * (now - self._requested_at), None
        if now >= self._next_at and (report_ns := last_report_ns(self._writer.folder)) != self._report_ns:
            self._report_ns, self._requested_at = report_ns, now
            self._examination.close()
            self._writer._restore_meta()
            self._examination = Examination(self._writer.folder, None)
        return []

    def close(self) -> None:
        """Stop the examination. Idempotent."""
        self._examination.close()


def first_rebuildable_seq(journal: Path, snapshots: Path, key: bytes, kind: type[Replica], log: Log) -> int | None:
    """The first seq that a replica can execute: on a truncated journal, the one after the oldest usable snapshot."""
    with JournalReader(journal) as reader:
        if reader.first_index == 1:
            return 1
        for index in (index for index in scan(snapshots).snapshots if index + 1 >= reader.first_index):
            if (replica := load_newest_snapshot(snapshots, reader, key, log, kind, last_index=index)) is not None:
                with replica:
                    return replica.state.seq + 1
    return None
