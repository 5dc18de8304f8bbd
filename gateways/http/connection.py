"""Client connections. This subclasses uvicorn's protocol, because ASGI has no hook for any of the following.

- A plain order (a `POST /orders` with one order) bypasses ASGI and FastAPI, which would multiply its cost.
- A request that offers another protocol (`Upgrade: h2c`) is served in HTTP/1.1. uvicorn would drop its body.
- A connection that completes no request is closed. uvicorn only times the pause after a response.
- A market data WebSocket is relayed to the market data port.
"""

import asyncio
import functools
import http
import select
import time
from collections.abc import Callable
from typing import Any

import httptools
from uvicorn.protocols.http.httptools_impl import HttpToolsProtocol
from uvicorn.protocols.websockets.websockets_sansio_impl import WebSocketsSansIOProtocol

from seriatim.gateways.http.metrics import RequestMetrics
from seriatim.gateways.http.native_orders import Received
from seriatim.gateways.http.relay import RELAY_PATH, relay
from seriatim.gateways.http.responses import JsonResponse

FastPath = Callable[[bytes, Callable[[JsonResponse], None]], Received]
"""The signature of `TradingRoutes.place_on_fast_path`."""
HEADS_CACHED = 256
INCOMPLETE_TIMEOUT_S = 0.1
"""An order that is still incomplete after this time is passed to the application."""


class NoOpEvent:
    """Stand-in for uvicorn's message event: on the fast path nothing waits for parts of a body."""

    def set(self) -> None:
        """Do nothing."""


class FastPathCycle:
    """Stand-in for uvicorn's request-response cycle, for an order on the fast path."""

    __slots__ = "disconnected", "keep_alive", "response_complete", "response_started", "started_ns"
    message_event = NoOpEvent()
    more_body = False

    def __init__(self) -> None:
        self.started_ns = time.perf_counter_ns()
        self.keep_alive, self.disconnected = True, False
        self.response_started = self.response_complete = False


