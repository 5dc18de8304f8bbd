"""A blocking socket to a simulated gateway. A wait advances virtual time."""

import errno
import io
import math
import socket
from typing import TYPE_CHECKING, Self

from seriatim.errors import ConfigError, NoAnswer

if TYPE_CHECKING:
    from seriatim.simulator.fix._gateway import SimulatedFixGateway

SILENCE_S_MAX = 120.0
"""A `recv` without a timeout raises NoAnswer after this long, which exceeds the usual heartbeat intervals."""
POLL_S = 0.000_1
"""Duration of a non-blocking `recv` that finds nothing, so that a polling loop makes progress."""


class SimulatedSocket:
    """The methods of a connected `socket.socket` that FIX clients use. Sending never blocks."""

    def __init__(self, gateway: "SimulatedFixGateway", descriptor: int) -> None:
        self._venue, self._native, self._address = gateway._venue, gateway._native, gateway.address
        self._descriptor: int | None = descriptor
        self._timeout_s: float | None = None
        self._received = b""
        self._may_send = self._may_receive = True

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def send(self, data: bytes | bytearray | memoryview) -> int:
        """Send all of `data`. Raises ConnectionResetError once a cut has been noticed."""
        if not self._may_send:
            raise BrokenPipeError(errno.EPIPE, "Broken pipe")
        self._native.send(self._open_descriptor(), data := memoryview(data).tobytes())
        return len(data)

    def sendall(self, data: bytes | bytearray | memoryview) -> None:
        """Like `send`."""
        self.send(data)

    def recv(self, size: int) -> bytes:
        """Wait for up to `size` bytes; none at the end of the stream. Raises TimeoutError and ConnectionResetError."""
        descriptor = self._open_descriptor()
        if size < 0:
            raise ValueError("negative buffersize in recv")
        if size and self._may_receive and not self._received:
            self._received = self._wait(descriptor)
        data, self._received = self._received[:size], self._received[size:]
        return data

    def recv_into(self, buffer: bytearray | memoryview, size: int = 0) -> int:
        """Like `recv`. Returns the number of bytes."""
        data = self.recv(size or len(buffer))
        buffer[: len(data)] = data
        return len(data)

    def settimeout(self, timeout_s: float | None) -> None:
        """Set the timeout of `recv`, in virtual seconds."""
        if timeout_s is not None and not 0 <= timeout_s < math.inf:
            raise ValueError("Timeout value out of range")
        self._timeout_s = timeout_s

    def gettimeout(self) -> float | None:
        """Return that timeout."""
        return self._timeout_s

    def setblocking(self, is_blocking: bool) -> None:
        """Like `settimeout` with None or 0."""
        self._timeout_s = None if is_blocking else 0.0

    def setsockopt(self, level: int, option: int, _value: int) -> None:
        """Accept `TCP_NODELAY` and `SO_KEEPALIVE`: bytes are always sent at once, and every cut is noticed."""
        if (level, option) not in ((socket.IPPROTO_TCP, socket.TCP_NODELAY), (socket.SOL_SOCKET, socket.SO_KEEPALIVE)):
            raise ConfigError("a simulated socket has only the options TCP_NODELAY and SO_KEEPALIVE")

    def getpeername(self) -> tuple[str, int]:
        """Return the gateway's address."""
        return self._address

    def fileno(self) -> int:
        """Raise io.UnsupportedOperation."""
        raise io.UnsupportedOperation("a simulated socket has no file descriptor; wait in recv(), or use asyncio")

    def shutdown(self, how: int) -> None:
        """End one direction, or both."""
        self._may_receive &= how == socket.SHUT_WR
        if how != socket.SHUT_RD:
            self._native.shut_down(self._open_descriptor())
            self._may_send = False

    def close(self) -> None:
        """Close the socket. The bytes that it has sent still arrive."""
        descriptor, self._descriptor = self._descriptor, None
        if descriptor is not None and not self._venue.has_ended:
            self._native.close(descriptor)

    def _open_descriptor(self) -> int:
        if self._descriptor is None:
            raise OSError(errno.EBADF, "Bad file descriptor")
        return self._descriptor

    def _wait(self, descriptor: int) -> bytes:
        venue, timeout_s = self._venue, self._timeout_s
        until_ns = venue.now_ns + math.ceil((SILENCE_S_MAX if timeout_s is None else timeout_s or POLL_S) * 1e9)
        while (data := self._native.receive(descriptor)) is None:
            if venue.now_ns >= until_ns:
                if timeout_s is None:
                    raise NoAnswer(f"seed {venue.seed}: the gateway sent nothing in {SILENCE_S_MAX:g} virtual seconds")
                raise TimeoutError("timed out") if timeout_s else BlockingIOError(errno.EAGAIN, "no bytes have arrived")
            if self._native.wait(descriptor, until_ns):
                venue._on_alarm()
            venue._raise_on_violation()
        return data
