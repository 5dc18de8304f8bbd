"""The main loop of a sink: tail a recorder's event log, write batches to a store, and reopen it after outages."""

import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from threading import Event

from seriatim._common.log import Log
from seriatim.errors import ConfigError, LogRewound, PositionGone
from seriatim.recorder.event_log import NO_EVENTS, EventLog
from seriatim.recorder.event_log.claim import LogClaim
from seriatim.recorder.event_log.layout import read_meta
from seriatim.sinks.baseline import common_baseline, oldest_baseline
from seriatim.sinks.cursor import Cursor
from seriatim.sinks.passwords import redact
from seriatim.sinks.store import START, BatchRefused, Store, StoreBusy, StoreUnavailable

log = Log("seriatim.sink")

POLL_S = 0.02
RETRY_S = 1.0
CHECK_INTERVAL_S = 1.0
"""While nothing is written, the store and the log's history are checked at this interval."""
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
        self, folder: Path, kind: str, open_store: Callable[[str], Store], *, once: bool, take_back: bool, address: str
    ) -> None:
        self._folder, self._kind, self._open_store = folder, kind, open_store
        self._once, self._take_back, self._address = once, take_back, address
        self._journal = journal_id_of(folder)
        self._limit = BatchLimit()
        self.stopped = Event()
        self.store: Store | None = None
        """The store, while it is open."""
        self.location = ""
        """The store's location, once it has responded."""
        self.has_failed = False
        """True from a failure until the store has accepted a batch or passed a check. Opening it proves too little."""
        self.seq = self.events = 0

    def run(self) -> None:
        """Copy until stopped; with `once`, only up to the log's current end. Raises ConfigError and PositionGone."""
        claim = None
        with EventLog(self._folder) as self._log, ExitStack() as stack:
            while not self.stopped.is_set():
                try:
                    with self._open_store(self._journal) as store:
                        if claim is None:
                            claim = LogClaim(self._folder, f"sink-{self._kind}", store.location)
                            self._claim = stack.enter_context(claim)
                        self.store, self.seq, self.location = store, store.checkpoint.seq - 1, store.location
                        log.info("sink started", seq=store.checkpoint.seq)
                        self._export(store)
                    return
                except StoreUnavailable as error:
                    self.store, self.has_failed = None, True
                    self._on_unavailable(error)

    def _on_unavailable(self, error: StoreUnavailable) -> None:
        if self.stopped.is_set():
            return
        if isinstance(error, StoreBusy):
            self.location = self.location or error.location
        elif not self.location:
            raise ConfigError(str(error)) from error
        log.warning("nothing can be written; what is missed comes later", error=redact(str(error), self._address))
        self._log.close_removed_segments()
        self.stopped.wait(RETRY_S)

    def _export(self, store: Store) -> None:
        """Write batches. If the store has diverged from the log or ends before it, first resolve that."""
        while not self.stopped.is_set():
            try:
                return self._write_batches(store)
            except LogRewound:
                self._resolve_divergence(store)
            except PositionGone:
                self._resolve_gap(store)
        return None

    def _write_batches(self, store: Store) -> None:
        cursor = Cursor(self._log, self._journal, store.checkpoint)
        self._checked_at = time.monotonic()
        if cursor.verify():
            self._claim.advance(cursor.needed_seq)
        else:
            self._await_log(store, cursor)
        while not self.stopped.is_set():
            has_written = self._write_batch(store, cursor)
            self.seq = cursor.next_seq - 1
            if self._once and cursor.is_at_end:
                if (checkpoint := cursor.idle_checkpoint()) is not None:  # the next log may begin only there
                    store.write(NO_EVENTS, checkpoint)
                return
            if cursor.is_at_end or not has_written:
                self._idle(store, cursor, store.pause_s if has_written else POLL_S)

    def _write_batch(self, store: Store, cursor: Cursor) -> bool:
        """Write the next events. Return False if there are none."""
        batch = cursor.read(self._limit.of(store))
        if batch is None:
            return False
        events, checkpoint = batch
        try:
            store.write(events, checkpoint)
        except BatchRefused:
            self._limit.on_refused(len(events))
            raise
        self._limit.on_written(len(events))
        self._claim.advance(cursor.needed_seq)
        self._checked_at, self.has_failed = time.monotonic(), False
        self.events += len(events)
        return True

    def _idle(self, store: Store, cursor: Cursor, seconds: float) -> None:
        """Wait, unless a full batch accumulates."""
        deadline = time.monotonic() + seconds
        while (left_s := deadline - time.monotonic()) > 0 and not self.stopped.wait(min(left_s, CHECK_INTERVAL_S)):
            if time.monotonic() - self._checked_at >= CHECK_INTERVAL_S:
                store.check()
                cursor.verify()
                self._checked_at, self.has_failed = time.monotonic(), False
                if self._log.next_seq - cursor.next_seq >= store.events_max:
                    return

    def _await_log(self, store: Store, cursor: Cursor) -> None:
        """Wait for a log that ends before the store. Its next events show whether it lags or was restored."""
        problem = (
            f"the store is ahead of the event log, which ends with seq {self._log.next_seq - 1}: the recorder is "
            "behind, or the journal was restored"
        )
        if self._once:
            raise ConfigError(f"{problem}. Run the sink again once node and recorder have started")
        log.warning(f"{problem}; waiting")
        while not self.stopped.is_set() and not cursor.verify():
            self._idle(store, cursor, CHECK_INTERVAL_S)

    def _resolve_divergence(self, store: Store) -> None:
        problem = "the store holds events that this venue does not have, as after a restore"
        baseline = common_baseline(self._log, store.checkpoint)
        if baseline is None:
            raise ConfigError(
                f"{problem}. They cannot be taken back, because the event log, which begins with seq "
                f"{self._log.first_seq}, has no state that the store is known to share: use a new store"
            ) from None
        seq = baseline.checkpoint.seq
        self._claim.advance(max(seq - 1, START.seq))
        if not self._take_back:
            raise ConfigError(
                f"{problem}. The store is unchanged, and may be their only record. Add --take-back to undo what it "
                f"has from seq {seq} on, or use a new store"
            ) from None
        log.warning(f"{problem}; taking them back", from_seq=seq, to_seq=store.checkpoint.seq)
        store.reset(baseline)

    def _resolve_gap(self, store: Store) -> None:
        first_seq = self._log.first_seq
        if store.checkpoint != START:
            raise PositionGone(
                f"the store ends at seq {store.checkpoint.seq}, but the event log in {self._folder} begins with seq "
                f"{first_seq}: run it with --once on an archive that has the events in between, or use a new store",
                first_seq,
            ) from None
        try:
            baseline = oldest_baseline(self._log)
        except PositionGone:
            problem = (
                f"the event log in {self._folder} begins with seq {first_seq}, and lacks the instruments, live orders "
                "and positions from before that: run this release's recorder on it"
            )
            if self._once:
                raise PositionGone(problem, first_seq) from None
            log.warning(f"{problem}; waiting")
            self.stopped.wait(RETRY_S)
            return
        lacks = "ended orders and trades" if baseline.positions is not None else "ended orders, trades and positions"
        log.warning(f"the event log is truncated, so the store lacks earlier {lacks}", from_seq=baseline.checkpoint.seq)
        store.reset(baseline)
