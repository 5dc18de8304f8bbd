"""History routes: closed orders and executions, from a recorder's event log."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from typing import Annotated
from weakref import WeakValueDictionary

from fastapi import APIRouter, Query, Request, Response

from seriatim._core.http_orders import HistoryPage
from seriatim.engine import Side
from seriatim.gateways.http import schema
from seriatim.gateways.http.auth import Authenticator
from seriatim.gateways.http.errors import HttpError, client_hung_up, history_changed, symbol_unverified
from seriatim.gateways.http.history import TIME_MAX_NS, Search, fill
from seriatim.gateways.http.key_directory import Owner
from seriatim.gateways.http.keys import Scope
from seriatim.gateways.http.responses import JsonResponse, documented, to_json
from seriatim.gateways.http.session_loader import SessionReplay, SessionView
from seriatim.gateways.http.session_reader import SessionReader
from seriatim.gateways.http.venue_link import VenueLink

SEARCH_THREADS = 2
"""Maximum concurrent searches. The event loop's default executor is reserved for orders."""


class HistoryRoutes:
    """The request handlers under /history."""

    def __init__(self, auth: Authenticator, venue: VenueLink, reader: SessionReader) -> None:
        self._auth, self._venue, self._reader = auth, venue, reader
        self._threads = ThreadPoolExecutor(SEARCH_THREADS, "seriatim-history")
        self._search_locks: WeakValueDictionary[Owner, asyncio.Lock] = WeakValueDictionary()
        """One owner's searches run one at a time, so that they cannot occupy all threads."""
        self.router = router = APIRouter(tags=["history"])
        router.get("/history/orders", **documented(schema.OrderPage, problems=(404, 409)))(self.closed_orders)
        router.get("/history/executions", **documented(schema.ExecutionPage, problems=(404, 409)))(self.executions)

    async def closed_orders(self, request: Request, query: Annotated[schema.OrderSearch, Query()]) -> Response:
        """List your filled and cancelled orders by `end_time`, as far back as the venue keeps its history."""
        return await self._respond(request, "orders", query, None if query.status is None else query.status == "filled")

    async def executions(self, request: Request, query: Annotated[schema.HistorySearch, Query()]) -> Response:
        """List your executions and busts, as far back as the venue keeps its history."""
        return await self._respond(request, "executions", query, None)

    async def _respond(
        self, request: Request, name: str, query: schema.HistorySearch, is_filled: bool | None
    ) -> Response:
        owner, venue = self._auth.authorize(request, Scope.READ).owner, self._venue
        search = Search(
            wants_executions=name == "executions",
            since_ns=0 if query.since is None else _nanoseconds(query.since),
            until_ns=TIME_MAX_NS if query.until is None else _nanoseconds(query.until),
            instruments=None if query.instrument is None else await self._ids_named(query.instrument),
            side=None if query.side is None else Side[query.side.upper()],
            order_id=query.order_id,
            client_order_id=query.client_order_id,
            is_filled=is_filled,
            limit=query.limit,
            is_newest_first=query.sort == "newest",
        )
        async with self._search_locks.setdefault(owner, asyncio.Lock()):
            if request.state.has_hung_up():
                raise client_hung_up()
            view = await self._reader.read(owner)
            events = _events_of(query.page, view)
            page = HistoryPage(search, events.start, events.stop)
            page.use_busts_of(view.orders)
            replay = SessionReplay(venue.config, venue.recorder_pool, view, page)
            future = self._threads.submit(fill, page, replay, search, events)
            remaining, is_truncated = await asyncio.wrap_future(future)
        entries = await venue.instruments.with_terms(lambda: page.entries(venue.codec))
        token = f"{view.generation}.{view.id}.{remaining.start}.{remaining.stop}" if remaining else None
        rest = to_json({"next_page": token, "truncated": is_truncated})
        return JsonResponse(b'{"%b":%b,%b' % (name.encode(), entries, rest[1:].encode()))

    async def _ids_named(self, symbol: str) -> list[int]:
        self._venue.instruments.use()
        if not await self._venue.instruments.look_up():  # even a known symbol may have a new id
            raise symbol_unverified()
        if ids := self._venue.codec.ids_named(symbol):
            self._venue.instruments.check_links(ids[-1])
            return ids
        raise HttpError(404, "unknown_instrument", f"the venue has never listed {symbol!r}")


def _events_of(token: str | None, view: SessionView) -> range:
    """Return the event numbers that a page searches. Raises HttpError."""
    end = view.orders.last_event + 1
    if token is None:
        return range(1, end)
    generation, session, first, stop = map(int, token.split("."))
    if (generation, session) != (view.generation, view.id) or not 0 < first < stop <= end:
        raise history_changed("Begin again, without `page`")
    return range(first, stop)


def _nanoseconds(time: datetime) -> int:
    microseconds = (time - datetime.fromtimestamp(0, UTC)) // timedelta(microseconds=1)
    return min(max(microseconds * 1_000, 0), TIME_MAX_NS)
