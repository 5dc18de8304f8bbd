"""The journal: blocks in LMDB segments. Write with `JournalWriter`, read with `JournalReader`, check with `verify`.

    import os
    from pathlib import Path

    from seriatim.journal import Block, JournalReader, JournalWriter, verify
    from seriatim.schemas import SCHEMA
    from seriatim.schemas.dynamic import bundled_ir

    folder = Path("example-journal")
    schema = {"schema_ir": bundled_ir(), "schema_version": SCHEMA.version}
    with JournalWriter(folder, randomness=os.urandom, segment_bytes=1 << 20, **schema) as writer:
        for frames in ([b"one", b"two"], [b"three"]):  # in a node's journal these are commands
            end = writer.position
            block = Block.build(end.index + 1, end.next_seq, frames, previous_hash=end.hash)
            writer.append(block.index, block.data)  # any buffer; durable on return

    with JournalReader(folder) as reader:
        reader.seek_seq(2)
        for block in reader:  # up to the current end; `reader.follow(idle)` waits for more
            for frame in block.frames():  # views, valid until the next step
                print(block.index, frame.seq, bytes(frame.body))

    print("intact" if verify(folder).is_intact else "damaged")

prints

    1 1 b'one'
    1 2 b'two'
    2 3 b'three'
    intact
"""

from seriatim._aliases import add_aliases
from seriatim.journal.errors import (
    BlockTooLarge,
    EventLogDamaged,
    EventLogMismatch,
    HistoryTruncated,
    JournalClosed,
    JournalDamaged,
    JournalError,
    JournalFailed,
    JournalFull,
    JournalLocked,
    JournalMoved,
    JournalReadOnly,
    NotAJournal,
    NotReadable,
    OutOfOrder,
    SchemaMismatch,
    TooManyReaders,
    UnknownFormat,
    UsedAfterFork,
)
from seriatim.journal.format.block import Block, Frame, FrameTable
from seriatim.journal.format.position import Position
from seriatim.journal.maintenance.segment_check import SegmentReport
from seriatim.journal.maintenance.verification import Report, verify
from seriatim.journal.reader import JournalReader
from seriatim.journal.storage.meta import Meta, Vote
from seriatim.journal.writer import SEGMENT_BYTES, JournalWriter

__all__ = [
    "SEGMENT_BYTES",
    "Block",
    "BlockTooLarge",
    "EventLogDamaged",
    "EventLogMismatch",
    "Frame",
    "FrameTable",
    "HistoryTruncated",
    "JournalClosed",
    "JournalDamaged",
    "JournalError",
    "JournalFailed",
    "JournalFull",
    "JournalLocked",
    "JournalMoved",
    "JournalReadOnly",
    "JournalReader",
    "JournalWriter",
    "Meta",
    "NotAJournal",
    "NotReadable",
    "OutOfOrder",
    "Position",
    "Report",
    "SchemaMismatch",
    "SegmentReport",
    "TooManyReaders",
    "UnknownFormat",
    "UsedAfterFork",
    "Vote",
    "verify",
]

add_aliases(globals())
