"""The market data relay buffers a bounded amount for a client that does not read, and then drops it."""

import asyncio

import pytest
import uvloop

from seriatim.gateways.http import relay
from tests.waiting import TIMEOUT_S

CHUNK, CHUNKS_MAX = bytes(1 << 16), 4_096


async def chunks_until_dropped() -> int:
    """Count the chunks that the market data port can write for a client that reads none."""
    loop = asyncio.get_running_loop()
    dropped: asyncio.Future[int] = loop.create_future()
    accepted: asyncio.Future[asyncio.Transport] = loop.create_future()

    async def publish(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        count = 0
        try:
            while count < CHUNKS_MAX:
                writer.write(CHUNK)
                await writer.drain()
                count += 1
        except ConnectionError:
            pass
        writer.close()
        dropped.set_result(count)

    class MainPort(asyncio.Protocol):
        def connection_made(self, transport: asyncio.Transport) -> None:
            accepted.set_result(transport)

    async with (
        await asyncio.start_server(publish, "127.0.0.1", 0) as market,
        await loop.create_server(MainPort, "127.0.0.1", 0) as main,
    ):
        _, client = await asyncio.open_connection(*main.sockets[0].getsockname())
        try:
            await relay.relay(await accepted, b"", market.sockets[0].getsockname())
            return await asyncio.wait_for(dropped, TIMEOUT_S)
        finally:
            client.close()


def test_a_client_that_does_not_read_is_dropped(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(relay, "STALL_S", 0.2)
    assert 0 < uvloop.run(chunks_until_dropped()) < CHUNKS_MAX
