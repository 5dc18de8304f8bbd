"""Checks that a journal still has every block that was written to it and not truncated.

Walking the remaining files cannot detect a removed one, so the files are compared with the records in `meta` and
`wal-index`. Every reader calls `take_inventory`. Recovery and `verify` walk the newest blocks themselves and use the
individual checks.
"""

import os
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from seriatim.journal.errors import JournalDamaged
from seriatim.journal.format.layout import TAIL_NAME, WAL_NAME, scan, segment_path
from seriatim.journal.format.packing import StoredBlocks
from seriatim.journal.format.position import START, Position
from seriatim.journal.maintenance.orphan_block import find_orphan
from seriatim.journal.storage.claims import WarningLogger
from seriatim.journal.storage.lock import is_end_known, is_locked, is_marked_running
from seriatim.journal.storage.meta import Meta
from seriatim.journal.storage.meta_pages import entry_count
from seriatim.journal.storage.recent import published_index, recent_block, recent_path, recoverable_blocks
from seriatim.journal.storage.segment import Segment
from seriatim.journal.storage.tail import PAGE_BYTES, PAGES_MIN, TailDamaged
from seriatim.journal.storage.wal import CANNOT_REJOIN, WalDamaged
from seriatim.journal.system.write_back import cache_only_pages

SCANS_MAX = 5
"""Maximum scans per inventory. A writer or a truncation may change the files during a scan, so a gap only counts when
two scans agree on it.
"""
SALVAGE_HINT = "`seriatim journal backup --salvage` copies what is left"


@dataclass(frozen=True, slots=True)
class Gap:
    """Missing blocks from `first_index` up to `end_index`, exclusive. None means up to the unknown end of the log."""

    first_index: int
    end_index: int | None
    problem: str
    path: Path | None = None
    first_seq: int | None = None
    """The first missing seq; `end_seq` is the first after the gap. Only a salvage and `verify` determine them."""
    end_seq: int | None = None

    def __str__(self) -> str:
        return self.problem if self.path is None else f"{self.path.name}: {self.problem}"

    def covers(self, index: int) -> bool:
        """True if the block is missing, or may be."""
        return self.first_index <= index and (self.end_index is None or index < self.end_index)

    def covers_segment(self, folder: Path, first_index: int) -> bool:
        """True if the segment with this first index exists but does not open, or is empty."""
        return self.first_index <= first_index and self.path == segment_path(folder, first_index)

    def report(self, log: WarningLogger) -> None:
        log.warning("the journal is incomplete", first_missing_block=self.first_index, problem=str(self))

    def error(self) -> JournalDamaged:
        return JournalDamaged(f"{self.problem}; {SALVAGE_HINT}", self.path, self.first_index)


@dataclass(frozen=True, slots=True)
class MetaReport:
    """The files and blocks that should exist according to `meta`, or the problem if that cannot be read."""

    first_segment: int = 1
    newest_segment: int = 0
    committed_index: int = 0
    expects_tail: bool = False
    tail_bytes: int = 0
    wal_bytes: int = 0
    is_member: bool = False
    problem: str | None = None

    @classmethod
    def of(cls, meta: Meta) -> "MetaReport":
        segments = meta.first_segment, meta.newest_segment, meta.committed().index
        return cls(*segments, meta.expects_tail, meta.tail_bytes, meta.wal_bytes, meta.is_member)

    def missing_recent(self, folder: Path) -> str | None:
        """An error message if the file with the recent blocks is missing or too short, else None."""
        wal_problem = missing_wal(folder, self.wal_bytes, is_member=self.is_member)
        return wal_problem or missing_tail(folder, self.expects_tail, self.tail_bytes)


@dataclass(frozen=True, slots=True)
class Inventory:
    """The gaps of a journal, and the blocks of a crashed writer that LMDB's root does not reach."""

    gaps: list[Gap] = field(default_factory=list)
    recoverable: StoredBlocks = field(default_factory=StoredBlocks)
    """Committed blocks on disk after the end of the segments, which the next recovery will write to a segment."""
    first_recoverable: int = 0
    """Index of the first recoverable block."""


def take_inventory(folder: Path, meta: Meta) -> Inventory:
    """Find a journal's gaps; it may be live. Reads two pages of each segment, and after a crash the end of the log.
    Propagates errors from reading `meta`.
    """
    previous = Inventory()
    for _ in range(SCANS_MAX):
        inventory = _scan_once(folder, meta)
        if not inventory.gaps or inventory.gaps == previous.gaps:
            return inventory
        previous = inventory
    return previous


