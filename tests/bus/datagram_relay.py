"""A relay between a test's client and its server, which captures both directions and can alter an Aeron frame."""

import asyncio
import struct
import threading
from collections.abc import Callable
from typing import Self

from seriatim.tools.network.loopback import LOOPBACK, Relay
from seriatim.venue.supervisor.helpers import free_port

FRAME = struct.Struct("<iBBH")
"""The start of an Aeron frame: length, version, flags and type."""
HEADER_BYTES, DATA_FRAME = 32, 1

Alteration = Callable[[bytes], bytes | None]
"""Returns the replacement of a frame's payload, of the same length, or None to wait for another frame."""


def udp(port: int) -> str:
    """The channel of a loopback port."""
    return f"aeron:udp?endpoint={LOOPBACK}:{port}"


class Direction:
    """Forwards one Aeron stream to a port, and relays its status messages back to the sender."""

    def __init__(self, target_port: int) -> None:
        self.relay = Relay(target_port, self._tamper)
        self.channel = udp(self.relay.port)
        self.captured = bytearray()
        self.returned_types: set[int] = set()
        """The types of the frames that the target has sent back."""
        self.alter: Alteration | None = None
        """Applied to new frames, and cleared once it has altered one."""
        self.substitution = b"", b""
        """Bytes to replace on the way to the target, and their replacement."""
        self._seen: set[bytes] = set()

    def _tamper(self, datagram: bytes, is_to_target: bool) -> bytes:
        self.captured += datagram
        if not is_to_target:
            self.returned_types.add(FRAME.unpack_from(datagram)[-1])
        return self._altered(datagram).replace(*self.substitution) if is_to_target else datagram

    def _altered(self, datagram: bytes) -> bytes:
        length, _, _, kind = FRAME.unpack_from(datagram)
        header = datagram[:HEADER_BYTES]
        if kind != DATA_FRAME or length <= HEADER_BYTES or header in self._seen:
            return datagram
        self._seen.add(header)
        if self.alter is None or (payload := self.alter(datagram[HEADER_BYTES:length])) is None:
            return datagram
        self.alter = None
        return header + payload + datagram[length:]


class DatagramRelay:
    """A two-way UDP relay. A client sends to `requests.channel` and receives on `egress`.

    The relay substitutes its own response channel for `egress`, which even an encrypted client sends in the clear.
    """

    def __init__(self, server_port: int) -> None:
        self.requests, self.responses = Direction(server_port), Direction(egress_port := free_port())
        self.egress = udp(egress_port)
        self.requests.substitution = self.egress.encode(), self.responses.channel.encode()
        assert len(self.egress) == len(self.responses.channel)
        self._stopped, self._thread = threading.Event(), threading.Thread(target=lambda: asyncio.run(self._run()))

    async def _run(self) -> None:
        await self.requests.relay.start()
        await self.responses.relay.start()
        await asyncio.to_thread(self._stopped.wait)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._thread.join()
        self.requests.relay.close()
        self.responses.relay.close()
