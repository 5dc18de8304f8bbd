"""Serves reads without taking a session over. A logon would end that of another gateway, and so trigger or postpone
cancel-on-disconnect. A session that this gateway does not hold is therefore read from a recorder.
"""

import asyncio
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from weakref import WeakValueDictionary

import numpy as np

from seriatim.client._named_sessions import GatewaySession, session_key
from seriatim.engine import EVENT
from seriatim.errors import PositionGone
from seriatim.gateways.http.errors import HttpError, recorder_too_old, venue_busy
from seriatim.gateways.http.funds_reader import FundsReader
from seriatim.gateways.http.idle_cache import IdleCache
from seriatim.gateways.http.key_directory import Owner
from seriatim.gateways.http.key_sessions import PREFIX, predecessor_of
from seriatim.gateways.http.native_orders import OrderTracker
from seriatim.gateways.http.session_loader import RESUMABLE_EVENTS, SessionView, fetch_events, load_session
from seriatim.gateways.http.session_lookup import EventWatch, SessionLookup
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


class SessionReader:
    """The current state of each owner's session, whichever gateway holds it."""

    def __init__(self, venue: VenueLink) -> None:
        self._venue = venue
        self._lookup, self._watch, self.funds = SessionLookup(venue), EventWatch(venue), FundsReader(venue)
        self._recorded = IdleCache[Owner, _RecordedSession]()
        self._locks = WeakValueDictionary[Owner, asyncio.Lock]()
        self._threads = ThreadPoolExecutor(LOAD_THREADS, "seriatim-reader")

    async def close(self) -> None:
        """End all queries."""
        for view in self._recorded.values():
            view.is_logged_off = True
        await asyncio.gather(self._lookup.close(), self._watch.close(), self.funds.close())
        await asyncio.to_thread(self._threads.shutdown, cancel_futures=True)

    async def read(self, owner: Owner) -> SessionView:
        """Return the owner's session. Raises SeriatimError."""
        found = await self.find(owner)
        if isinstance(found, TradingSession):
            self._recorded.pop(owner)
            return found
        return await asyncio.shield(self._update(owner, found))  # a thread cannot be cancelled

    async def find(self, owner: Owner) -> TradingSession | GatewaySession:
        """Return the owner's session if this gateway holds it, and otherwise a recorder's description. A session that
        does not exist is created. Raises SeriatimError, for example if the venue refuses the owner.
        """
        venue = self._venue
        if (trader := await venue.held(owner)) is not None:
            return trader
        await venue.ensure_reachable()
        await venue.instruments.resume()
        name = await venue.session_name(owner)
        key = self._key(owner, name)
        prefix = PREFIX if predecessor_of(name) else key  # the predecessor's name is unknown
        if key not in (table := await self._lookup.find(prefix)):
            if (trader := await venue.log_on(owner, yields=True)) is not None:
                return trader
            table = await self._lookup.find(prefix)  # another gateway has just created it
        if (session := table.get(key)) is None:
            raise venue_busy() if self._lookup.is_supported else recorder_too_old()
        if (view := self._recorded.get(owner)) is not None and view.generation < session.generation:
            view.is_logged_off = True  # it may be waiting for events that a restore has undone
        if session.is_disabled:
            raise HttpError(403, "user_disabled", "the venue refuses this key: the user is disabled")
        async with self._lock(owner):
            await venue.check_access(owner, table.values())
        return session

    async def wait_for_event(self, owner: Owner, view: SessionView, after: int) -> SessionView | None:
        """Return the session once it has an event after number `after`, or None if a stream of `view` must end."""
        while not isinstance(view, TradingSession):
            if view.orders.last_event > after:
                return view
            await self._await_change(owner, view)
            earlier, view = view, await self.read(owner)
            if (view.id, view.generation) != (earlier.id, earlier.generation):
                return None
        return view if await view.wait_for_event(after) else None

    async def _await_change(self, owner: Owner, view: SessionView) -> None:
        """Wait for events, for a logon here, or for the next check. All streams check together, in one query."""
        key = self._key(owner, await self._venue.session_name(owner))
        last_event, check_at = view.orders.last_event, (time.monotonic() // STREAM_CHECK_S + 1) * STREAM_CHECK_S
        while not await self._watch.wait(key, view):
            if view.orders.last_event > last_event or self._venue.logged_on(owner) or time.monotonic() >= check_at:
                return

    def _key(self, owner: Owner, name: str) -> str:
        return session_key(name, owner.user or self._venue.config.user)

    def _lock(self, owner: Owner) -> asyncio.Lock:
        return self._locks.setdefault(owner, asyncio.Lock())

    async def _update(self, owner: Owner, session: GatewaySession) -> SessionView:
        async with self._lock(owner):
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
        view = _RecordedSession(session.session, session.generation, OrderTracker(venue.codec))
        self._recorded.put(owner, view)
        loaded = self._threads.submit(load_session, venue.config, venue.recorder_pool, view, session.last_event)
        try:
            await asyncio.wrap_future(loaded)
        except BaseException:
            self._recorded.pop(owner)
            raise
        return view
