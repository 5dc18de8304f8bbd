"""Reads messages by topic, by recipient or by request. Records of format 1 have no index, and are scanned."""

import bisect
from collections import defaultdict
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace

import numpy as np

from seriatim._core.bus import Selection, first_replies, truncated_reply
from seriatim._core.pages import DerivedSegment
from seriatim._core.session_index import MessagePlan
from seriatim.engine import EVENT
from seriatim.journal.errors import EventLogDamaged, HistoryTruncated
from seriatim.recorder.event_log.entries import Entries, scan_entries
from seriatim.recorder.event_log.layout import (
    LATER_KINDS,
    REQUEST_GROUP_SEQS,
    SEQ,
    SEQ_MAX,
    SESSION_CHUNKS,
    attribution_key,
    record_key,
    request_key,
    seq_of_entry,
)
from seriatim.recorder.event_log.reader import EventLog, read_with_messages, with_messages
from seriatim.recorder.event_log.record import NO_EVENTS, Events, Record
from seriatim.recorder.event_log.session_commands import unseal
from seriatim.recorder.event_log.uncommitted import UncommittedSegment

BATCH_BYTES = 512 << 10
"""The acks and commands that one read returns."""
RECORDS_PER_STEP = 64
"""The records that one step of a search reads. It suffices for a request's lookups, unless replies are misaddressed."""

Request = tuple[int, int]
"""A request's seq, and the session that sent it."""


def _segment_of(log: EventLog, seq: int) -> range | None:
    """The seqs that the segment of `seq` may hold, as of the last scan; None if the log begins later."""
    starts = log._first_seqs
    slot = bisect.bisect_right(starts, seq)
    return range(starts[slot - 1], starts[slot] if slot < len(starts) else SEQ_MAX) if slot else None


def _indexed_from(stored: Entries) -> int:
    """The first seq of a segment's records of format 2. Each of their commits has a chunk of the session index."""
    if isinstance(stored, UncommittedSegment):
        return stored.indexed_from
    return next((seq_of_entry(*entry) for entry in stored.entries(SESSION_CHUNKS, LATER_KINDS, 0)), SEQ_MAX)


class SelectedMessages:
    """Reads a log for one subscriber, and skips what that does not select."""

    def __init__(self, log: EventLog, selection: Selection) -> None:
        self._log, self._selection = log, selection
        self._plan: MessagePlan | None = None
        self._planned: tuple[DerivedSegment, int] | None = None
        """The file and the seq at which the plan continues."""

    def read(self, seq: int) -> Record | None:
        """Like `read_with_messages`, but the record may lack other events and messages, its block and its hash."""
        last_seq = seq
        if (segment := _segment_of(self._log, seq)) is not None:
            with suppress(FileNotFoundError), self._log._reading(segment.start) as stored:  # truncated since the scan
                if isinstance(stored, DerivedSegment) and (plan := self._plan_at(stored, seq, segment.stop)):
                    if (record := _read_planned(plan, stored, seq)) is not None:
                        self._planned = stored, record.next_seq
                        return record
                    last_seq = plan.end_seq - 1  # only its record has the time and the epoch of that position
        record = read_with_messages(self._log, last_seq)
        return record if record is None or record.first_seq <= seq else replace(record, first_seq=seq)

    def _plan_at(self, stored: DerivedSegment, seq: int, end_seq: int) -> MessagePlan | None:
        planned, self._planned = self._planned, None
        if planned != (stored, seq) or self._plan is None or self._plan.end_seq <= seq:
            is_indexed = _indexed_from(stored) <= seq
            self._plan = MessagePlan.of(stored, self._selection, (seq, end_seq)) if is_indexed else None
        return self._plan


