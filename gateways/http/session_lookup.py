"""Asks a recorder for the sessions that requests and streams are waiting for. Concurrent ones share a query."""

import math
import time
from collections.abc import Mapping

import numpy as np

from seriatim.client._named_sessions import (
    GATEWAY_SESSION,
    GatewaySession,
    checksum_of,
    decode_sessions,
    gateway_rows,
    session_key,
)
from seriatim.gateways.http.session_loader import SessionView
from seriatim.gateways.http.shared_query import SharedQuery
from seriatim.gateways.http.venue_link import VenueLink

WATCHED_S = 5.0
"""Time for which a session stays in the watch while its stream is busy sending."""


class SessionLookup:
    """Finds sessions by a prefix of their `session_key`."""

    def __init__(self, venue: VenueLink) -> None:
        self._wanted: dict[object, str] = {}
        """The prefix of each waiting request."""
        self._query = SharedQuery(
            lambda pool, check: gateway_rows(venue.config, pool, check, self._wanted.copy().values()),
            venue.recorder_pool,
            self._on_rows,
        )
        self._table: dict[str, GatewaySession] = {}
        self.is_supported = True
        """False if the last recorder was too old to know HTTP sessions."""

    async def find(self, prefix: str) -> Mapping[str, GatewaySession]:
        """Return the current sessions with this prefix, among others, by key. Raises SeriatimError."""
        self._wanted[request := object()] = prefix
        try:
            await self._query.refresh(time.monotonic())
        finally:
            del self._wanted[request]
        return self._table

    async def close(self) -> None:
        """End the query."""
        await self._query.close()

    def _on_rows(self, rows: np.ndarray) -> None:
        self._table = {session_key(each.name, each.owner): each for each in decode_sessions(rows)}
        self.is_supported = rows.dtype == GATEWAY_SESSION


class EventWatch:
    """Wakes the streams whose sessions a recorder may have events for."""

    def __init__(self, venue: VenueLink) -> None:
        self._watched_at: dict[str, float] = {}
        self._query = SharedQuery(
            lambda pool, check: gateway_rows(venue.config, pool, check, self._watched_at.copy(), self._checksum),
            venue.recorder_pool,
            self._on_rows,
            is_watch=True,
        )
        self._checksum: int | None = None
        self._last_events: dict[tuple[int, int], int] = {}

    async def wait(self, key: str, view: SessionView) -> bool:
        """Wait for the next response, unless `view` lacks events. Return True if it does. Raises SeriatimError."""
        last_event, session = view.orders.last_event, (view.id, view.generation)
        self._watched_at[key] = time.monotonic()
        if self._last_events.get(session, 0) <= last_event:
            await self._query.refresh(math.nextafter(self._query.as_of, math.inf))
        return self._last_events.get(session, 0) > last_event

    async def close(self) -> None:
        """End the query."""
        await self._query.close()

    def _on_rows(self, rows: np.ndarray) -> None:
        self._checksum, cutoff = checksum_of(rows), time.monotonic() - WATCHED_S
        self._watched_at = {key: at for key, at in self._watched_at.items() if at > cutoff}
        sessions = rows[["session", "generation"]].tolist() if len(rows) else ()
        self._last_events = dict(zip(sessions, rows["last_event"].tolist(), strict=True))
