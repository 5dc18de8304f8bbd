"""The child process of `examine`: reads segments record by record, and prints one JSON line per segment.

LMDB does not validate its pages, so a flipped bit may crash this process. Arguments: DIRECTORY ROW_BYTES FIRST_SEQ...
"""

import json
import signal
import sys
from dataclasses import asdict
from pathlib import Path

import lmdb

from seriatim.journal.errors import EventLogDamaged, JournalError
from seriatim.journal.format.layout import segment_path
from seriatim.journal.storage.environment import open_environment
from seriatim.recorder.event_log.checkpoints import payload_of
from seriatim.recorder.event_log.examination import SegmentEnd
from seriatim.recorder.event_log.layout import (
    ATTRIBUTIONS,
    CHECKPOINTS,
    COMMANDS,
    RECORDS,
    VENUE_CHECKPOINTS,
    record_key,
    row_bytes,
)
from seriatim.recorder.event_log.record import check_record
from seriatim.recorder.event_log.session_commands import unseal


def examine_segment(folder: Path, first_seq: int, row_size: int) -> SegmentEnd:
    """Check every record of one segment."""
    end = SegmentEnd(first_seq)
    try:
        environment = open_environment(segment_path(folder, first_seq))
        with environment.reading(buffers=True) as transaction, transaction.cursor() as cursor:
            has_entry = cursor.set_range(RECORDS)
            while has_entry and bytes(cursor.key()[:1]) == RECORDS:
                end = _check_next(end, bytes(cursor.key()), cursor.value(), row_size)
                has_entry = cursor.next()
            has_entry = cursor.set_range(ATTRIBUTIONS)
            while has_entry and bytes(cursor.key()[:1]) in (ATTRIBUTIONS, COMMANDS):
                unseal(cursor.value())  # raises on a checksum mismatch
                has_entry = cursor.next()
            if cursor.set_range(CHECKPOINTS):
                for key, value in cursor:
                    if bytes(key[:1]) in (CHECKPOINTS, VENUE_CHECKPOINTS):
                        payload_of(value)
        environment.close()
    except (JournalError, OSError, lmdb.Error) as error:
        return SegmentEnd(first_seq, str(error))
    return end


def _check_next(previous: SegmentEnd, key: bytes, value: memoryview, row_size: int) -> SegmentEnd:
    header = check_record(value, row_size)
    if key != record_key(header.first_seq) or header.first_seq != (previous.next_seq or previous.first_seq):
        raise EventLogDamaged(f"the record of block {header.block} is out of sequence")
    return SegmentEnd(previous.first_seq, None, header.block, header.next_seq, header.state_hash)


def main(folder: str, default_row_bytes: str, *first_seqs: str) -> None:
    """Print one JSON line per segment, stopping after one that is corrupt or does not follow the previous one."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C is for the parent, which ends this process
    row_size, next_seq = row_bytes(Path(folder), int(default_row_bytes)), 0
    for first in map(int, first_seqs):
        end = examine_segment(Path(folder), first, row_size)
        if next_seq and first != next_seq and not end.problem:
            end = SegmentEnd(first, f"the events of seq {next_seq} to {first - 1} are missing before it")
        print(json.dumps(asdict(end)), flush=True)
        if end.problem:
            return
        next_seq = end.next_seq


if __name__ == "__main__":
    main(*sys.argv[1:])
