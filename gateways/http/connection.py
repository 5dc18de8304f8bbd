"""Client connections. The event loop passes their input to the native dispatcher, which parses it and serves orders.
For any other request it calls the methods `on_…` here, which run the ASGI application.
"""

import asyncio
import select
import time
import traceback
from collections.abc import Callable, Coroutine
from functools import partial
from typing import Any, cast
from urllib.parse import unquote

from starlette.types import ASGIApp, Scope

from seriatim._common.log import Log
from seriatim._core.http_server import Dispatcher
from seriatim.gateways.http.auth import Headers
from seriatim.gateways.http.exchanges import Exchange, HttpExchange, SocketExchange
from seriatim.gateways.http.relay import RELAY_PATH, relay

log = Log("seriatim.http")

SHUTDOWN_TIMEOUT_S, SHUTDOWN_CHECK_S = 5.0, 0.01
"""Time that the gateway waits at shutdown for requests in progress, and the interval of its checks."""
LINGER_S = 0.5
"""Time that it then waits for TLS clients to confirm the close. An idle one does not read, and so never does."""


class Connections:
    """The open connections, and what they share. `market` is the address to which market data clients are relayed."""

    def __init__(self, app: ASGIApp, dispatcher: Dispatcher, silence_s: float, market: tuple[str, int] | None) -> None:
        self.app, self.dispatcher, self.silence_s, self.market = app, dispatcher, silence_s, market
        self.transports: set[asyncio.Transport] = set()
        self._tasks: set[asyncio.Task[None]] = set()

    def start(self, job: Coroutine[Any, Any, None]) -> None:
        """Run a job for which a shutdown waits."""
        self._tasks.add(task := asyncio.create_task(job))
        task.add_done_callback(self._tasks.discard)

    async def shut_down(self) -> None:
        """Close the connections, each after its request in progress."""
        self.dispatcher.shut_down()
        if await _wait_until(lambda: not self._tasks and all(map(_is_done, self.transports)), SHUTDOWN_TIMEOUT_S):
            await _wait_until(lambda: not self.transports, LINGER_S)
        else:
            log.warning("the shutdown has cut off requests in progress", connections=len(self.transports))
        for transport in list(self.transports):
            transport.abort()
        for task in self._tasks:
            task.cancel()


def _is_done(transport: asyncio.Transport) -> bool:
    return transport.is_closing() and not transport.get_write_buffer_size()


async def _wait_until(condition: Callable[[], bool], timeout_s: float) -> bool:
    for _ in range(round(timeout_s / SHUTDOWN_CHECK_S)):
        if condition():
            return True
        await asyncio.sleep(SHUTDOWN_CHECK_S)
    return False


