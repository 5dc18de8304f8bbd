"""The first and last seq of a journal, and the boundaries of its epochs."""

import bisect
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from seriatim._common.limits import TIME_JUMP_NS
from seriatim.journal.errors import JournalDamaged, NotAJournal
from seriatim.journal.format.block import Block
from seriatim.journal.format.layout import META_NAME, Contents, scan, segment_path
from seriatim.journal.maintenance.scanned_segment import ScannedSegment
from seriatim.journal.storage.recent import last_recent_block, recent_block
from seriatim.journal.storage.segment import Segment


class Jump(NamedTuple):
    """A jump of the log's time."""

    seq: int
    """The first seq after it."""
    from_ns: int
    to_ns: int


class Stamp(NamedTuple):
    """The epoch and the time of the last frame up to the block with the index `block`."""

    block: int
    epoch: int
    time_ns: int


def journal_end(folder: Path) -> int:
    """The last seq that a journal holds; 0 if it is empty. Raises `NotAJournal`."""
    last = last_block(folder)
    return 0 if last is None else last.next_seq - 1


def journal_start(folder: Path) -> int:
    """The first seq that a journal still holds; 1 if it is empty. If the first block of a truncated journal is lost,
    return the last lost seq instead, so that a read from there reports the damage. Raises `NotAJournal`.
    """
    segments = _scan_journal(folder).segments
    if segments[:1] == [1]:  # never truncated
        return 1
    for first in segments:
        try:
            block = _block_at(folder, first)
        except JournalDamaged:
            with suppress(JournalDamaged), ScannedSegment(folder, first) as segment:
                for start in (stretch.start for stretch in segment.stretches):
                    return start.next_seq - (start.index >= segments[0])
            continue
        if block is not None:
            return block.first_seq - (first > segments[0] and segment_path(folder, segments[0]).exists())
    return 1


def first_after_epoch(folder: Path, epoch: int) -> int | None:
    """The first seq of the first epoch after `epoch`; None if there is none yet. Each epoch begins a block."""
    last, segments = last_block(folder), scan(folder).segments
    if last is None or not segments:
        return None

    def is_later(index: int) -> bool:
        """True if the last frame up to this block is of a later epoch."""
        return (stamp := _stamp_at(folder, index)) is not None and stamp.epoch > epoch

    if not is_later(last.index):
        return None
    first = _block_at(folder, bisect.bisect_left(range(last.index), True, segments[0], key=is_later))
    return journal_start(folder) if first is None else first.first_seq


def last_stamp(folder: Path) -> Stamp | None:
    """The stamp of a journal's last frame; None if it has none. Raises `JournalError`."""
    return None if (last := last_block(folder)) is None else _stamp_at(folder, last.index)


def time_jumps(folder: Path) -> Iterator[Jump]:
    """The jumps of the log's time, newest first. Only a new epoch can jump, so a bisection finds them in few reads.
    Raises `JournalError`.
    """

    def between(low: Stamp | None, high: Stamp) -> Iterator[Jump]:
        if low is None or low.epoch == high.epoch or high.time_ns - low.time_ns <= TIME_JUMP_NS:
            return
        if low.block + 1 < high.block:
            if (middle := _stamp_at(folder, (low.block + high.block) // 2)) is not None:
                yield from between(middle, high)
                yield from between(low, middle)
        elif (block := _block_at(folder, high.block)) is not None:
            yield Jump(block.first_seq, low.time_ns, next(block.frames()).time_ns)

    if (last := last_stamp(folder)) is not None:
        indices = range(min(scan(folder).segments, default=1), last.block)  # a cluster's first blocks are empty
        yield from between(next(filter(None, (_stamp_at(folder, index) for index in indices)), None), last)


def _stamp_at(folder: Path, index: int) -> Stamp | None:
    block = _block_at(folder, index)
    while block is not None and not block.count:
        block = _block_at(folder, block.index - 1)
    return None if block is None else Stamp(index, next(block.frames()).epoch, block.time_ns)


def _scan_journal(folder: Path) -> Contents:
    try:
        contents = scan(folder)
    except (FileNotFoundError, NotADirectoryError):
        raise NotAJournal(f"there is no journal in {folder}") from None
    if not contents.has_meta:
        raise NotAJournal(f"there is no journal in {folder}: it has no {META_NAME}")
    return contents


def last_block(folder: Path) -> Block | None:
    """The newest block of a journal; None if it is empty. Raises `NotAJournal`."""
    _scan_journal(folder)
    recent = last_recent_block(folder)  # read first: a checkpoint may move the block into a segment
    for first, end in reversed(scan(folder).ranges()):
        try:
            with Segment(folder, first) as segment:
                last = segment.last(end)
        except FileNotFoundError:
            continue  # truncated since the scan
        if last is not None:
            return recent if recent is not None and recent.index > last.index else last
    return recent


def _block_at(folder: Path, index: int) -> Block | None:
    """The block with this index; None if it was truncated or does not exist yet."""
    if (block := recent_block(folder, index)) is not None:  # read first: a checkpoint may move it into a segment
        return block
    first = max((first for first in scan(folder).segments if first <= index), default=None)
    if first is None:
        return None
    try:
        with Segment(folder, first) as segment:
            return segment.get(index)
    except FileNotFoundError:
        return None  # truncated since the scan
