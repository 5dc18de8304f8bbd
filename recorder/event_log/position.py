"""A reader's position, and the check that it is on a log's history.

After a restore, or a crash of a `relaxed` node, the same seqs are assigned to other commands. These have a later epoch
or a later time, so seq, epoch and time together identify a command.
"""

import bisect
from collections.abc import Callable
from typing import NamedTuple, Protocol

import numpy as np

from seriatim.engine import EventArray
from seriatim.errors import FollowRefused, LogRewound, PositionGone
from seriatim.journal.errors import HistoryTruncated
from seriatim.recorder.event_log.layout import checked_meta
from seriatim.recorder.event_log.reader import EventLog
from seriatim.recorder.event_log.record import Events, Record
from seriatim.schemas import FollowEnd


class LogPosition(NamedTuple):
    """The last command that a reader has read. `LogPosition(*json.loads(text))` reverses `json.dumps(position)`."""

    journal_id: str
    """The journal's cluster id in hexadecimal; empty if unknown."""
    seq: int
    epoch: int
    time_ns: int | None
    """The command's timestamp. With None, only the start of a later epoch is noticed."""
    event_index: int | None = None
    """Index of the last event that was read of this command; None if all were."""


class Span(NamedTuple):
    """Consecutive commands of one epoch: a block or a record."""

    first_seq: int
    epoch: int
    time_ns: int
    """The timestamp of the last command."""
    has_time: Callable[[int, int], bool]
    """`has_time(seq, time_ns)` is False if the command `seq` is known to have another time."""
    first_time_ns: int
    """The earliest timestamp that is known."""


class History(Protocol):
    """A journal or an event log."""

    def journal_id(self) -> str:
        """The journal's id; empty if it is unknown at the moment."""
        ...

    def seqs(self) -> range:
        """The seqs that the log holds."""
        ...

    def span(self, seq: int) -> Span | None:
        """The span that holds `seq`; None if it has just been removed. Raises `HistoryTruncated`."""
        ...

    def first_after_epoch(self, epoch: int) -> int | None:
        """The first seq of the first later epoch, if there is one."""
        ...


class LogHistory:
    """The `History` of an event log."""

    def __init__(self, log: EventLog) -> None:
        self._log = log

    def journal_id(self) -> str:
        return str((checked_meta(self._log.folder) or {}).get("cluster", ""))

    def seqs(self) -> range:
        return range(self._log.first_seq, self._log.next_seq)

    def span(self, seq: int) -> Span | None:
        record = self._log.at(seq)
        return None if record is None else span_of(record)

    def first_after_epoch(self, epoch: int) -> int | None:
        return self._log.first_after_epoch(epoch)


def span_of(record: Record) -> Span:
    """The span of a record."""
    seqs, times_ns = record.events.rows["seq"], record.events.rows["time_ns"]

    def has_time(seq: int, time_ns: int) -> bool:
        if seq == record.next_seq - 1:
            return time_ns == record.time_ns
        # A command without events has no row, so only its neighbours bound its time.
        is_between = (times_ns[seqs <= seq] <= time_ns).all() and (times_ns[seqs >= seq] >= time_ns).all()
        return bool(is_between) and time_ns <= record.time_ns

    first_time_ns = int(times_ns[0]) if len(times_ns) else record.time_ns
    return Span(record.first_seq, record.epoch, record.time_ns, has_time, first_time_ns)


def check_position(log: EventLog, position: LogPosition) -> bool:
    """True if `position` is on the log's history. False if the log has not reached it, and nothing contradicts it yet.

    Raises LogRewound with the seq at which the histories diverge, FollowRefused for another journal's position, and
    PositionGone if the part of the log needed for the check was truncated.
    """
    return check_history(LogHistory(log), position)


def check_history(history: History, position: LogPosition) -> bool:
    """Like `check_position`, for a journal or an event log."""
    journal_id = history.journal_id()
    if not journal_id:
        return False
    if position.journal_id not in ("", journal_id):
        raise FollowRefused(
            f"the position is from the journal {position.journal_id}, and this is {journal_id}: they have no command "
            "in common. Discard what was read and follow from the start, or follow the original journal",
            FollowEnd.OTHER_JOURNAL,
        )
    if not position.seq:
        return True
    seqs = history.seqs()
    if position.time_ns is None:
        first_later_seq = history.first_after_epoch(position.epoch)
        if first_later_seq is not None and first_later_seq <= position.seq:
            raise LogRewound(first_later_seq)
        return position.seq < seqs.stop
    try:
        return bool(seqs) and _check_time(history, seqs, position, position.time_ns)
    except HistoryTruncated:
        return False  # truncated meanwhile; the next check reports it


def _check_time(history: History, seqs: range, position: LogPosition, time_ns: int) -> bool:
    """Check a position that has a time. A history that replaces another is written later, so the two diverge at the
    first span that is later than the position.
    """

    def is_later(span: Span | None) -> bool:
        return span is None or span.epoch > position.epoch or span.time_ns > time_ns

    nearest = history.span(min(max(position.seq, seqs.start), seqs[-1]))
    if nearest is None or (position.seq >= seqs.stop and not is_later(nearest)):
        return False
    if position.seq < seqs.start:
        if position.seq + 1 == seqs.start and nearest.epoch == position.epoch and nearest.time_ns >= time_ns:
            return True
        raise truncated_error(position.seq, seqs.start)
    if position.seq in seqs and nearest.epoch == position.epoch and nearest.has_time(position.seq, time_ns):
        return True
    seq = bisect.bisect_left(range(nearest.first_seq), True, seqs.start, key=lambda seq: is_later(history.span(seq)))
    if seq == seqs.start > 1:
        raise PositionGone(
            f"seq {position.seq} is not in this log's history, and the seq at which it diverged was truncated. "
            f"Discard what was read, and follow from seq {seq}",
            seq,
        )
    raise LogRewound(seq)


def seq_near(history: History, time_ns: int) -> int:
    """A seq shortly before the first command at or after a time, or near the end of the log if there is none yet.
    Raises PositionGone if such commands may have been truncated.
    """

    def is_reached(seq: int) -> bool:
        try:
            return (span := history.span(seq)) is None or span.time_ns >= time_ns
        except HistoryTruncated:
            return False

    seqs = history.seqs()
    seq = seqs.start + bisect.bisect_left(seqs[:-1], True, key=is_reached)
    if seq == seqs.start > 1 and (first := history.span(seq)) is not None and first.first_time_ns >= time_ns:
        raise PositionGone(f"the start time was truncated; the log begins with seq {seq}: start there", seq)
    return seq


def truncated_error(seq: int, first_seq: int) -> PositionGone:
    """The error for a seq that was truncated."""
    return PositionGone(f"seq {seq} was truncated; the log begins with seq {first_seq}: follow from there", first_seq)


def at_or_after(rows: np.ndarray, seq: int, index: int) -> np.ndarray:
    """Mask of the EVENT rows at or after this position."""
    return (rows["seq"] > seq) | ((rows["seq"] == seq) & (rows["index"] >= index))


def events_from(record: Record, seq: int, index: int) -> Events:
    """The events of a record at or after this position."""
    events = record.events
    if seq <= record.first_seq and not index:
        return Events(events.rows.view(EventArray), events.listings, events.attribution, events.commands)
    return events.where(at_or_after(events.rows, seq, index))
