"""The main loop of a sink: read events from a source, write batches to a store, and reopen it after outages.

Several sinks may share a database, because a batch is committed only if the stored checkpoint has not moved. A sink
that finds it moved stands by, and takes over once the checkpoint stops advancing.
"""

import time
from collections.abc import Callable
from contextlib import closing, suppress
from functools import partial
from threading import Event

from seriatim._common.log import Log
from seriatim.errors import ConfigError, LogRewound, PositionGone
from seriatim.recorder.event_log import NO_EVENTS
from seriatim.sinks.cursor import needed_seq
from seriatim.sinks.passwords import redact
from seriatim.sinks.source import EventCursor, EventSource
from seriatim.sinks.store import BatchRefused, Checkpoint, FundsStore, Store, StoreBusy, StoreUnavailable, Superseded

log = Log("seriatim.sink")

BATCH_INTERVAL_S = 0.05
"""Minimum time between the starts of two batches at the end of the log, where events arrive one by one."""
WAIT_S = 0.25
"""The longest wait for events, and so the time in which an idle sink notices a stop."""
REBUILD_TIMEOUT_S = 30.0
"""With `once`, the time for which a running recorder that is behind the store may make no progress."""
RETRY_S = 1.0
CHECK_INTERVAL_S = 1.0
"""While nothing is written, the store and the log's history are checked at this interval."""
SHRINK_FACTOR = 4
BATCHES_BEFORE_GROWTH = 8


