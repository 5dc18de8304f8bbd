"""The first and last seq of a journal."""

import bisect
from contextlib import suppress
from pathlib import Path

from seriatim.journal.errors import JournalDamaged, NotAJournal
from seriatim.journal.format.block import Block
from seriatim.journal.format.layout import META_NAME, Contents, scan, segment_path
from seriatim.journal.maintenance.scanned_segment import ScannedSegment
from seriatim.journal.storage.recent import last_recent_block, recent_block
from seriatim.journal.storage.segment import Segment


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
        while (block := _block_at(folder, index)) is not None and not block.count:
            index -= 1
        return block is not None and next(block.frames()).epoch > epoch

    if not is_later(last.index):
        return None
    first = _block_at(folder, bisect.bisect_left(range(last.index), True, segments[0], key=is_later))
    return journal_start(folder) if first is None else first.first_seq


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
