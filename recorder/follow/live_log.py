"""An event log together with its tail: the records that a running recorder has shared, and may not have committed.

The tail is lost with its recorder, so a reader can be ahead of the log until the next recorder has rebuilt it. The same
events then lie in records with other boundaries.
"""

import bisect
import time

from seriatim._core.bus import Selection
from seriatim.recorder.event_log import EventLog, Record
from seriatim.recorder.event_log.commit_request import CommitRequest
from seriatim.recorder.event_log.message_index import SelectedMessages
from seriatim.recorder.event_log.position import LogHistory, Span, span_of
from seriatim.recorder.event_log.reader import READ_BATCH_BYTES, read_with_messages
from seriatim.recorder.event_log.tail import decode_tail
from seriatim.recorder.follow.ring import Ring

SCAN_INTERVAL_S = 1.0
"""Interval at which a reader of the tail closes the segments that were truncated."""


class LiveLog:
    """The records and the `History` of an event log and its tail, for one reader. With a `selection`, the records
    may lack everything but the selected messages.
    """

    def __init__(
        self, files: EventLog, *, attributed: bool, with_messages: bool = False, selection: Selection | None = None
    ) -> None:
        self.files, self.ring = files, Ring(files.folder)
        self._stored = LogHistory(files)
        self._attributed, self._with_messages = attributed, with_messages
        self._selected = None if selection is None else SelectedMessages(files, selection)
        self._scan_at = 0.0
        self._commit_request = CommitRequest(files.folder)

    @property
    def changes(self) -> int:
        """Increases whenever the history may have changed."""
        return self.files.changes + self.ring.changes

    @property
    def tail_seq(self) -> int | None:
        """The last seq of the tail; None if there is no tail."""
        receiver = self.ring.refresh()
        return None if receiver is None else receiver.last_key()

    @property
    def end_seq(self) -> int:
        """The last seq that was recorded."""
        return self.tail_seq or self.files.next_seq - 1

    def read(self, seq: int) -> Record | None:
        """Like `EventLog.at`. A reader that is behind gets the stored records, which are larger."""
        messages = None if self.ring.next_key is None else self.ring.receive(seq, READ_BATCH_BYTES)
        if messages is None:
            record = self._read_files(seq)
            if record is not None or (messages := self.ring.receive(seq, READ_BATCH_BYTES)) is None:
                self.ring.expect_files(has_read=record is not None)
                if record is None and self.ring.receiver is None:
                    self._commit_request.hold()
                return record
        self._commit_request.release()
        if (now := time.monotonic()) >= self._scan_at:
            self._scan_at = now + SCAN_INTERVAL_S
            self.files.close_removed_segments()
        record = self._decode(messages) if messages else None
        self.ring.expect(seq if record is None else record.next_seq)
        return record

    def _read_files(self, seq: int) -> Record | None:
        if self._selected is not None:
            return self._selected.read(seq)
        if self._with_messages:
            return read_with_messages(self.files, seq)
        return self.files.with_attribution(seq) if self._attributed else self.files.at(seq)

    def _decode(self, messages: list[bytes]) -> Record:
        return decode_tail(messages, attributed=self._attributed, with_messages=self._with_messages)

    def journal_id(self) -> str:
        return self._stored.journal_id()

    def seqs(self) -> range:
        stored = self._stored.seqs()
        is_continued = self.ring.receive(stored.stop, 0)
        return range(stored.start, self.end_seq + 1) if is_continued else stored

    def span(self, seq: int) -> Span | None:
        messages = self.ring.receive(seq, 0)
        return span_of(self._decode(messages)) if messages else self._stored.span(seq)

    def first_after_epoch(self, epoch: int) -> int | None:
        tail = range(self.files.next_seq, self.seqs().stop)
        if (seq := self._stored.first_after_epoch(epoch)) is not None:
            return seq
        slot = bisect.bisect_left(tail, True, key=lambda seq: (at := self.span(seq)) is not None and at.epoch > epoch)
        return tail[slot] if slot < len(tail) else None

    def close(self) -> None:
        """Leave the tail. The files stay open."""
        self.ring.close()
        self._commit_request.release()
