"""Non-blocking lookup of the instruments from a recorder. A client that sent an unknown symbol waits for the result."""

import math
import time
from collections.abc import Callable

import numpy as np

from seriatim._common.log import Log
from seriatim._transport.discovery import addresses_of
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import RecorderQuery
from seriatim.client._instruments import instrument_rows, instruments_query
from seriatim.config import ClientConfig
from seriatim.engine.terms import LISTING_WITH_MINIMUMS
from seriatim.errors import SeriatimError
from seriatim.gateways.fix.quote_assets import QuoteAssetQuery, QuoteAssets

log = Log("seriatim.fix")

PAUSE_S = 0.02
"""Minimum time between lookups. It bounds the load that unknown symbols put on the recorder."""
TIMEOUT_S = 2.0
"""After this long a single recorder counts as unavailable, and requests complete without it until it is back. With
several recorders the client's timeout applies instead, because a query waits this long before it tries the next one.
"""
RETRY_S = 1.0
NO_INSTRUMENTS = np.empty(0, LISTING_WITH_MINIMUMS)


class InstrumentLookup:
    """Completes each `request` by calling `deliver` with a LISTING_WITH_MINIMUMS array, and the quote assets.

    The array is empty if the recorder is unavailable. `deliver` is also called when the recorder is back.
    """

    def __init__(
        self, config: ClientConfig, pool: RecorderConnectionPool, deliver: Callable[[np.ndarray, QuoteAssets], None]
    ) -> None:
        self._config, self._pool, self._deliver = config, pool, deliver
        self._query: RecorderQuery | None = None
        self._asset_query: QuoteAssetQuery | None = None
        self._rows: np.ndarray | None = None
        self._is_requested = self._is_unavailable = self._is_suspended = False
        self._next_query_at = 0.0
        self._deadline = math.inf

    @property
    def is_pending(self) -> bool:
        """True while a request is being served."""
        return self._is_requested and not self._is_suspended

    @property
    def is_retrying(self) -> bool:
        """True while it waits for the recorder to come back."""
        return self._is_unavailable and not self._is_suspended

    @property
    def _timeout_s(self) -> float:
        addresses = addresses_of(self._config)
        return self._config.timeout_s if addresses.is_cluster or len(addresses.recorders) > 1 else TIMEOUT_S

    def set_config(self, config: ClientConfig) -> None:
        """Use these settings for further queries."""
        self._config = config

    def request(self) -> None:
        """Request the current instruments."""
        if not self._is_requested:
            self._is_requested = True
            self._deadline = time.monotonic() + (PAUSE_S if self._is_unavailable else self._timeout_s)

    def suspend(self) -> None:
        """Hold requests during a failover, so that orders are not rejected merely because no recorder responds."""
        self.close()
        self._is_suspended = True

    def resume(self) -> None:
        """Continue after `suspend`, with the recorder that is preferred now and a new timeout."""
        if self._is_suspended:
            self._is_suspended = self._is_unavailable = False
            self._next_query_at = 0.0
            self._deadline = time.monotonic() + self._timeout_s if self._is_requested else math.inf

    def poll(self) -> None:
        """Advance the lookup without blocking."""
        if self._is_suspended:
            return
        now = time.monotonic()
        if self._query is None and (self._is_requested or self._is_unavailable) and now >= self._next_query_at:
            self._query = instruments_query(self._config, self._pool)
        try:
            result = None if self._query is None else self._advance(self._query)
        except SeriatimError as error:
            self.close()
            self._next_query_at, result = now + RETRY_S, None
            self._mark_unavailable(str(error))
        if result is not None:
            self.close()
            self._next_query_at, self._is_unavailable = now + PAUSE_S, False
            self._complete(*result)
        elif now >= self._deadline:
            self._mark_unavailable(f"no recorder responded within {self._timeout_s:g} s")

    def close(self) -> None:
        """Drop the query in progress."""
        if self._query is not None:
            self._query.close()
        if self._asset_query is not None:
            self._asset_query.close()
        self._query = self._asset_query = self._rows = None

    def _advance(self, query: RecorderQuery) -> tuple[np.ndarray, QuoteAssets] | None:
        """Read the instruments and then the assets, which are thus at least as recent."""
        if self._asset_query is None and (response := query.poll()) is not None:
            self._rows = instrument_rows(response)
            self._asset_query = QuoteAssetQuery(self._config, self._pool)
        assets = None if self._asset_query is None else self._asset_query.poll()
        return None if self._rows is None or assets is None else (self._rows, assets)

    def _mark_unavailable(self, reason: str) -> None:
        if not self._is_unavailable:
            log.warning("instrument lookup failed; new instruments are unknown until it succeeds", error=reason)
        self._is_unavailable = True
        if self._is_requested:
            self._complete(NO_INSTRUMENTS, [])

    def _complete(self, rows: np.ndarray, assets: QuoteAssets) -> None:
        self._is_requested, self._deadline = False, math.inf
        self._deliver(rows, assets)
