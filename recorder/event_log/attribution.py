"""The wire format of a record's attribution: the users, session names and client order ids of its events.

A follower requests it by appending `MARK` to its `FollowRequest`. Each record is then preceded by its attribution, in
messages that begin with `MARK`.
"""

from seriatim.recorder.event_log.session_commands import seal, unseal

MARK = b"attribut"
"""Prefix of an attribution message. It is cut to 8 bytes, the size of an SBE header, but is not a valid header."""


def attribution_messages(attribution: bytes, bytes_max: int) -> list[bytes]:
    """Split a record's attribution into messages."""
    sealed = seal(attribution) if attribution else b""
    return [MARK + sealed[start : start + bytes_max] for start in range(0, len(sealed), bytes_max)]


def attribution_of(messages: list[bytes]) -> bytes:
    """Reassemble the attribution from `attribution_messages`. Raises `EventLogDamaged`."""
    sealed = b"".join(message[len(MARK) :] for message in messages)
    return unseal(sealed, "the attribution of a record") if sealed else b""
