"""A replica that also returns the events of the blocks it executes, as natively encoded rows."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

import numpy as np

from seriatim._native import ffi, lib
from seriatim.engine import EVENT
from seriatim.errors import check
from seriatim.recorder.event_log import TERMS, Events
from seriatim.sequencer.replica import Replica, Skip


@dataclass(frozen=True, slots=True)
class Recorded:
    """The result of executing blocks. The arrays are views, valid until the next call of `record`."""

    commands: int
    """Number of commands in the blocks."""
    events: Events
    sessions: list[tuple[int, int]]
    """Each session with a command in the blocks, and its first command number."""
    first_events: list[tuple[int, int]]
    """Each session that gets events, and its first event number. Empty before events were numbered."""
    eventless: list[tuple[int, int, int]]
    """Seq, session and number of the commands that no event refers to."""
    gateway_commands: bytes
    """The commands that carry gateway fields, in the form that `EventLogWriter.append` takes."""


class RecordingReplica(Replica):
    """A replica that returns the events of many blocks in one call."""

    def _adopt(self, native: Any, skips: Iterable[Skip]) -> None:
        super()._adopt(native, skips)
        self._recording = ffi.gc(lib.seriatim_recording_new(), lib.seriatim_recording_free)
        self._recorded = ffi.new("seriatim_recorded_t *")
        self._hash = ffi.new("uint64_t *")

    def record(self, block: bytes | memoryview) -> Recorded:
        """Execute the next block, or several concatenated. Raises as `apply`."""
        out = self._recorded
        with ffi.from_buffer(block) as data:
            check(lib.seriatim_recording_apply(self._recording, self._native, data, len(data), out))
        return Recorded(
            out.commands,
            Events(_rows(out.events, out.event_count, EVENT), _rows(out.terms, out.term_count, TERMS)),
            # Natively, and in `EventLogWriter.append`, the last three are named `told`, `answered` and `kept`.
            [(entry.session, entry.number) for entry in _entries(out.sessions, out.session_count)],
            [(entry.session, entry.number) for entry in _entries(out.told, out.told_count)],
            [(entry.seq, entry.session, entry.number) for entry in _entries(out.answered, out.answered_count)],
            bytes(ffi.buffer(out.kept, out.kept_bytes)),
        )

    def hash_at(self, seq: int) -> int | None:
        """The state hash right after `seq`, if it was recorded within the last million seqs."""
        return self._hash[0] if lib.seriatim_recording_hash(self._recording, seq, self._hash) else None


def _entries(pointer: Any, count: int) -> list[Any]:
    return ffi.unpack(pointer, count) if count else []


def _rows(pointer: Any, count: int, dtype: np.dtype) -> np.ndarray:
    return np.frombuffer(ffi.buffer(pointer, count * dtype.itemsize), dtype) if count else np.zeros(0, dtype)
