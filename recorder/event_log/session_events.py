"""A session's events as read from the log, by event number, with the commands that caused them."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np

from seriatim._core import recording
from seriatim.engine import EVENT, EventArray
from seriatim.recorder.event_log.session_commands import answered_commands


@dataclass(frozen=True, slots=True)
class SessionEventBatch:
    """Consecutive events of one session."""

    first_event: int
    """The event number of the first row."""
    epoch: int
    """The epoch in which they were emitted."""
    rows: np.ndarray
    """The events as delivered to the session: only its own side of a trade."""
    commands: bytes
    """The session's commands that these events respond to, if they carry gateway fields. See
    docs/reference/protocol.md.
    """

    @property
    def next_event(self) -> int:
        """The event number after the last row."""
        return self.first_event + len(self.rows)

    def between(self, first: int, last: int) -> "SessionEventBatch":
        """The events numbered `first` to `last` inclusive."""
        start = max(first - self.first_event, 0)
        rows = self.rows[start : max(last + 1 - self.first_event, start)]
        return SessionEventBatch(self.first_event + start, self.epoch, rows, answered_commands(self.commands, rows)[1])

    def pieces(self, rows_max: int, command_bytes_max: int) -> Iterator["SessionEventBatch"]:
        """Split into batches of at most `rows_max` events and `command_bytes_max` of commands, each with its own
        commands.
        """
        start = 0
        while start < len(self.rows):
            rows = self.rows[start : start + rows_max]
            count, commands = answered_commands(self.commands, rows, command_bytes_max)
            yield SessionEventBatch(self.first_event + start, self.epoch, rows[:count], commands)
            start += count


def session_events(rows: np.ndarray, eventless: Sequence[tuple[int, int, int]], session: int) -> np.ndarray:
    """The EVENT rows of complete commands as delivered to one session. `eventless` lists seq, session and number of the
    commands that no row refers to, by seq.
    """
    delivered = recording.session_events(np.ascontiguousarray(rows), eventless, session)
    return np.frombuffer(delivered, EVENT).view(EventArray)
