"""Finds where a derived log diverges from the journal, as it does after a restore."""

import bisect
from pathlib import Path

from seriatim.journal import JournalReader
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.event_log.record import RecordHeader
from seriatim.recorder.event_log.segment_file import record_header


def first_lost_record(folder: Path, reader: JournalReader, last_segment: int) -> RecordHeader | None:
    """The first record whose last block is not in the journal; None if there is none up to the end of `last_segment`.
    Records from before the journal's start count as present. Moves the reader.
    """

    def is_lost(record: RecordHeader | None) -> bool:
        if record is None or record.block < reader.first_index:
            return False
        reader.seek(record.block)
        block = reader.step()
        return block is None or (block.next_seq, block.time_ns) != (record.next_seq, record.time_ns)

    lost = None
    for segment in reversed([first for first in segments(folder) if first <= last_segment]):
        last = record_header(folder, segment)
        if last is None or not is_lost(last):
            break
        seq = bisect.bisect_left(
            range(last.first_seq),
            True,
            segment,
            key=lambda seq, first=segment: is_lost(record_header(folder, first, seq)),
        )
        lost = record_header(folder, segment, seq)
    return lost
