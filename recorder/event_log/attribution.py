"""The wire format of a record's attribution: the users, session names and client order ids of its events.

A follower requests it by appending `MARK` to its `FollowRequest`. It then precedes each record, in messages that begin
with `MARK`.
"""

from seriatim.recorder.event_log.session_commands import seal, unseal

MARK = b"attribut"
"""Takes the place of an SBE header, and is not a valid one."""


def attribution_messages(attribution: bytes, bytes_max: int) -> list[bytes]:
    """Split a record's attribution into messages."""
    sealed = seal(attribution) if attribution else b""
    return [MARK + sealed[start : start + bytes_max] for start in range(0, len(sealed), bytes_max)]


def attribution_of(messages: list[bytes]) -> bytes:
    """Reassemble the attribution from `attribution_messages`. Raises `EventLogDamaged`."""
    sealed = b"".join(message[len(MARK) :] for message in messages)
    return unseal(sealed, "the attribution of a record") if sealed else b""
