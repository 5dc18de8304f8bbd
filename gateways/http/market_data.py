"""Market data of the HTTP gateway. These threads take part:

    WebSocket loop     native; serves subscribers, at idle priority
    market feed        follows a publisher and maintains the books
    query threads      serve the event loop's queries, because reading the books may block

If there is a WebSocket, the feed starts at once, because earlier trades cannot be fetched later.
"""

import asyncio
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from enum import IntEnum
from functools import partial
from typing import Any, Self

from seriatim._common.log import Log
from seriatim._common.native_results import error_message, take_bytes
from seriatim._native import ffi, lib
from seriatim.errors import ConfigError
from seriatim.gateways.http.errors import HttpError
from seriatim.gateways.http.keys import Scope
from seriatim.gateways.http.settings import LISTEN, MARKET_LISTEN, HttpConfig
from seriatim.gateways.market_feed import MarketFeed
from seriatim.gateways.settings import address_of
from seriatim.gateways.sockets import native_tls, nonblocking_listener, raise_open_file_limit

log = Log("seriatim.http")

FIRST_BOOKS_TIMEOUT_S, QUERY_TIMEOUT_S = 5.0, 0.5
"""Time that a query waits for the first books, and for books that are temporarily not current."""
QUERY_RETRY_S = 0.02
RESTART_PAUSE_S = 1.0
LOG_INTERVAL_S = 1.0
QUERY_THREADS = 2
"""Number of query threads. The event loop's default executor is reserved for orders."""


class MarketQuery(IntEnum):
    """The queries of `seriatim_web_answer`."""

    BOOK = 1
    TRADES = 2
    STATISTICS = 3
    BARS = 4


class MarketDataServer:
    """Serves subscribers and queries. A context manager: entering opens the port. Raises ConfigError."""

    def __init__(self, config: HttpConfig) -> None:
        self._config = config
        self.address: tuple[str, int] | None = None
        """The address of the WebSocket."""
        self._has_had_books, self._is_stopping, self._slow_consumers, self._next_log_at = False, False, 0, 0.0

    def __enter__(self) -> Self:
        config = self._config
        read_keys = [key for key in config.keys if key.scopes & {Scope.READ, Scope.TRADE}]
        hash_bytes = b"".join(bytes.fromhex(key.hash) for key in read_keys)
        tls, _pems = native_tls(config.tls)
        raise_open_file_limit()
        listener = self._listener()
        sockets = []
        if listener is not None:
            self.address = address_of(config.market_listen or MARKET_LISTEN)[0], listener.getsockname()[1]
            sockets.append(listener.detach())
        gateway = ffi.new("seriatim_web_t **")
        hashes = ffi.from_buffer("uint8_t[]", hash_bytes)
        if lib.seriatim_web_new(sockets, len(sockets), tls, hashes, len(read_keys), config.market_per_second, gateway):
            raise ConfigError(error_message())
        self._gateway = ffi.gc(gateway[0], lib.seriatim_web_free)
        self._feed = MarketFeed(
            config.market_channel,
            config.venue.aeron_dir,
            partial(lib.seriatim_web_books, self._gateway),
            partial(lib.seriatim_web_books_changed, self._gateway),
        )
        self._query_threads = ThreadPoolExecutor(QUERY_THREADS, "seriatim-prices")
        self._loop_thread = threading.Thread(target=self._run, name="seriatim-web", daemon=True)
        if sockets:
            self._feed.start()
            self._loop_thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._feed.close()
        self._is_stopping = True
        lib.seriatim_web_stop(self._gateway)
        if self._loop_thread.ident is not None:
            self._loop_thread.join()
        self._query_threads.shutdown()
        ffi.release(self._gateway)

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
        with suppress(OSError):  # if not permitted, it competes with order entry for the processor
            os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
        while lib.seriatim_web_run(self._gateway) < 0 and not self._is_stopping:
            log.error("market data have failed, and begin anew; clients come back", error=error_message())
            time.sleep(RESTART_PAUSE_S)

    def subscriber_counts(self) -> tuple[int, int]:
        """Return the number of subscribers, and the number disconnected as slow consumers."""
        counts = ffi.new("seriatim_web_counts_t *")
        lib.seriatim_web_counts(self._gateway, counts)
        # `deaf` counts the slow consumers.
        if counts.deaf > self._slow_consumers and time.monotonic() >= self._next_log_at:
            log.info("clients of market data did not read, and were let go", clients=counts.deaf - self._slow_consumers)
            self._slow_consumers, self._next_log_at = counts.deaf, time.monotonic() + LOG_INTERVAL_S
        return counts.clients, counts.deaf

    async def query(self, query: MarketQuery, symbol: str, number: int = 0, interval_s: int = 0) -> bytes:
        """Return the JSON response. `number` is a book's depth, or the number of the client's last trade; `interval_s`
        applies to bars. Raises HttpError.
        """
        self._feed.start()
        deadline = time.monotonic() + (QUERY_TIMEOUT_S if self._has_had_books else FIRST_BOOKS_TIMEOUT_S)
        loop = asyncio.get_running_loop()
        while True:
            status, text = await loop.run_in_executor(
                self._query_threads, self._query_once, query, symbol, number, interval_s
            )
            if status == 1:  # 1 is success, 2 an unknown symbol, 0 no market data yet
                self._has_had_books = True
                return text
            if status == 2:
                raise HttpError(404, "unknown_instrument", f"the venue does not trade {symbol!r}")
            if time.monotonic() > deadline:
                message = "no market data: the gateway receives nothing from a publisher (`seriatim marketdata`)"
                raise HttpError(503, "no_market_data", message, retry_after_s=1.0)
            await asyncio.sleep(QUERY_RETRY_S)

    def _query_once(self, query: MarketQuery, symbol: str, number: int, interval_s: int) -> tuple[int, bytes]:
        output, name = ffi.new("seriatim_bytes_t **"), symbol.replace("\0", "�").encode(errors="replace")
        status = lib.seriatim_web_answer(self._gateway, name, query, number, interval_s, output)
        return status, take_bytes(output[0]) if status == 1 else b""
