"""Byte-for-byte relay of a WebSocket to the market data port, for clients behind a proxy that forwards only the
gateway's main port.
"""

import asyncio
from typing import cast

RELAY_PATH = "/market/stream"
STALL_S = 10.0
"""A peer that reads nothing for this long is dropped. The market data port cannot drop a slow client behind a relay."""


class _RelaySide(asyncio.Protocol):
    """One side of a relay. It reads only as fast as the other side can write."""

    def __init__(self, peer: asyncio.Transport) -> None:
        self._peer = peer
        self._stall_timer: asyncio.TimerHandle | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._own_transport = cast("asyncio.Transport", transport)

    def data_received(self, data: bytes) -> None:
        if not self._peer.is_closing():
            self._peer.write(data)

    def pause_writing(self) -> None:
        self._peer.pause_reading()
        self._stall_timer = asyncio.get_running_loop().call_later(STALL_S, self._own_transport.abort)

    def resume_writing(self) -> None:
        if self._stall_timer is not None:
            self._stall_timer.cancel()
        self._peer.resume_reading()

    def connection_lost(self, exc: Exception | None) -> None:  # noqa: ARG002 - the other end is closed in any case
        self._peer.close()
        if self._peer.get_write_buffer_size():
            asyncio.get_running_loop().call_later(STALL_S, self._peer.abort)


async def relay(client: asyncio.Transport, request: bytes, address: tuple[str, int]) -> None:
    """Connect a paused client to the market data port at `address`, and forward the `request` already read."""
    try:
        transport, _ = await asyncio.get_running_loop().create_connection(lambda: _RelaySide(client), *address)
    except OSError:
        client.close()
        return
    market = cast("asyncio.Transport", transport)
    if client.is_closing():
        market.close()
        return
    client_side = _RelaySide(market)
    client_side.connection_made(client)
    client.set_protocol(client_side)
    market.write(request)
    client.resume_reading()
