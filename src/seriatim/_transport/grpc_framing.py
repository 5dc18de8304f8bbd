"""Codec of `Messages` (`gateways/grpc/path.proto`), which a client exchanges with `seriatim gateway grpc`.

The message has one field, which is encoded by hand so that the fallback does not need the protobuf package.
"""

from collections.abc import Iterable

METHOD = "/seriatim.Path/Carry"

CARRIED_BYTES_MAX = 4 << 20
"""Maximum size of a `Messages`; gRPC's default limit."""
BATCH_BYTES = 256 << 10
"""Maximum size of a batch. A longer message is sent alone."""

_MESSAGES_TAG = 1 << 3 | 2  # field 1, wire type 2 (length-delimited)
_VARINT_BYTES_MAX = 10
_FIXED_BYTES = {1: 8, 5: 4}  # length by wire type; type 0 is a varint


def pack(messages: Iterable[bytes | memoryview]) -> bytes:
    """Encode messages as one `Messages`."""
    parts: list[bytes | memoryview] = []
    for message in messages:
        parts += (bytes((_MESSAGES_TAG,)), _varint(len(message)), message)
    return b"".join(parts)


def unpack(data: bytes) -> list[bytes]:
    """Decode one `Messages`, skipping unknown fields. Raises ValueError if it is malformed."""
    messages, offset = [], 0
    while offset < len(data):
        tag, offset = _read_varint(data, offset)
        wire_type = tag & 7
        if not tag >> 3:
            raise ValueError("invalid field number 0")
        if wire_type == 0:
            _, offset = _read_varint(data, offset)
            continue
        if wire_type == 2:
            length, offset = _read_varint(data, offset)
        elif wire_type in _FIXED_BYTES:
            length = _FIXED_BYTES[wire_type]
        else:
            raise ValueError(f"unsupported wire type {wire_type}")
        if length > len(data) - offset:
            raise ValueError(f"a field of {length} bytes is cut short")
        if tag == _MESSAGES_TAG:
            messages.append(data[offset : offset + length])
        offset += length
    return messages


def _varint(value: int) -> bytes:
    encoded = bytearray()
    while value > 0x7F:
        encoded.append(value & 0x7F | 0x80)
        value >>= 7
    encoded.append(value)
    return bytes(encoded)


def _read_varint(data: bytes, offset: int) -> tuple[int, int]:
    value = 0
    for index, byte in enumerate(data[offset : offset + _VARINT_BYTES_MAX]):
        value |= (byte & 0x7F) << 7 * index
        if byte < 0x80:
            return value, offset + index + 1
    raise ValueError("a varint is cut short or too long")
