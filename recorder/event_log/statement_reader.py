"""Reads an owner's statement from the event log, newest entry first."""

import bisect
from contextlib import suppress

from seriatim._core import statements
from seriatim.client._statement import INDEX_MAX, EventPosition, StatementEntry
from seriatim.journal.errors import EventLogDamaged
from seriatim.recorder.event_log.checkpoints import payload_of
from seriatim.recorder.event_log.entries import Entries
from seriatim.recorder.event_log.layout import (
    ATTRIBUTIONS,
    STATEMENTS,
    attribution_key,
    record_key,
    seq_of,
    statement_key,
)
from seriatim.recorder.event_log.reader import EventLog
from seriatim.recorder.event_log.record import Record
from seriatim.recorder.event_log.session_commands import unseal

SCAN_BYTES_MAX = 32 << 20
"""Records without an index are searched. A page ends after this much, because the recorder's other readers wait."""
LOOKUP_BYTES = 16 << 10
"""Searching this many bytes takes about as long as finding a record."""


class StatementReader:
    """Reads one page of at most `limit` entries, at or before `position`. `owner` is named as in the tables."""

    def __init__(self, owner: str, position: EventPosition, limit: int) -> None:
        self._owner, self._limit, self._scanned_bytes = owner, limit, 0
        self.entries: list[StatementEntry] = []
        self.position = position
        """No unread entry follows this position. Its seq is 0 once none is left."""
        self.is_truncated = False
        """True if the log no longer reaches back to `position`."""

    def read(self, log: EventLog) -> None:
        """Fill the page. Raises `EventLogDamaged`."""
        log.close_removed_segments()
        while (seq := self.position[0]) and not self._is_full:
            first_seqs = log._first_seqs
            if slot := bisect.bisect_right(first_seqs, seq):
                with suppress(FileNotFoundError), log._reading(first_seqs[slot - 1]) as stored:  # truncated meanwhile
                    self._read_segment(stored, first_seqs[slot - 1])
                    continue
            self.is_truncated = True
            return

    @property
    def _is_full(self) -> bool:
        return len(self.entries) >= self._limit or self._scanned_bytes >= SCAN_BYTES_MAX

    def _read_segment(self, stored: Entries, first_seq: int) -> None:
        while self.position[0] >= first_seq and not self._is_full:
            if not self._follow_link(stored):
                self._scan_record(stored, first_seq)

    def _follow_link(self, stored: Entries) -> bool:
        """Read the entry at `position`. Return False if the index does not have it."""
        chunk = stored.last(STATEMENTS, statement_key(*self.position))
        if chunk is None or (found := statements.find(payload_of(chunk[1]), self._owner, self.position)) is None:
            return False
        self.entries.append(StatementEntry(*self.position, *found[0]))
        self.position = found[1]
        return True

    def _scan_record(self, stored: Entries, first_seq: int) -> None:
        """Search the last record up to `position` that may have changed funds."""
        key, sealed = stored.last(ATTRIBUTIONS, attribution_key(self.position[0])) or (attribution_key(first_seq), b"")
        self._scanned_bytes += LOOKUP_BYTES + len(sealed)
        attribution = sealed and unseal(sealed, "the attribution of a record")
        if f"w\t{self._owner}\t".encode() in attribution:
            if (record := stored.last(record_key(seq_of(key)), record_key(seq_of(key)))) is None:
                raise EventLogDamaged(f"the record of seq {seq_of(key)} is missing")
            self._scanned_bytes += len(record[1])
            found = statements.scan(attribution, Record.decode(memoryview(record[1])).events.rows, self._owner)
            for position, entry in reversed([each for each in found if each[0] <= self.position]):
                self.position = position
                if len(self.entries) >= self._limit or self._follow_link(stored):
                    return
                self.entries.append(StatementEntry(*position, *entry))
        self.position = seq_of(key) - 1, INDEX_MAX
