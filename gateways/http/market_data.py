"""Market data of the HTTP gateway. It runs on these threads:

    WebSocket loop     native; serves subscribers, at idle priority
    market feed        follows a publisher and maintains the books
    query threads      serve the event loop's queries, because reading the books may block

If there is a WebSocket, the feed starts at once, because earlier trades cannot be fetched later.
"""

import asyncio
import os
import threading
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any, Self

from seriatim._common.log import Log
from seriatim._core.http_market import MarketGateway
from seriatim.errors import ConfigError, SeriatimError
from seriatim.gateways.http.auth import effective_scopes
from seriatim.gateways.http.errors import HttpError
from seriatim.gateways.http.keys import ApiKey, Scope
from seriatim.gateways.http.settings import LISTEN, MARKET_LISTEN, HttpConfig
from seriatim.gateways.market_feed import MarketFeed
from seriatim.gateways.publishers import market_source
from seriatim.gateways.settings import address_of
from seriatim.gateways.sockets import nonblocking_listener, raise_open_file_limit, tls_pems
from seriatim.gateways.tls import LoadedTls

log = Log("seriatim.http")

FIRST_BOOKS_TIMEOUT_S = 5.0
"""Time that a query waits for the first books, or for the price history."""
QUERY_TIMEOUT_S = 0.5
"""Time that a query waits for books that are temporarily stale."""
QUERY_RETRY_S = 0.02
FEED_PAUSE_S = 0.01
"""Pause between two reads of the feed. Updates are conflated, and each read takes the GIL from order entry."""
RESTART_PAUSE_S = 1.0
QUERY_THREADS = 2
"""Number of query threads. The event loop's default executor is reserved for orders."""

MarketQuery = Callable[[MarketGateway, bytes], bytes | None]
"""Calls one of the gateway's queries with an encoded symbol."""


class MarketDataServer:
    """Serves subscribers and queries. A context manager: entering opens the port. Raises ConfigError."""

    def __init__(self, config: HttpConfig) -> None:
        self._config = config
        self.address: tuple[str, int] | None = None
        """The address of the WebSocket."""
        self._has_had_books = self._is_stopping = False
        self._looked_up = 0

    def __enter__(self) -> Self:
        config = self._config
        key_hashes = _reader_key_hashes(config.keys)
        tls = None if config.tls is None else tls_pems(config.tls)
        raise_open_file_limit()
        listener = self._listener()
        if listener is not None:
            self.address = address_of(config.market_listen or MARKET_LISTEN)[0], listener.getsockname()[1]
        descriptor = None if listener is None else listener.detach()
        public = config.public and (config.public.connections, config.public.connections_per_address)
        self._gateway = MarketGateway(descriptor, tls, key_hashes, config.market_per_second, public)
        self._feed = MarketFeed(
            market_source(config.market_channel, config.publishers, config.venue),
            config.venue.aeron_dir,
            self._gateway,
            lambda: self._gateway.subscriber_counts()[0] > 0,
            bars=self._gateway,
            pause_s=FEED_PAUSE_S,
        )
        self._query_threads = ThreadPoolExecutor(QUERY_THREADS, "seriatim-prices")
        self._loop_thread = threading.Thread(target=self._run, name="seriatim-web", daemon=True)
        if listener is not None:
            self._feed.start()
            self._loop_thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._feed.close()
        self._is_stopping = True
        self._gateway.stop()
        if self._loop_thread.ident is not None:
            self._loop_thread.join()
        self._query_threads.shutdown()
        self._gateway.close()

    def reload(self, keys: tuple[ApiKey, ...], tls: LoadedTls | None) -> None:
        """Replace the keys and the certificates. Nothing changes if it raises ConfigError."""
        if tls is not None:
            self._gateway.replace_tls(tls.pems)
        self._gateway.replace_keys(_reader_key_hashes(keys))

    def change_customer_keys(self, revoked: list[str], issued: list[str]) -> None:
        """Revoke and then accept the keys with these hashes."""
        if self.address is not None:
            for hashes, is_valid in (revoked, False), (issued, True):
                self._gateway.change_customer_keys([(bytes.fromhex(each), is_valid) for each in hashes])

    @property
    def has_unknown_keys(self) -> bool:
        """True if clients wait for `look_up_keys`."""
        return self._gateway.lookups() > self._looked_up

    async def look_up_keys(self, refresh: Callable[[], Awaitable[None]]) -> None:
        """Admit or refuse the waiting clients once `refresh` has fetched the customers' keys. If it raises HttpError,
        they keep waiting.
        """
        count = self._gateway.lookups()
        with suppress(HttpError):
            await refresh()
            self._gateway.end_lookups(count)
            self._looked_up = count

    def _listener(self) -> Any:
        if self._config.market_listen is not None:
            return nonblocking_listener(self._config.market_listen)
        if self._config.listen != LISTEN:
            if self._config.market_url is not None:
                raise ConfigError("market-url is set, but this gateway streams no market data: add market-listen")
            return None
        try:
            return nonblocking_listener(MARKET_LISTEN)
        except ConfigError as error:  # order entry still works if the port is taken
            log.warning("this gateway streams no market data", why=str(error))
            return None

    def _run(self) -> None:
        """Run the native loop and restart it after a failure, which must not affect order entry."""
        with suppress(OSError):  # without idle priority, this thread competes with order entry for the processor
            os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
        while True:
            try:
                return self._gateway.run(self._feed.waiter)
            except SeriatimError as error:
                if self._is_stopping:
                    return None
                log.error("market data failed and is restarting; clients must reconnect", error=str(error))
            time.sleep(RESTART_PAUSE_S)

    def subscriber_counts(self) -> tuple[int, int]:
        """Return the number of subscribers, and the number disconnected as slow consumers."""
        return self._gateway.subscriber_counts()

    def take_drops(self) -> list[tuple[int, str, str]]:
        """Like `Dispatcher.take_drops`."""
        return self._gateway.take_drops()

    async def query(self, symbol: str, query: MarketQuery, *, needs_history: bool = False) -> bytes:
        """Return the JSON response. Raises HttpError."""
        self._feed.start()
        may_be_loading = needs_history or not self._has_had_books
        deadline = time.monotonic() + (FIRST_BOOKS_TIMEOUT_S if may_be_loading else QUERY_TIMEOUT_S)
        loop, name = asyncio.get_running_loop(), symbol.replace("\0", "�").encode(errors="replace")
        while True:
            try:
                text = await loop.run_in_executor(self._query_threads, self._run_query, query, name)
            except KeyError:
                raise HttpError(404, "unknown_instrument", f"the venue does not trade {symbol!r}") from None
            if text is not None:
                self._has_had_books = True
                return text
            if time.monotonic() > deadline:
                message = "no market data: the publisher is silent, or lags the venue"
                raise HttpError(503, "no_market_data", message, retry_after_s=1.0)
            await asyncio.sleep(QUERY_RETRY_S)

    def _run_query(self, query: MarketQuery, symbol: bytes) -> bytes | None:
        self._feed.catch_up()
        return query(self._gateway, symbol)


def _reader_key_hashes(keys: tuple[ApiKey, ...]) -> list[bytes]:
    return [bytes.fromhex(key.hash) for key in keys if Scope.READ in effective_scopes(key)]
