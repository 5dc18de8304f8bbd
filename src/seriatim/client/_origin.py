"""Encodes a command's `Origin`, which the venue stores with it: an idempotency key, and the sequence number that a
gateway expects next from its own client.
"""

import hashlib

from seriatim._common.numbers import U64_MAX, whole_number
from seriatim.client._commands import AnyCommand, body_of
from seriatim.schemas import MessageHeader, Origin

KEY_BYTES = 16
KEY_LIFE_MAX_S = 2**63 / 1e9


def with_origin(
    message: AnyCommand, key: str | bytes | None, key_life_s: float | None, next_in: int | None
) -> AnyCommand:
    """Return the command with its `Origin`, or unchanged if it has none. Raises TypeError or ValueError."""
    if key is None and next_in is None:
        return message
    origin = Origin(
        next_in=None if next_in is None else whole_number(next_in, "next_in", 1, U64_MAX - 1),
        key=bytes(KEY_BYTES) if key is None else command_key(key),
        key_life=0 if key is None else life_ns(key_life_s),
    )
    body = body_of(message)
    end = MessageHeader.BLOCK_LENGTH + int.from_bytes(body[:2], "little")
    if len(body) < end:
        raise ValueError(f"{len(body)} bytes are not a complete command, so an idempotency key cannot be appended")
    return body[:end] + origin.encode() + body[end:]


def encode(message: AnyCommand, key: str | bytes | None, key_life_s: float | None, next_in: int | None) -> bytes:
    """The SBE bytes of a command with its origin. The native client calls this for the rarer commands."""
    return body_of(with_origin(message, key, key_life_s, next_in))


def command_key(key: str | bytes) -> bytes:
    """Return a 16-byte key unchanged, and for any other key the first 16 bytes of its SHA-256."""
    if not isinstance(key, str | bytes):
        raise TypeError(f"an idempotency key must be text or bytes, not {key!r}")
    if not any(key.encode() if isinstance(key, str) else key):
        raise ValueError(f"{key!r} is not a valid key: it would be the same for every command")
    if isinstance(key, bytes) and len(key) == KEY_BYTES:
        return key
    return hashlib.sha256(key.encode() if isinstance(key, str) else key).digest()[:KEY_BYTES]


def life_ns(key_life_s: float | None) -> int:
    """Validate a key's lifetime, and convert it to nanoseconds. None gives 0, for the venue's default."""
    if key_life_s is None:
        return 0
    if not 1e-9 <= key_life_s < KEY_LIFE_MAX_S:
        raise ValueError(f"key_life_s is {key_life_s}; it must be more than 0 and less than 292 years")
    return int(key_life_s * 1e9)
