"""The requests that wait for the recorder. None is read again until the thread that executes the log has woken it."""

from collections.abc import Callable
from typing import NamedTuple

from seriatim._core.follower import EventOutput
from seriatim.recorder.event_log.position import LogPosition
from seriatim.sequencer.replica import NativeReplica

Position = tuple[int, int]
"""A session and its number of events, or session 0 and a seq."""


class Progress(NamedTuple):
    """The recorder's last command and the journal's last seq, read once for all requests."""

    epoch: int
    time_ns: int
    end_seq: int
    is_lagging: bool

    def is_later_than(self, position: LogPosition) -> bool:
        """True if the recorder has either passed `position`, or is on another history."""
        return self.epoch > position.epoch or (position.time_ns is not None and self.time_ns > position.time_ns)


class Wait(NamedTuple):
    """The condition under which a source has more to send."""

    position: Position | None
    or_else: Callable[[Progress], bool] = lambda _: False
    """Ends the wait too. It is checked along with the heartbeats, and must not read the replica or a log."""


def for_seq(seq: int, or_else: Callable[[Progress], bool] = lambda _: False) -> Wait:
    """A wait until the recorder has executed `seq`."""
    return Wait((0, seq), or_else)


def for_session(session: int) -> Wait:
    """A wait until the recorder knows a session."""
    return Wait((session, 0))


class Waits:
    """The position that each replay session waits for, by the session's id."""

    def __init__(self, output: EventOutput, replica: NativeReplica) -> None:
        self._output, self._replica = output, replica
        self._positions: dict[int, Position] = {}
        self._waiters: dict[Position, set[int]] = {}
        self._has_changed = False

    def update(self, waiter: int, wait: Wait | None) -> None:
        """Replace a session's wait. It takes effect with `arm`."""
        old, new = self._positions.get(waiter), None if wait is None else wait.position
        if old == new:
            return
        self._has_changed = True
        if old is not None:
            del self._positions[waiter]
            self._waiters[old].remove(waiter)
            if not self._waiters[old]:
                del self._waiters[old]
        if new is not None:
            self._positions[waiter] = new
            self._waiters.setdefault(new, set()).add(waiter)

    def arm(self) -> None:
        """Pass any changes to the thread that executes the log."""
        if self._has_changed:
            self._has_changed = False
            self._output.wake_at(self._replica, list(self._waiters))

    def take_woken(self) -> tuple[list[int], bool]:
        """Remove and return the sessions whose position was reached, and whether a live stream has detached."""
        reached, has_detached = self._output.take_wakeups()
        woken = [waiter for position in reached for waiter in self._waiters.pop(position, ())]
        for waiter in woken:
            del self._positions[waiter]
        return woken, has_detached
