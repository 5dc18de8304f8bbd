"""One end of an encrypted connection over Aeron, for the servers and clients that poll in Python."""

from seriatim._core.tls import Tunnel
from seriatim.aeron import AeronError, ExclusivePublication

PACKET_BYTES_MAX = 256 << 10


class TunnelBroken(AeronError):
    """The TLS handshake has failed, or a message is not authentic. The connection must be closed."""


class TunnelEnd:
    """Encrypts outbound messages for a publication, and decrypts inbound packets."""

    def __init__(self, tunnel: Tunnel, publication: ExclusivePublication) -> None:
        self.native, self._publication = tunnel, publication
        self._packet_bytes_max = min(PACKET_BYTES_MAX, publication.max_message_length)
        self._partly_sent: bytes | None = None

    def offer(self, message: bytes) -> int:
        """Like a publication's `offer`: after a negative result, offer the same message again. Raises AeronError."""
        if message != self._partly_sent:
            if (result := self.flush()) < 0:
                return result
            if not self.native.offer(message, self._packet_bytes_max):
                raise TunnelBroken("the TLS connection has ended")
        result = self.flush()
        self._partly_sent = message if result < 0 else None
        return result

    def flush(self) -> int:
        """Send the waiting packets, such as the handshake's. The result is negative if some remain."""
        while (packet := self.native.packet(self._packet_bytes_max)) is not None:
            if (result := self._publication.offer(packet)) < 0:
                return result
            self.native.sent()
        return 1

    def decrypt(self, packet: bytes | memoryview) -> list[bytes]:
        """Return the messages that a packet completes. Raises TunnelBroken."""
        try:
            return self.native.receive(packet)
        except ValueError as error:
            raise TunnelBroken(str(error)) from None
