"""Takes the checkpoints that a recorder stores in its event log, and ensures that a snapshot holds its ledger."""

from collections.abc import Callable
from pathlib import Path

import numpy as np

from seriatim._common.log import Log
from seriatim._core.ledger import SNAPSHOT_LOGIC_VERSION_MIN
from seriatim.engine.terms import LISTING_WITH_MINIMUMS, as_listings
from seriatim.errors import SnapshotRefused
from seriatim.recorder.builder.committer import Committer
from seriatim.recorder.builder.snapshot_schedule import SnapshotSchedule
from seriatim.recorder.event_log.checkpoints import (
    Entry,
    VenueCheckpoint,
    funds_entries,
    last_segment_has_checkpoints,
    session_entries,
)
from seriatim.recorder.event_log.reader import CommittedLog
from seriatim.recorder.event_log.statement_index import StatementIndex
from seriatim.recorder.ledger import LedgerReplica
from seriatim.recorder.truncation.holds import Hold

log = Log("seriatim.recorder")

AWAITING_SNAPSHOT = Hold(
    "checkpoints",
    1,
    f"the recorder rebuilds its checkpoints from it, until a snapshot of logic version {SNAPSHOT_LOGIC_VERSION_MIN} "
    "holds them",
    lapses=True,
)


class Checkpointer:
    """Takes checkpoints of a replica at the end of the event log in `folder`. Rebuilds the ledger if the replica
    has none, calling `on_progress` with each seq reached. `output` records from there on. Raises `EventLogDamaged`.
    """

    def __init__(
        self,
        replica: LedgerReplica,
        folder: Path,
        snapshots: SnapshotSchedule,
        statements: StatementIndex,
        *,
        committer: Committer,
        on_progress: Callable[[int], None],
    ) -> None:
        self._replica, self._snapshots, self._statements = replica, snapshots, statements
        self._needs_snapshot = replica.was_loaded_without_ledger
        self._awaited_seq = 0
        """The ledger is safe once a snapshot at or after this seq is stored."""
        with CommittedLog(folder) as event_log:
            self._ledger = replica.ledger or replica.rebuild_ledger(event_log, on_progress)
            needs_checkpoints = replica.state.seq > 0 and not last_segment_has_checkpoints(event_log)
        self._committer, self.output = committer, replica.event_output(committer.backlog)
        committer.initial_entries, committer.late_entries = (
            self.take_all() if needs_checkpoints else [],
            self._take_large,
        )
        if replica.was_loaded_without_ledger and self._ledger.is_partial():
            log.warning("history is truncated: older orders lack their gateway fields, and positions omit older trades")

    def take_all(self) -> list[Entry]:
        """Extend the commit in progress to the replica's position, and return the checkpoints of the venue and of every
        named session there.
        """
        return self._take(of_all=True)

    def _take_large(self) -> list[Entry]:
        return self._take(of_all=False) if self._ledger.has_large_checkpoints_due() else []

    def _take(self, *, of_all: bool) -> list[Entry]:
        with self._committer.collecting():
            records, sessions, capture = self.output.capture_checkpoints(self._replica.release(), of_all=of_all)
            self._committer.append(records)
            state, count = capture.state, len(sessions)
            heads = [self._statements.checkpoint(state.seq)] if of_all and self._replica.has_funds else []
        try:
            checkpoints = [(*position, data) for position, data in zip(sessions, capture.take(0, count), strict=True)]
        except SnapshotRefused as error:
            log.warning("checkpoints failed, and are taken again", error=str(error))
            return self.take_all()
        self._ledger.schedule_checkpoints([(session, event, len(data)) for session, event, data in checkpoints])
        entries = session_entries(state.seq, checkpoints)
        if of_all:
            instruments, ledger, funds = capture.take(count, count + 3)
            listings = as_listings(np.frombuffer(instruments, LISTING_WITH_MINIMUMS))
            venue = VenueCheckpoint(state.seq, state.time_ns, state.epoch, listings, ledger)
            entries += [*funds_entries(state.seq, funds.decode()), *heads, venue.entry()]
        return entries

    def do_work(self) -> None:
        """If no snapshot contains the ledger yet, request one as soon as the logic version allows it."""
        state = self._replica.state
        if 0 < state.logic_version < SNAPSHOT_LOGIC_VERSION_MIN:
            self._needs_snapshot = True
        elif self._needs_snapshot:
            self._awaited_seq, self._needs_snapshot = state.seq, False  # in this order, for `holds`
            self._snapshots.request_now()

    def holds(self) -> list[Hold]:
        """A hold on the whole event log while a restart would rebuild the ledger from it. Any thread may call this."""
        is_awaiting = self._needs_snapshot or max(self._snapshots.taken.copy(), default=0) < self._awaited_seq
        return [AWAITING_SNAPSHOT] if is_awaiting and self._snapshots.is_enabled else []
