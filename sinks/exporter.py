"""The main loop of a sink: tail a recorder's event log, write batches to a store, and reopen it after outages."""

import time
from collections.abc import Callable
from pathlib import Path
from threading import Event

import numpy as np

from seriatim._common.log import Log
from seriatim.errors import ConfigError
from seriatim.recorder.event_log import EventLog, Events
from seriatim.recorder.event_log.layout import read_meta
from seriatim.recorder.follow.sources import LogSource
from seriatim.sinks.passwords import redact
from seriatim.sinks.store import BatchRefused, Checkpoint, Store, StoreBusy, StoreUnavailable

log = Log("seriatim.sink")

POLL_S = 0.02
RETRY_S = 1.0
CHECK_INTERVAL_S = 1.0
"""While nothing is written, the store is checked at this interval."""
SHRINK_FACTOR = 4
BATCHES_BEFORE_GROWTH = 8


def journal_id_of(folder: Path) -> str:
    """Return the id of the journal that an event log was recorded from. Raises ConfigError."""
    cluster_id = (read_meta(folder) or {}).get("cluster")
    if not isinstance(cluster_id, str):
        raise ConfigError(f"there is no event log in {folder}; create one with `seriatim recorder`")
    return cluster_id


class BatchLimit:
    """The size of the next batch: a fraction of one that was refused, doubling again while full batches succeed."""

    def __init__(self) -> None:
        self._limit: int | None = None
        self._full_batches = 0

    def of(self, store: Store) -> int:
        """Return the most events to write at once."""
        return min(self._limit or store.events_max, store.events_max)

    def on_refused(self, events: int) -> None:
        """Record a batch that the store has refused."""
        self._limit, self._full_batches = max(events // SHRINK_FACTOR, 1), 0

    def on_written(self, events: int) -> None:
        """Record a batch that the store has accepted."""
        if events == self._limit:
            self._full_batches += 1
            if self._full_batches == BATCHES_BEFORE_GROWTH:
                self._limit, self._full_batches = 2 * events, 0


class Exporter:
    """Copies an event log to a store. Other threads may read its public attributes and set `stopped`.

    `address` is the store's, whose password must stay out of the log.
    """

    def __init__(
        self, folder: Path, kind: str, open_store: Callable[[str], Store], *, once: bool, address: str
    ) -> None:
        self._folder, self._kind, self._open_store = folder, kind, open_store
        self._once, self._address = once, address
        self._journal = journal_id_of(folder)
        self._limit = BatchLimit()
        self.stopped = Event()
        self.store: Store | None = None
        """The store, while it is open."""
        self.location = ""
        """The store's location, once it has been open."""
        self.seq = self.events = 0

    def run(self) -> None:
        """Copy until stopped; with `once`, only up to the log's current end. Raises ConfigError and PositionGone."""
        with EventLog(self._folder) as self._log:
            while not self.stopped.is_set():
                try:
                    with self._open_store(self._journal) as store:
                        self.store, self.seq, self.location = store, store.checkpoint.seq - 1, store.location
                        log.info("sink started", seq=store.checkpoint.seq)
                        self._export(store)
                    return
                except StoreUnavailable as error:
                    self.store = None
                    self._on_unavailable(error)

    def _on_unavailable(self, error: StoreUnavailable) -> None:
        if self.stopped.is_set():
            return
        if not self.location and not isinstance(error, StoreBusy):
            raise ConfigError(str(error)) from error
        log.warning("nothing can be written; what is missed comes later", error=redact(str(error), self._address))
        self.stopped.wait(RETRY_S)

    def _export(self, store: Store) -> None:
        checked_at = time.monotonic()
        while not self.stopped.is_set():
            has_written = self._write_batch(store)
            is_at_end = not has_written or self.seq + 1 >= self._log.next_seq
            if self._once and not has_written:
                return
            deadline = time.monotonic() + (0.0 if self._once else store.pause_s if has_written else POLL_S)
            while is_at_end and time.monotonic() < deadline and not self.stopped.wait(POLL_S):
                if time.monotonic() - checked_at >= CHECK_INTERVAL_S:
                    store.check()
                    checked_at = time.monotonic()

    def _write_batch(self, store: Store) -> bool:
        """Write the next events. Return False if there are none."""
        limit, parts = self._limit.of(store), list[Events]()
        source = LogSource(self._log, *store.checkpoint[:2])
        while sum(map(len, parts)) < limit and (part := source.poll()) is not None:
            parts.append(part)
        if not any(map(len, parts)):
            self.seq = source.next_seq - 1
            return False
        rows, terms = np.concatenate([part.rows for part in parts]), np.concatenate([part.terms for part in parts])
        events = Events(rows[:limit], terms)
        try:
            store.write(events, Checkpoint.after(events))
        except BatchRefused:
            self._limit.on_refused(len(events))
            raise
        self._limit.on_written(len(events))
        self.seq = (source.next_seq if len(rows) <= limit else store.checkpoint.seq) - 1
        self.events += len(events)
        return True
