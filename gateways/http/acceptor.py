"""Accepts the main port's connections. An asyncio server would report one only after its TLS handshake, too late to
limit those that never complete it.
"""

import asyncio
import socket
import ssl

from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim.gateways.http.connection import Connection, Connections

log, throttled_log = Log("seriatim.http"), ThrottledLog("seriatim.http")

ACCEPTS_PER_CYCLE = 8
"""Few enough that a flood delays no order, and that a new client's request is read before it can be evicted."""
TICK_S = 0.5
"""Interval of the dispatcher's timeout checks, and of `accept` while it fails."""
SHUTDOWN_TIMEOUT_S, SHUTDOWN_CHECK_S = 5.0, 0.01
"""Time that a shutdown waits for requests in progress and their responses, and the interval of its checks."""


class Acceptor:
    """An asynchronous context manager. Its exit closes the listener, and each connection after its current request."""

    def __init__(self, listener: socket.socket, connections: Connections, tls: ssl.SSLContext | None) -> None:
        self._listener, self._connections, self._tls = listener, connections, tls
        self._loop = asyncio.get_running_loop()
        self._is_paused = True
        listener.setblocking(False)

    async def __aenter__(self) -> None:
        self._tick()

    async def __aexit__(self, *_: object) -> None:
        connections = self._connections
        self._pause()
        self._timer.cancel()
        self._listener.close()
        connections.dispatcher.shut_down()
        deadline = self._loop.time() + SHUTDOWN_TIMEOUT_S
        while not self._is_settled():
            if self._loop.time() >= deadline:
                log.warning("the shutdown has cut off requests in progress", connections=len(connections.open))
                break
            await asyncio.sleep(SHUTDOWN_CHECK_S)
        for connection in list(connections.open):
            connection.on_abort(False)
        for task in connections.tasks:
            task.cancel()

    def _is_settled(self) -> bool:
        connections = self._connections
        is_busy = connections.tasks or any(connection.has_buffered_output for connection in connections.open)
        return not is_busy and connections.dispatcher.is_settled()

    def _tick(self) -> None:
        self._timer = self._loop.call_later(TICK_S, self._tick)
        self._connections.dispatcher.tick()
        if self._is_paused:
            self._is_paused = False
            self._loop.add_reader(self._listener.fileno(), self._accept)

    def _pause(self) -> None:
        self._is_paused = True
        self._loop.remove_reader(self._listener.fileno())

    def _accept(self) -> None:
        for _ in range(ACCEPTS_PER_CYCLE):
            try:
                accepted, address = self._listener.accept()
            except (BlockingIOError, ConnectionAbortedError):
                return
            except OSError as error:
                throttled_log.warning("connections cannot be accepted", why=error.strerror)
                self._pause()
                return
            self._connections.start(Connection(self._connections, accepted, address[:2]).open(self._tls))
