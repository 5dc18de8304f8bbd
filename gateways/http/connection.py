"""Client connections. The event loop passes their input to the native dispatcher, which parses it and serves orders.
For any other request it calls the methods `on_…` here, which run the ASGI application. The dispatcher also
keeps all timeouts, and decides when a connection ends.
"""

import asyncio
import select
import socket
import ssl
import struct
import time
import traceback
from collections.abc import Callable, Coroutine
from contextlib import suppress
from functools import partial
from typing import Any, cast
from urllib.parse import unquote

from starlette.types import ASGIApp, Scope

from seriatim._common.log import Log
from seriatim._core.http_server import Dispatcher
from seriatim.gateways.http.exchanges import Exchange, HttpExchange, SocketExchange
from seriatim.gateways.http.relay import RELAY_PATH, Relay

log = Log("seriatim.http")

Headers = list[tuple[bytes, bytes]]
"""ASGI headers, with lower-case names."""

NO_TIMEOUT_S = 1e9
"""Disables the event loop's own timeouts for TLS."""
RESET_ON_CLOSE = socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0)


class Connections:
    """The open connections, and what they share. `market` is the address to which market data clients are relayed."""

    def __init__(self, app: ASGIApp, dispatcher: Dispatcher, market: tuple[str, int] | None) -> None:
        self.app, self.dispatcher, self.market = app, dispatcher, market
        self.open: set[Connection] = set()
        self.tasks: set[asyncio.Task[None]] = set()

    def start(self, job: Coroutine[Any, Any, None]) -> None:
        """Run a job for which a shutdown waits."""
        self.tasks.add(task := asyncio.create_task(job))
        task.add_done_callback(self.tasks.discard)


