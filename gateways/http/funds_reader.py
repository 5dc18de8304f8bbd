"""Reads funds from a recorder. Concurrent requests for one owner share a query."""

import asyncio
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client._funds import query_funds
from seriatim.engine import Funds
from seriatim.errors import FollowRefused
from seriatim.gateways.http.errors import HttpError
from seriatim.gateways.http.idle_cache import IdleCache
from seriatim.gateways.http.shared_query import SharedQuery
from seriatim.gateways.http.venue_link import VenueLink
from seriatim.schemas import FollowEnd

THREADS = 2
"""Each needs a connection of its own, and a recorder admits few."""
OLD_RECORDER_PAUSE_S = 5.0
"""Time until a recorder that was too old is asked again, because each attempt costs a connection."""


@dataclass(frozen=True)
class _Response:
    funds: Funds | None

    def __len__(self) -> int:
        """The number of rows, by which the queries are paced."""
        return 0 if self.funds is None else len(self.funds.instruments) + len(self.funds.balances)


class FundsReader:
    """The current funds of the gateway's users and tenants."""

    def __init__(self, venue: VenueLink) -> None:
        self._venue, self._threads = venue, ThreadPoolExecutor(THREADS, "seriatim-funds")
        self._queries = IdleCache[tuple[str, str], tuple[SharedQuery[_Response], deque[_Response]]]()
        """Each owner's query, with its last response."""
        self._paused_until = 0.0

    async def close(self) -> None:
        """End all queries."""
        await asyncio.gather(*(query.close() for query, _ in self._queries.values()))
        self._threads.shutdown()

    async def read(self, user: str = "", tenant: str = "") -> Funds | None:
        """Return the funds of a user or a tenant, by default the gateway's own; None if the recorder is too old to know
        funds. Raises SeriatimError.
        """
        venue, key = self._venue, (user, tenant)
        if time.monotonic() < self._paused_until:
            return None
        if (entry := self._queries.get(key)) is None:
            fetch, last = partial(self._fetch, user, tenant), deque[_Response](maxlen=1)
            query = SharedQuery(fetch, venue.recorder_pool, last.append, threads=self._threads)
            entry = self._queries.put(key, (query, last))
        query, last = entry
        try:
            async with asyncio.timeout(venue.config.timeout_s):  # other owners' queries may be waiting ahead
                await query.refresh(time.monotonic())
        except TimeoutError:
            raise HttpError(503, "venue_away", "no recorder has the funds; try again", retry_after_s=1.0) from None
        return last[0].funds

    def _fetch(self, user: str, tenant: str, pool: RecorderConnectionPool, check: Callable[[], None]) -> _Response:
        config = self._venue.config
        try:
            return _Response(query_funds(config, pool, check, on_behalf_of=user, tenant=tenant, asks_node=False))
        except FollowRefused as refusal:
            if refusal.reason != FollowEnd.UNSUPPORTED_VERSION:
                raise
            self._paused_until = time.monotonic() + OLD_RECORDER_PAUSE_S
            return _Response(None)
