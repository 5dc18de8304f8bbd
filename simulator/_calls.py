"""What a program does with a session's events: reads them, or waits for those of one command and keeps the others.

`seriatim.Client` waits in time, a simulated client lets virtual time pass; all else is the same.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import numpy as np

from seriatim._common.exclusive import CallGuard, guarded
from seriatim.client._commands import AnyCommand, command_number, poll_limit
from seriatim.client._origin import KEY_LIFE_S, with_origin
from seriatim.client._outcome import Outcome, read_outcome
from seriatim.client._session import LastEvent
from seriatim.engine import EVENT, EventArray, EventKind
from seriatim.errors import OutcomeForgotten, OutcomeUnknown
from seriatim.schemas import Outcome as OutcomeMessage
from seriatim.schemas import OutcomeKind

NO_EVENTS: np.ndarray = np.zeros(0, EVENT).view(EventArray)

ROW = np.dtype(("V", EVENT.itemsize))

EVENTS_MAX = 16_384
"""Events that one `poll` gives unless it is told otherwise; a fragment of egress holds fewer."""


HAS_NUMBER = np.ones(256, bool)
"""By kind: the other rows are no events of the log."""
HAS_NUMBER[[EventKind.OUTCOME, EventKind.SESSION_CLOSED, EventKind.EVENTS_MISSED]] = False

BATCHES_MAX = 64
"""Before they are joined."""


class Calls(ABC):
    """What a program does with a session's events. What it keeps is what the next `poll` gives."""

    _guard: CallGuard
    _patience_s: float
    """How long it waits unless it is told otherwise."""
    _batches: tuple[np.ndarray, ...] = ()
    """What is kept: joining takes longer than to send an order."""
    _held: LastEvent | None = None
    """What the program had before a call took its own events out of turn; None once it has all that was read."""

    @property
    def _kept(self) -> np.ndarray:
        if len(self._batches) > 1:
            self._batches = (newest(self._batches),)
        return self._batches[0] if self._batches else NO_EVENTS

    @_kept.setter
    def _kept(self, events: np.ndarray) -> None:
        self._batches = (events,) if len(events) else ()

    def _keep(self, events: np.ndarray) -> None:
        if len(events):
            self._batches = (*(self._batches if len(self._batches) < BATCHES_MAX else (self._kept,)), events)

    @property
    @abstractmethod
    def session(self) -> int:
        """The session's id."""

    @property
    @abstractmethod
    def answered(self) -> int:
        """Every command up to this number has its answer."""

    @property
    @abstractmethod
    def next_number(self) -> int:
        """The number that the next command will have."""

    @abstractmethod
    def _read_place(self) -> LastEvent:
        """The last event that was read."""

    @abstractmethod
    def submit(
        self,
        message: AnyCommand,
        *,
        key: str | bytes | None = None,
        key_life_s: float = KEY_LIFE_S,
        next_in: int | None = None,
    ) -> int:
        """Sends one command; returns its number. `seriatim.Client.submit` says what may go with it."""

    def _exchange(self, message: Any) -> tuple[int, EventArray | None]:
        """Sends one command; gives its number and, if its answer has come already, its events."""
        return self.submit(message), None

    @abstractmethod
    def _read(self, limit: int) -> np.ndarray:
        """What has come: up to `limit` events, or more where one fragment holds more."""

    @abstractmethod
    def _ask(self, number: int) -> bool:
        """Sends the question what became of a command; False if none has had this number."""

    @abstractmethod
    def _now_s(self) -> float:
        """The time in seconds, by any clock that does not go back."""

    @abstractmethod
    def _rest(self, looks: int, /) -> None:
        """Lets time pass: there was nothing at the last `looks` looks."""

    @abstractmethod
    def _unknown(self, why: str) -> OutcomeUnknown:
        """The error which says that commands have no answer."""

    @property
    @guarded
    def last_event(self) -> LastEvent:
        """The last event of the session that the program was given, and all before it: what a client in a new process
        names (`Client(config, session=…, last_event=…)`) to be told what comes behind it. Events that `call` gives
        before earlier ones count when `poll` has given those.
        """
        kept = self._kept
        if not len(kept):
            return self._read_place()
        if self._held is not None:
            return self._held
        number, epoch = self._read_place()
        return LastEvent(number - numbered(kept, self.session), epoch)

    @guarded
    def poll(self, limit: int = EVENTS_MAX) -> EventArray:
        """The events that have come, at most `limit` of them, as an EVENT array, perhaps empty; never waits.

        Raises what a client raises whose session cannot go on, and ValueError for a limit below 1 or above
        POLL_LIMIT_MAX. Events that came with an error, or above the limit, are what the next poll gives.
        """
        limit = poll_limit(limit)
        if not len(self._kept):
            self._held = None
            self._kept = self._read(limit)
        events, self._kept = self._kept[:limit], self._kept[limit:]
        return events.view(EventArray)

    def events(
        self, until: Callable[[EventArray], bool] | None = None, timeout_s: float | None = None
    ) -> Iterator[EventArray]:
        """Batches of events as they come, until `until(batch)` is true or nothing has come for `timeout_s`."""
        quiet_s = self._patience_s if timeout_s is None else timeout_s
        last, looks = self._now_s(), 0
        while True:
            batch = self.poll()
            if len(batch):
                last, looks = self._now_s(), 0
                yield batch
                if until is not None and until(batch):
                    return
            elif self._now_s() - last > quiet_s:
                return
            else:
                self._rest(looks)
                looks += 1

    @guarded
    def call(
        self,
        message: AnyCommand,
        *,
        key: str | bytes | None = None,
        key_life_s: float = KEY_LIFE_S,
        next_in: int | None = None,
    ) -> EventArray:
        """Sends one command, waits for its answer and returns every event of it that is this session's, or its outcome.
        Raises OutcomeUnknown if they do not come in time. `key` and all behind it are as of `submit`.

        Other events that come meanwhile (fills of resting orders, say) are kept for the next `poll`, the newest
        EVENTS_KEPT_MAX of them.
        """
        if key is not None or next_in is not None:
            message = with_origin(message, key, key_life_s, next_in)
        number, events = self._exchange(message)
        if events is not None:
            return events
        own = self._sift(lambda events: events["number"] == number, lambda _: self.answered >= number)
        self._check_answered(number)
        return own

    @guarded
    def outcome(self, number: int, timeout_s: float | None = None) -> Outcome:
        """What became of command `number` of this session, whose answer never came (OutcomeUnknown): asked of the
        log itself, so it is true for good. Answers that came are acknowledged with later commands, and forgotten.

        What is not executed by the time the question is in the log never will be: its number is closed. Events that
        come meanwhile are kept as by `call`; after a reconnect the outcome may be among them once more. Raises
        ValueError for a number that no command has had, OutcomeForgotten if the answer was acknowledged, OutcomeUnknown
        if no node answers within `timeout_s`.
        """
        number = command_number(number)
        if not self._ask(number):
            raise ValueError(f"no command of session {self.session} has had number {number}")
        patience_s = self._patience_s if timeout_s is None else timeout_s
        deadline_s = self._now_s() + patience_s
        found = self._sift(
            lambda events: (events["kind"] == OutcomeMessage.TEMPLATE_ID) & (events["number"] == number),
            lambda found: len(found) > 0 or self._now_s() > deadline_s,
            patience_s,
        )
        if not len(found):
            raise OutcomeUnknown(f"no node has reported the outcome of command {number}", self.session, number, number)
        if found[0]["outcome"] == OutcomeKind.FORGOTTEN:
            raise OutcomeForgotten(
                f"command {number} of session {self.session} was answered, and the answer acknowledged. The event log "
                f"of a recorder has what it caused: EventLog(FOLDER).of_command({self.session}, {number})"
            )
        return read_outcome(found[0])

    @guarded
    def query(self, number: int) -> bool:
        """Asks what became of a command, as `outcome` does, without waiting: a row of kind OUTCOME with this
        number will say it. False if no command has had the number."""
        return self._ask(command_number(number))

    @guarded
    def wait_all(self) -> EventArray:
        """Waits until every command has its answer; returns the events that came meanwhile. Raises OutcomeUnknown."""
        last = self.next_number - 1
        batches: list[np.ndarray] = []
        if self.answered < last:
            batches += self.events(until=lambda _: self.answered >= last)
        self._check_answered(last)
        return joined(batches).view(EventArray)

    def _sift(
        self,
        wanted: Callable[[np.ndarray], np.ndarray],
        until: Callable[[np.ndarray], bool],
        timeout_s: float | None = None,
    ) -> EventArray:
        """Reads until `until` is true of what was wanted of the last batch; keeps all that was not wanted."""
        before = self.last_event
        found, others = [], [self._kept]
        self._kept = NO_EVENTS
        try:
            for batch in self.events(timeout_s=timeout_s):
                is_wanted = wanted(batch)
                found.append(chosen(batch, is_wanted))
                others.append(chosen(batch, ~is_wanted))
                if until(found[-1]):
                    break
        finally:
            self._kept = newest([*others, self._kept])
            self._held = before if len(self._kept) else None
        return joined(found).view(EventArray)

    def _check_answered(self, last: int) -> None:
        if self.answered < last:
            raise self._unknown(f"no answer after {self._patience_s} s")


def numbered(events: np.ndarray, session: int) -> int:
    """How many of them have a number in that session."""
    return int(np.count_nonzero((events["session"] == session) & HAS_NUMBER[events["kind"]]))


def newest(batches: Iterable[np.ndarray]) -> np.ndarray:
    """The last EVENTS_KEPT_MAX events of the batches, as `joined`."""
    return joined(batches)


def joined(batches: Iterable[np.ndarray]) -> np.ndarray:
    """The events of the batches as one array; a single batch with events is not copied."""
    some = [batch for batch in batches if len(batch)]
    if len(some) > 1:
        return np.concatenate([whole(batch) for batch in some]).view(EVENT)
    return some[0] if some else NO_EVENTS


def chosen(batch: np.ndarray, which: np.ndarray) -> np.ndarray:
    """The events of which that is true; of all of them no copy."""
    return batch if which.all() else whole(batch)[which].view(EVENT)


def whole(events: np.ndarray) -> np.ndarray:
    """Events as rows without fields: numpy copies these at once, and others field by field, which takes ten times as
    long as the node takes to answer."""
    return events.view(ROW, np.ndarray)
