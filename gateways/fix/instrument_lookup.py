"""Serves the native loops from the instrument watch. A client that sent an unknown symbol waits for a lookup."""

import math
import time
from collections.abc import Callable

import numpy as np

from seriatim._common.log import Log
from seriatim._core.fix import Gateway
from seriatim._transport.discovery import addresses_of
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.config import ClientConfig
from seriatim.gateways.instrument_watch import InstrumentWatch

log = Log("seriatim.fix")

TIMEOUT_S = 2.0
"""After this long a single recorder counts as unavailable, and lookups complete without it until it is back. With
several recorders the client's timeout applies instead, because a query waits this long before it tries the next one.
"""
WAIT_MIN_S = 0.02
"""Time that a lookup waits for an unavailable recorder. A client that cannot do without it repeats the lookup."""


class InstrumentLookup:
    """`config` returns the current settings for recorder queries, and `wake` makes the caller `poll`."""

    def __init__(
        self, gateway: Gateway, config: Callable[[], ClientConfig], wake: Callable[[], None], *, has_market_data: bool
    ) -> None:
        self._gateway, self._config, self._has_market_data = gateway, config, has_market_data
        self._pool = RecorderConnectionPool()
        self.watch = InstrumentWatch(config, self._pool, gateway.update_instruments, wake, has_quote_assets=True)
        self._requested_at: float | None = None
        """The start of the lookup in progress."""
        self._timeout_s = TIMEOUT_S
        self._is_unavailable = self._is_suspended = False
        self._market_rows: np.ndarray | None = self.watch.rows
        """The rows whose minimums the market data loop has; None while it waits for them."""

    def load(self, config: ClientConfig) -> None:
        """Load the instruments. This blocks, so that no client is served over a new connection without them."""
        self.watch.load(config)
        if self.watch.error is not None:
            log.warning("instrument query failed", error=str(self.watch.error))

    def request(self) -> None:
        """Begin a lookup. The order entry loop requests one at a time."""
        config = self._config()
        addresses = addresses_of(config)
        self._timeout_s = config.timeout_s if addresses.is_cluster or len(addresses.recorders) > 1 else TIMEOUT_S
        self._requested_at = self.watch.request()

    def suspend(self) -> None:
        """Hold lookups during a failover, so that orders are not rejected merely because no recorder responds."""
        self._is_suspended = True

    def resume(self) -> None:
        """Continue after `suspend`, with the recorder that is preferred now and a new timeout."""
        if self._is_suspended:
            self._is_suspended = False
            self.watch.restart()
            if self._requested_at is not None:
                self.request()

    @property
    def due_at(self) -> float:
        """The time of the next `poll`."""
        return min(self.watch.due_at, self._deadline)

    def poll(self) -> None:
        """Advance the watch and the lookup, without blocking."""
        watch = self.watch
        watch.poll()
        if self._requested_at is not None and watch.as_of >= self._requested_at:
            self._finish(is_unavailable=False)
        elif time.monotonic() >= self._deadline:
            if not self._is_unavailable:
                reason = str(watch.error or f"no recorder responded within {self._timeout_s:g} s")
                log.warning("instrument lookup failed; new instruments are unknown until it succeeds", error=reason)
            self._finish(is_unavailable=True)
        if self._has_market_data and (rows := watch.rows if watch.has_resumed else None) is not self._market_rows:
            self._market_rows = rows
            self._gateway.set_market_minimums(rows)

    def close(self) -> None:
        """End the watch."""
        self.watch.stop()
        self.watch.join()
        self._pool.close()

    @property
    def _deadline(self) -> float:
        if self._requested_at is None or self._is_suspended:
            return math.inf
        return max(self.watch.deadline(self._requested_at, self._timeout_s), self._requested_at + WAIT_MIN_S)

    def _finish(self, *, is_unavailable: bool) -> None:
        self._requested_at, self._is_unavailable = None, is_unavailable
        self._gateway.finish_lookup(has_failed=is_unavailable)
