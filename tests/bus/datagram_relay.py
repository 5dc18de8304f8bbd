"""A relay between a test's client and its server, which captures both directions and can alter a datagram."""

import select
import socket
import struct
import threading
from collections.abc import Callable
from typing import Any, Self

from seriatim.venue.supervisor.helpers import free_port

LOOPBACK = "127.0.0.1"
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
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 21)
        self.socket.bind((LOOPBACK, free_port()))
        self.channel, self.target = udp(self.socket.getsockname()[1]), (LOOPBACK, target_port)
        self.captured = bytearray()
        self.alter: Alteration | None = None
        """Applied to new frames, and cleared once it has altered one."""
        self._sender: Any = None
        self._seen: set[bytes] = set()

    def forward(self, old: bytes, new: bytes) -> None:
        """Forward one datagram, replacing `old` with `new` if it is bound for the target."""
        datagram, source = self.socket.recvfrom(1 << 16)
        self.captured += datagram
        if source != self.target:
            self._sender = source
            self.socket.sendto(self._altered(datagram).replace(old, new), self.target)
        elif self._sender is not None:
            self.socket.sendto(datagram, self._sender)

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
        self.requests, self.responses = Direction(server_port), Direction(free_port())
        self.egress = udp(self.responses.target[1])
        assert len(self.egress) == len(self.responses.channel)
        self._stopped, self._thread = threading.Event(), threading.Thread(target=self._run)

    def _run(self) -> None:
        directions = {direction.socket: direction for direction in (self.requests, self.responses)}
        while not self._stopped.is_set():
            for readable in select.select(list(directions), [], [], 0.05)[0]:
                directions[readable].forward(self.egress.encode(), self.responses.channel.encode())

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._thread.join()
        self.requests.socket.close()
        self.responses.socket.close()