class Connection(HttpToolsProtocol):
    """Passes plain orders to `fast_path` and all else to the application. `market` is the market data address."""

    cycle: Any
    """The cycle of the latest request: uvicorn's own, or a `FastPathCycle`."""

    def __init__(
        self, fast_path: FastPath, metrics: RequestMetrics, market: tuple[str, int] | None, **uvicorn: Any
    ) -> None:
        super().__init__(**uvicorn)
        self._fast_path, self._metrics, self._market_address = fast_path, metrics, market
        self._is_parsing = False
        """True while uvicorn's parser is in the middle of a request, and so must get the rest."""
        self._prefix = b""
        """The buffered prefix of a possible order."""
        self._prefix_timer: asyncio.TimerHandle | None = None
        self._is_idle = True
        """True if nothing has been received since the last response."""
        self._waiting_since = time.monotonic()
        """The start of the timeout: the last response if idle, else the first byte of the current request."""
        self._idle_timer: asyncio.TimerHandle | None = None

    def connection_made(self, transport: asyncio.Transport) -> None:
        """Start the idle timeout, and let handlers check whether their client is still connected."""
        super().connection_made(transport)
        self.app_state = {
            **self.app_state,
            "has_hung_up": functools.partial(has_hung_up, transport),
            "set_ping_interval": functools.partial(set_ping_interval, transport),
        }
        self._idle_timer = self.loop.call_later(self.timeout_keep_alive, self._check_idle_timeout)

    def data_received(self, data: bytes) -> None:
        """Try the fast path if no request is in progress; otherwise feed uvicorn's parser."""
        if self._is_idle:
            self._is_idle, self._waiting_since = False, time.monotonic()
        if self._is_parsing or self.flow.write_paused or not (self.cycle is None or self.cycle.response_complete):
            self._parse(data)
            return
        cycle, data = FastPathCycle(), self._prefix + data
        match self._fast_path(data, functools.partial(self._respond, cycle)):
            case Received.ORDER:
                self.cycle = cycle
                self._take_prefix()
            case Received.INCOMPLETE:
                self._prefix = data
                if self._prefix_timer is None:
                    self._prefix_timer = self.loop.call_later(INCOMPLETE_TIMEOUT_S, self._pass_to_application)
            case _:
                self._take_prefix()
                self._parse(data)

    def connection_lost(self, exc: Exception | None) -> None:
        """Cancel the timers."""
        self._take_prefix()
        self._cancel_idle_timer()
        super().connection_lost(exc)

    def on_message_begin(self) -> None:
        """Parser callback for the start of a request."""
        self._is_parsing = True
        super().on_message_begin()

    def on_headers_complete(self) -> None:
        """Parser callback. A request that offers an upgrade is parsed again without the offer."""
        if not self._offers_upgrade():
            super().on_headers_complete()

    def on_message_complete(self) -> None:
        """Parser callback for the end of a request."""
        self._is_parsing = False
        if not self._offers_upgrade():
            super().on_message_complete()

    def on_response_complete(self) -> None:
        """Restart the idle timeout."""
        self._is_idle, self._waiting_since = True, time.monotonic()
        super().on_response_complete()

    def timeout_keep_alive_handler(self) -> None:
        """Do nothing: `_check_idle_timeout` replaces uvicorn's timeout."""

    def _parse(self, data: bytes) -> None:
        while True:
            try:
                self.parser.feed_data(data)
            except httptools.HttpParserError:
                self.send_400_response("Invalid HTTP request received.")
            except httptools.HttpParserUpgrade as upgrade:
                rest = data[upgrade.args[0] :]
                if self._should_upgrade():
                    self._open_websocket(rest)
                elif self._offers_upgrade():
                    data = self._head(without=b"upgrade") + rest  # RFC 9110, 7.8: a server may ignore the offer
                    self.parser = httptools.HttpRequestParser(self)
                    self.parser.set_dangerous_leniencies(lenient_data_after_close=True)  # as uvicorn does
                    continue
            return

    def _offers_upgrade(self) -> bool:
        """Return True if the parser stops after this head because the client offers another protocol."""
        return self.parser.should_upgrade() and any(name == b"upgrade" for name, _ in self.headers)

    def _head(self, without: bytes = b"") -> bytes:
        """Rebuild the head of the latest request, omitting the header `without`."""
        line = b"%b %b HTTP/%b" % (self.parser.get_method(), self.url, self.parser.get_http_version().encode())
        return b"\r\n".join([line, *(b"%b: %b" % header for header in self.headers if header[0] != without), b"", b""])

    def _open_websocket(self, rest: bytes) -> None:
        self._cancel_idle_timer()  # a WebSocket has its own timeouts
        if self._market_address is None or self.url.partition(b"?")[0] != RELAY_PATH.encode():
            self.scope["method"] = self.parser.get_method().decode()
            self.handle_websocket_upgrade()
            return
        self.connections.discard(self)
        self.transport.pause_reading()
        task = self.loop.create_task(relay(self.transport, self._head() + rest, self._market_address))
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)

    def _check_idle_timeout(self) -> None:
        """Close a connection that has been idle for `silence-s`, or whose request has been incomplete for that long.
        The timer is not reset per request, which would cost as much as parsing an order.
        """
        cycle, remaining_s = self.cycle, self.timeout_keep_alive
        # If the request is complete, or the gateway has paused reading, the delay is not the client's.
        if cycle is None or cycle.response_complete or (cycle.more_body and not self.flow.read_paused):
            remaining_s -= time.monotonic() - self._waiting_since
        if remaining_s > 0:
            self._idle_timer = self.loop.call_later(remaining_s, self._check_idle_timeout)
        else:
            self.transport.close()

    def _cancel_idle_timer(self) -> None:
        if self._idle_timer is not None:
            self._idle_timer.cancel()

    def _pass_to_application(self) -> None:
        self._parse(self._take_prefix())

    def _take_prefix(self) -> bytes:
        if self._prefix_timer is not None:
            self._prefix_timer.cancel()
            self._prefix_timer = None
        prefix, self._prefix = self._prefix, b""
        return prefix

    def _respond(self, cycle: FastPathCycle, response: JsonResponse) -> None:
        self._metrics.count(response.status_code, cycle.started_ns)
        if self.transport.is_closing():
            return
        headers = response.raw_headers if cycle.keep_alive else [*response.raw_headers, (b"connection", b"close")]
        head = response_head(response.status_code, *self.server_state.default_headers, *headers)
        self.transport.write(head + response.body)
        cycle.response_complete, self._is_idle, self._waiting_since = True, True, time.monotonic()
        if not cycle.keep_alive:
            self.transport.close()
        if self.pipeline:
            self.on_response_complete()


def set_ping_interval(transport: asyncio.Transport, interval_s: float) -> None:
    """Set the ping interval and timeout of one WebSocket, before it is accepted."""
    if isinstance(protocol := transport.get_protocol(), WebSocketsSansIOProtocol):
        protocol.ping_interval = protocol.ping_timeout = interval_s


def has_hung_up(transport: asyncio.Transport) -> bool:
    """Return True if the client has closed the connection, even if the event loop has not read that far."""
    if transport.is_closing():
        return True
    poller = select.poll()
    poller.register(transport.get_extra_info("socket").fileno(), select.POLLRDHUP)
    return bool(poller.poll(0))


@functools.lru_cache(HEADS_CACHED)
def response_head(status: int, *headers: tuple[bytes, bytes]) -> bytes:
    """Encode the status line and headers. Cached, because within a second only status and length vary."""
    lines = b"".join([b"%b: %b\r\n" % header for header in headers])
    return b"HTTP/1.1 %d %b\r\n%b\r\n" % (status, http.HTTPStatus(status).phrase.encode(), lines)


def connection_class(fast_path: FastPath, metrics: RequestMetrics, market: tuple[str, int] | None) -> type[Connection]:
    """Return the protocol class that uvicorn instantiates for each client."""

    class BoundConnection(Connection):
        def __init__(self, **uvicorn: Any) -> None:
            super().__init__(fast_path, metrics, market, **uvicorn)

    return BoundConnection
