from typing import Self, final

from typing_extensions import Buffer

__all__ = [
    "BROKEN",
    "NOT_OFFERED",
    "REQUIRED",
    "ServerCertificate",
    "Tunnel",
    "generate_authority",
    "is_packet",
    "issue",
]

REQUIRED: str
NOT_OFFERED: str
BROKEN: str

@final
class ServerCertificate:
    """The certificate of a node or a recorder. Raises ValueError."""

    def __new__(cls, chain_pem: bytes, key_pem: bytes) -> Self: ...
    def replace(self, other: ServerCertificate) -> None:
        """Use `other` for the handshakes from now on."""

@final
class Tunnel:
    """One end of an encrypted connection; see `aeron/tls/src/tunnel.rs`. Invalid input raises ValueError."""

    @staticmethod
    def connect(ca_pem: bytes, channel: str, stream_id: int) -> Tunnel: ...
    @staticmethod
    def accept(certificate: ServerCertificate, hello: bytes) -> Tunnel: ...
    def response_stream(self) -> tuple[str, int]: ...
    def offer(self, message: Buffer, packet_bytes_max: int) -> bool: ...
    def packet(self, bytes_max: int) -> bytes | None: ...
    def sent(self) -> None: ...
    def receive(self, packet: Buffer) -> list[bytes]: ...

def is_packet(message: bytes) -> bool:
    """True if an Aeron message claims to belong to a tunnel."""

def generate_authority() -> tuple[str, str]:
    """The certificate and key, as PEM, of a new authority for a venue's servers."""

def issue(ca_key_pem: str) -> tuple[str, str]:
    """A new server certificate and its key. Raises ValueError."""
