"""Encodes a message for `publish`, and reads its ack."""

from seriatim._core import bus
from seriatim.client._messages import Payload, payload_bytes
from seriatim.engine import EventArray, EventKind
from seriatim.engine.reasons import reject_text
from seriatim.errors import CommandRejected
from seriatim.schemas import OutcomeKind


def encode_message(topic: str, payload: Payload) -> bytes:
    """Return the `Publish` command of a message. Raises TypeError, or ValueError with the limit."""
    return bus.encode(topic, payload_bytes(payload), 0, 0)


def acknowledged_seq(response: EventArray) -> int:
    """Return the seq of a message, given the events of its `call`. Raises CommandRejected."""
    row = response[0]
    if row["kind"] == EventKind.REJECTED or row["outcome"] == OutcomeKind.REJECTED:
        raise CommandRejected(f"the message was rejected: {reject_text(int(row['reason']))}", int(row["reason"]))
    return int(row["seq"])
