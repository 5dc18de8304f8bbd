"""Keeps the part of the event log from which a FIX gateway regenerates reports that a client has not confirmed."""

from bisect import bisect_left
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from seriatim._common.log import Log
from seriatim.journal import JournalError
from seriatim.recorder.event_log.checkpoints import checkpoint_seq
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.event_log.reader import CommittedLog
from seriatim.recorder.event_log.segment_file import record_header
from seriatim.recorder.truncation.holds import Hold

log = Log("seriatim.recorder")


class UnconfirmedSession(NamedTuple):
    """A FIX session with reports that its client has not confirmed."""

    session: int
    name: str
    first_event: int
    """The first event that the client has not confirmed."""
    last_event_ns: int
    """The time of the session's last event."""


class ResendHolds:
    """The holds of FIX sessions on the event log in `folder`. They cover only its last `hold_ns`, so that a client
    that never returns does not fill the disk.
    """

    def __init__(self, folder: Path, hold_ns: int) -> None:
        self._folder, self._hold_ns = folder, hold_ns
        self._seqs: dict[tuple[int, int], int] = {}
        """The first needed seq by session and first event. Finding it may open every segment."""
        self._last_error = ""

    def holds(self, sessions: Iterable[UnconfirmedSession], now_ns: int) -> list[Hold]:
        """The holds as of `now_ns`, the time of the log's last command."""
        since_ns = now_ns - self._hold_ns
        recent = [session for session in sessions if session.last_event_ns > since_ns]
        try:
            seqs = self._needed_seqs(recent, since_ns) if recent else []
            self._last_error = ""
        except (JournalError, OSError) as error:
            if str(error) != self._last_error:
                self._last_error = str(error)
                log.warning("the event log is kept for FIX resends, because it cannot be searched", error=str(error))
            seqs = [1] * len(recent)
        return [
            Hold(f"fix-{session.name}", seq, f"{session.name} has not confirmed its FIX reports", lapses=True)
            for session, seq in zip(recent, seqs, strict=True)
        ]

    def _needed_seqs(self, sessions: list[UnconfirmedSession], since_ns: int) -> list[int]:
        keys = [(session.session, session.first_event) for session in sessions]
        with CommittedLog(self._folder) as event_log:
            self._seqs = {
                (session, event): self._seqs.get((session, event)) or checkpoint_seq(event_log, session, event - 1)
                for session, event in keys
            }
        oldest_seq = self._last_segment_before(since_ns)
        return [max(self._seqs[key], oldest_seq) for key in keys]

    def _last_segment_before(self, time_ns: int) -> int:
        """The first seq of the last segment that ends before `time_ns`, or 1. That segment stays too, because the
        next one's first events are replayed from its checkpoints.
        """

        def end_ns(segment: int) -> int:
            last = record_header(self._folder, segment)
            return time_ns if last is None else last.time_ns

        first_seqs = segments(self._folder)
        count = bisect_left(first_seqs, time_ns, key=end_ns)
        return first_seqs[count - 1] if count else 1
