"""Finds a journal's end, and the seq of a time, by reading a few blocks. Times never decrease along the log."""

import bisect
import math

from seriatim.journal import Block, JournalDamaged, JournalReader, Position
from seriatim.journal.format.position import START
from seriatim.journal.storage.bounds import last_block
from seriatim.journal.storage.lock import is_locked


def find_end(reader: JournalReader) -> Position:
    """The position after the last committed block. Raises `JournalDamaged`."""
    committed, last = reader.meta.committed(), last_block(reader.folder)
    index = 0 if last is None else last.index
    index = max(index if committed.is_lower_bound else min(index, committed.index), reader.first_index)
    reader.seek(index)
    end = START
    limit = index if is_locked(reader.folder) else None  # a writer that crashed may have left later blocks
    while (run := reader.run(limit)) is not None:
        end = run.end
    return end


def oldest_index(reader: JournalReader) -> int:
    """The index of the oldest block that was not truncated. The block itself may be damaged or missing."""
    return min(reader.first_index, reader.meta.first_segment)


def is_start_lost(reader: JournalReader) -> bool:
    try:
        block_at(reader, oldest_index(reader))
    except JournalDamaged:
        return True
    return False


def block_at(reader: JournalReader, index: int) -> Block | None:
    """A copy of a block; None if it does not exist yet. Raises `JournalDamaged` and `HistoryTruncated`."""
    reader.seek(index)
    block = reader.step()
    return None if block is None else Block(bytes(block.data))


def block_with_frames(reader: JournalReader, index: int, last_index: int) -> Block | None:
    """The first readable block from `index` to `last_index` that has commands."""
    while index <= last_index:
        try:
            if (block := block_at(reader, index)) is None or block.count:
                return block
        except JournalDamaged:
            if (position := reader.after_damage()) is None:
                return None
            index = max(index, position.index)
        index += 1
    return None


def last_seq_at(reader: JournalReader, time_ns: int, end: Position) -> int:
    """The seq of the last command at or before a time, up to `end`. Raises `JournalDamaged` if damage hides it."""

    def time_of(index: int) -> float:
        block = block_with_frames(reader, index, end.index)
        return math.inf if block is None else block.time_ns

    first = oldest_index(reader)
    reader.seek(first + bisect.bisect_right(range(first, end.index + 1), time_ns, key=time_of))
    while reader.next_index <= end.index and (block := reader.step()) is not None:
        if block.count:
            return block.first_seq - 1 + int(block.frame_table().time_ns.searchsorted(time_ns, "right"))
    return end.next_seq - 1


def time_of_seq(reader: JournalReader, seq: int) -> int:
    """The time of a command that the journal holds."""
    reader.seek_seq(seq)
    block = reader.step()
    assert block is not None, "the journal holds the seq"
    return int(block.frame_table().time_ns[seq - block.first_seq])
