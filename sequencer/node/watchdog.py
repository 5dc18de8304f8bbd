"""Periodic checks of a running node's environment: the journal's location, retention, disk space, clock and network."""

import time
from collections.abc import Callable
from typing import Protocol

from seriatim._common.log import Log
from seriatim.journal import JournalMoved
from seriatim.sequencer.node.retention import Retention

CHECK_INTERVAL_S = 0.5
CLOCK_WARNING_S = 1.0
"""A smaller wall clock offset is not worth a warning."""


class WatchedJournal(Protocol):
    """The part of a journal writer that the watchdog uses."""

    def check_location(self) -> None: ...


class Watchdog:
    """Runs the checks twice a second, and logs each finding once.

    Stops command intake while the journal is missing from its path, because a restart would not find new commands.
    """

    def __init__(
        self,
        journal: WatchedJournal,
        wall_ahead_ns: Callable[[], int],
        publish_free_bytes: Callable[[], object],
        set_intake_stopped: Callable[[bool], None],
        *,
        log_driver_warnings: Callable[[], None],
        log: Log,
        retention: Retention | None = None,
    ) -> None:
        self._journal = journal
        self._wall_ahead_ns = wall_ahead_ns
        self._publish_free_bytes = publish_free_bytes
        self._set_intake_stopped = set_intake_stopped
        self._log_driver_warnings = log_driver_warnings
        self._log = log
        self._retention = retention
        self._checked_at = 0.0
        self._is_clock_skewed = False
        self.moved: JournalMoved | None = None
        """The error while the journal is missing from its path, else None."""

    def do_work(self) -> None:
        """Run the checks if they are due."""
        now = time.monotonic()
        if now - self._checked_at >= CHECK_INTERVAL_S:
            self._checked_at = now
            self.check_now()

    def check_now(self) -> None:
        """Run the checks now."""
        self._check_journal()
        self._check_clock()
        self._publish_free_bytes()
        self._log_driver_warnings()
        if self._retention is not None:
            self._retention.do_work()

    def _check_journal(self) -> None:
        try:
            self._journal.check_location()
        except JournalMoved as moved:
            self._set_intake_stopped(True)
            if self.moved is None:
                self._log.error("journal moved, intake stopped", error=str(moved))
            self.moved = moved
            return
        if self.moved is not None:
            self.moved = None
            self._set_intake_stopped(False)
            self._log.info("journal path restored, intake resumed")

    def _check_clock(self) -> None:
        ahead_s = self._wall_ahead_ns() / 1e9
        if abs(ahead_s) < CLOCK_WARNING_S:
            self._is_clock_skewed = False
        elif not self._is_clock_skewed:
            self._is_clock_skewed = True
            self._log.warning(
                "wall clock stepped; slewing the journal's time towards it by 1/12 of elapsed time",
                wall_ahead_s=round(ahead_s, 3),
            )
