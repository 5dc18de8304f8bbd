"""The trailer with which a `FollowRequest` asks for messages. `client/src/reader/stream.rs` writes it."""

import struct
from typing import NamedTuple

from seriatim._core.bus import Selection

MARK = b"messages"
HEADER = struct.Struct("<8sqIB")
PRIVATE = 2
"""The header's last field is this, or else `is_selective`."""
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
    is_private: bool = False
    """True for a service whose user may not observe, with `is_selective` False. A recorder then sends the selected
    messages and the commands of that user's services, and no other event. Without topics, no topic is selected.
    """

    @property
    def is_for_replies(self) -> bool:
        """True if it asks for nothing but the replies to one session."""
        return self.is_selective and self.recipient != 0 and not self.topics

    def selection(self) -> Selection:
        """The choice of messages. Raises ValueError for an invalid topic."""
        selects_all = not (self.topics or self.recipient or self.is_private)
        return Selection(None if selects_all else list(self.topics), self.recipient)

    @classmethod
    def decode(cls, trailer: bytes) -> "BusRequest | None":
        """Return None for another trailer. Raises ValueError."""
        if not trailer.startswith(MARK):
            return None
        if len(trailer) < HEADER.size:
            raise ValueError("the request for messages is incomplete")
        _, from_time_ns, recipient, form = HEADER.unpack_from(trailer)
        text = trailer[HEADER.size :].decode()
        topics = tuple(text.split("\0")) if text else ()
        request = cls(form not in (0, PRIVATE), topics, recipient, from_time_ns, form == PRIVATE)
        request.selection()
        return request
