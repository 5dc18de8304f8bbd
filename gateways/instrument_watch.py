"""Keeps a gateway's instrument table current, by querying a recorder: periodically while the gateway is in use, and
whenever a client needs it, such as for an unknown symbol.

Correctness does not depend on the periodic queries: the engine rejects an order for a retired id. An unused gateway
makes none, which frees a recorder's connection and its log buffers. It catches up before the next logon.
"""

import math
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from functools import lru_cache, partial
from typing import NamedTuple

import numpy as np

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import RecorderQuery
from seriatim.client._funds import funds_form, read_response
from seriatim.client._instruments import query_instruments
from seriatim.config import ClientConfig
from seriatim.engine.terms import LISTING_WITH_MINIMUMS
from seriatim.errors import Disconnected, FollowRefused, SeriatimError
from seriatim.gateways.query_pacing import RETRY_S, pause_after
from seriatim.schemas import FollowEnd

INTERVAL_S, PERIODIC_ROWS_PER_S = 1.0, 20_000
"""Minimum time between periodic queries, and their maximum rows per second, which matters in a large venue."""
LINGER_S = 60.0
"""Time for which a gateway keeps watching after its last use."""
RESUME_TIMEOUT_S = 1.0
"""Time that a client waits for the first query of a watch that resumes."""
NO_INSTRUMENTS = np.empty(0, LISTING_WITH_MINIMUMS)
NO_WALLETS = "instrument lookup"
"""The label of a tenant without wallets, so that a query for its funds returns only assets and instruments."""

QuoteAssets = list[tuple[int, str]]
"""The ids of the funded instruments, each with its quote asset."""
_Response = tuple[np.ndarray, QuoteAssets]


class _RunningQuery(NamedTuple):
    started_at: float
    result: Future[_Response | None]
    abandoned: threading.Event


