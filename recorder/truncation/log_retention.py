"""Applies the retention policy to an event log or a public log, in a background thread of its writer.

The new start is durable before a segment is removed, so that a restart can distinguish truncation from loss.
"""

import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from threading import Event
from typing import NamedTuple, Protocol

import numpy as np

from seriatim._common.atomic_files import sync_folder
from seriatim._common.closeable import Closeable
from seriatim._common.log import Log
from seriatim.config import RetentionPolicy
from seriatim.errors import SeriatimError
from seriatim.journal import EventLogDamaged, JournalDamaged, JournalLocked
from seriatim.journal.format.layout import segment_path
from seriatim.journal.storage.lock import truncating
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.journal.storage.preallocation import discard
from seriatim.metrics._retention import RetentionCounts
from seriatim.recorder.event_log.layout import segments, write_start
from seriatim.recorder.event_log.segment_file import record_header
from seriatim.recorder.truncation.archive import archive_segment
from seriatim.recorder.truncation.holds import Excess, Hold, claim_holds, lacks_space

INTERVAL_S = 2.0


class LogSettings(Protocol):
    """The settings that `LogRetention` needs."""

    @property
    def log(self) -> Path: ...
    @property
    def aeron_dir(self) -> str: ...
    @property
    def segment_bytes(self) -> int: ...
    @property
    def retention(self) -> RetentionPolicy: ...


class _Usage(NamedTuple):
    kept_bytes: int
    held_bytes: dict[str, int]


def _size_bytes(segment: Path) -> int:
    """The size of a segment. One that is damaged for good must still expire."""
    try:
        return used_bytes(segment)
    except JournalDamaged:
        return 0


class LogRetention(Closeable):
    """Truncates a log and publishes its size. `what` is the log's name in messages. `holds()` returns the writer's own
    holds. It may search the log, so it is called in the background, and only if there is a segment to remove. A context
    manager; a failed attempt is logged and retried.
    """

    def __init__(
        self,
        settings: LogSettings,
        what: str,
        identity: tuple[bytes, np.dtype],
        holds: Callable[[], list[Hold]],
        log: Log,
    ) -> None:
        self._settings, self._folder, self._policy = settings, settings.log, settings.retention
        self._what = what
        self._identity = identity
        """The journal's cluster id and the log's row type."""
        self._holds = holds
        self._log = log
        self._counts = RetentionCounts(what, settings.aeron_dir)
        self._executor = ThreadPoolExecutor(1, "retention")
        self._attempt: Future[_Usage | None] | None = None
        self._next_at = 0.0
        self._is_closing = Event()
        self._last_error = ""
        self._lapsed: set[str] = set()

    def do_work(self) -> None:
        """Start an attempt if one is due. Never blocks."""
        if self._attempt is not None and self._attempt.done():
            self._finish()
        if self._attempt is None and time.monotonic() >= self._next_at:
            self._attempt = self._executor.submit(self._try_to_truncate)
        self._counts.write()

    def truncate(self) -> None:
        """Truncate now, and wait for it."""
        self._finish()
        self._try_to_truncate()

    def _finish(self) -> None:
        if self._attempt is not None and (usage := self._attempt.result()) is not None:
            self._counts.report(*usage)
        self._attempt, self._next_at = None, time.monotonic() + INTERVAL_S

    def _try_to_truncate(self) -> _Usage | None:
        try:
            return self._truncate()
        except JournalLocked:
            return None  # the log is being examined
        except (SeriatimError, OSError) as error:
            self._warn(error)
            return None

    def _truncate(self) -> _Usage:
        excess = Excess(self._folder, self._policy, self._end_time_ns, _size_bytes)
        holds = self._current_holds(self._holds(), excess) if excess.count else []
        removed = 0
        for first, end in zip(excess.removable(*holds), excess.segments[1:], strict=False):
            if self._is_closing.is_set():
                break
            if not self._archive(first):
                holds.append(Hold("archive", first, self._last_error))
                break
            with truncating(self._folder):
                # A claim may have appeared or moved back during the copy.
                if any(hold.first_needed < end for hold in claim_holds(self._folder, "seq", self._log)):
                    break
                write_start(self._folder, end)
                discard(segment_path(self._folder, first))
                sync_folder(self._folder)
            removed, self._last_error = removed + 1, ""
        if removed:
            first_seq, held_by = excess.segments[removed], excess.held_by(*holds)
            self._log.info(f"{self._what} truncated", removed=removed, first_seq=first_seq, held_by=held_by)
        return _Usage(excess.kept_bytes(removed), excess.held_bytes(*holds))

    def _end_time_ns(self, first_seq: int) -> int:
        try:
            last = record_header(self._folder, first_seq)
        except EventLogDamaged:  # it ends no later than the next segment's first record
            following = next((seq for seq in segments(self._folder) if seq > first_seq), None)
            if following is None or (last := record_header(self._folder, following, following)) is None:
                raise
        return last.time_ns if last is not None else 0

    def _current_holds(self, own_holds: list[Hold], excess: Excess) -> list[Hold]:
        """The holds of readers' claims, plus the writer's own holds that have not lapsed."""
        is_full = lacks_space(self._folder, self._settings.segment_bytes)
        lapsed = set(excess.held_bytes(*(hold for hold in own_holds if hold.lapses))) if is_full else set()
        for name in sorted(lapsed - self._lapsed):
            self._log.warning("disk nearly full: a hold has lapsed, and its events may be removed", holder=name)
        self._lapsed = lapsed
        claims = claim_holds(self._folder, "seq", self._log, lapse_before=excess.end if is_full else 0)
        return [*(hold for hold in own_holds if hold.name not in lapsed), *claims]

    def _archive(self, first_seq: int) -> bool:
        """Copy a segment to the archive, if there is one. Return False if that fails."""
        try:
            if self._policy.archive is not None:
                archive_segment(self._folder, first_seq, self._policy.archive, *self._identity)
        except (SeriatimError, OSError) as error:
            self._warn(error)
            return False
        return True

    def _warn(self, error: Exception) -> None:
        if str(error) != self._last_error:
            self._last_error = str(error)
            self._log.warning(f"the {self._what} cannot be truncated", error=self._last_error)

    def close(self) -> None:
        """Wait for the segment in progress. Idempotent."""
        self._is_closing.set()
        self._executor.shutdown()
        self._counts.close()
