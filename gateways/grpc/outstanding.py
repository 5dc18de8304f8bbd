"""Tracks whether the venue still owes a client responses, so that a half-closed call ends only after the last one."""

import re
import struct
from collections.abc import Iterator

from seriatim.schemas import (
    Challenge,
    Disconnect,
    Event,
    RefusalReason,
    Refused,
    Reply,
    SessionClosed,
    SessionOpened,
    decode,
)

FRAME_ALIGNMENT = 8
SHORT_FRAME_MARKER = 0x8000
"""The bit that marks a short event, in the place of a template id."""
HEADER_BYTES = 8
LOGON_FRAMES = Challenge, Refused, SessionOpened, SessionClosed
PRESENCE_ID = 2**64 - 3
"""Correlation id of a presence logon, which gets no response."""
LOGON_TEMPLATES = {kind.TEMPLATE_ID for kind in LOGON_FRAMES}
LOGON_HEADER = re.compile(
    b"|".join(re.escape(struct.pack("<HH", kind.TEMPLATE_ID, kind.SCHEMA.id)) for kind in LOGON_FRAMES)
)
"""A prefilter that avoids decoding most responses. It matches every response that begins or ends a logon, with few
false positives.
"""


def template_of(message: bytes | memoryview, offset: int = 0) -> int:
    """Return the template id in the header of the message at `offset`."""
    return int.from_bytes(message[offset + 2 : offset + 4], "little")


def frame_offsets(response: bytes) -> Iterator[int]:
    """Yield the offset of each full frame of a node's response, and of each such event's body."""
    offset = 0
    while offset < len(response):
        if template_of(response, offset) & SHORT_FRAME_MARKER:
            offset += HEADER_BYTES + int.from_bytes(response[offset : offset + 2], "little")
        else:
            yield offset
            frame = decode(response, offset)
            offset += frame.encoded_length
            if isinstance(frame, Event):
                yield offset
            if isinstance(frame, Event | Reply):
                offset += frame.body_length
        offset += -offset % FRAME_ALIGNMENT


class OutstandingLogons:
    """The logons of one connection to a node: requested, open or being disconnected. Falsy when empty.

    Commands need no tracking: the node sends a logon's `SessionClosed` after the responses to all of them.
    """

    def __init__(self) -> None:
        self._requested: set[int] = set()  # correlation ids
        self._open: dict[int, int] = {}  # session epochs, by session
        self._disconnecting: dict[int, int] = {}
        self.is_locked_out = False
        """True if the node has ended the last logon, because a key was revoked or a user disabled."""

    def __bool__(self) -> bool:
        return bool(self._requested or self._open or self._disconnecting)

    def on_request(self, correlation_id: int) -> None:
        """Note a `Logon` that was sent."""
        if correlation_id != PRESENCE_ID:
            self._requested.add(correlation_id)

    def on_response(self, response: memoryview) -> None:
        """Note the logons that a response begins or ends."""
        if LOGON_HEADER.search(response):
            data = bytes(response)
            for offset in frame_offsets(data):
                if template_of(data, offset) in LOGON_TEMPLATES:
                    self._on_frame(decode(data, offset))

    def _on_frame(self, frame: object) -> None:
        match frame:
            case SessionOpened():
                self._requested.discard(frame.correlation_id)
                self._open[frame.session] = frame.session_epoch
            case SessionClosed() | Refused(number=0, reason=RefusalReason.STALE_EPOCH | RefusalReason.NOT_LOGGED_ON):
                was_open = self._open.pop(frame.session, None) is not None
                self._disconnecting.pop(frame.session, None)
                if was_open and isinstance(frame, Refused) and frame.reason == RefusalReason.NOT_LOGGED_ON:
                    self.is_locked_out = not self
            case Refused():
                self._requested.discard(frame.number)
            case Challenge():  # from a new node, or a leader that has stepped down
                self._open.clear()
                self._disconnecting.clear()

    def disconnect_all(self) -> list[bytes]:
        """Return a `Disconnect` for each open logon, which the caller must send."""
        logons, self._open = self._open, {}
        self._disconnecting |= logons
        return [Disconnect(session=session, session_epoch=epoch).encode() for session, epoch in logons.items()]
