from collections.abc import Sequence
from typing import Any, Self, final

from numpy.typing import NDArray

from seriatim._core.bus import Selection
from seriatim._core.pages import DerivedSegment

__all__ = ["IndexWriter", "MessagePlan", "RecordIndex", "read_events", "record_of_command"]

@final
class RecordIndex:
    """Each session's rows in the record of `seqs`, an exclusive range. See `seriatim.recorder.replica.Recorded`."""

    def __new__(
        cls,
        seqs: tuple[int, int],
        epoch: int,
        rows: NDArray[Any],
        first_events: Sequence[tuple[int, int]],
        eventless: Sequence[tuple[int, int, int]],
        commands: bytes,
    ) -> Self: ...
    @property
    def size_bytes(self) -> int: ...
    def record_entry(self, key: bytes) -> tuple[bytes, bytes] | None:
        """The record's entry of format 1 that has the kind and the session of `key`."""

    def request_entries(self) -> list[tuple[bytes, bytes]]:
        """The entries that lead from requests to the record's replies."""

@final
class IndexWriter:
    """Indexes the commits of one segment. After a failed commit, continue with a new one."""

    def __new__(cls) -> Self: ...
    def append(self, records: Sequence[RecordIndex]) -> list[tuple[bytes, bytes]]:
        """The chunks and anchors to commit with these consecutive records."""

    def append_part(self, chunks: Sequence[tuple[bytes, bytes]], seqs: tuple[int, int]) -> list[tuple[bytes, bytes]]:
        """The same for the records in an exclusive range, from one commit's chunks of one kind. Raises OSError."""

@final
class MessagePlan:
    """The positions of the messages that a selection may want, up to `end_seq`. Raises OSError for damage."""

    @staticmethod
    def of(segment: DerivedSegment, selection: Selection, seqs: tuple[int, int]) -> MessagePlan | None:
        """Plan the first part of an indexed range. None if the segment ends before it, or all messages are selected."""

    @property
    def end_seq(self) -> int: ...
    def read(self, segment: DerivedSegment, bytes_max: int) -> tuple[int, list[int], bytearray, bytes] | None:
        """The next messages: their epoch, the first seqs of their records, their acks and their commands."""

def read_events(
    segment: DerivedSegment, session: int, anchor: bytes, event: int, bytes_max: int
) -> tuple[int, int, bytearray, bytes] | None:
    """The fields of a `SessionEventBatch`, if the anchor's window has the event. Raises OSError for damage."""

def record_of_command(segment: DerivedSegment, session: int, anchor: bytes, number: int) -> int:
    """The first seq of the record that would hold the command. Raises OSError for damage."""
