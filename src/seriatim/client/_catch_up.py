"""What a session was told while its client was away: read from a recorder, in order, and told before anything new.

Nothing here waits: each `poll` takes one step towards a recorder, or what has come of it. What no recorder gives is
told as a row of kind `EVENTS_MISSED`: how many events there were.
"""

import time

import numpy as np

from seriatim._common.log import Log
from seriatim._transport.recorder_query import FINAL, Question
from seriatim.client._calls import LastEvent
from seriatim.config import ClientConfig
from seriatim.engine import EVENT, EventKind
from seriatim.errors import NoRecorder
from seriatim.schemas import Boolean, EventsRequest, FollowEnd, FollowEnded, MissedReason, SessionEvents

log = Log("seriatim.client")

NOTHING: np.ndarray = np.zeros(0, EVENT)


class Missed:
    """The events of a session behind `last_event` up to number `to_event`. `seq` is that of the last event that the
    client has read. `copies`: it missed copies of what others were told, too.
    """

    def __init__(
        self, config: ClientConfig, session: int, last_event: LastEvent, to_event: int, seq: int, *, copies: bool
    ) -> None:
        self._config, self._session, self._seq = config, session, seq
        self._next, self._epoch, self._last = last_event.number + 1, last_event.epoch, to_event
        self._copies = copies
        self._found: list[np.ndarray] = []
        self._moved_at = time.monotonic()
        self._question = Question(config, f"what session {session} has missed", self._request, config.reconnect_s)

    def begin(self) -> None:
        """Its patience begins now: it may have had to wait for its turn."""
        self._moved_at = time.monotonic()
        self._question.begin()

    @property
    def last_event(self) -> LastEvent:
        """What the client has by now."""
        return LastEvent(self._next - 1, self._epoch)

    @property
    def waits_s(self) -> float:
        """Since when nothing has come of it."""
        return time.monotonic() - self._moved_at

    @property
    def is_over(self) -> bool:
        """Whether all of it was told."""
        return not self._found and self._is_complete and not self._copies

    @property
    def _is_complete(self) -> bool:
        return self._next == self._last + 1 and not self._epoch

    def ask_by(self, config: ClientConfig) -> None:
        """The venue may be reached another way by now."""
        self._question.ask_by(config)

    def extend(self, to_event: int | None, *, copies: bool) -> None:
        """The client has logged on anew before it was told all; it must be told more if there is a number."""
        self._last = self._last if to_event is None else to_event
        self._moved_at = time.monotonic()
        self._copies |= copies

    def poll(self) -> np.ndarray:
        """What comes next; nothing while there is nothing yet."""
        if not self._found and not self._is_complete:
            self._step()
        if self._copies and self._is_complete:
            self._copies = False
            self._miss(0, MissedReason.COPIES)
        found, self._found = self._found, []
        self._moved_at = time.monotonic() if found else self._moved_at
        return np.concatenate((NOTHING, *found)) if found else NOTHING

    def _step(self) -> None:
        try:
            for answer, data in self._question.poll():
                if isinstance(answer, FollowEnded):
                    self._end(answer.reason, answer.seq)
                else:
                    self._take(answer, data)
        except NoRecorder:
            self._give_up(MissedReason.NO_RECORDER)

    def _request(self, correlation_id: int, proof: bytes) -> EventsRequest:
        return EventsRequest(
            correlation_id=correlation_id,
            from_event=self._next,
            to_event=self._last,
            session=self._session,
            epoch=self._epoch,
            proof=proof,
            user=self._config.user,
            commands=Boolean.FALSE,
        )

    def _take(self, head: SessionEvents, data: memoryview) -> None:
        if (head.first_event, head.row_bytes) != (self._next, EVENT.itemsize):
            self._question.lose("it has left out events, or speaks another version")
            return
        rows = np.frombuffer(data, EVENT)
        self._epoch = 0
        self._next += len(rows)
        self._seq = int(rows["seq"][-1])
        self._found.append(rows)

    def _end(self, reason: FollowEnd, event: int) -> None:
        if reason is FollowEnd.COMPLETE:
            self._epoch = 0
            self._take_back(self._last + 1)
        elif reason is FollowEnd.REWOUND:
            self._take_back(event)
        elif reason is FollowEnd.GONE and event > self._next:
            first = min(event, self._last + 1)
            self._miss(first - self._next, MissedReason.GONE)
            self._next, self._epoch = first, 0
        elif reason in FINAL:
            log.warning("a recorder does not tell a client what it missed", reason=reason.name, session=self._session)
            self._give_up(MissedReason.REFUSED)

    def _take_back(self, event: int) -> None:
        """What the client has from that event on never happened."""
        if event < self._next:
            self._miss(self._next - event, MissedReason.TAKEN_BACK)
            self._next, self._epoch = event, 0

    def _give_up(self, reason: MissedReason) -> None:
        self.close()
        self._take_back(self._last + 1)
        if self._next <= self._last:
            self._miss(self._last + 1 - self._next, reason)
        self._next, self._epoch = self._last + 1, 0

    def _miss(self, count: int, reason: MissedReason) -> None:
        self._found.append(missed_row(self._session, self._seq, count, reason))

    def forgo(self) -> None:
        """There is no recorder, as somebody else has found out."""
        self._give_up(MissedReason.NO_RECORDER)

    def close(self) -> None:
        """Lets go of the recorder."""
        self._question.close()


def missed_row(session: int, seq: int, count: int, reason: MissedReason) -> np.ndarray:
    """What a program is told of events that it cannot have: that they are missing behind `seq`, and how many."""
    row = np.zeros(1, EVENT)
    row["kind"], row["session"], row["seq"] = EventKind.EVENTS_MISSED, session, seq
    row["quantity"], row["reason"] = count, reason
    return row
