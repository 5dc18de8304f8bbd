"""A user's message, as it is published and as it is received."""

from typing import NamedTuple, SupportsBytes, TypeAlias

from seriatim.schemas import Publish

Payload: TypeAlias = bytes | bytearray | memoryview | SupportsBytes
"""Bytes, or a message of your own SBE schema."""

PROBE = Publish(reply_to=0, recipient=0, topic="", payload=b"").encode()
"""A message that nobody receives. Its ack shows the log's seq and time, and that the sender may publish."""


class SequencedMessage(NamedTuple):
    """A published message with its position in the log."""

    seq: int
    """Its position among all commands and messages."""
    time_ns: int
    """Its timestamp in the log."""
    topic: str
    payload: bytes
    session: int
    """The session that published it."""
    user: str
    """The owner of that session, as the venue has authenticated it, or `operator`."""
    reply_to: int = 0
    """The seq of the request; 0 unless this is a reply."""


def payload_bytes(payload: Payload) -> bytes:
    """Return the bytes of a payload. Raises TypeError."""
    if isinstance(payload, bytearray | memoryview) or hasattr(type(payload), "__bytes__"):
        return bytes(payload)
    advice = "; encode the text first" if isinstance(payload, str) else ""
    raise TypeError(f"a payload must be bytes or an SBE message, not {type(payload).__name__}{advice}")
