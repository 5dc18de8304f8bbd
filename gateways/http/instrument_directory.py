"""The venue's instruments, as a recorder reports them: periodically while in use, and for an unknown symbol."""

import asyncio
import math
import time
from collections.abc import Callable
from dataclasses import replace
from typing import TypeVar

import numpy as np

from seriatim._transport.link_settings import recorder_channel
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client._instruments import query_instruments
from seriatim.config import ClientConfig
from seriatim.engine import Instrument, InstrumentLookupError, InstrumentTable, ListingStatus
from seriatim.engine.terms import LINKED_LISTING, with_layout
from seriatim.gateways.http.errors import HttpError, recorder_too_old, symbol_unverified, venue_unreachable
from seriatim.gateways.http.native_orders import OrderCodec
from seriatim.gateways.http.shared_query import SILENCE_S, SharedQuery
from seriatim.gateways.retirement_watch import INTERVAL_S, LINGER_S, RESUME_TIMEOUT_S, ROWS_PER_S

T = TypeVar("T")


class InstrumentDirectory:
    """Keeps the instruments of `codec` current. Create it in the event loop. `config` returns the current settings."""

    def __init__(self, config: Callable[[], ClientConfig], codec: OrderCodec, pool: RecorderConnectionPool) -> None:
        self._config, self._codec = config, codec
        self._query = SharedQuery(self._fetch, pool, self._add)
        self._table = InstrumentTable(())
        self._by_symbol: dict[str, Instrument] = {}
        """In old journals several may share a symbol; the lowest id wins."""
        self._terms: np.ndarray | None = None
        """The last response; None if the instruments are not loaded."""
        self._expected_until = 0.0
        self._used_at = 0.0
        self._requested_at = -math.inf
        """The last time that a request needed the current instruments. Periodic queries need not be current."""
        self._polling: asyncio.Task[None] | None = None
        self._resumed = asyncio.Event()

    async def close(self) -> None:
        """Stop querying."""
        if self._polling is not None:
            self._polling.cancel()
        await self._query.close()

    def use(self) -> None:
        """Watch for amendments and delistings for the next `LINGER_S`."""
        self._used_at = time.monotonic()
        if self._polling is None or self._polling.done():
            self._resumed.clear()
            self._polling = asyncio.create_task(self._poll())

    async def resume(self) -> None:
        """Like `use`, and wait for the changes that were made while nobody watched."""
        self.use()
        await self._resumed.wait()

    def clear(self) -> None:
        """Forget all instruments."""
        self._table, self._by_symbol, self._terms = InstrumentTable(()), {}, None
        self._codec.clear()
        self._query.invalidate()

    def expect_recorder(self, timeout_s: float) -> None:
        """Wait for a silent recorder during this time, because it may be returning with the venue."""
        self._expected_until = time.monotonic() + timeout_s

    async def load(self) -> None:
        """Fetch the current instruments. Raises SeriatimError."""
        self._requested_at = time.monotonic()
        await self._query.refresh(self._requested_at)

    async def look_up(self) -> bool:
        """Fetch the instruments. Return False if the recorder is away. Raises SeriatimError only if none are loaded."""
        query, now = self._query, time.monotonic()
        self._requested_at = now
        while query.as_of < now:
            if self._terms is None:
                await self.load()
                break
            running, deadline = query.start(), max(min(query.unanswered_since, now) + SILENCE_S, self._expected_until)
            if (timeout_s := deadline - time.monotonic()) <= 0:
                return False
            await asyncio.wait([running], timeout=timeout_s)
        return True

    def has(self, symbol: str) -> bool:
        """Return True if the symbol was listed at the last query."""
        return symbol in self._by_symbol

    def symbols_of(self, ids: set[int]) -> dict[int, str] | None:
        """Return the symbol of each id, even a retired one; None if one is not known yet."""
        try:
            return {each: self._table[each].symbol for each in ids}
        except InstrumentLookupError:
            return None

    async def find(self, symbol: str) -> Instrument:
        """Return the instrument with this symbol. Raises HttpError."""
        await self.resume()
        if symbol not in self._by_symbol and not await self.look_up():
            raise symbol_unverified()
        if symbol not in self._by_symbol:
            raise HttpError(404, "unknown_instrument", f"the venue does not trade {symbol!r}")
        return self._by_symbol[symbol]

    async def listed(self) -> list[Instrument]:
        """Return the current instruments, sorted by symbol. Raises HttpError."""
        if not await self.look_up():
            raise HttpError(503, "venue_away", "no recorder has the current instruments; try again", retry_after_s=1.0)
        return sorted(self._by_symbol.values(), key=lambda instrument: instrument.symbol)

    def minimums(self) -> dict[int, tuple[int, int]]:
        """Return the minimum order in lots and in ticks × lots, or 0, by id, as of the last query."""
        rows = [] if self._terms is None else self._terms[["id", "quantity_min", "value_min"]].tolist()
        return {number: (quantity, value) for number, quantity, value in rows}

    async def with_terms(self, call: Callable[[], T | None]) -> T:
        """Call an `OrderTracker` method, and if it reports an unknown instrument, load the instruments and retry.
        Raises SeriatimError.
        """
        if (output := call()) is None:
            await self.load()
            output = call()
        if output is None:
            self.check_links(self._table.next_id)
            raise venue_unreachable()
        return output

    def check_links(self, last_id: int) -> None:
        """Raise HttpError if the recorder does not state the successor of an amended id up to `last_id`."""
        if self._terms is not None:
            amended = self._terms[(self._terms["status"] == ListingStatus.AMENDED) & (self._terms["id"] <= last_id)]
            if not amended["successor"].all():
                raise recorder_too_old()

    async def _poll(self) -> None:
        if self._query.as_of < time.monotonic() - INTERVAL_S:
            await asyncio.wait([self._query.start()], timeout=RESUME_TIMEOUT_S)
        self._resumed.set()
        due_at = self._query.as_of + INTERVAL_S
        while time.monotonic() < self._used_at + LINGER_S:
            await asyncio.sleep(max(due_at - time.monotonic(), 0))
            due_at = time.monotonic() + max(INTERVAL_S, len(self._by_symbol) / ROWS_PER_S)
            await asyncio.shield(self._query.start())

    def _fetch(self, pool: RecorderConnectionPool, check: Callable[[], None]) -> np.ndarray:
        config = self._config()
        if self._terms is not None and not config.recorders and (channel := recorder_channel(config)):
            config = replace(config, recorder=channel)  # await its return on one connection, instead of giving up
        return query_instruments(config, pool, check, is_current=self._query.as_of < self._requested_at)

    def _add(self, terms: np.ndarray) -> None:
        """Merge a recorder's instruments into the table. That recorder may lag behind the one queried last."""
        self._expected_until = 0.0
        if self._terms is None or not np.array_equal(terms, self._terms):
            self._terms, self._table = terms, self._table.with_listings(terms)
            self._by_symbol = {each.symbol: each for each in sorted(self._table, key=lambda each: -each.id)}
            self._codec.add(with_layout(terms, LINKED_LISTING))
