"""Serves reads without taking a session over. A logon would end that of another gateway, and so trigger or postpone
cancel-on-disconnect. A session that this gateway does not hold is therefore read from a recorder.
"""

import asyncio
import math
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass

import numpy as np

from seriatim.client._named_sessions import (
    GATEWAYS_TRAILER,
    GatewaySession,
    gateway_rows,
    gateway_sessions,
    watch_trailer,
)
from seriatim.engine import EVENT
from seriatim.errors import PositionGone
from seriatim.gateways.http.errors import HttpError, recorder_too_old, venue_busy
from seriatim.gateways.http.funds_reader import FundsReader
from seriatim.gateways.http.key_directory import Owner
from seriatim.gateways.http.native_orders import OrderTracker
from seriatim.gateways.http.session_loader import RESUMABLE_EVENTS, SessionView, fetch_events, load_session
from seriatim.gateways.http.shared_query import SharedQuery
from seriatim.gateways.http.trading_session import TradingSession
from seriatim.gateways.http.venue_link import VenueLink

STREAM_CHECK_S = 1.0
"""A stream without events checks at about this interval that its owner still has access."""
LOAD_THREADS = 4
"""The event loop's default executor is reserved for orders."""


@dataclass
class _RecordedSession:
    """A `SessionView` that is fed by a recorder."""

    id: int
    generation: int
    orders: OrderTracker
    is_logged_off: bool = False


class _EventWatch:
    """Wakes the streams whose sessions a recorder may have events for. They share one query."""

    def __init__(self, venue: VenueLink) -> None:
        self._query = SharedQuery(
            lambda pool, check: gateway_rows(venue.config, pool, check, self._trailer),
            venue.recorder_pool,
            self._on_rows,
            venue.config,
            is_watch=True,
        )
        self._trailer = GATEWAYS_TRAILER
        self._last_events: dict[tuple[int, int], int] = {}

    async def wait(self, view: SessionView) -> bool:
        """Wait for the next response, unless `view` lacks events. Return True if it does. Raises SeriatimError."""
        last_event, key = view.orders.last_event, (view.id, view.generation)
        if self._last_events.get(key, 0) <= last_event:
            await self._query.refresh(math.nextafter(self._query.as_of, math.inf))
        return self._last_events.get(key, 0) > last_event

    async def close(self) -> None:
        """End the query."""
        await self._query.close()

    def _on_rows(self, rows: np.ndarray) -> None:
        self._trailer = watch_trailer(rows)
        keys = rows[["session", "generation"]].tolist()
        self._last_events = dict(zip(keys, rows["last_event"].tolist(), strict=True))


class SessionReader:
    """The current state of each owner's session, whichever gateway holds it."""

    def __init__(self, venue: VenueLink) -> None:
        self._venue = venue
        self._query = SharedQuery(
            lambda pool, check: gateway_sessions(venue.config, pool, check),
            venue.recorder_pool,
            self._on_table,
            venue.config,
        )
        self._watch = _EventWatch(venue)
        self.funds = FundsReader(venue)
        self._table: dict[tuple[str, str], GatewaySession] = {}
        self._recorded: dict[Owner, _RecordedSession] = {}
        self._locks: defaultdict[Owner, asyncio.Lock] = defaultdict(asyncio.Lock)
        self._threads = ThreadPoolExecutor(LOAD_THREADS, "seriatim-reader")

    async def close(self) -> None:
        """End all queries."""
        for view in self._recorded.values():
            view.is_logged_off = True
        await asyncio.gather(self._query.close(), self._watch.close(), self.funds.close())
        await asyncio.to_thread(self._threads.shutdown, cancel_futures=True)

    async def read(self, owner: Owner, age_max_s: float = 0.0) -> SessionView:
        """Return the owner's session, as it was at most `age_max_s` ago. Raises SeriatimError."""
        found = await self.find(owner, age_max_s)
        if isinstance(found, TradingSession):
            self._recorded.pop(owner, None)
            return found
        return await asyncio.shield(self._update(owner, found))  # a thread cannot be cancelled

    async def find(self, owner: Owner, age_max_s: float = 0.0) -> TradingSession | GatewaySession:
        """Return the owner's session if this gateway holds it, and otherwise a recorder's description. A session that
        does not exist is created. Raises SeriatimError, for example if the venue refuses the owner.
        """
        venue = self._venue
        if (trader := await venue.held(owner)) is not None:
            return trader
        await venue.ensure_reachable()
        await venue.instruments.resume()
        name = owner.user or venue.config.user, await venue.session_name(owner)
        await self._query.refresh(time.monotonic() - age_max_s)
        if name not in self._table:
            if (trader := await venue.log_on(owner, yields=True)) is not None:
                return trader
            await self._query.refresh(time.monotonic())  # another gateway has just created it
        if (session := self._table.get(name)) is None:
            raise venue_busy() if self._table else recorder_too_old()
        if (view := self._recorded.get(owner)) is not None and view.generation < session.generation:
            view.is_logged_off = True  # it may be waiting for events that a restore has undone
        if session.is_disabled:
            raise HttpError(403, "user_disabled", "the venue refuses this key: the user is disabled")
        async with self._locks[owner]:
            await venue.check_access(owner, self._table.values())
        return session

    async def wait_for_event(self, owner: Owner, view: SessionView, after: int) -> SessionView | None:
        """Return the session once it has an event after number `after`, or None if a stream of `view` must end."""
        while not isinstance(view, TradingSession):
            if view.orders.last_event > after:
                return view
            earlier, view = view, await self.read(owner, 0.0 if await self._watch.wait(view) else STREAM_CHECK_S)
            if (view.id, view.generation) != (earlier.id, earlier.generation):
                return None
        return view if await view.wait_for_event(after) else None

    def _on_table(self, sessions: list[GatewaySession]) -> None:
        self._table = {(session.owner, session.name): session for session in sessions}

    async def _update(self, owner: Owner, session: GatewaySession) -> SessionView:
        async with self._locks[owner]:
            view = self._recorded.get(owner)
            if (
                view is not None
                and (view.id, view.generation) == (session.session, session.generation)
                and session.last_event - view.orders.last_event <= RESUMABLE_EVENTS
            ):
                with suppress(PositionGone):
                    return await self._advance(view, session.last_event)
            return await self._load(owner, session)

    async def _advance(self, view: SessionView, last_event: int) -> SessionView:
        if events := range(view.orders.last_event + 1, last_event + 1):
            fetched = self._threads.submit(fetch_events, self._venue.config, self._venue.recorder_pool, view, events)
            for rows, commands in await asyncio.wrap_future(fetched):  # applied here, because requests use the view
                view.orders.replay(rows, commands)
            view.orders.apply_events(np.empty(0, EVENT))  # settles the costs, which a replay defers
        return view

    async def _load(self, owner: Owner, session: GatewaySession) -> SessionView:
        venue = self._venue
        self._recorded[owner] = view = _RecordedSession(session.session, session.generation, OrderTracker(venue.codec))
        loaded = self._threads.submit(load_session, venue.config, venue.recorder_pool, view, session.last_event)
        try:
            await asyncio.wrap_future(loaded)
        except BaseException:
            self._recorded.pop(owner, None)
            raise
        return view
