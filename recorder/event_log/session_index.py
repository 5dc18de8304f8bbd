"""Lookups by session in one segment. Each begins at an 's' or 't' entry. In format 1 that names a record, which is read
whole. In format 2 it is an anchor, from which native code finds the session's own rows.
"""

import sys

import numpy as np

from seriatim._common.numbers import U64_MAX
from seriatim._core import session_index as native
from seriatim._core.pages import DerivedSegment
from seriatim.engine import EVENT, EventArray
from seriatim.journal.errors import EventLogDamaged
from seriatim.recorder.event_log.entries import Entries, Entry, scan_entries
from seriatim.recorder.event_log.layout import (
    COMMAND,
    RECORDS,
    SEQ,
    SEQ_MAX,
    commands_key,
    event_key,
    eventless_key,
    is_anchor,
    number_in,
    seq_of,
    session_key,
)
from seriatim.recorder.event_log.record import Record
from seriatim.recorder.event_log.session_commands import answered_commands, unseal
from seriatim.recorder.event_log.session_events import SessionEventBatch, session_events

INDEX_STEP_BYTES = 32 * SEQ.size
"""Entries of format 1 are read in steps of this size, because their records may soon fill a batch."""


def find_command(stored: Entries, session: int, number: int) -> int | None:
    """The first seq of the last record in which the session's commands begin at or before `number`."""
    if (entry := stored.last(session_key(session, 0), session_key(session, number))) is None:
        return None
    if isinstance(stored, DerivedSegment) and is_anchor(*entry):
        return native.record_of_command(stored, session, entry[1], number)
    return int.from_bytes(entry[1])


def find_event(stored: Entries, session: int, event: int) -> Entry | None:
    """The entry from which to read an event; None unless the segment has that or an earlier event of the session."""
    return stored.last(event_key(session, 0), event_key(session, event))


def read_events(stored: Entries, entry: Entry, session: int, event: int, batch_bytes: int) -> SessionEventBatch | None:
    """The batch that holds an event, given the result of `find_event`; None if the segment ends before it."""
    if isinstance(stored, DerivedSegment) and is_anchor(*entry):
        if (found := native.read_events(stored, session, entry[1], event, min(max(batch_bytes, 0), U64_MAX))) is None:
            return None
        first_event, epoch, rows, commands = found
        return SessionEventBatch(first_event, epoch, np.frombuffer(rows, EVENT).view(EventArray), commands)
    batch = _read_records(stored, session, number_in(entry[0]), batch_bytes)
    return batch if event < batch.next_event else None


def eventless_commands(stored: Entries, record: Record) -> list[tuple[int, int, int]]:
    """Seq, session and number of a record's commands that no event refers to."""
    entries = stored.entries(eventless_key(record.first_seq), eventless_key(record.next_seq - 1), sys.maxsize)
    return [(seq_of(key), *COMMAND.unpack(value)) for key, value in entries]


def _read_records(stored: Entries, session: int, first_event: int, batch_bytes: int) -> SessionEventBatch:
    records = _session_records(stored, session, first_event, batch_bytes)
    record = Record.decode(*records.values(), with_gaps=True)
    has_commands = stored.last(commands_key(record.first_seq), commands_key(record.next_seq - 1))
    keys = [commands_key(seq) for seq in records if seq < record.next_seq] if has_commands else []
    bodies = b"".join(unseal(entry[1]) for entry in map(stored.last, keys, keys) if entry is not None)
    rows = session_events(record.events.rows, eventless_commands(stored, record), session)
    return SessionEventBatch(first_event, record.epoch, rows, answered_commands(bodies, rows)[1])


def _session_records(stored: Entries, session: int, event: int, batch_bytes: int) -> dict[int, memoryview]:
    """The records that hold a session's events from `event` on, up to `batch_bytes`, keyed by their first seq."""
    records: dict[int, memoryview] = {}
    for entry in scan_entries(stored, event_key(session, event), event_key(session, SEQ_MAX), INDEX_STEP_BYTES):
        found = None if is_anchor(*entry) else stored.last(key := RECORDS + entry[1], key)
        if found is None or ((batch_bytes := batch_bytes - len(found[1])) < 0 and records):
            break
        records[int.from_bytes(entry[1])] = memoryview(found[1])
        if batch_bytes <= 0:
            break
    if not records:
        raise EventLogDamaged(f"the record with event {event} of session {session} is missing")
    return records
