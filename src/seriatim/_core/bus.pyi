"""Encodes users' messages, and extracts them and the outputs of services from the fields of an `Events`."""

from typing import Any, Final, Self, TypeVar, final

from numpy.typing import NDArray

from seriatim._core.replica import Replica

__all__ = [
    "FAILURE_CHARS_MAX",
    "LOOKUPS_MAX",
    "PAYLOAD_BYTES_MAX",
    "RESEND_REASONS",
    "SERVICES_LOGIC_VERSION",
    "SERVICE_PREFIX",
    "TOPIC_GRANTS_MAX",
    "Selection",
    "covers",
    "encode",
    "encode_probe",
    "excerpt",
    "first_replies",
    "logged_outputs",
    "message_rejects",
    "number_outputs",
    "omit_messages",
    "own_commands",
    "private_excerpt",
    "probes",
    "service_sessions",
    "truncated_reply",
]

_T = TypeVar("_T")

RESEND_REASONS: Final[tuple[int, ...]]
"""A service sends a message again that was rejected for one of these reasons. Until then it is no logged output."""
FAILURE_CHARS_MAX: Final[int]
LOOKUPS_MAX: Final[int]
PAYLOAD_BYTES_MAX: Final[int]
SERVICE_PREFIX: Final[str]
SERVICES_LOGIC_VERSION: Final[int]
TOPIC_GRANTS_MAX: Final[int]

@final
class Selection:
    """Selects these topics, and the replies to the session `recipient`. None selects all. Raises ValueError."""

    def __new__(cls, topics: list[str] | None, recipient: int) -> Self: ...
    def messages(self, rows: NDArray[Any], commands: bytes, attribution: bytes, message_type: type[_T]) -> list[_T]:
        """The selected messages whose ack is among the rows. `message_type` is `SequencedMessage`."""

def covers(entries: set[str], topic: str) -> bool:
    """True if a user's list includes a topic. An entry is a topic, or a prefix with a final `*`."""

def encode(topic: str, payload: bytes, reply_to: int, recipient: int) -> bytes:
    """Encode a `Publish`. Raises ValueError, with the limit."""

def encode_probe(payload: bytes) -> bytes:
    """Encode a probe with a service record. Raises ValueError."""

def probes(rows: NDArray[Any], commands: bytes) -> list[tuple[int, int, int, bytes]]:
    """The seq, time, sender and payload of each acknowledged probe."""

def own_commands(rows: NDArray[Any], commands: bytes, session: int) -> list[tuple[int, int, bool, bool | None]]:
    """For each of a service's commands: its seq, its time, whether a timer can fire there, and whether an output is
    then denied to its user, or None if that is unchanged.

    No timer fires at a record that the holder does not settle: a standby with a wrong one would never learn of it.
    """

def excerpt(selection: Selection | None, rows: NDArray[Any], commands: bytes, attribution: bytes) -> list[bytes]:
    """The rows, commands and attribution of the selected messages. Without a selection, only the bus commands."""

def private_excerpt(
    selection: Selection, user: bytes, replica: Replica, rows: NDArray[Any], commands: bytes, attribution: bytes
) -> list[bytes]:
    """Like `excerpt`, with what a service of `user` needs too, if it follows no events."""

def omit_messages(selection: Selection, rows: NDArray[Any], commands: bytes) -> list[bytes]:
    """The rows and bus commands, less the messages and acks that neither a subscriber nor a service needs."""

def first_replies(
    requests: set[tuple[int, int]],
    topics: dict[int, str] | None,
    rows: NDArray[Any],
    commands: bytes,
    attribution: bytes,
) -> dict[tuple[int, int], bytes]:
    """The padded `Reply` frame of the first reply to each request, which is a seq and a session. With `topics`, a
    reply counts only on the topic that they list for its request's seq.
    """

def truncated_reply(reply_to: int, recipient: int) -> bytes:
    """The padded `Reply` frame for a request that the log no longer has."""

def service_sessions(attribution: bytes) -> list[tuple[int, str, str]]:
    """The id, the user's label and the service's name of each service's session in the attribution, by ascending id."""

def number_outputs(outputs: list[bytes], first_number: int) -> list[bytes]:
    """Give each command an `Origin` whose `next_in` is its output number plus 1."""

def message_rejects(rows: NDArray[Any], commands: bytes, session: int) -> bytes:
    """The reason of each reject of a session's messages, and of each output that it may not send."""

def logged_outputs(rows: NDArray[Any], commands: bytes, session: int) -> tuple[list[int], list[int], list[bytes]]:
    """The seqs, numbers and commands, without `Origin`, of a service's outputs whose first event is among the rows."""
