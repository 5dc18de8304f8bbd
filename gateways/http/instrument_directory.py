"""The requests' view of the instrument table. They wait here for the instrument watch."""

import asyncio
import math
import time
from collections.abc import Callable
from dataclasses import replace
from decimal import Decimal
from functools import partial
from typing import NamedTuple, TypeVar

from seriatim._transport.link_settings import recorder_channel
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.config import ClientConfig
from seriatim.errors import Disconnected
from seriatim.gateways.http.errors import HttpError, recorder_too_old, symbol_unverified, venue_unreachable
from seriatim.gateways.http.native_orders import NUMBER_MAX, OrderCodec
from seriatim.gateways.http.shared_query import SILENCE_S
from seriatim.gateways.instrument_watch import RESUME_TIMEOUT_S, InstrumentWatch

T = TypeVar("T")


class ListedInstrument(NamedTuple):
    """An instrument that can be traded, with its minimum order in lots and in ticks × lots, or 0."""

    symbol: str
    id: int
    tick_size: Decimal
    lot_size: Decimal
    quantity_min: int
    value_min: int


class InstrumentDirectory:
    """Keeps the instruments of `codec` current. Create it in the event loop. `config` returns the current settings."""

    def __init__(self, config: Callable[[], ClientConfig], codec: OrderCodec, pool: RecorderConnectionPool) -> None:
        self._config, self._codec, self._loop = config, codec, asyncio.get_running_loop()
        wake = partial(self._loop.call_soon_threadsafe, self._poll)
        self._watch = InstrumentWatch(self._query_config, pool, lambda rows, _: codec.add(rows), wake)
        self._expected_until = 0.0
        self._timer: asyncio.TimerHandle | None = None
        self._query_end: asyncio.Future[None] = self._loop.create_future()

    async def close(self) -> None:
        """Stop querying."""
        self._watch.stop()
        self._poll()
        self._wake_requests()
        await asyncio.to_thread(self._watch.join)

    def use(self) -> None:
        """Watch for amendments and delistings, until the gateway has been unused for a while."""
        self._watch.use()
        self._poll()

    async def resume(self) -> None:
        """Like `use`, and wait for the changes that were made while nobody watched."""
        self.use()
        while not self._watch.has_resumed and await self._wait_for_query(self._watch.resumed_at + RESUME_TIMEOUT_S):
            pass

    def clear(self) -> None:
        """Forget all instruments."""
        self._codec.clear()
        self._watch.clear()
        self._wake_requests()

    def expect_recorder(self, timeout_s: float) -> None:
        """Wait for a silent recorder during this time, because it may be returning with the venue."""
        self._expected_until = time.monotonic() + timeout_s

    async def load(self) -> None:
        """Fetch the current instruments. Raises SeriatimError."""
        watch, since = self._watch, self._watch.request()
        while watch.as_of < since:
            if watch.attempted_at < since:
                await self._wait_for_query(math.inf)
            if watch.error is not None and (watch.attempted_at >= since or time.monotonic() > since + SILENCE_S):
                raise watch.error.with_traceback(None)

    async def look_up(self) -> bool:
        """Fetch the instruments. Return False if the recorder is away. Raises SeriatimError only if none are loaded."""
        watch, since = self._watch, self._watch.request()
        while watch.as_of < since:
            if not self._is_loaded:
                await self.load()
            elif not await self._wait_for_query(max(watch.deadline(since, SILENCE_S), self._expected_until)):
                return False
            elif watch.as_of < since <= watch.attempted_at:
                watch.request()
        return True

    def has(self, symbol: str) -> bool:
        """Return True if the symbol was listed at the last query."""
        return self._codec.find(symbol) is not None

    def symbols_of(self, ids: set[int]) -> dict[int, str] | None:
        """Return the symbol of each id, even a retired one; None if one is not known yet."""
        symbols = {each: symbol for each in ids if (symbol := self._codec.symbol_of(each)) is not None}
        return symbols if len(symbols) == len(ids) else None

    async def find(self, symbol: str) -> int:
        """Return the id of the instrument with this symbol. Raises HttpError."""
        await self.resume()
        if not self.has(symbol) and not await self.look_up():
            raise symbol_unverified()
        if (instrument := self._codec.find(symbol)) is None:
            raise HttpError(404, "unknown_instrument", f"the venue does not trade {symbol!r}")
        return instrument

    async def listed(self) -> list[ListedInstrument]:
        """Return the current instruments, sorted by symbol. Raises HttpError."""
        if not await self.look_up():
            raise HttpError(503, "venue_away", "no recorder has the current instruments; try again", retry_after_s=1.0)
        return sorted(
            ListedInstrument(symbol, number, Decimal("{}E{}".format(*tick)), Decimal("{}E{}".format(*lot)), *minimums)
            for symbol, number, tick, lot, minimums in self._codec.listed()
        )

    async def with_terms(self, call: Callable[[], T | None]) -> T:
        """Call an `OrderTracker` method, and if it reports an unknown instrument, load the instruments and retry.
        Raises SeriatimError.
        """
        if (output := call()) is None:
            await self.load()
            output = call()
        if output is None:
            self.check_links(NUMBER_MAX)
            raise venue_unreachable()
        return output

    def check_links(self, last_id: int) -> None:
        """Raise HttpError if no recorder has stated the successor of an amended id up to `last_id`."""
        if (unlinked := self._codec.first_unlinked()) is not None and unlinked <= last_id:
            raise recorder_too_old()

    @property
    def _is_loaded(self) -> bool:
        return self._watch.as_of > -math.inf

    def _query_config(self) -> ClientConfig:
        config = self._config()
        if self._is_loaded and not config.recorders and (channel := recorder_channel(config)):
            return replace(config, recorder=channel)  # await its return on one connection, instead of giving up
        return config

    async def _wait_for_query(self, deadline: float) -> bool:
        """Wait until a query has ended, or until the deadline. Return False if that has already passed. Raises
        Disconnected.
        """
        if self._watch.is_stopped:
            raise Disconnected("the gateway is stopping")
        query_end = self._query_end
        self._poll()
        if (timeout_s := deadline - time.monotonic()) <= 0 and not query_end.done():
            return False
        await asyncio.wait([query_end], timeout=None if deadline == math.inf else max(timeout_s, 0))
        return True

    def _poll(self) -> None:
        watch, attempted_at = self._watch, self._watch.attempted_at
        watch.poll()
        if watch.attempted_at != attempted_at:
            if watch.error is None:
                self._expected_until = 0.0
            self._wake_requests()
        if self._timer is not None:
            self._timer.cancel()
        delay_s = watch.due_at - time.monotonic()
        self._timer = None if delay_s == math.inf else self._loop.call_later(max(delay_s, 0), self._poll)

    def _wake_requests(self) -> None:
        ended, self._query_end = self._query_end, self._loop.create_future()
        ended.set_result(None)
