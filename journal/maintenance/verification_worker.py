"""The child process of `verify`: checks segments block by block and prints one JSON line for each.

LMDB does not validate its pages, so a flipped bit may crash the reader. If this process dies, the parent knows which
segment caused it. The arguments are the journal's directory and any number of tasks:

    FIRST_INDEX:END_INDEX        check a segment
    each:FIRST_INDEX:END_INDEX   print the index of each valid block, continuing after damage
    meta.lmdb                    read the metadata
"""

import json
import signal
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from seriatim._core.blocks import frames_follow
from seriatim.journal.errors import JournalDamaged, JournalError, OutOfOrder, UnknownFormat
from seriatim.journal.format.block import Block
from seriatim.journal.format.layout import META_NAME
from seriatim.journal.format.position import Position
from seriatim.journal.storage.environment import used_bytes
from seriatim.journal.storage.meta import Meta
from seriatim.journal.storage.segment import Segment


def check_meta(folder: Path) -> dict[str, Any]:
    """The fields of a `MetaReport`."""
    try:
        with Meta(folder) as meta:
            return {
                "first_segment": meta.first_segment,
                "newest_segment": meta.newest_segment,
                "committed_index": meta.committed().index,
                "expects_tail": meta.expects_tail,
                "tail_bytes": meta.tail_bytes,
                "wal_bytes": meta.wal_bytes,
                "is_member": meta.is_member,
            }
    except UnknownFormat as error:
        return {"unknown_format": str(error)}
    except JournalDamaged as error:
        return {"problem": error.detail}
    except (JournalError, OSError) as error:
        return {"problem": str(error)}


def check_segment(folder: Path, first_index: int, end_index: int) -> dict[str, Any]:
    """Check the blocks from `first_index` up to `end_index` (0: no end). Return the fields of a `SegmentReport`."""
    report: dict[str, Any] = {"first_index": first_index, "blocks": 0, "messages": 0, "problem": None, "beyond": 0}
    try:
        with Segment(folder, first_index) as segment:
            report |= {"file_bytes": segment.path.stat().st_size, "used_bytes": used_bytes(segment.path)}
            _walk(segment, end_index, report)
    except (JournalDamaged, OutOfOrder) as error:
        report["problem"] = getattr(error, "detail", str(error))
    except (JournalError, OSError) as error:
        report["problem"] = str(error)
    return report


def _walk(segment: Segment, end_index: int, report: dict[str, Any]) -> None:
    position: Position | None = None
    with segment.environment.reading(buffers=True) as transaction, transaction.cursor() as cursor:
        records = iter(cursor)
        for key, value in records:
            try:
                block = segment.decode(key, value)
                if end_index and block.index >= end_index:
                    break
                if position is None:
                    _record_first_block(block, segment.first_index, report)
                else:
                    position.check_next(block)
                check_frames(block)
            except (JournalDamaged, OutOfOrder):
                report["beyond"] = sum(1 for _ in records)
                raise
            position = Position.after(block)
            _record_block(block, position, report)


def each_good_block(folder: Path, first_index: int, end_index: int) -> Iterator[int]:
    """Indices of a segment's valid blocks. Each is looked up by key, so a corrupt page hides only its own blocks."""
    position: Position | None = None
    with Segment(folder, first_index) as segment:
        for index in range(first_index, end_index):
            previous, position = position, None
            try:
                if (block := segment.get(index)) is None:
                    continue
                if previous is not None:
                    previous.check_next(block)
                check_frames(block)
            except (JournalDamaged, OutOfOrder):
                continue
            position = Position.after(block)
            yield index


def check_frames(block: Block) -> None:
    """Raise `JournalDamaged` unless the frames' seqs are consecutive and their times never decrease."""
    # Native fast path: crash recovery checks tens of millions of frames. The Python below describes the fault.
    if frames_follow(block.body, block.first_seq, block.count, block.time_ns):
        return
    table = block.frame_table()
    if len(table.seq) == 0:
        return
    if table.seq[0] != block.first_seq or (table.seq[1:] - table.seq[:-1] != 1).any():
        raise JournalDamaged(
            f"block {block.index}: its frames are not numbered from {block.first_seq} on", None, block.index
        )
    if (table.time_ns[1:] < table.time_ns[:-1]).any() or table.time_ns[-1] != block.time_ns:
        raise JournalDamaged(f"block {block.index}: the times of its frames go backwards", None, block.index)


def _record_first_block(block: Block, first_index: int, report: dict[str, Any]) -> None:
    if block.index != first_index:
        raise OutOfOrder(f"the segment is named {first_index} and starts with block {block.index}")
    report |= {"previous_hash": block.previous_hash.hex(), "first_seq": block.first_seq, "first_term": block.term}


def _record_block(block: Block, position: Position, report: dict[str, Any]) -> None:
    report["blocks"] += 1
    report["messages"] += block.count
    report |= {
        "last_index": position.index,
        "last_hash": position.hash.hex(),
        "next_seq": position.next_seq,
        "last_term": position.term,
        "last_time_ns": position.time_ns,
    }


def main(folder: str, *tasks: str) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C is for the parent, which ends this process
    for task in tasks:
        if task.startswith("each:"):
            for index in each_good_block(Path(folder), *map(int, task.split(":")[1:])):
                print(index, flush=True)
        else:
            print(json.dumps(check(Path(folder), task)), flush=True)


def check(folder: Path, task: str) -> dict[str, Any]:
    if task == META_NAME:
        return check_meta(folder)
    first, end = map(int, task.split(":"))
    return check_segment(folder, first, end)


if __name__ == "__main__":
    main(*sys.argv[1:])
