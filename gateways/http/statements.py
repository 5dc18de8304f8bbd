"""Fetches pages of statements from a recorder, and writes them as JSON."""

import asyncio
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from decimal import Decimal
from weakref import WeakValueDictionary

from seriatim.client._statement import INDEX_MAX, EventPosition, StatementEntry, StatementPage, query_statement
from seriatim.errors import FollowRefused
from seriatim.gateways.http import schema
from seriatim.gateways.http.errors import HttpError, history_changed, recorder_too_old
from seriatim.gateways.http.venue_link import VenueLink
from seriatim.schemas import FollowEnd

THREADS = 2
"""Each needs a connection of its own, and a recorder admits few."""


class Statements:
    """The statements of the gateway's users and tenants."""

    def __init__(self, venue: VenueLink) -> None:
        self._venue, self._threads = venue, ThreadPoolExecutor(THREADS, "seriatim-statement")
        self._locks = WeakValueDictionary[tuple[str, str], asyncio.Lock]()
        """One owner's queries run one at a time, so that they cannot occupy all threads."""

    async def page(self, user: str, tenant: str, query: schema.StatementQuery) -> dict[str, object]:
        """Return a `schema.StatementPage`. Raises SeriatimError."""
        generation, seq, index = map(int, (query.page or "0.0.0").split("."))
        deadline, instruments = time.monotonic() + self._venue.config.timeout_s, self._venue.instruments
        async with self._locks.setdefault((user, tenant), asyncio.Lock()):
            position = seq, min(index, INDEX_MAX)
            fetched = self._threads.submit(self._fetch, user, tenant, position, query.limit, deadline)
            page = await asyncio.wrap_future(fetched)
        if query.page and generation != page.generation:
            raise history_changed("Begin again, without `page`")
        traded = {entry.instrument for entry in page.entries if entry.trade_id}
        symbols = await instruments.with_terms(lambda: instruments.symbols_of(traded))
        return {
            "entries": [_entry(entry, symbols) for entry in page.entries],
            "next_page": page.next_position and ".".join(map(str, (page.generation, *page.next_position))),
            "truncated": page.is_truncated,
        }

    def _fetch(self, user: str, tenant: str, position: EventPosition, limit: int, deadline: float) -> StatementPage:
        def check() -> None:
            if time.monotonic() > deadline:
                raise HttpError(503, "venue_away", "no recorder has the statement; try again", retry_after_s=1.0)

        check()  # other queries may have been waiting ahead
        config, pool = self._venue.config, self._venue.recorder_pool
        try:
            return query_statement(
                config, pool, check, on_behalf_of=user, tenant=tenant, position=position, limit=limit
            )
        except FollowRefused as refusal:
            if refusal.reason == FollowEnd.UNSUPPORTED_VERSION:
                raise recorder_too_old() from None
            raise


def _entry(entry: StatementEntry, symbols: dict[int, str]) -> dict[str, object]:
    seconds, nanoseconds = divmod(entry.time_ns, 10**9)
    return {
        "id": f"{entry.seq}-{entry.event}",
        "time": f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%dT%H:%M:%S}.{nanoseconds // 1_000:06}Z",
        **(
            {"instrument": symbols[entry.instrument], "trade_id": entry.trade_id}
            if entry.trade_id
            else {"source": entry.source, "number": entry.number}
        ),
        "postings": [
            {"kind": kind, "account": account, "asset": asset}
            | {name: f"{Decimal(f'{units}e-{decimals}'):f}" for name, units in (("amount", amount), ("total", total))}
            for kind, account, asset, decimals, amount, total in entry.postings
        ],
    }