def check_complete(folder: Path) -> None:
    """Raise `JournalDamaged` if the journal has lost blocks. Propagates errors from opening its `Meta`."""
    with Meta(folder) as meta:
        raise_first_gap(take_inventory(folder, meta).gaps)


def raise_first_gap(gaps: list[Gap]) -> None:
    """Raise `JournalDamaged` for the first gap, if there is one."""
    if gaps:
        raise gaps[0].error()


def _scan_once(folder: Path, meta: Meta) -> Inventory:
    # Read these first: both only increase, and only after the blocks that they refer to exist.
    committed_index, published = meta.committed().index, published_index(folder)
    is_published_readable = recent_block(folder, published) is not None
    gaps, segments, last_index = missing_files(folder, meta)
    recoverable, first_recoverable, problem = StoredBlocks(), last_index + 1, None
    if not is_locked(folder):
        try:
            recoverable = _recoverable(folder, segments, last_index, meta.newest_segment)
            last_index += len(recoverable)
        except JournalDamaged as error:
            if isinstance(error, WalDamaged | TailDamaged) and error.index == first_recoverable + len(error.intact):
                recoverable = error.intact
            problem, last_index = error.detail, (error.index or last_index + 1) - 1
        if is_locked(folder):  # a writer has started meanwhile, and its newest block may not be on disk
            recoverable, problem = StoredBlocks(), None
    elif published > last_index and not is_published_readable and is_end_known(folder):
        problem = f"blocks {last_index + 1} to {published} are missing from {folder}, or corrupt"
    gaps = [Gap(last_index + 1, None, gap.problem, gap.path) if gap.end_index is None else gap for gap in gaps]
    end_problem = missing_end(folder, max(last_index, published * is_published_readable), committed_index)
    is_last_file_damaged = any(gap.end_index is None and gap.path for gap in gaps)
    if end_problem and not is_last_file_damaged:
        gaps.append(Gap(last_index + 1, None, end_problem))
    if problem is not None:
        gaps.append(Gap(last_index + 1, None, problem, recent_path(folder)))
    is_on_disk = _is_on_disk(folder, segments, recoverable, published)
    return Inventory(gaps, recoverable if is_on_disk else StoredBlocks(), first_recoverable)


def missing_files(folder: Path, meta: Meta) -> tuple[list[Gap], list[int], int]:
    """The gaps left by missing or short files, the readable segments, and the index of their last block."""
    newest, expects_tail, tail_bytes = meta.newest_segment, meta.expects_tail, meta.tail_bytes
    wal_problem = missing_wal(folder, meta.wal_bytes, is_member=meta.is_member)
    contents = scan(folder)
    first_segment = meta.first_segment  # read after the scan: truncation advances it before removing a segment
    gaps, readable, last_index = [], [], first_segment - 1
    if (start_problem := missing_start(folder, contents.segments, first_segment)) is not None:
        gaps.append(Gap(first_segment, contents.segments[0], start_problem))
    for first, end in contents.ranges():
        path = segment_path(folder, first)
        try:
            next_index = first + entry_count(path)
        except FileNotFoundError:  # truncated since the scan, or else the next scan reports it
            continue
        except JournalDamaged as error:
            gaps.append(Gap(first, end, error.detail, path))
            continue
        readable.append(first)
        # The newest segment, even if it is missing, supersedes the blocks of earlier ones from its first index on.
        last_index = min(next_index, newest if first < newest else next_index) - 1
        if end is not None and next_index < end:
            subject = f"block {next_index} is" if end == next_index + 1 else f"blocks {next_index} to {end - 1} are"
            gaps.append(Gap(next_index, end, f"{subject} missing from {folder}", path))
    recent_problem = wal_problem or missing_tail(folder, expects_tail, tail_bytes)
    problems = missing_newest(folder, contents.segments, newest), recent_problem
    return gaps + [Gap(last_index + 1, None, problem) for problem in problems if problem], readable, last_index