class BatchLimit:
    """Adaptive batch size: it shrinks after a refused batch, and doubles again while full batches succeed."""

    def __init__(self) -> None:
        self._limit: int | None = None
        self._full_batches = 0

    def of(self, store: Store) -> int:
        """Return the maximum number of events in the next batch."""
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
    """Copies events to a store. Other threads may read its public attributes and set `stopped`.

    `address` is the store's address. It is used only to redact the password from log messages.
    """

    def __init__(
        self,
        open_source: Callable[[], EventSource],
        open_store: Callable[[str], Store],
        *,
        once: bool,
        take_back: bool,
        address: str,
        on_start: Callable[[], None],
    ) -> None:
        self._on_start = on_start
        self._open_source, self._open_store = open_source, open_store
        self._once, self._take_back, self._address = once, take_back, address
        self._limit = BatchLimit()
        self._last_seen: Checkpoint | None = None
        self.stopped = Event()
        self.store: Store | None = None
        """The store, while it is open."""
        self.location = ""
        """The store's location, once it has responded."""
        self.has_failed = False
        """True from a failure until the store has accepted a batch or passed a check, not merely been reopened."""
        self.is_standby = False
        """Set when another sink is found writing to the store; cleared when this sink writes a batch."""
        self.seq = self.events = 0

    def run(self) -> None:
        """Copy until stopped; with `once`, only up to the log's current end. Raises ConfigError and PositionGone."""
        with closing(self._open_source()) as self._source:
            while not self.stopped.is_set():
                try:
                    with self._open_store(self._source.journal) as store:
                        self._run_with(store)
                    return
                except StoreUnavailable as error:
                    self.store = None
                    self._on_unavailable(error)

    def _run_with(self, store: Store) -> None:
        self._source.claim(store, None)
        self.store, self.seq, self.location = store, store.checkpoint.seq - 1, store.location
        last_seen, self._last_seen = self._last_seen, store.checkpoint
        if not self.is_standby:
            log.info("sink started", seq=store.checkpoint.seq)
        if last_seen is None:
            self._on_start()
        if self.is_standby and store.checkpoint != last_seen:
            self._source.claim(store, needed_seq(store.checkpoint))
            raise Superseded("the other sink is still writing")
        self._export(store)

    def _on_unavailable(self, error: StoreUnavailable) -> None:
        self.has_failed = self._once or not isinstance(error, Superseded)
        if self.stopped.is_set():
            return
        if isinstance(error, StoreBusy):
            self.location = self.location or error.location
        elif not self.location:
            raise ConfigError(str(error)) from error
        if self.has_failed:
            log.warning("cannot write to the store; the sink will catch up", error=redact(str(error), self._address))
        elif not self.is_standby:
            self.is_standby = True
            log.info("another sink is writing to the store; standing by")
        self._source.pause()
        self.stopped.wait(RETRY_S)

    def _export(self, store: Store) -> None:
        """Write batches. If the store has diverged from the log or ends before it, first resolve that."""
        while not self.stopped.is_set():
            try:
                return self._write_batches(store)
            except LogRewound:
                self._source.resolve_divergence(store, take_back=self._take_back)
            except PositionGone as error:
                self._source.resolve_gap(store, error, None if self._once else partial(self.stopped.wait, RETRY_S))
        return None

    def _write_batches(self, store: Store) -> None:
        cursor = self._source.cursor(store.checkpoint)
        self._checked_at = time.monotonic()
        if not cursor.verify() and not self._await_log(store, cursor):
            return
        self._claim(store)
        if isinstance(store, FundsStore) and store.may_lack_funds:
            _load_skipped_funds(store, cursor)
        while not self.stopped.is_set():
            started_at = time.monotonic()
            has_written = self._write_batch(store, cursor)
            self.seq = cursor.next_seq - 1
            if self._once and cursor.is_at_end:
                if (checkpoint := cursor.idle_checkpoint()) is not None:  # the log after an archive may begin there
                    store.write(NO_EVENTS, checkpoint)
                break
            if not has_written:
                cursor.await_events(min(WAIT_S, CHECK_INTERVAL_S))
                self._check_if_due(store, cursor)
            elif cursor.is_at_end:
                self._idle(store, cursor, max(store.pause_s, started_at + BATCH_INTERVAL_S - time.monotonic()))
        with suppress(LogRewound, PositionGone):  # the next run reports them, and may need the earlier claim
            if cursor.verify():
                self._claim(store)

    def _claim(self, store: Store) -> None:
        self._source.claim(store, needed_seq(store.checkpoint))
        self._claimed_at = time.monotonic()

    def _write_batch(self, store: Store, cursor: EventCursor) -> bool:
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
        if self.is_standby:
            self.is_standby = False
            log.info("this sink has taken over the store", seq=int(events.rows["seq"][0]))
        self._limit.on_written(len(events))
        if time.monotonic() - self._claimed_at >= CHECK_INTERVAL_S:
            self._claim(store)
        self._checked_at, self.has_failed = time.monotonic(), False
        self.events += len(events)
        return True

    def _idle(self, store: Store, cursor: EventCursor, seconds: float) -> None:
        """Wait, unless a full batch accumulates."""
        deadline = time.monotonic() + seconds
        while (left_s := deadline - time.monotonic()) > 0:
            is_full = cursor.wait(min(left_s, CHECK_INTERVAL_S), self.stopped, store.events_max)
            if self.stopped.is_set():
                return
            self._check_if_due(store, cursor)
            if is_full:
                return

    def _check_if_due(self, store: Store, cursor: EventCursor) -> None:
        if time.monotonic() - self._checked_at >= CHECK_INTERVAL_S and not self.stopped.is_set():
            store.check()
            if cursor.verify():
                self._claim(store)
            self._checked_at, self.has_failed = time.monotonic(), False

    def _await_log(self, store: Store, cursor: EventCursor) -> bool:
        """Wait for the log to catch up with the store; return False if stopped. The log's next events show whether it
        lagged or was restored.
        """
        end_seq, grown_at = cursor.end_seq, time.monotonic()
        problem = (
            f"the store is ahead of the event log, which ends with seq {end_seq}: the recorder is behind, or "
            "the journal was restored"
        )
        if not self._once or cursor.is_recording:
            log.warning(f"{problem}; waiting")
        while not self.stopped.is_set():
            is_recording = cursor.is_recording
            if cursor.verify():
                return True
            if cursor.end_seq != end_seq:
                end_seq, grown_at = cursor.end_seq, time.monotonic()
            if self._once and (not is_recording or time.monotonic() - grown_at > REBUILD_TIMEOUT_S):
                raise ConfigError(f"{problem}. Run the sink again once node and recorder have started")
            cursor.await_events(WAIT_S)
            self._check_if_due(store, cursor)
        return False


def _load_skipped_funds(store: FundsStore, cursor: EventCursor) -> None:
    if (funds := cursor.funds()) is None:
        log.info("an older sink began this store; if the venue had assets then, run this one once on a recorder's LOG")
        return
    if funds.assets:
        log.warning("an older sink has skipped postings, transfers and fees", before_seq=cursor.next_seq)
    store.load_funds(funds)