class Connection(asyncio.Protocol):
    """One client of the main port."""

    def __init__(self, shared: Connections) -> None:
        self._shared, self._dispatcher = shared, shared.dispatcher
        self._id = self._dispatcher.new_client_id()
        self.data_received = partial(self._dispatcher.receive, self._id)  # uvloop looks it up before `connection_made`
        self._exchange: Exchange | None = None
        """The request or WebSocket that the application is serving."""
        self._writable = asyncio.Event()
        self._idle_timer: asyncio.TimerHandle | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Register with the dispatcher, and start the idle timeout."""
        self._transport = cast("asyncio.Transport", transport)
        self._is_encrypted = transport.get_extra_info("sslcontext") is not None
        self._addresses = {
            role: (address := transport.get_extra_info(name)) and address[:2]
            for role, name in (("client", "peername"), ("server", "sockname"))
        }
        self._shared.transports.add(self._transport)
        self._dispatcher.add_client(self._id, self, self._transport.write, transport.is_closing)
        self._writable.set()
        self._check_idle_timeout()

    def connection_lost(self, exc: Exception | None) -> None:  # noqa: ARG002 - every cause has the same effect
        """End the exchange in progress."""
        if self._idle_timer is None:  # the TLS handshake has failed
            return
        self._idle_timer.cancel()
        self._shared.transports.discard(self._transport)
        self._dispatcher.disconnect(self._id, self._exchange is None)
        self._writable.set()
        if self._exchange is not None:
            self._exchange.on_disconnect()

    def eof_received(self) -> bool:
        """Keep a half-closed connection open for its responses, which asyncio supports only without TLS."""
        self._dispatcher.end_input(self._id)
        return not self._is_encrypted

    def pause_writing(self) -> None:
        """Stop serving a client that does not read."""
        self._writable.clear()
        self._dispatcher.pause_writing(self._id, True)

    def resume_writing(self) -> None:
        """Serve it again."""
        self._writable.set()
        self._dispatcher.pause_writing(self._id, False)

    def on_request(self, request: tuple[bytes, bytes, str, Headers, bool, bool]) -> None:
        """Start the application."""
        method, target, version, headers, is_websocket, is_counted = request
        path, query = split_target(target)
        if is_websocket and self._idle_timer is not None:
            self._idle_timer.cancel()  # a WebSocket has its own timeouts
        if is_websocket and path == RELAY_PATH.encode() and self._shared.market is not None:
            self._shared.transports.discard(self._transport)
            self.on_pause(True)
            self._shared.start(relay(self._transport, self._dispatcher.detach(self._id), self._shared.market))
            return
        kind = SocketExchange if is_websocket else HttpExchange
        self._exchange = exchange = kind(self._dispatcher, self._id, self._transport, self._writable)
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
            "state": {"has_hung_up": self._has_hung_up, "is_counted": is_counted, "exchange": exchange},
            **self._addresses,
        }
        if self._transport not in self._shared.transports:
            exchange.on_disconnect()
        self._shared.start(self._serve(scope, exchange))

    def on_body(self, part: bytes, has_more: bool) -> None:
        """Pass on a part of the request's body."""
        if isinstance(self._exchange, HttpExchange):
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
        if not self._transport.is_closing():
            (self._transport.pause_reading if is_paused else self._transport.resume_reading)()

    def on_close(self) -> None:
        """Close the connection, once its output is written."""
        self._transport.close()
        self._writable.set()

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
                if self._transport not in self._shared.transports:
                    self._dispatcher.disconnect(self._id, True)

    def _check_idle_timeout(self) -> None:
        """Close a connection that has been idle for `silence-s`, or whose request has been incomplete for that long."""
        remaining_s = self._shared.silence_s - self._dispatcher.silent_s(self._id)
        if remaining_s > 0 or self._idle_timer is None:
            self._idle_timer = asyncio.get_running_loop().call_later(remaining_s, self._check_idle_timeout)
        else:
            self._transport.close()
            self._abort_if_stalled(None)

    def _abort_if_stalled(self, last_unsent_bytes: int | None) -> None:
        """A closing transport waits without a limit for its client to read the rest."""
        if (unsent_bytes := self._transport.get_write_buffer_size()) == last_unsent_bytes:
            self._transport.abort()
        else:
            loop = asyncio.get_running_loop()
            self._idle_timer = loop.call_later(self._shared.silence_s, self._abort_if_stalled, unsent_bytes)

    def _has_hung_up(self) -> bool:
        """Return True if the client has closed the connection, even if the event loop has not read that far."""
        if self._transport.is_closing():
            return True
        poller = select.poll()
        poller.register(self._transport.get_extra_info("socket").fileno(), select.POLLRDHUP)
        return bool(poller.poll(0))


def split_target(target: bytes) -> tuple[bytes, bytes]:
    """Return the path and the query of a request's target, which may be an absolute URL (RFC 9112, 3.2.2)."""
    path, _, query = target.partition(b"#")[0].partition(b"?")
    if not path.startswith(b"/") and b"://" in path:
        path = b"/" + path.partition(b"://")[2].partition(b"/")[2]
    return path, query
