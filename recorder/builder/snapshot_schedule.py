"""Periodic snapshots of a recorder's or publisher's replica, so that a restart has little to replay.

The replica is serialised between two runs of blocks, which is brief. A background thread then writes the snapshot,
loads it back and compares.
"""

import time
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

from seriatim._common.closeable import Closeable
from seriatim.errors import SnapshotRefused
from seriatim.journal import JournalError
from seriatim.journal.storage.claims import WarningLogger
from seriatim.sequencer.recovery.snapshot_store import history_interval, store_snapshot
from seriatim.sequencer.replica import Replica

PAUSE_FACTOR = 20
"""The pause after a snapshot, as a multiple of its duration. A large venue's snapshot takes about a second. The pause
ends early after `history_interval` commands, so that a point-in-time query never needs a long replay.
"""


class SnapshotSchedule(Closeable):
    """Writes a verified snapshot to `folder` every `every` commands; 0 disables snapshots. A context manager."""

    def __init__(self, folder: Path, every: int, cluster_id: bytes, start_seq: int, log: WarningLogger) -> None:
        self._folder = folder
        self._interval_commands = every
        self._cluster_id = cluster_id
        self._log = log
        self._last_seq = start_seq
        self._pause_end_seq = start_seq
        self._is_requested = False
        self._started_at = self._next_at = 0.0
        self._executor = ThreadPoolExecutor(1, "snapshots")
        self._pending_write: Future[Path] | None = None
        self.taken: dict[int, Path] = {}
        """The verified snapshots on disk, by their last seq."""

    @property
    def is_enabled(self) -> bool:
        """True unless snapshots are disabled."""
        return self._interval_commands > 0

    def is_due(self, seq: int) -> bool:
        """True if a snapshot should be taken now that `seq` has been executed."""
        if self._pending_write is not None and self._pending_write.done():
            self._finish()
        is_idle = self._pending_write is None and (time.monotonic() >= self._next_at or seq >= self._pause_end_seq)
        is_reached = self._is_requested or self._interval_commands <= seq - self._last_seq
        return is_idle and self.is_enabled and is_reached

    def request_now(self) -> None:
        """Make the next snapshot due at once, unless snapshots are disabled."""
        self._is_requested = True

    def take(self, replica: Replica, after: Future[None] | None = None) -> None:
        """Serialise the replica, and write it in the background once the commit `after` has succeeded."""
        self._started_at, state = time.monotonic(), replica.state
        self._last_seq, self._is_requested = state.seq, False
        data = replica.save(self._cluster_id)
        self._pause_end_seq = state.seq + history_interval(len(data))

        def store() -> Path:
            if after is not None:
                after.result()
            return store_snapshot(self._folder, data, state, self._cluster_id, type(replica))

        self._pending_write = self._executor.submit(store)

    def _finish(self) -> None:
        """Wait for the snapshot in progress and record its result."""
        if self._pending_write is None:
            return
        try:
            self.taken[self._last_seq] = self._pending_write.result()
        except (SnapshotRefused, JournalError, OSError) as error:
            self._log.warning("snapshot failed; a restart replays from the previous one", error=str(error))
        self._pending_write = None
        now = time.monotonic()
        self._next_at = now + PAUSE_FACTOR * (now - self._started_at)

    def withdraw(self, agreed_seq: int) -> None:
        """Delete the snapshots after `agreed_seq`: this replica diverged from the live one, so no node may load
        them.
        """
        self._finish()
        for path in (path for seq, path in self.taken.items() if seq > agreed_seq):
            path.unlink(missing_ok=True)

    def close(self) -> None:
        """Wait for the snapshot in progress."""
        self._executor.shutdown()
        self._finish()
