"""The event log: the events of every command, on disk, derived from the journal. See docs/guides/recorder.md."""

from seriatim._aliases import add_aliases
from seriatim.recorder.event_log.claim import LogClaim
from seriatim.recorder.event_log.examination import Examination, SegmentEnd, examine
from seriatim.recorder.event_log.reader import EventLog
from seriatim.recorder.event_log.record import NO_EVENTS, TERMS, Events, Record, SequencedEvent, encode_record
from seriatim.recorder.event_log.session_events import SessionEventBatch
from seriatim.recorder.event_log.writer import EventLogWriter

__all__ = [
    "NO_EVENTS",
    "TERMS",
    "EventLog",
    "EventLogWriter",
    "Events",
    "Examination",
    "LogClaim",
    "Record",
    "SegmentEnd",
    "SequencedEvent",
    "SessionEventBatch",
    "encode_record",
    "examine",
]

add_aliases(globals())
