"""Keeps the differences between a venue file, as it is on disk, and the log."""

import threading
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim.auth.keys import retiring_file
from seriatim.cluster.settings.differences import Difference, summary, with_objections
from seriatim.cluster.settings.held import ACCESS_KINDS, differences
from seriatim.cluster.settings.table import Settings
from seriatim.errors import ConfigError, NoAnswer, SeriatimError
from seriatim.venue.settings.declared import Declared
from seriatim.venue.settings.listing_plan import HeldListing
from seriatim.venue.settings.sync import FileSync
from seriatim.venue.settings_files import KEY_FILE

log = Log("seriatim.up")

DELETED = "it was deleted from the file, and stays in effect until a reload"
INTERVAL_S, RETRY_S = 2.0, 0.25
PAUSE_FACTOR, PAUSE_MAX_S = 10, 120.0
"""A comparison may replay the journal. The pause after it keeps constant changes from taking more of a core."""


class FileWatch:
    """Compares on a thread of its own, and only when the file, the settings or the listing have changed.

    `read` reads the file, and `local` returns this machine's copy of the settings and its node's `listing seq`, which
    is negative while that is down. `catch_up` applies what a start has left for later.
    """

    def __init__(
        self,
        path: Path,
        sync: FileSync,
        read: Callable[[], Declared],
        local: Callable[[], tuple[Settings, int]],
        catch_up: Callable[[], None],
    ) -> None:
        self._path, self._sync, self._read, self._local, self._catch_up = path, sync, read, local, catch_up
        self.differences: list[Difference] = []
        self._file, self._faults, self._halts = sync.accepted, list[Difference](), list[Difference]()
        self._stamps: object = None
        self._inputs: object = None
        """Those of the last comparison, if that was complete."""
        self._requested = self._done = 0
        self._changed, self._is_stopping = threading.Condition(), False
        self._thread = threading.Thread(target=self._run, name="seriatim-settings", daemon=True)
        self._log = ThrottledLog("seriatim.up")

    def start(self) -> None:
        """Start the thread."""
        self._thread.start()

    def refresh(self, timeout_s: float) -> bool:
        """Compare now. Return False if that takes longer, or fails."""
        with self._changed:
            request = self._requested = self._requested + 1
            self._changed.notify_all()
            return self._changed.wait_for(lambda: self._done >= request, timeout_s) and self._inputs is not None

    def stop(self, timeout_s: float) -> None:
        """End the thread."""
        self._is_stopping = True
        if self._thread.is_alive():
            self.refresh(0)
            self._thread.join(timeout_s)

    def _run(self) -> None:
        while not self._is_stopping:
            request = self._requested
            started = time.thread_time()
            is_applied = self._attempt(self._catch_up, "the venue file is not applied yet")
            self._attempt(self._compare, "cannot compare the venue file with the log")
            spent_s = time.thread_time() - started
            pause_s = min(max(INTERVAL_S, PAUSE_FACTOR * spent_s), PAUSE_MAX_S) if is_applied else max(RETRY_S, spent_s)
            with self._changed:
                self._done = request
                self._changed.notify_all()
                self._changed.wait_for(lambda: self._requested > self._done or self._is_stopping, pause_s)

    def _attempt(self, step: Callable[[], None], failure: str) -> bool:
        """Return False if the venue has not responded."""
        try:
            step()
        except Exception as error:  # it is tried again, and must never stop a venue
            reason = str(error) if isinstance(error, SeriatimError | OSError) else repr(error)
            if not self._is_stopping:
                self._log.warning(failure, error=reason)
            return not isinstance(error, NoAnswer)
        return True

    def _compare(self) -> None:
        keys = self._file.key_files
        stamps = [*map(_stamp, (self._path, self._path.with_name(KEY_FILE), *keys, *map(retiring_file, keys)))]
        if stamps != self._stamps or self._faults:
            try:
                self._file, self._faults = self._read(), []
            except ConfigError as error:
                self._file, self._faults = self._sync.accepted, [Difference("the file", "invalid", str(error))]
            self._stamps = stamps
        (settings, seq), file, objections = self._local(), self._file, self._sync.objections
        with suppress(NoAnswer):
            self._halts = self._sync.halts.differences(lambda: self._sync.log.listing("executed seq").listed)
        faults, accepted = [*self._faults, *self._halts], self._sync.accepted
        if (inputs := (file, faults, settings.revision, seq, objections, accepted)) == self._inputs:
            return
        self._inputs = None
        kinds = [kind for kind in ACCESS_KINDS if kind in file.kinds]
        found = differences(file.access, settings, kinds, file.omitted) if settings.revision else []
        found = [
            Difference(it.name, "differs", DELETED) if it.state == "unlisted" and accepted.access.get(it.name) else it
            for it in found
        ]
        try:
            if "instrument" in file.kinds and seq >= 0:
                found += HeldListing(self._sync.log.listed(seq)).differences(file.listing)
            self._inputs = inputs if seq >= 0 or "instrument" not in file.kinds else None
        finally:
            self._publish(with_objections([*faults, *found], objections))

    def _publish(self, found: list[Difference]) -> None:
        known, self.differences = {*self.differences}, found
        if new := [each for each in found if each.state != "unlisted" and each not in known]:
            log.warning("the venue file differs from the log, whose settings apply", differences=summary(new))


def _stamp(path: Path) -> object:
    with suppress(OSError):
        status = path.stat()
        return status.st_ino, status.st_ctime_ns, status.st_size
    return None
