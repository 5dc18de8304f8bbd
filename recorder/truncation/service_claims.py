"""Keeps the history that a new copy of each service needs, wherever its copies run and whether or not they do.

A service has an unlocked claim on the event log, from its needed seq on. It has another on the journal, from a snapshot
before that seq on, so that a rebuilt event log reaches back as far. Both lapse and are released like a stopped
reader's. A backup and a catch-up pass the journal's claims on, because their recorder learns of the services late.
"""

import re
from collections import deque
from contextlib import suppress
from pathlib import Path

from seriatim._common.throttled_log import ThrottledLog
from seriatim.journal import HistoryTruncated, JournalError, JournalReader
from seriatim.journal.format.layout import claim_path, scan
from seriatim.journal.storage.claims import (
    place_claim,
    readers,
    service_claim_name,
    service_claims,
    snapshot_folder_name,
)
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.service_table import ServiceTable
from seriatim.recorder.truncation.holds import Hold

GRACE_S = 5.0
"""Time for which the event log keeps a replaced state, which a copy may be fetching. Also the pause after an error."""
COPY_DIGEST = re.compile("[0-9a-f]{8}")


def needed_seqs(table: ServiceTable) -> dict[str, int]:
    """Map the name of each service's claims to the first seq that it needs."""
    needing = (entry for entry in table.entries if entry.needed_seq is not None)
    return {service_claim_name(entry.name, entry.user): entry.needed_seq or 1 for entry in needing}


def journal_claims(journal: Path, needs: dict[str, int]) -> dict[str, int]:
    """Map each claim to the last block of the newest snapshot before its seq, or to 0 for the journal's beginning.
    Omits those whose history is gone. Raises `JournalError`, OSError.
    """
    if not needs:
        return {}
    claims = {}
    with JournalReader(journal) as reader:
        starts = [index for index in (0, *scan(journal).snapshots) if index >= reader.first_index - 1]
        for name, seq in needs.items():
            with suppress(HistoryTruncated):
                reader.seek_seq(seq)
                if earlier := [index for index in starts if index < reader.next_index]:
                    claims[name] = earlier[-1]
    return claims


class ServiceClaims:
    """The services' claims on a `journal` and on its event `log`, which continues with `next_seq`. `previous` is the
    table with which the recorder last ran: a claim that it implies, and that is missing, was released or has lapsed.
    """

    def __init__(self, journal: Path, log: Path, next_seq: int, previous: ServiceTable) -> None:
        self._journal, self._folder, self._next_seq = journal, log, next_seq
        self._log = ThrottledLog("seriatim.recorder")
        self._table, self._needs = previous, needed_seqs(previous)
        self._replaced = deque[tuple[float, str, int]]()
        """The end of the grace period, the claim and the seq of each replaced need."""
        self._outdated: set[str] = set()
        self._changed: set[str] = set()
        """The outdated claims that are created if they are missing."""
        self._is_current = False
        self._retry_at = self._sweep_at = 0.0

    def update(self, table: ServiceTable, now: float, *, is_current: bool) -> None:
        """Follow the table. No claim is removed unless it `is_current`, because a later table may need it."""
        if table is not self._table:
            self._note_changes(table, now)
        while self._replaced and self._replaced[0][0] <= now:
            self._outdated.add(self._replaced.popleft()[1])
        if now < self._retry_at:
            return
        try:
            if is_current and not self._is_current:
                self._outdated.update(service_claims(self._journal), service_claims(self._folder))
            if self._outdated:
                self._write(may_remove=is_current)
            self._is_current = is_current
            if is_current and table.entries and now >= self._sweep_at:
                self._sweep_at = now + GRACE_S
                self._remove_copies_claims()
        except (JournalError, OSError) as error:
            self._retry_at = now + GRACE_S
            self._log.warning("a service's claim cannot be written, so its state may be truncated", error=str(error))

    def holds(self) -> list[Hold]:
        """Until the table is current, the journal's claims also hold the event log. Any thread may call this."""
        if self._is_current or not (claims := service_claims(self._journal)):
            return []
        holds = []
        with JournalReader(self._journal) as reader:
            for name, index in claims.items():
                with suppress(HistoryTruncated):
                    reader.seek(index + 1)
                    if (block := reader.step()) is not None:
                        holds.append(Hold(name, block.first_seq, f"a new copy of {name} needs it", lapses=True))
        return holds

    def _note_changes(self, table: ServiceTable, now: float) -> None:
        old, new = self._needs, needed_seqs(table)
        changed = {name for name in old.keys() | new.keys() if old.get(name) != new.get(name)}
        self._replaced.extend((now + GRACE_S, name, old[name]) for name in changed if name in old)
        self._table, self._needs = table, new
        self._changed |= changed
        self._outdated |= changed

    def _write(self, *, may_remove: bool) -> None:
        needs = {name: seq for name, seq in self._needs.items() if name in self._outdated}
        first_seq = self._first_seq()
        on_log = {name: seq - 1 for name, seq in needs.items() if seq >= first_seq}
        for _, name, seq in self._replaced:
            if name in on_log and seq >= first_seq:
                on_log[name] = min(on_log[name], seq - 1)
        self._write_to(self._folder, on_log, may_remove=may_remove)
        self._write_to(self._journal, journal_claims(self._journal, needs), may_remove=may_remove)
        self._outdated.clear()
        self._changed.clear()

    def _write_to(self, folder: Path, claims: dict[str, int], *, may_remove: bool) -> None:
        existing = service_claims(folder)
        for name in self._outdated:
            if name in claims and (name in existing or name in self._changed):
                place_claim(folder, name, claims[name])
            elif name in existing and may_remove:
                claim_path(folder, name).unlink(missing_ok=True)

    def _first_seq(self) -> int:
        return min(segments(self._folder), default=self._next_seq)

    def _remove_copies_claims(self) -> None:
        """Remove the claims that stopped copies of release 0.4.0 took for their snapshot files. They name no user, and
        stay while such a file is the only way to start a service of that name.
        """
        first_seq, is_needless = self._first_seq(), dict[str, bool]()
        for entry in self._table.entries:
            prefix = f"service-{snapshot_folder_name(entry.name)}"
            is_kept = entry.needed_seq is not None and max(entry.needed_seq, 1) >= first_seq
            is_needless[prefix] = is_needless.get(prefix, True) and (entry.is_retired or is_kept)
        for reader in readers(self._folder):
            prefix, _, digest = reader.name.rpartition("-")
            if is_needless.get(prefix) and COPY_DIGEST.fullmatch(digest) and not reader.is_alive:
                reader.path.unlink(missing_ok=True)