def _recoverable(folder: Path, segments: list[int], last_index: int, newest_segment: int) -> StoredBlocks:
    """The blocks after `last_index` that recovery would restore. Raises `JournalDamaged` if one is lost."""
    is_unclean = is_marked_running(folder)
    if not (is_unclean or published_index(folder) or recent_path(folder).exists()):
        return StoredBlocks()
    end = _position_at(folder, segments, last_index)
    if end is None:
        return StoredBlocks()
    with suppress(JournalDamaged):
        if (blocks := recoverable_blocks(folder, end)) or not is_unclean:
            return blocks  # avoids searching a whole segment
    # If the newest segment is lost, an unreachable block in an earlier one is a failed commit that was superseded.
    has_newest = max([newest_segment, *scan(folder).segments]) in segments
    orphan = find_orphan(folder, segments, end) if is_unclean and has_newest else None
    if orphan is None:
        return recoverable_blocks(folder, end)
    return StoredBlocks([orphan.data, *recoverable_blocks(folder, Position.after(orphan)).values])


def _position_at(folder: Path, segments: list[int], index: int) -> Position | None:
    """The position after block `index`; None if it is unreadable, which the reader of that block will report."""
    first = max((first for first in segments if first <= index), default=None)
    if first is None:
        return None if index else START
    with suppress(JournalDamaged, FileNotFoundError), Segment(folder, first) as segment:
        last = segment.get(index)
        return None if last is None else Position.after(last)
    return None


def _is_on_disk(folder: Path, segments: list[int], recoverable: StoredBlocks, published: int) -> bool:
    """False if the last block may not be durable, because the writer died before or during its flush."""
    if not recoverable or recoverable[-1].index <= published:
        return True
    paths = [recent_path(folder), *(segment_path(folder, first) for first in segments[-1:])]
    for path in filter(Path.exists, paths):
        with suppress(OSError), path.open("rb") as file:  # a failure shows in the comparison
            os.fdatasync(file.fileno())
        with suppress(FileNotFoundError):
            if cache_only_pages(path):
                return False
    return True


def missing_start(folder: Path, segments: list[int], first_segment: int) -> str | None:
    """An error message if the oldest segment begins after `first_segment`, else None. Older segments are harmless: an
    interrupted truncation leaves them.
    """
    if not segments or segments[0] <= first_segment:
        return None
    return (
        f"{segment_path(folder, first_segment).name}, the first segment, is missing from {folder}: the journal begins "
        f"with block {segments[0]} instead of block {first_segment}, but was not truncated there; restore the file"
    )


def missing_newest(folder: Path, segments: list[int], newest_segment: int) -> str | None:
    """An error message if the most recently started segment (0 for none) is missing, else None."""
    if not newest_segment or newest_segment in segments:
        return None
    return (
        f"{segment_path(folder, newest_segment).name}, the newest segment, is missing from {folder}; "
        "restore it: blocks in it may have been acknowledged"
    )


def missing_wal(folder: Path, expected_bytes: int, *, is_member: bool) -> str | None:
    """An error message if an expected write-ahead log is missing or too short, else None."""
    advice = f". {CANNOT_REJOIN}" if is_member else "; restore it: blocks in it may have been acknowledged"
    try:
        size_bytes = (folder / WAL_NAME).stat().st_size
    except FileNotFoundError:
        return f"the file {WAL_NAME} is missing from {folder}{advice}" if expected_bytes else None
    if size_bytes < expected_bytes:
        return f"the file {WAL_NAME} in {folder} is cut short, to {size_bytes} bytes{advice}"
    return None


def missing_tail(folder: Path, is_expected: bool, expected_bytes: int) -> str | None:
    """An error message if an expected tail is missing or the tail is too short, else None. The tail reaches its full
    size on disk before it gets its name, so a power cut never leaves a short one. `expected_bytes` is 0 if unknown.
    """
    advice = "restore it: blocks in it may have been acknowledged"
    try:
        size_bytes = (folder / TAIL_NAME).stat().st_size
    except FileNotFoundError:
        return f"the file {TAIL_NAME} is missing from {folder}; {advice}" if is_expected else None
    if size_bytes % PAGE_BYTES or size_bytes < (expected_bytes or PAGES_MIN * PAGE_BYTES):
        return f"the file {TAIL_NAME} in {folder} is cut short, to {size_bytes} bytes; {advice}"
    return None


def missing_end(folder: Path, last_index: int, committed_index: int) -> str | None:
    """An error message if the log ends before its commit position, else None."""
    if last_index >= committed_index:
        return None
    return (
        f"the log in {folder} ends with block {last_index} but was committed up to {committed_index}: "
        "segments are missing"
    )