class InstrumentWatch:
    """Passes `deliver` all instruments as a LISTING_WITH_MINIMUMS array: after each requested query, and after a
    periodic one that has found a change. The quote assets that go with them are empty unless `has_quote_assets`.

    The queries run in a thread, which calls `wake` when one has ended. Everything else runs in the owner's thread,
    which calls `poll` after `wake`, after any other method, and at `due_at`. `config` returns the gateway's current
    settings. Times are those of `time.monotonic`.
    """

    def __init__(
        self,
        config: Callable[[], ClientConfig],
        pool: RecorderConnectionPool,
        deliver: Callable[[np.ndarray, QuoteAssets], None],
        wake: Callable[[], object],
        *,
        has_quote_assets: bool = False,
    ) -> None:
        self._config, self._pool, self._deliver, self._wake = config, pool, deliver, wake
        self._has_quote_assets = has_quote_assets
        self._thread = ThreadPoolExecutor(1, "seriatim-instruments")
        self._running: _RunningQuery | None = None
        self._requested_at = self._used_until = self._next_requested_at = self._next_periodic_at = -math.inf
        self._unanswered_since = math.inf
        """The start of the first query after the last successful one."""
        self.rows = NO_INSTRUMENTS
        """The rows that were delivered last."""
        self.as_of = self.attempted_at = -math.inf
        """The start of the last successful query, and of the last that has ended in any way."""
        self.error: SeriatimError | None = None
        """The error of the last query, if it has failed."""
        self.resumed_at = -math.inf
        """The time of the first use after the last rest."""
        self.is_stopped = False

    def use(self) -> None:
        """Watch for the next `LINGER_S`. After a rest, this requests a query."""
        if time.monotonic() >= self._used_until:
            self.resumed_at = self.request()
        self._used_until = time.monotonic() + LINGER_S

    @property
    def has_resumed(self) -> bool:
        """False while it rests, and until its first query after that has ended."""
        return time.monotonic() < self._used_until and self.attempted_at >= self.resumed_at

    def request(self) -> float:
        """Request a query that reflects all that the venue has acknowledged. While the watch is in use, it is retried
        until it succeeds. Return the present time, which `as_of` then reaches.
        """
        self._requested_at = time.monotonic()
        return self._requested_at

    def deadline(self, requested_at: float, timeout_s: float) -> float:
        """Return the time at which a request is given up. Only the first waits `timeout_s` for a silent recorder. The
        watch's own pause between queries does not count.
        """
        return min(self._unanswered_since, max(requested_at, self._next_requested_at)) + timeout_s

    @property
    def due_at(self) -> float:
        """The start of the next query; infinite while one is running or none is needed."""
        is_used = time.monotonic() < self._used_until
        if self._running is not None or self.is_stopped:
            return math.inf
        if self._requested_at > (self.as_of if is_used else self.attempted_at):
            return self._next_requested_at
        return self._next_periodic_at if is_used else math.inf

    def poll(self) -> None:
        """Deliver the result of a query that has ended, and start the next if it is due. This never blocks."""
        if (query := self._running) is not None and query.result.done():
            self._running = None
            self._finish(query.started_at, query.result.result)
        if (now := time.monotonic()) >= self.due_at:
            # A periodic query need not be current, which takes a commit in a cluster.
            known, abandoned = None if self._requested_at > self.as_of else self.rows, threading.Event()
            result = self._thread.submit(self._fetch, self._config(), known, partial(_check_wanted, abandoned))
            self._running = _RunningQuery(now, result, abandoned)
            self._unanswered_since = min(self._unanswered_since, now)
            result.add_done_callback(lambda _: self._wake())

    def load(self, config: ClientConfig) -> None:
        """Restart, and run a query with these settings in the caller's thread. See `error` for its failure."""
        self.restart()
        self._finish(time.monotonic(), partial(self._fetch, config, None, lambda: None))

    def restart(self) -> None:
        """Abandon the running query and forget all failures, because the recorder may be another one now."""
        if self._running is not None:
            self._running.abandoned.set()
        self._running, self._unanswered_since, self._next_requested_at = None, math.inf, -math.inf

    def clear(self) -> None:
        """Restart, and forget the results so far, as the owner has."""
        self.restart()
        self.rows, self.as_of, self.attempted_at = NO_INSTRUMENTS, -math.inf, -math.inf

    def stop(self) -> None:
        """End all queries, without blocking."""
        self.restart()
        self.is_stopped = True

    def join(self) -> None:
        """Wait for the thread, after `stop`."""
        self._thread.shutdown()

    def _finish(self, started_at: float, result: Callable[[], _Response | None]) -> None:
        self.attempted_at = started_at
        try:
            response = result()
        except (SeriatimError, OSError) as error:
            failure = Disconnected(f"the query failed: {error}; try again")
            self.error = error if isinstance(error, SeriatimError) else failure
            self._next_requested_at, self._next_periodic_at = started_at + RETRY_S, started_at + INTERVAL_S
            return
        self.as_of, self.error, self._unanswered_since = started_at, None, math.inf
        if response is not None:
            self.rows = response[0]
            self._deliver(*response)
        self._next_requested_at = started_at + pause_after(len(self.rows))
        self._next_periodic_at = started_at + max(INTERVAL_S, len(self.rows) / PERIODIC_ROWS_PER_S)

    def _fetch(self, config: ClientConfig, known: np.ndarray | None, check: Callable[[], None]) -> _Response | None:
        """Query the instruments and then the assets, which are thus at least as recent. A periodic query has the
        `known` rows, and returns None if they are unchanged.
        """
        rows = query_instruments(config, self._pool, check, is_current=known is None)
        if known is not None and np.array_equal(rows, known):
            return None
        return rows, _quote_assets(config, self._pool, check) if self._has_quote_assets else []


def _check_wanted(abandoned: threading.Event) -> None:
    if abandoned.is_set():
        raise Disconnected("the query was abandoned")


def _quote_assets(config: ClientConfig, pool: RecorderConnectionPool, check: Callable[[], None]) -> QuoteAssets:
    forms = [funds_form(config.user, tenant=NO_WALLETS)]
    query = RecorderQuery(config, "the assets", forms, pool, is_current=False, outage_s=config.timeout_s)
    try:
        response = query.result(check)
    except FollowRefused as error:
        if error.reason != FollowEnd.UNSUPPORTED_VERSION:
            raise
        return []  # a venue whose recorders predate funds has none
    return _parse_quote_assets(bytes(response.payload))


@lru_cache(maxsize=1)
def _parse_quote_assets(payload: bytes) -> QuoteAssets:
    return [(each.terms.id, each.quote) for each in read_response(payload).instruments]
