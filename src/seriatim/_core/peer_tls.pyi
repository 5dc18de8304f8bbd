from typing import Self, final

from typing_extensions import Buffer

__all__ = ["Credentials", "Stream"]

@final
class Credentials:
    """A node's settings for both ends. As a server it also admits clients without a certificate. Raises ValueError."""

    def __new__(cls, ca_pem: bytes, chain_pem: bytes, key_pem: bytes) -> Self: ...

@final
class Stream:
    """TLS on a socket, whose descriptor it takes over; see `cluster/io/src/peers/tcp.rs`. With credentials and no name
    it is a server. Calls raise BlockingIOError instead of waiting, and PermissionError for a refused certificate.
    """

    def __new__(cls, fd: int, credentials: Credentials | None, server_name: str | None) -> Self: ...
    def handshake(self) -> tuple[bytes, list[bytes]]:
        """The channel binding, and the other end's certificates as DER."""

    def read(self, buffer: Buffer) -> int: ...
    def write(self, data: Buffer) -> int: ...
    def wants_write(self) -> bool: ...
    def shutdown(self) -> None: ...
    def close(self) -> None: ...