class Connection(asyncio.Protocol):
    """One client of the main port, from the moment that its socket is accepted."""

    def __init__(self, shared: Connections, accepted: socket.socket, address: tuple[str, int]) -> None:
        self._shared, self._dispatcher, self._socket = shared, shared.dispatcher, accepted
        self._addresses = {"client": address, "server": accepted.getsockname()[:2]}
        self._id = self._dispatcher.add_client(self, accepted.fileno(), *address)
        self.data_received = partial(self._dispatcher.receive, self._id)  # uvloop looks it up before `connection_made`
        self._transport: asyncio.Transport | None = None
        """None until the TLS handshake is complete."""
        self._exchange: Exchange | None = None
        """The request or WebSocket that the application is serving."""
        self._relay: Relay | None = None
        self._writable = asyncio.Event()
        self._is_encrypted = self._is_closed = self._has_input_ended = False
        shared.open.add(self)

    async def open(self, tls: ssl.SSLContext | None) -> None:
        """Pass the socket to the event loop, which performs any TLS handshake."""
        self._is_encrypted, timeout_s = tls is not None, tls and NO_TIMEOUT_S
        try:
            await asyncio.get_running_loop().connect_accepted_socket(
                lambda: self, self._socket, ssl=tls, ssl_handshake_timeout=timeout_s, ssl_shutdown_timeout=timeout_s
            )
        except OSError as error:
            if isinstance(error, ssl.SSLError):
                self._dispatcher.report(self._id, f"tls_failed: {error}")
        finally:
            if self._transport is None:
                self.connection_lost(None)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Give the dispatcher the transport."""
        self._transport = cast("asyncio.Transport", transport)
        self._dispatcher.set_transport(self._id, self._transport.write, transport.is_closing)
        self._writable.set()
        if self._is_closed:
            self._transport.abort()

    def connection_lost(self, exc: Exception | None) -> None:  # noqa: ARG002 - every cause has the same effect
        """End the exchange in progress."""
        self._shared.open.discard(self)
        self._dispatcher.disconnect(self._id, self._exchange is None)
        self._stop_serving()

    def eof_received(self) -> bool:
        """Keep a half-closed connection open for its responses, which asyncio supports only without TLS."""
        self._has_input_ended = True
        self._dispatcher.end_input(self._id)
        return not (self._is_encrypted or self._is_closed)

    def pause_writing(self) -> None:
        """Stop serving a client that does not read."""
        self._pause_writing(True)

    def resume_writing(self) -> None:
        """Serve it again."""
        self._pause_writing(False)

    def _pause_writing(self, is_paused: bool) -> None:
        (self._writable.clear if is_paused and not self._is_closed else self._writable.set)()
        self._dispatcher.pause_writing(self._id, is_paused)
        if self._relay is not None:
            self._relay.pause_reading(is_paused)

    @property
    def has_buffered_output(self) -> bool:
        """True if the event loop has output that the kernel has not."""
        return self._transport is not None and self._transport.get_write_buffer_size() > 0

    def drop_if_untrusted(self, refuses: Callable[[ssl.SSLObject], bool]) -> None:
        """End the connection at once if the client's certificate is refused."""
        transport = self._transport
        if transport is not None and not transport.is_closing() and refuses(transport.get_extra_info("ssl_object")):
            self._dispatcher.report(self._id, "tls_failed: its certificate is no longer trusted")
            self.on_abort(False)

    def on_request(self, request: tuple[bytes, bytes, str, Headers, bool, bytes | None]) -> None:
        """Start the application."""
        method, target, version, headers, is_websocket, key_hash = request
        path, query = split_target(target)
        if is_websocket and path == RELAY_PATH.encode() and self._shared.market is not None:
            self._start_relay(self._shared.market)
            return
        kind = SocketExchange if is_websocket else HttpExchange
        self._exchange = exchange = kind(self._dispatcher, self._id, self._writable)
        scope = {
            "type": "websocket" if is_websocket else "http",
            "asgi": {"version": "3.0", "spec_version": "2.3"},
            "http_version": version,
            "scheme": ("ws" if is_websocket else "http") + ("s" if self._is_encrypted else ""),
            "method": "GET" if method == b"HEAD" else method.decode(),  # the dispatcher omits the body
            "root_path": "",
            "path": unquote(path.decode()),
            "raw_path": path,
            "query_string": query,
            "headers": headers,
            "state": {"has_hung_up": self._has_hung_up, "key_hash": key_hash, "exchange": exchange},
            **self._addresses,
        }
        if self._is_closed:
            exchange.on_disconnect()
        self._shared.start(self._serve(scope, exchange))

    def _start_relay(self, market: tuple[str, int]) -> None:
        if self._transport is not None and not self._is_closed:
            self._relay = Relay(self._dispatcher, self._id, self._transport)
            self._shared.start(self._relay.connect(market))

    def on_body(self, part: bytes, has_more: bool) -> None:
        """Pass on a part of the request's body, or of a relayed connection's input."""
        if self._relay is not None:
            self._relay.forward(part)
        elif isinstance(self._exchange, HttpExchange):
            self._exchange.add_body(part, has_more)

    def on_message(self, text: str | None, age_ns: int) -> None:
        """Pass on a WebSocket message. No route reads the content of a binary one."""
        content = {"bytes": b""} if text is None else {"text": text}
        self._post(type="websocket.receive", received_at=time.monotonic() - age_ns / 1e9, **content)

    def on_blocked(self, batch: int) -> None:
        """Pass on an order entry message whose remaining commands must wait for the link."""
        self._post(type="websocket.receive", batch=batch)

    def on_end(self) -> None:
        """Report that a closed WebSocket has no more messages."""
        self._post(type="websocket.disconnect", code=1005)

    def on_pause(self, is_paused: bool) -> None:
        """Pause or resume reading."""
        if self._transport is not None and not self._transport.is_closing():
            (self._transport.pause_reading if is_paused else self._transport.resume_reading)()

    def on_close(self) -> None:
        """End the output once it is written, and read on until the client closes. A TLS transport's close does both."""
        self._stop_serving()
        if self._transport is None:
            self.on_abort(False)
        elif self._is_encrypted or self._has_input_ended:
            self._transport.close()
        elif not self._transport.is_closing():
            self._transport.write_eof()

    def on_abort(self, resets: bool) -> None:
        """Close the socket now. A reset also discards the output that the kernel has."""
        self._stop_serving()
        with suppress(OSError):  # it may be closed already
            if resets:
                self._socket.setsockopt(*RESET_ON_CLOSE)
            if self._transport is None:
                self._socket.shutdown(socket.SHUT_RDWR)  # the handshake fails, and the event loop closes the socket
        if self._transport is not None:
            self._transport.abort()

    def _stop_serving(self) -> None:
        self._is_closed = True
        self._writable.set()
        if self._exchange is not None:
            self._exchange.on_disconnect()
        if self._relay is not None:
            self._relay.close()

    def _post(self, **message: object) -> None:
        if self._exchange is not None:
            self._exchange.inbox.put_nowait(message)

    async def _serve(self, scope: Scope, exchange: Exchange) -> None:
        try:
            await self._shared.app(scope, exchange.receive, exchange.send)
        except Exception:
            log.error("request failed", path=scope["path"], error=traceback.format_exc())
        finally:
            exchange.finish()
            if self._exchange is exchange:
                self._exchange = None
                if self not in self._shared.open:
                    self._dispatcher.disconnect(self._id, True)

    def _has_hung_up(self) -> bool:
        """Return True if the client has closed the connection, even if the event loop has not read that far."""
        if self._is_closed or self._transport is None or self._transport.is_closing():
            return True
        poller = select.poll()
        poller.register(self._socket, select.POLLRDHUP)
        return bool(poller.poll(0))


def split_target(target: bytes) -> tuple[bytes, bytes]:
    """Return the path and the query of a request's target, which may be an absolute URL (RFC 9112, 3.2.2)."""
    path, _, query = target.partition(b"#")[0].partition(b"?")
    if not path.startswith(b"/") and b"://" in path:
        path = b"/" + path.partition(b"://")[2].partition(b"/")[2]
    return path, query
