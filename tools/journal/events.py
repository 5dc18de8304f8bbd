"""The events of each command, for `seriatim journal dump --events`."""

import json
from collections import deque
from dataclasses import asdict
from pathlib import Path

from seriatim._common.closeable import Closeable
from seriatim.engine import Event
from seriatim.engine.event_text import event_text
from seriatim.errors import PositionGone
from seriatim.recorder.event_log import SequencedEvent
from seriatim.recorder.follow.sources import ReplicaSource
from seriatim.schemas.plain import plain


class EventLookup(Closeable):
    """Replays the journal in a replica and returns the events of each seq, from `from_seq` on. By default that is
    the first seq whose events can be computed.

    A context manager. `key` authenticates the journal's overrides. Raises the errors of `follow`.
    """

    def __init__(self, folder: Path, from_seq: int | None, key: bytes) -> None:
        try:
            self._source = ReplicaSource(folder, from_seq or 1, key=key)
        except PositionGone as gone:
            if from_seq or not gone.seq:
                raise
            self._source = ReplicaSource(folder, gone.seq, key=key)
        self.from_seq = self._source.next_seq
        self._pending: deque[SequencedEvent] = deque()

    def has_events(self, seq: int) -> bool:
        """True if command `seq` caused any event. Seqs must be queried in ascending order."""
        while self._source.next_seq <= seq and (batch := self._source.poll()) is not None:
            self._pending.extend(batch.objects())
        while self._pending and self._pending[0].seq < seq:
            self._pending.popleft()
        return bool(self._pending) and self._pending[0].seq == seq

    def events_of(self, seq: int) -> list[Event]:
        """The events of command `seq`, in order."""
        events = []
        while self.has_events(seq):
            events.append(self._pending.popleft().event)
        return events

    def close(self) -> None:
        self._source.close()


def event_line(_seq: int, event: Event) -> str:
    """Format an event as a line below its command."""
    return f"{'→':>10}  {event_text(event)}"


def event_json(seq: int, event: Event) -> str:
    """Format an event as a JSON object with its command's seq."""
    return json.dumps({"seq": seq, "event": type(event).__name__, **plain(asdict(event))}, default=str)