def _read_planned(plan: MessagePlan, stored: DerivedSegment, seq: int) -> Record | None:
    if (found := plan.read(stored, BATCH_BYTES)) is None:
        return None
    epoch, record_seqs, row_bytes, commands = found
    sealed = (stored.last(key, key) for key in map(attribution_key, record_seqs))
    attribution = b"".join(unseal(entry[1], "the attribution of a record") for entry in sealed if entry is not None)
    rows = np.frombuffer(row_bytes, EVENT)
    events, last = Events(rows, NO_EVENTS.listings, attribution, commands), rows[-1]
    return Record(0, min(seq, record_seqs[0]), int(last["seq"]) + 1, int(last["time_ns"]), 0, epoch, 0, events)


class ReplySearch:
    """Finds the first reply to each of some requests, in steps of bounded length. With `needs_same_topic`, a reply
    counts only on its request's topic.
    """

    def __init__(self, log: EventLog, requests: Iterable[Request], *, needs_same_topic: bool = False) -> None:
        self._log, self._pending, self.needs_same_topic = log, set(requests), needs_same_topic
        self._topics: dict[int, str] | None = {} if needs_same_topic else None
        """The topic of each request that has been read, by seq; empty for a seq without a message."""
        self.frames: dict[Request, bytes] = {}
        """The padded `Reply` frame of each request that is answered, or truncated."""
        self._seq = 0
        """The records that begin before this seq are searched."""
        log._scan()

    def step(self) -> bool:
        """Search a part of one segment. Return True once the search is complete. Raises `EventLogDamaged`."""
        if self._pending:
            seq = max(self._seq, min(self._pending)[0])
            try:
                self._search_from(seq)
            except (FileNotFoundError, HistoryTruncated):
                self._log._scan()
        return not self._pending

    def _search_from(self, seq: int) -> None:
        if (segment := _segment_of(self._log, seq)) is None:
            first_seq = self._log.first_seq
            self._add({request: truncated_reply(*request) for request in self._pending if request[0] < first_seq})
            if not self._log._first_seqs:
                self._pending.clear()
            return
        if self._topics is not None:
            self._read_topics(self._topics)
        with self._log._reading(segment.start) as stored:
            if is_indexed := _indexed_from(stored) <= seq:
                self._search_index(stored, segment)
        if not is_indexed:
            record = read_with_messages(self._log, seq)
            self._seq = SEQ_MAX if record is None else min(self._search_record(record), segment.stop)
        if self._seq == SEQ_MAX:
            self._pending.clear()

    def _read_topics(self, topics: dict[int, str]) -> None:
        unread = {seq for seq, _ in self._pending} - topics.keys()
        while unread:
            found = {(seq := min(unread)): ""}
            if (record := read_with_messages(self._log, seq)) is not None:
                events = record.events
                messages = Selection(None, 0).messages(events.rows, events.commands, events.attribution, tuple)
                found |= {at: topic for at, _, topic, *_ in messages if at in unread}
            topics |= found
            unread -= found.keys()

    def _search_index(self, stored: Entries, segment: range) -> None:
        answered = defaultdict[int, set[Request]](set)
        for request in self._pending:
            keys = request_key(request[0], self._seq), request_key(request[0], segment.stop - 1)
            for _, value in scan_entries(stored, *keys):
                if int.from_bytes(value[SEQ.size :]) >> request[0] % REQUEST_GROUP_SEQS & 1:
                    answered[SEQ.unpack_from(value)[0]].add(request)
        needed = (seq for seq in sorted(answered) if not answered[seq].isdisjoint(self._pending))
        for count, seq in enumerate(needed):
            if count == RECORDS_PER_STEP:
                self._seq = seq
                return
            if (entry := stored.last(record_key(seq), record_key(seq))) is None:
                raise EventLogDamaged(f"the record of seq {seq} is missing")
            self._search_record(with_messages(stored, Record.decode(memoryview(entry[1]))))
        self._seq = segment.stop

    def _search_record(self, record: Record) -> int:
        """Return the seq after the record."""
        events = record.events
        self._add(first_replies(self._pending, self._topics, events.rows, events.commands, events.attribution))
        return record.next_seq

    def _add(self, frames: dict[Request, bytes]) -> None:
        self.frames |= frames
        self._pending.difference_update(frames)
