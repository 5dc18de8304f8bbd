"""The peer service's TLS connections, and the ways in which their clients authenticate."""

import hmac
import math
import select
import socket
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from typing import Literal, TypeVar

from seriatim._common.closeable import Closeable
from seriatim._core.peer_tls import Credentials, Stream
from seriatim.cluster.certificates import TlsContext

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class KeyLogon:
    """Both ends prove a user's logon key; the operator has no name."""

    key: bytes = field(repr=False)
    user: str = ""


@dataclass(frozen=True, slots=True)
class PinnedAuthority:
    """The client stays anonymous, and verifies the server by its `authority_pin`."""

    pin: bytes


PeerTls = TlsContext | KeyLogon | PinnedAuthority


class TlsSocket(Closeable):
    """Takes over a socket, as a `Stream` does. Calls raise OSError, such as TimeoutError after `timeout_s` without
    progress or at the `deadline`.
    """

    def __init__(
        self, plain: socket.socket, credentials: Credentials | None, server_name: str | None, timeout_s: float
    ) -> None:
        self.timeout_s, self.deadline = timeout_s, math.inf
        self.fd = plain.detach()
        self._stream = Stream(self.fd, credentials, server_name)

    def handshake(self) -> list[bytes]:
        """Return the other end's certificates as DER, leaf first."""
        self._binding, chain = self._complete(self._stream.handshake)
        return chain

    def proof(self, end: Literal["client", "server"], user: str, key: bytes) -> str:
        """One end's proof of a logon key. It is useless on any other connection, so it cannot be relayed."""
        message = f"seriatim peer {end}".encode() + self._binding + user.encode(errors="replace")
        return hmac.digest(key, message, "sha256").hex()

    def is_proof(self, proof: object, end: Literal["client", "server"], user: str, key: bytes) -> bool:
        """True if a received value is that proof."""
        return hmac.compare_digest(str(proof).encode(errors="replace"), self.proof(end, user, key).encode())

    def recv_into(self, buffer: memoryview) -> int:
        """Like a socket's."""
        return self._complete(partial(self._stream.read, buffer))

    def sendall(self, data: bytes) -> None:
        """Like a socket's."""
        rest = memoryview(data)
        while rest or self._stream.wants_write():
            rest = rest[self._complete(partial(self._stream.write, rest)) :]

    def shutdown(self) -> None:
        """End the connection from another thread."""
        self._stream.shutdown()

    def close(self) -> None:
        """Close the descriptor without a TLS alert, because a failure detector goes on with a duplicate."""
        self._stream.close()

    def _complete(self, step: Callable[[], T]) -> T:
        deadline = min(self.deadline, time.monotonic() + self.timeout_s)
        while True:
            try:
                return step()
            except BlockingIOError:
                poller = select.poll()
                poller.register(self.fd, select.POLLOUT if self._stream.wants_write() else select.POLLIN)
            if (left_s := deadline - time.monotonic()) <= 0 or not poller.poll(1e3 * min(left_s, 86_400)):
                raise TimeoutError
