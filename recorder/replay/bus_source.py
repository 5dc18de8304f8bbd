"""Serves a subscriber from the event log, until it has caught up."""

from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from seriatim._core.bus import Selection, excerpt, omit_messages, private_excerpt
from seriatim.engine import EVENT
from seriatim.errors import FollowRefused
from seriatim.recorder.event_log import NO_EVENTS, EventLog, Events
from seriatim.recorder.event_log.attribution import COMMANDS_MARK, MARK, split_marked
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.recorder.follow.sources import LogSource
from seriatim.schemas import FollowEnd
from seriatim.sequencer.replica import Replica, native_name


class Subscriber(NamedTuple):
    """A follower that has asked for messages."""

    wanted: BusRequest
    may_log_on: Callable[[int], bool | None]
    """True if its user may log on to a session; None while the session is unknown."""
    user: str
    replica: Replica

    def selection(self) -> Selection | None:
        """None if it gets all events and all messages."""
        wanted = self.wanted
        selects = wanted.is_selective or wanted.is_private or wanted.topics or wanted.recipient
        return wanted.selection() if selects else None


class BusSource(LogSource):
    """Records with their bus commands. Raises FollowRefused for the replies to another user's session."""

    def __init__(
        self, log: EventLog, seq: int, index: int, after: LogPosition | None, subscriber: Subscriber, *, version: int
    ) -> None:
        self._subscriber, self._selection = subscriber, subscriber.selection()
        only = self._selection if subscriber.wanted.is_selective else None
        super().__init__(log, seq, index, after, with_messages=True, schema_version=version, selection=only)
        self.unknown_session = 0
        """The session whose replies are wanted, while the recorder does not know it."""

    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        del last_index  # everything in the event log has been executed
        wanted, may_log_on, user, replica = self._subscriber
        needs_session = wanted.is_for_replies or (wanted.is_private and wanted.recipient)
        if (is_allowed := not needs_session or may_log_on(wanted.recipient)) is False:
            raise FollowRefused("the session belongs to another user", FollowEnd.NOT_ALLOWED)
        self.unknown_session = 0 if is_allowed else wanted.recipient
        if not is_allowed or (found := self._next_record()) is None:
            return []
        record, events = found
        if wanted.is_selective or wanted.is_private or self._selection is None:
            content = events.rows, events.commands, events.attribution
            if wanted.is_private and self._selection is not None:
                rows, commands, senders = private_excerpt(
                    self._selection, native_name(user), replica.release(), *content
                )
            else:
                rows, commands, senders = excerpt(self._selection, *content)
            if self._selection is not None:
                record = replace(record, state_hash=0)
                events = Events(np.frombuffer(rows, EVENT), NO_EVENTS.listings, senders)
        else:
            rows, commands = omit_messages(self._selection, events.rows, events.commands)
            events = Events(np.frombuffer(rows, EVENT), events.listings, events.attribution)
        bytes_max = rows_max * EVENT.itemsize
        return [
            *split_marked(MARK, events.attribution, bytes_max),
            *split_marked(COMMANDS_MARK, commands, bytes_max),
            *record.with_events(events).pieces(rows_max, self._schema_version),
        ]
