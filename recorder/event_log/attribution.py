"""The wire format of a record's attribution: the users, session names and client order ids of its events.

A follower requests it by appending `MARK` to its `FollowRequest`. Each record is then preceded by its attribution, in
messages that begin with `MARK`. A subscriber also gets the record's bus commands, in the same way.
"""

from seriatim.recorder.event_log.session_commands import seal

MARK = b"attribut"
"""Prefix of an attribution message. It is cut to 8 bytes, the size of an SBE header, but is not a valid header."""
COMMANDS_MARK = b"commands"


def split_marked(mark: bytes, data: bytes, bytes_max: int) -> list[bytes]:
    """Split a record's attribution or commands into messages."""
    sealed = seal(data) if data else b""
    return [mark + sealed[start : start + bytes_max] for start in range(0, len(sealed), bytes_max)]
