"""The history of a journal, against which a follower's position is checked."""

from seriatim.journal import JournalReader
from seriatim.journal.storage.bounds import first_after_epoch, journal_end, journal_start
from seriatim.recorder.event_log.position import Span


class JournalHistory:
    """The `History` of a reader's journal. Queries change the reader's position."""

    def __init__(self, reader: JournalReader) -> None:
        self._reader = reader

    def journal_id(self) -> str:
        return self._reader.meta.cluster_id.hex()

    def seqs(self) -> range:
        return range(journal_start(self._reader.folder), journal_end(self._reader.folder) + 1)

    def span(self, seq: int) -> Span | None:
        self._reader.seek_seq(seq)
        block = self._reader.step()
        if block is None or not block.first_seq <= seq < block.next_seq:
            return None
        stamps = {frame.seq: frame.time_ns for frame in block.frames()}
        first = next(block.frames())
        return Span(
            block.first_seq, first.epoch, block.time_ns, lambda seq, time_ns: stamps[seq] == time_ns, first.time_ns
        )

    def first_after_epoch(self, epoch: int) -> int | None:
        return first_after_epoch(self._reader.folder, epoch)
