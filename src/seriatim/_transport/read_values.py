"""The plain values that the reads of a native link take and return."""

from typing import Literal, TypeAlias

Position: TypeAlias = tuple[bytes, int, int, int, int | None]
"""The journal's id, the next seq and event index, and the epoch and time of the last command that was read."""
StreamOutput: TypeAlias = Literal[True] | str | tuple[Position, int, bytes, bytearray, bytearray, bytes, bytes]
"""True when the stream opens, the reason for a lost connection, or a batch: its end; the first seq and the blocks of
commands; the rows, terms, attribution and bus commands of events.
"""
MessageFields: TypeAlias = tuple[int, int, str, bytes, int, str, int]
"""The fields of a `SequencedMessage`."""
StateFields: TypeAlias = tuple[int, int, int | None, tuple[int, int] | None]
"""Those of a `NodeState`."""
