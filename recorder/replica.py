"""A replica that also returns the events of the blocks it executes, as natively encoded rows."""

from collections.abc import Iterable
from dataclasses import dataclass

import numpy as np

from seriatim._core.recording import Recording
from seriatim.engine import EVENT, LISTING
from seriatim.recorder.event_log import Events
from seriatim.sequencer.replica import NativeReplica, Replica, Skip


@dataclass(frozen=True, slots=True)
class Recorded:
    """The result of executing blocks."""

    commands: int
    """Number of commands in the blocks."""
    events: Events
    sessions: list[tuple[int, int]]
    """Each session with a command in the blocks, and its first command number."""
    first_events: list[tuple[int, int]]
    """Each session that gets events, and its first event number. Empty before logic version 6."""
    eventless: list[tuple[int, int, int]]
    """Seq, session and number of the commands that no event refers to."""
    gateway_commands: bytes
    """The commands that carry gateway fields, in the form that `EventLogWriter.append` takes."""
    attribution: bytes
    """The events' users, session names and client order ids. Empty without a ledger."""


class RecordingReplica(Replica):
    """A replica that returns the events of many blocks in one call."""

    def _adopt(self, native: NativeReplica, skips: Iterable[Skip]) -> None:
        super()._adopt(native, skips)
        self._recording = Recording()

    def record(self, block: bytes | memoryview) -> Recorded:
        """Execute the next block, or several concatenated. Raises as `apply`."""
        self._update_skips(self)
        recorded = self._recording.record(self._native, block)
        commands, rows, terms = recorded[:3]
        events = Events(np.frombuffer(rows, EVENT), np.frombuffer(terms, LISTING))
        return Recorded(commands, events, *recorded[3:])

    def hash_at(self, seq: int) -> int | None:
        """The state hash right after `seq`, if it was recorded within the last million seqs."""
        return self._recording.hash_at(seq)
