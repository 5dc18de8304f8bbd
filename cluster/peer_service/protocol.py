"""Messages of the peer service: a JSON object and a binary payload. See `docs/reference/cluster.md`."""

import json
import struct
from collections.abc import Callable, Sequence
from typing import Any, Protocol

from seriatim.errors import SeriatimError

PREFIX = struct.Struct("<II")
"""Lengths of the JSON object and of the payload."""
VALUE_LENGTH = struct.Struct("<I")
BATCH_BYTES = 2 << 20
"""Bytes of blocks or of a snapshot per response: enough to amortise a round trip and a flush, and cheap to retry."""
REQUEST_BYTES_MAX = 4_096
RESPONSE_BYTES_MAX = 16 << 20

Fields = dict[str, Any]


class PeerError(SeriatimError):
    """Another member's peer service is unreachable, has stalled or refused, or has sent invalid data."""


class NotSupplied(PeerError):
    """A peer has responded, but cannot supply what was requested, such as a block that is damaged or truncated."""


class AuthenticationFailed(PeerError):
    """A peer service was reached, but one end has refused the other's certificate or key."""


class NodeRemoved(PeerError):
    """A peer has refused the certificate of a node that was removed or replaced."""


class ChainConflict(PeerError):
    """A peer's blocks are valid, but the hash chain does not link them to this journal's."""


class _Sender(Protocol):
    def sendall(self, data: bytes, /) -> None: ...


def send_message(connection: _Sender, fields: Fields, payload: bytes = b"") -> None:
    """Send one message. Raises OSError."""
    text = json.dumps(fields).encode()
    connection.sendall(PREFIX.pack(len(text), len(payload)) + text + payload)


def receive_message(read_into: Callable[[memoryview], int], bytes_max: int) -> tuple[Fields, memoryview]:
    """Receive one message. Raises PeerError if it is malformed, and ConnectionError at the end of the stream."""
    text_bytes, payload_bytes = PREFIX.unpack(_read(read_into, PREFIX.size))
    if text_bytes + payload_bytes > bytes_max:
        raise PeerError(f"a message has {text_bytes + payload_bytes} bytes; the limit is {bytes_max}")
    body = _read(read_into, text_bytes + payload_bytes)
    try:
        fields = json.loads(bytes(body[:text_bytes]))
    except (ValueError, RecursionError):
        fields = None
    if not isinstance(fields, dict):
        raise PeerError("a message does not begin with a JSON object")
    return fields, body[text_bytes:]


def _read(read_into: Callable[[memoryview], int], size_bytes: int) -> memoryview:
    buffer, filled = memoryview(bytearray(size_bytes)), 0
    while filled < size_bytes:
        if not (received := read_into(buffer[filled:])):
            raise ConnectionResetError("the connection was closed")
        filled += received
    return buffer


def join_values(values: Sequence[bytes]) -> bytes:
    """Encode stored blocks as a payload."""
    return b"".join(part for value in values for part in (VALUE_LENGTH.pack(len(value)), value))


def split_values(payload: memoryview) -> list[bytes]:
    """Decode a payload of stored blocks. A truncated block fails its checksum later."""
    values, offset = [], 0
    while offset < len(payload):
        start = offset + VALUE_LENGTH.size
        offset = start + int.from_bytes(payload[offset:start], "little")
        values.append(bytes(payload[start:offset]))
    return values
