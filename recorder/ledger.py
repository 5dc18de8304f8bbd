"""A replica with a ledger of orders and positions, which lets gateways and sinks resume without earlier events."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Self

import numpy as np

from seriatim._core.follower import Backlog, EventOutput
from seriatim._core.ledger import Ledger
from seriatim._core.recording import has_funds
from seriatim.client._named_sessions import FIX_SESSION, GATEWAY_SESSION
from seriatim.journal import JournalError, JournalReader
from seriatim.journal.storage.claims import WarningLogger
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.record import Record
from seriatim.recorder.replica import Recorded, RecordingReplica
from seriatim.recorder.truncation.resend_holds import UnconfirmedSession
from seriatim.sequencer.recovery.overrides import authenticated_skips
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.recovery.snapshot_store import restore_replica
from seriatim.sequencer.replica import NativeReplica, Skip, native_name


class LedgerReplica(RecordingReplica):
    """A replica that also maintains a ledger, which its snapshots include. All blocks passed in one call must
    belong to the same epoch.
    """

    def __init__(self, skips: Iterable[Skip] = ()) -> None:
        super().__init__(skips)
        self.ledger: Ledger | None = Ledger()
        """None after loading a snapshot without one, until `rebuild_ledger`."""
        self.was_loaded_without_ledger = False

    def _adopt(self, native: NativeReplica, skips: Iterable[Skip]) -> None:
        super()._adopt(native, skips)
        self._is_attributing = False

    @classmethod
    def load(cls, snapshot: bytes | memoryview, cluster_id: bytes, skips: Iterable[Skip] = ()) -> Self:
        native, ledger = Ledger.load(snapshot, cluster_id)
        replica = cls.adopt(native, skips)
        replica.ledger, replica.was_loaded_without_ledger = ledger, ledger is None
        return replica

    def save(self, cluster_id: bytes) -> bytes:
        return super().save(cluster_id) if self.ledger is None else self.ledger.save(self._native, cluster_id)

    @property
    def _attachment(self) -> Ledger | None:
        return self.ledger

    def apply(self, block: bytes | memoryview) -> int:
        return super().apply(block) if self.ledger is None else self.record(block).commands

    def record(self, block: bytes | memoryview) -> Recorded:
        self._begin_attributing()
        recorded = super().record(block)
        if self.ledger is not None:
            epoch = self._native.state().epoch
            self.ledger.apply(recorded.events.rows, recorded.eventless, recorded.gateway_commands, epoch, self._native)
        return recorded

    def _begin_attributing(self) -> None:
        if self.ledger is not None and not self._is_attributing:
            self._recording.attribute(self._native, self.ledger)
            self._is_attributing = True

    def event_output(self, backlog: Backlog) -> EventOutput:
        """The output through which a `JournalFollower` records this replica's events and advances its ledger."""
        assert self.ledger is not None, "a recorder rebuilds a missing ledger before it records"
        self._begin_attributing()
        return EventOutput(self._recording, self.ledger, backlog)

    def rebuild_ledger(self, log: EventLog, on_progress: Callable[[int], None]) -> Ledger:
        """Build the ledger from an event log that is empty or ends at this replica's position. What precedes the log is
        taken from the engine. Raises `EventLogDamaged`.
        """
        ledger, first_seq = Ledger(), log.first_seq
        for record in apply_records(ledger, log, first_seq, self.state.seq, self._native):
            on_progress(record.next_seq - 1)
        if first_seq > 1 or log.next_seq == first_seq:
            ledger.fill_gap(self._native)
        self.ledger = ledger
        return ledger

    def unconfirmed(self) -> list[UnconfirmedSession]:
        """The FIX sessions with reports that their clients have not confirmed, or that a drop copy lacks."""
        return [] if self.ledger is None else list(map(UnconfirmedSession._make, self.ledger.unconfirmed(self._native)))

    def fix_sessions(self, user: str, *, is_gateway: bool) -> np.ndarray:
        """The FIX sessions that the user may log on to, as a FIX_SESSION array."""
        rows = self.gateway_sessions(user, b"FIX", is_gateway=is_gateway)
        return rows[list(FIX_SESSION.names or ())].astype(FIX_SESSION)

    def gateway_sessions(self, user: str, prefixes: bytes = b"", *, is_gateway: bool) -> np.ndarray:
        """The response to a `GatewaySessionsRequest`, as a GATEWAY_SESSION array."""
        assert self.ledger is not None, "a recorder rebuilds a missing ledger before it serves"
        rows = self.ledger.gateway_sessions(self._native, native_name(user), is_gateway, prefixes)
        return np.frombuffer(rows, GATEWAY_SESSION)

    def has_other_ledger_than(self, other: Self) -> bool:
        """True if both replicas have a ledger, and these differ by more than the releases that derived them."""
        if self.ledger is None or other.ledger is None:
            return False
        return self.ledger.comparable(self._native) != other.ledger.comparable(other._native)

    @property
    def has_funds(self) -> bool:
        """True if the venue has funds."""
        return has_funds(self._native)

    def close(self) -> None:
        """Free the native replica and the ledger."""
        super().close()
        self.ledger = None


def apply_records(
    ledger: Ledger, log: EventLog, first_seq: int, last_seq: int, replica: NativeReplica | None = None
) -> Iterator[Record]:
    """Apply the log's events from the record that begins at `first_seq`, up to `last_seq` or the end of the log. Yields
    each record with the events that were applied.
    """
    while first_seq <= last_seq and (found := log.with_commands(first_seq)) is not None:
        record, eventless, commands = found
        if record.next_seq > last_seq + 1:
            record = record.with_events(record.events.where(record.events.rows["seq"] <= last_seq))
        ledger.apply(record.events.rows, eventless, commands, record.epoch, replica)
        yield record
        first_seq = record.next_seq


def restore_with_ledger(
    reader: JournalReader,
    key: bytes,
    log: WarningLogger,
    *,
    last_index: int | None = None,
    on_progress: Callable[[int, int], None] | None = None,
) -> LedgerReplica:
    """Like `restore_replica`. If the snapshot has no ledger, the journal is replayed from its first block; if that is
    truncated or unreadable, the replica has no ledger.
    """
    loaded = restore_replica(reader, key, log, LedgerReplica, last_index=last_index)
    if loaded.ledger is not None or reader.first_index > 1:
        return loaded
    with ExitStack() as stack:
        stack.callback(loaded.close)
        replayed = stack.enter_context(LedgerReplica(authenticated_skips(reader.meta, key)))
        state = loaded.state
        try:
            reader.seek(1)
            replay(remaining_blocks(reader, state.index), replayed, on_progress)
        except JournalError as error:
            log.warning("the journal cannot be replayed for its checkpoints", error=str(error))
        if replayed.state == state:
            loaded.ledger = replayed.ledger
        replayed.close()
        reader.seek(state.index + 1)
        stack.pop_all()
    return loaded


def newest_snapshot_has_ledger(journal: Path, key: bytes, log: WarningLogger) -> bool:
    """True if the journal's newest valid snapshot has a ledger. Raises as `restore_replica`."""
    with JournalReader(journal) as reader, restore_replica(reader, key, log, LedgerReplica) as replica:
        return replica.ledger is not None
