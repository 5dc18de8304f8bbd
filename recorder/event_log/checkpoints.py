"""Checkpoints in the event log. Each holds a named session's state after an event, or the venue's after a seq. See
docs/internals/checkpoint-format.md.
"""

import struct
from typing import Any, NamedTuple

import numpy as np

from seriatim.engine import LISTING
from seriatim.journal.errors import EventLogDamaged
from seriatim.recorder.event_log.damage_report import report_damage
from seriatim.recorder.event_log.entries import Entry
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
from seriatim.recorder.event_log.reader import SEQ_MAX, EventLog, IndexEntry
from seriatim.recorder.event_log.session_commands import seal, unseal

_VENUE_HEADER = struct.Struct("<qII")
"""Time, epoch and number of instruments."""
_FUNDS_SESSION = 0
"""The venue's funds are stored as the checkpoint of a session that cannot exist, where older readers ignore them."""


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
        """The key and value under which the log stores this checkpoint."""
        header = _VENUE_HEADER.pack(self.time_ns, self.epoch, len(self.terms))
        payload = header + self.terms.tobytes() + self.ledger
        return venue_checkpoint_key(self.seq), sealed_value(self.seq, payload)


def session_entries(seq: int, checkpoints: list[tuple[int, int, bytes]]) -> list[Entry]:
    """The entries of checkpoints that were taken after the command `seq`, each with its session and event number."""
    return [(checkpoint_key(session, event), sealed_value(seq, data)) for session, event, data in checkpoints]


def funds_entries(seq: int, funds: str) -> list[Entry]:
    """The entry that accompanies the venue checkpoint of `seq`, if the venue has funds."""
    return session_entries(seq, [(_FUNDS_SESSION, seq, funds.encode())] if funds else [])


def sealed_value(seq: int, payload: bytes) -> bytes:
    """The value of an entry that belongs to `seq`, and has its own checksum."""
    return SEQ.pack(seq) + seal(payload)


def payload_of(value: Any) -> bytes:
    """The content of a `sealed_value`. Raises `EventLogDamaged`."""
    return unseal(value[SEQ.size :], "a checkpoint")


def _stored_payload(log: EventLog, entry: IndexEntry) -> bytes:
    try:
        return payload_of(entry.value)
    except EventLogDamaged as error:
        raise report_damage(log.folder, f"{error} (in {log.folder})") from None


def session_checkpoint(log: EventLog, session: int, event: int) -> StoredCheckpoint | None:
    """The newest checkpoint at or before `event`. Falls back to the empty checkpoint if the log has the session's
    first event, then to the oldest checkpoint, then to None. Raises `EventLogDamaged`.
    """
    if (found := _replay_start(log, session, event)) is None:
        return None
    entry = entry_of(found.key, CHECKPOINTS)
    return BEFORE_FIRST_EVENT if entry is None else StoredCheckpoint(entry[1], _stored_payload(log, found))


def checkpoint_seq(log: EventLog, session: int, event: int) -> int:
    """The first seq of the oldest segment that is needed to regenerate a session's events after `event`."""
    if (found := _replay_start(log, session, event)) is None:
        return log.first_seq
    return (log.last_entry(found.key, found.key) or found).segment  # later segments repeat an idle session's checkpoint


def _replay_start(log: EventLog, session: int, event: int) -> IndexEntry | None:
    """The entry of the newest checkpoint at or before `event`, or of the first event, or of the oldest checkpoint."""
    return (
        log.last_entry(checkpoint_key(session, 0), checkpoint_key(session, event))
        or log.first_entry(event_key(session, 1), event_key(session, 1))
        or log.first_entry(checkpoint_key(session, 0), checkpoint_key(session, SEQ_MAX))
    )


def venue_checkpoint(log: EventLog, seq: int | None) -> VenueCheckpoint | None:
    """The newest checkpoint at or before `seq`; without a seq, the oldest. Raises `EventLogDamaged`."""
    first = venue_checkpoint_key(0)
    if seq is None:
        found = log.first_entry(first, venue_checkpoint_key(SEQ_MAX))
    else:
        found = log.last_entry(first, venue_checkpoint_key(seq))
    if found is None:
        return None
    payload = _stored_payload(log, found)
    time_ns, epoch, count = _VENUE_HEADER.unpack_from(payload)
    terms = np.frombuffer(payload, LISTING, count, _VENUE_HEADER.size).copy()
    ledger = payload[_VENUE_HEADER.size + terms.nbytes :]
    return VenueCheckpoint(seq_of(found.key), time_ns, epoch, terms, ledger)


def funds_checkpoint(log: EventLog, seq: int) -> tuple[int, str] | None:
    """The seq and the funds of the newest venue checkpoint at or before `seq`, or else those of a new venue if the log
    is whole. Raises `EventLogDamaged`.
    """
    if (venue := log.last_entry(venue_checkpoint_key(0), venue_checkpoint_key(seq))) is None:
        return (0, "") if log.first_seq == 1 else None
    key = checkpoint_key(_FUNDS_SESSION, seq_of(venue.key))
    if (found := log.last_entry(key, key)) is not None:
        return seq_of(venue.key), _stored_payload(log, found).decode()
    return (seq_of(venue.key), "") if log.first_seq <= venue.segment else None  # or it was truncated meanwhile


def last_segment_has_checkpoints(log: EventLog) -> bool:
    """True if the last segment has a venue checkpoint, so that readers need no earlier segment."""
    for first_seq in segments(log.folder)[-1:]:
        with log._reading(first_seq) as entries:
            return entries.last(venue_checkpoint_key(0), venue_checkpoint_key(SEQ_MAX)) is not None
    return False
