"""Periodic snapshots of a recorder's or publisher's replica, so that a restart has little to replay.

The replica is captured between two runs of blocks. A background thread then writes the snapshot, loads it back and
compares. While a publisher shares a recorder's replica, one capture serves both.
"""

import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from threading import Lock

from seriatim._common.closeable import Closeable
from seriatim._common.heap import trim_heap
from seriatim._common.limits import AdaptiveInterval
from seriatim._core.follower import Agent, Capture
from seriatim.errors import SnapshotRefused
from seriatim.journal import JournalError
from seriatim.journal.format.layout import scan, snapshot_path
from seriatim.journal.storage.claims import WarningLogger
from seriatim.sequencer.recovery.snapshot_store import HISTORY_BYTES_PER_COMMAND, history_interval, store_snapshot
from seriatim.sequencer.replica import Replica, read_state

PAUSE_FACTOR = 20
"""With a fixed interval, the pause after a snapshot, as a multiple of its duration. The pause ends early after
`history_interval` commands, so that a point-in-time query never needs a long replay.
"""
JOURNAL_BYTES_PER_COMMAND = 128
"""With an adaptive interval, this much of the journal counts as a command, if that gives more."""


def _newest_bytes(folder: Path) -> int:
    """The size of the newest snapshot; 0 if there is none."""
    with suppress(OSError, JournalError):
        return sum(snapshot_path(folder, index).stat().st_size for index in scan(folder).snapshots[-1:])
    return 0


class SnapshotSchedule(Closeable):
    """Writes a verified snapshot to `folder` every `every` commands; 0 disables snapshots. An `AdaptiveInterval`
    grows with the snapshots, so that they cost a fixed share of the replay that they save. A context manager.
    """

    def __init__(self, folder: Path, every: int, cluster_id: bytes, start_seq: int, log: WarningLogger) -> None:
        self._folder = folder
        self._every, self._is_adaptive = every, isinstance(every, AdaptiveInterval)
        self._cluster_id = cluster_id
        self._log = log
        self.block_bytes = 0
        """The size of the blocks after `start_seq`, which the caller updates."""
        self._last_seq, self._last_block_bytes = start_seq, 0
        self._snapshot_bytes = _newest_bytes(folder) if self.is_enabled else 0
        self._host: SnapshotSchedule | None = None
        self._guest: tuple[SnapshotSchedule, Replica] | None = None
        self._guest_lock = Lock()
        self._shared: Capture | None = None
        """The host's capture, whose second part is this schedule's next snapshot."""
        self._is_requested = False
        self._started_at = self._next_at = 0.0
        self._executor = ThreadPoolExecutor(1, "snapshots")
        self._pending_write: Future[Path] | None = None
        self.taken: dict[int, Path] = {}
        """The verified snapshots on disk, by their last seq."""

    @property
    def is_enabled(self) -> bool:
        """True unless snapshots are disabled."""
        return self._every > 0

    def is_due(self, seq: int) -> bool:
        """True if a snapshot should be taken now that `seq` has been executed."""
        if self._pending_write is not None and self._pending_write.done():
            self._finish()
        if self._pending_write is not None or not self.is_enabled:
            return False
        if self._host is not None:
            return self._shared is not None
        commands = seq - self._last_seq
        if self._is_adaptive:
            commands = max(commands, (self.block_bytes - self._last_block_bytes) // JOURNAL_BYTES_PER_COMMAND)
            return self._is_requested or commands >= max(self._every, self._snapshot_bytes // HISTORY_BYTES_PER_COMMAND)
        has_paused = time.monotonic() >= self._next_at or commands >= history_interval(self._snapshot_bytes)
        return has_paused and (self._is_requested or commands >= self._every)

    def share_with(self, host: "SnapshotSchedule", replica: Replica) -> None:
        """Take the snapshots of `replica` with those of `host`, whose engine it shares, if their intervals agree."""
        if self._host is None and (self._every, self._is_adaptive) == (host._every, host._is_adaptive):
            self._host, host._guest = host, (self, replica)

    def stop_sharing(self) -> None:
        """Undo `share_with`. Call it while the engine is still shared."""
        if self._host is not None:
            with self._host._guest_lock:
                self._host._guest = None
            self._host = self._shared = None

    def request_now(self) -> None:
        """Make the next snapshot due at once, unless snapshots are disabled."""
        self._is_requested = True

    def take(
        self,
        replica: Replica,
        agent: Agent | None = None,
        begin_commit: Callable[[], Future[None] | None] = lambda: None,
    ) -> None:
        """Capture the replica, which an `agent` may be advancing, and write it in the background. It waits for a
        commit, so that it is never ahead of the log.
        """
        self._started_at, shared, self._shared = time.monotonic(), self._shared, None
        capture, part = (self._capture(replica, agent), 0) if shared is None else (shared, 1)
        state, commit = read_state(capture.state), begin_commit()
        self._last_seq, self._last_block_bytes, self._is_requested = state.seq, self.block_bytes, False

        def store() -> Path:
            (data,) = capture.take(part, part + 1)
            self._snapshot_bytes = len(data)
            if commit is not None:
                commit.result()
            return store_snapshot(self._folder, data, state, self._cluster_id, type(replica))

        self._pending_write = self._executor.submit(store)
        self._executor.submit(trim_heap)  # the snapshot and the replica that verified it are garbage by then

    def _capture(self, replica: Replica, agent: Agent | None) -> Capture:
        with self._guest_lock:
            guest = self._guest
            replicas = [replica] if guest is None else [replica, guest[1]]
            native, attachments = replica.release(), [each._attachment for each in replicas]
            capture = Capture.snapshots(agent or Agent(native), native, self._cluster_id, attachments)
            if guest is not None:
                guest[0]._shared = capture
            return capture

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
