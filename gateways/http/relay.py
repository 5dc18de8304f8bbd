"""Byte-for-byte relay of a WebSocket to the market data port, for clients behind a proxy that forwards only the
gateway's main port. Each side is read only as fast as the other is written.
"""

import asyncio
from typing import cast

from seriatim._core.http_server import Dispatcher

RELAY_PATH = "/market/stream"


class Relay(asyncio.Protocol):
    """The connection to the market data port for one `client` of the dispatcher, whose `transport` it writes to."""

    def __init__(self, dispatcher: Dispatcher, client: int, transport: asyncio.Transport) -> None:
        self._dispatcher, self._client, self._transport = dispatcher, client, transport
        self._market: asyncio.Transport | None = None
        self._is_closed = self._has_response = False
        dispatcher.relay(client, False)

    async def connect(self, address: tuple[str, int]) -> None:
        """Connect to the market data port."""
        try:
            await asyncio.get_running_loop().create_connection(lambda: self, *address)
        except OSError as error:
            self._dispatcher.report(self._client, f"relay_failed: {error}")
            self.connection_lost(error)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Request the client's input."""
        self._market = cast("asyncio.Transport", transport)
        if self._is_closed:
            self._market.abort()
        self.resume_writing()

    def data_received(self, data: bytes) -> None:
        """Write to the client. From its first response on, the market data port's limits cover the client."""
        if not self._has_response:
            self._has_response = True
            self._dispatcher.trust(self._client)
        if not self._transport.is_closing():
            self._transport.write(data)

    def pause_writing(self) -> None:
        """Hold the client's input back."""
        self._dispatcher.relay(self._client, False)

    def resume_writing(self) -> None:
        """Request it again."""
        self._dispatcher.relay(self._client, True)

    def connection_lost(self, exc: Exception | None) -> None:  # noqa: ARG002 - the client is closed in any case
        """Close the client's connection."""
        self._dispatcher.end_relay(self._client)

    def forward(self, data: bytes) -> None:
        """Write the client's input."""
        if self._market is not None and not self._market.is_closing():
            self._market.write(data)

    def pause_reading(self, is_paused: bool) -> None:
        """Pause while the client does not keep up, or resume."""
        if self._market is not None and not self._market.is_closing():
            (self._market.pause_reading if is_paused else self._market.resume_reading)()

    def close(self) -> None:
        """End the connection, because the client's has ended."""
        self._is_closed = True
        if self._market is not None:
            self._market.abort()
