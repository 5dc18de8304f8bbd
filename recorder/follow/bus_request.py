"""The trailer with which a `FollowRequest` asks for messages."""

import struct
from typing import NamedTuple

from seriatim._core.bus import Selection

MARK = b"messages"
HEADER = struct.Struct("<8sqI?")
TOPICS_BYTES_MAX = 896
"""A request must fit one datagram. With longer topics the recorder sends all messages, and the subscriber selects."""
HEARTBEAT_INTERVAL_S = 0.15
"""The least time between a subscriber's heartbeats. After four that are missing, it changes to another recorder."""


class BusRequest(NamedTuple):
    """The part of the log that a subscriber needs. A source may return more."""

    is_selective: bool = False
    """True for only the selected messages; False for all events and bus commands. Topics or a recipient then let a
    recorder omit other messages.
    """
    topics: tuple[str, ...] = ()
    recipient: int = 0
    """The session whose replies are selected. Without this and without topics, all messages are."""
    from_time_ns: int = 0
    """If not 0, the start position, in place of a seq."""

    @property
    def is_for_replies(self) -> bool:
        """True if it asks for nothing but the replies to one session."""
        return self.is_selective and self.recipient != 0 and not self.topics

    def selection(self) -> Selection:
        """The choice of messages. Raises ValueError for an invalid topic."""
        return Selection(list(self.topics) if self.topics or self.recipient else None, self.recipient)

    def encode(self) -> bytes:
        """Return the trailer."""
        if len(topics := "\0".join(self.topics).encode()) > TOPICS_BYTES_MAX:
            return self._replace(topics=(), recipient=0).encode()
        return HEADER.pack(MARK, self.from_time_ns, self.recipient, self.is_selective) + topics

    @classmethod
    def decode(cls, trailer: bytes) -> "BusRequest | None":
        """Return None for another trailer. Raises ValueError."""
        if not trailer.startswith(MARK):
            return None
        if len(trailer) < HEADER.size:
            raise ValueError("the request for messages is incomplete")
        _, from_time_ns, recipient, is_selective = HEADER.unpack_from(trailer)
        topics = trailer[HEADER.size :].decode()
        request = cls(is_selective, tuple(topics.split("\0")) if topics else (), recipient, from_time_ns)
        request.selection()
        return request
