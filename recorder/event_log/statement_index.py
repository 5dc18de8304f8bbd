"""Writes the index of the owners' statements. See docs/internals/event-log-format.md."""

from contextlib import suppress
from itertools import pairwise
from pathlib import Path

from seriatim._core.statements import Heads
from seriatim.journal.errors import EventLogDamaged
from seriatim.recorder.event_log.checkpoints import funds_checkpoint, payload_of, sealed_value
from seriatim.recorder.event_log.entries import Entry, scan_entries
from seriatim.recorder.event_log.layout import attribution_key, heads_key, segments, statement_key
from seriatim.recorder.event_log.reader import CommittedLog
from seriatim.recorder.event_log.record import Record
from seriatim.recorder.event_log.session_commands import unseal

_POSTING_LINE = b"\np\t"


class StatementIndex:
    """Continues the index of the log in `folder`, which ends with `seq`. Unless the venue `has_funds`, it is empty."""

    def __init__(self, folder: Path, seq: int, *, has_funds: bool) -> None:
        self.heads = Heads.after(seq, None if has_funds else "")
        if has_funds:
            # The index can begin anew at any seq, so damage that cannot be rebuilt need not stop the recorder.
            with suppress(EventLogDamaged), CommittedLog(folder) as log:
                self.heads = _recover(log, seq) or self.heads

    def entries(self, record: bytes, attribution: bytes) -> list[Entry]:
        """Advance over the next record, and return its entries in the index."""
        if _POSTING_LINE not in attribution:
            return []
        chunks = self.heads.append(attribution, Record.decode(memoryview(record)).events.rows)
        return [(statement_key(seq, index), sealed_value(seq, chunk)) for (seq, index), chunk in chunks]

    def checkpoint(self, seq: int) -> Entry:
        """The entry that accompanies the funds of the venue checkpoint at `seq`, which ends the last record."""
        return heads_key(seq), sealed_value(seq, self.heads.encode())


def _recover(log: CommittedLog, last_seq: int) -> Heads | None:
    """Replay the log from its newest checkpoint, if it has one."""
    first_seqs = segments(log.folder)
    if not first_seqs or (checkpoint := funds_checkpoint(log, last_seq)) is None:
        return None
    seq, funds = checkpoint
    stored = log.last_entry(heads_key(seq), heads_key(seq)) if funds else None
    # Funds without heads are from release 0.4.0. It never freed a wallet, so they name all owners that have entries.
    heads = Heads.after(seq, funds) if stored is None else Heads.decode(payload_of(stored.value))
    for segment, end_seq in pairwise([*first_seqs, last_seq + 1]):
        if end_seq > seq + 1:
            with log._reading(segment) as entries:
                for _, value in scan_entries(entries, attribution_key(seq + 1), attribution_key(end_seq - 1)):
                    heads.replay(unseal(value, "the attribution of a record"))
    return heads
