"""Checkpoints in the event log: of a named session as of one of its events, and of the venue as of a seq. See
docs/internals/checkpoint-format.md.
"""

import struct
from typing import Any, NamedTuple

import numpy as np

from seriatim.engine import TERMS
from seriatim.engine.terms import without_gaps
from seriatim.recorder.event_log.layout import (
    CHECKPOINTS,
    SEQ,
    checkpoint_key,
    entry_of,
    event_key,
    segments,
    seq_of,
    venue_checkpoint_key,
)
from seriatim.recorder.event_log.reader import SEQ_MAX, EventLog
from seriatim.recorder.event_log.session_commands import seal, unseal

Entry = tuple[bytes, bytes]
"""A key and its value."""

_VENUE_HEADER = struct.Struct("<qII")
"""Time, epoch and number of instruments."""


class StoredCheckpoint(NamedTuple):
    """A session's checkpoint."""

    last_event: int
    data: bytes


BEFORE_FIRST_EVENT = StoredCheckpoint(0, b"")


class VenueCheckpoint(NamedTuple):
    """The venue's state after the command `seq`."""

    seq: int
    time_ns: int
    epoch: int
    terms: np.ndarray
    ledger: bytes

    def entry(self) -> Entry:
        """The entry that stores it."""
        header = _VENUE_HEADER.pack(self.time_ns, self.epoch, len(self.terms))
        return venue_checkpoint_key(self.seq), _value(
            self.seq, header + without_gaps(self.terms).tobytes() + self.ledger
        )


def session_entries(seq: int, checkpoints: list[tuple[int, int, bytes]]) -> list[Entry]:
    """The entries of checkpoints that were taken after the command `seq`, each with its session and event number."""
    return [(checkpoint_key(session, event), _value(seq, data)) for session, event, data in checkpoints]


def _value(seq: int, payload: bytes) -> bytes:
    return SEQ.pack(seq) + seal(payload)


def payload_of(value: Any) -> bytes:
    """The content of a checkpoint's entry. Raises `EventLogDamaged`."""
    return unseal(value[SEQ.size :], "a checkpoint")


def session_checkpoint(log: EventLog, session: int, event: int) -> StoredCheckpoint | None:
    """The newest checkpoint at or before `event` whose later events are in the log, or else the oldest. None if there
    is neither. Raises `EventLogDamaged`.
    """
    found = log.last_entry(checkpoint_key(session, 0), checkpoint_key(session, event))
    if found is None and log.first_entry(event_key(session, 1), event_key(session, 1)):
        return BEFORE_FIRST_EVENT
    found = found or log.first_entry(checkpoint_key(session, 0), checkpoint_key(session, SEQ_MAX))
    if found is None or (entry := entry_of(found.key, CHECKPOINTS)) is None:
        return None
    return StoredCheckpoint(entry[1], payload_of(found.value))


def checkpoint_seq(log: EventLog, session: int, event: int) -> int:
    """The first seq of the segment from which the log is needed to regenerate a session's events after `event`."""
    found = log.last_entry(checkpoint_key(session, 0), checkpoint_key(session, event))
    found = found or log.first_entry(event_key(session, 0), event_key(session, SEQ_MAX))
    return log.first_seq if found is None else found.segment


def venue_checkpoint(log: EventLog, seq: int | None) -> VenueCheckpoint | None:
    """The newest checkpoint at or before `seq`; without a seq, the oldest. Raises `EventLogDamaged`."""
    first = venue_checkpoint_key(0)
    if seq is None:
        found = log.first_entry(first, venue_checkpoint_key(SEQ_MAX))
    else:
        found = log.last_entry(first, venue_checkpoint_key(seq))
    if found is None:
        return None
    payload = payload_of(found.value)
    time_ns, epoch, count = _VENUE_HEADER.unpack_from(payload)
    terms = np.frombuffer(payload, TERMS, count, _VENUE_HEADER.size).copy()
    ledger = payload[_VENUE_HEADER.size + terms.nbytes :]
    return VenueCheckpoint(seq_of(found.key), time_ns, epoch, terms, ledger)


def last_segment_has_checkpoints(log: EventLog) -> bool:
    """True if the log could be continued from its last segment alone."""
    found = log.last_entry(venue_checkpoint_key(0), venue_checkpoint_key(SEQ_MAX))
    return found is not None and found.segment == max(segments(log.folder))
