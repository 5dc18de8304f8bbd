"""Recovery, run when a journal is opened for writing: clean up, check after a crash, find the end of the log."""

import os
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import lmdb

from seriatim._common.atomic_files import sync_folder
from seriatim.journal.errors import JournalDamaged, JournalError, TooManyReaders
from seriatim.journal.format.layout import WAL_INDEX_NAME, WAL_NAME, Contents, lock_path, scan, segment_path
from seriatim.journal.format.packing import StoredBlocks
from seriatim.journal.format.position import START, Position
from seriatim.journal.maintenance.inventory import missing_end, missing_files, raise_first_gap
from seriatim.journal.maintenance.orphan_block import restore_orphan
from seriatim.journal.maintenance.segment_check import check_segments
from seriatim.journal.maintenance.verification import Report, summarize
from seriatim.journal.storage.environment import TREE_BYTES, open_environment
from seriatim.journal.storage.lock import is_marked_running
from seriatim.journal.storage.meta import Meta
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.journal.storage.preallocation import discard, make_segment_file
from seriatim.journal.storage.recent import recent_path, recoverable_blocks
from seriatim.journal.storage.segment import DAMAGED_TREE, Segment
from seriatim.journal.storage.segment_size import segments_bytes
from seriatim.journal.storage.wal import WalDamaged
from seriatim.journal.system.disk_space import make_lock_file, reserve
from seriatim.journal.system.write_back import write_back

PAGE_OVERHEAD_FACTOR = 3
"""Upper bound of the ratio of a segment's pages to the values in them."""


@dataclass(frozen=True, slots=True)
class RecoveryResult:
    """The result of recovery: the end of the log, its size on disk, whether the last stop was unclean and, if so, the
    verification report.
    """

    position: Position
    log_bytes: int
    spares: list[Path]
    unclean: bool
    report: Report | None


def recover(folder: Path, meta: Meta) -> RecoveryResult:
    """Find the last block, which must not precede the commit position. No file may be missing. The caller
    holds the writer lock. Never deletes any part of the log.

    After an unclean stop it first verifies the newest segments, writes back pages that a failed
    flush left in the page cache, restores the orphan block and checkpoints the recent blocks. Raises `JournalDamaged`
    if a block is corrupt: each was acknowledged as durable, so only an operator may decide to drop one.
    """
    raise_first_gap(missing_files(folder, meta)[0])
    contents = scan(folder)
    for path in contents.unfinished:
        discard(path)
    first_segment = meta.first_segment
    for first_index in contents.segments[-2:]:
        _free_reader_table(segment_path(folder, first_index))
    unclean = is_marked_running(folder)
    report = _check_newest(folder, contents, first_segment) if unclean else None
    if report is not None and not report.is_intact:
        raise JournalDamaged(f"the journal in {folder} is damaged: {'; '.join(report.problems)}")
    if unclean:
        _write_back_newest(folder, contents.segments)
    elif meta.is_member:
        write_back(folder / WAL_NAME)  # `JournalWriter` closes cleanly even after a failed flush of this file
    meta.write_back()  # a truncation or a failed start also writes `meta`, without setting `running`
    position = _find_end(folder, contents.segments)
    if unclean:
        position = restore_orphan(folder, contents.segments, position, meta.format_version)
    position = _checkpoint_recent(folder, contents.segments, position, meta)
    # Segments after the last block's are empty: the writer stopped before their first block.
    nonempty_segments = [first_index for first_index in scan(folder).segments if first_index <= position.index]
    if nonempty_segments:
        trim_and_sync(segment_path(folder, nonempty_segments[-1]))
    if (problem := missing_end(folder, position.index, meta.committed().index)) is not None:
        raise JournalDamaged(problem)
    return RecoveryResult(position, segments_bytes(folder, nonempty_segments), contents.spares, unclean, report)


def _free_reader_table(path: Path) -> None:
    """Replace the segment's lock file if its reader table is full. This is safe because the segment is never written
    again.
    """
    try:
        open_environment(path).close()
    except TooManyReaders:
        lock_path(path).unlink()
        make_lock_file(lock_path(path))
    except JournalError:
        pass  # reading the segment will report it


def _check_newest(folder: Path, contents: Contents, first_segment: int) -> Report:
    """Verify the last two segments: the writer may have died just after starting the last one."""
    return summarize(folder, contents, check_segments(folder, contents.segments[-2:]), first_segment)


def _write_back_newest(folder: Path, segments: list[int]) -> None:
    """Make everything that recovery reads durable before the write-ahead log is reused. The last writer may have
    stopped on a failed flush.
    """
    for first_index in segments[-2:]:
        write_back(segment_path(folder, first_index))
    if (recent := recent_path(folder)).exists():
        write_back(recent)
    sync_folder(folder)


def _find_end(folder: Path, segments: list[int]) -> Position:
    end_index: int | None = None
    for first_index in reversed(segments):
        with Segment(folder, first_index) as segment:
            last = segment.last(end_index)
        end_index = first_index
        if last is not None:
            return Position.after(last)
        if first_index > 1 and first_index == segments[0]:
            raise JournalDamaged("the oldest segment is empty", segment_path(folder, first_index))
    return START


def _checkpoint_recent(folder: Path, segments: list[int], position: Position, meta: Meta) -> Position:
    """Checkpoint the committed blocks that the last writer left after `position`. Return the new end of the log. Raises
    OSError and `lmdb.Error`.
    """
    try:
        blocks, first_index = recoverable_blocks(folder, position), position.index + 1
    except WalDamaged as damage:
        if meta.is_member:  # its write-ahead log also holds its vote
            raise
        hint = f"if an older backup was restored here, delete {WAL_NAME} and {WAL_INDEX_NAME}, which loses their orders"
        raise WalDamaged(f"{damage.detail}; {hint}", damage.path, damage.index) from None
    if not blocks:
        return position
    if newest := max((first for first in segments if first <= first_index), default=0):
        # The file size limit may fall within that segment. Its free list, which no reader needs, may be damaged.
        with suppress(lmdb.MapFullError, OSError, *DAMAGED_TREE):
            return _put(folder, newest, first_index, blocks)
        write_back(segment_path(folder, newest))  # in case the failure was a flush that ran out of space
    size_bytes = TREE_BYTES * (2 + PAGE_OVERHEAD_FACTOR * sum(map(len, blocks.values)) // TREE_BYTES)
    make_segment_file(segment_path(folder, first_index), size_bytes, reserve)
    meta.set_newest_segment(first_index)
    return _put(folder, first_index, first_index, blocks)


def _put(folder: Path, segment_index: int, first_index: int, blocks: StoredBlocks) -> Position:
    with Segment(folder, segment_index) as segment:
        segment.put_values(first_index, blocks.values)
        segment.sync()
    return Position.after_stored(blocks.values[-1])


def trim_and_sync(path: Path) -> None:
    """Free a segment's unused preallocated space (every start begins a new segment), and sync it. Its blocks must be
    durable before the next segment is written, and a writer killed during a commit may have left them unflushed.
    """
    used = used_bytes(path)
    fd = os.open(path, os.O_RDWR)
    try:
        if os.fstat(fd).st_size > used:
            os.ftruncate(fd, used)
        os.fsync(fd)
    finally:
        os.close(fd)
