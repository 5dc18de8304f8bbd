"""Verifies a whole journal."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from pathlib import Path

from seriatim._aliases import with_member_aliases
from seriatim._common.pickles import loads_older_pickles
from seriatim.journal.errors import JournalDamaged, JournalError, NotAJournal, NotReadable, UnknownFormat
from seriatim.journal.format.layout import META_NAME, Contents, check_utf8_path, scan, segment_path
from seriatim.journal.format.position import START, Position
from seriatim.journal.maintenance.damage import DamageMap
from seriatim.journal.maintenance.inventory import Gap, MetaReport, missing_end, missing_newest, missing_start
from seriatim.journal.maintenance.orphan_block import find_orphan
from seriatim.journal.maintenance.segment_check import SegmentReport, check_segments
from seriatim.journal.maintenance.stretches import RECENT
from seriatim.journal.storage.lock import is_locked, is_marked_running, preventing_truncation
from seriatim.journal.storage.meta import Meta
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.journal.storage.recent import recent_path, recoverable_blocks
from seriatim.journal.storage.wal import WAL_BYTES_MAX
from seriatim.journal.system.write_back import HEAD_BYTES, cache_only_pages


@with_member_aliases
@loads_older_pickles
@dataclass(frozen=True, slots=True)
class Report:
    """The result of `verify`. The journal is intact up to block `last_good_index` (0 if there is no valid block).
    `strangers` lists files that do not belong to it.
    """

    segments: list[SegmentReport] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)
    strangers: list[str] = field(default_factory=list)
    last_good_index: int = 0
    unfiled_blocks: int = 0
    """Blocks that a crashed writer left in the write-ahead log or unreachable in a segment."""
    gaps: list[Gap] = field(default_factory=list)
    """The blocks that are lost: a salvage cannot save them."""
    salvageable_blocks: int | None = None
    """In a damaged journal, the number of blocks that a salvage saves."""

    @property
    def blocks(self) -> int:
        """Number of valid blocks."""
        if self.salvageable_blocks is not None:
            return self.salvageable_blocks
        return sum(segment.blocks for segment in self.segments) + self.unfiled_blocks

    @property
    def is_intact(self) -> bool:
        """True if no problem was found."""
        return not self.problems


def verify(folder: Path | str, *, on_segment: Callable[[SegmentReport], None] = lambda _: None) -> Report:
    """Check every segment of a journal: page lengths, headers, checksums, hash chain and numbering. Data read from the
    page cache is compared with the disk.

    The journal may be live; its last segment is then checked up to its end at that moment.

    Raises `NotAJournal`, `UnknownFormat`.
    """
    folder = Path(folder)
    check_utf8_path(folder)
    if not folder.is_dir():
        raise NotAJournal(f"there is no journal in {folder}")
    with preventing_truncation(folder):
        was_live, meta = is_locked(folder), _check_meta(folder)
        report = _verify(folder, on_segment)
        if report.is_intact or was_live or (not is_locked(folder) and meta == _check_meta(folder)):
            return report
        return _verify(folder, on_segment)  # a writer has started meanwhile, and has replaced the write-ahead log


def _verify(folder: Path, on_segment: Callable[[SegmentReport], None]) -> Report:
    is_live = is_locked(folder)
    meta = _check_meta(folder)  # read first: its segments and commit position must predate the scan
    contents = scan(folder)
    if not contents.has_meta and not contents.segments:
        raise NotAJournal(f"there is no journal in {folder}: it has no {META_NAME}")
    segments = check_segments(folder, contents.segments, on_segment)
    report = summarize(folder, contents, segments, meta.first_segment)
    if meta.problem is not None:
        report.problems.append(f"{META_NAME}: {meta.problem}")
    _add_missing(folder, contents.segments, meta, report)
    if report.problems:
        return _with_gaps(folder, meta, report)
    is_live = is_live or is_locked(folder)
    if not is_live:
        report = _with_recent_blocks(folder, contents.segments, report)
    # Read `meta` again: a writer may have closed during the walk.
    if meta.missing_recent(folder) and (problem := _check_meta(folder).missing_recent(folder)):
        report.problems.append(problem)
    if report.problems:
        report = _with_gaps(folder, meta, report)
    return _with_disk_problems(folder, report, is_live=is_live)


def _with_gaps(folder: Path, meta: MetaReport, report: Report) -> Report:
    """Add the gaps and the number of blocks that a salvage would save."""
    try:
        with DamageMap(folder, meta, report.segments) as damage:
            gaps, stretches = damage.gaps, damage.stretches
    except NotReadable:  # the problems name the file
        return report
    in_segments = [stretch.end.index for stretch in stretches if stretch.segment != RECENT]
    before_gaps = [index for index in in_segments if not gaps or index < gaps[0].first_index]
    blocks, last_good = sum(len(stretch.blocks) for stretch in stretches), max([report.last_good_index, *before_gaps])
    return replace(report, gaps=gaps, salvageable_blocks=blocks, last_good_index=last_good)


def _with_disk_problems(folder: Path, report: Report, *, is_live: bool) -> Report:
    """Add a problem for each file that differs between page cache and disk. Blocks from there on do not count as
    valid.
    """
    problems, last_good = [disk_mismatch(folder / META_NAME)], report.last_good_index
    for segment in report.segments:
        # In the segment being written, compare only LMDB's meta pages: the writer has flushed all others, and a direct
        # read would block its writes.
        end_bytes = HEAD_BYTES if is_live and segment is report.segments[-1] else None
        problems.append(disk_mismatch(segment_path(folder, segment.first_index), end_bytes))
        if problems[-1] is not None:
            last_good = min(last_good, segment.first_index - 1)
    if not is_live and (recent := recent_path(folder)).exists():
        problems.append(disk_mismatch(recent, WAL_BYTES_MAX))
        if problems[-1] is not None:
            last_good = min(last_good, report.last_good_index - report.unfiled_blocks)
    return replace(report, problems=[*report.problems, *filter(None, problems)], last_good_index=last_good)


def disk_mismatch(path: Path, end_bytes: int | None = None) -> str | None:
    """Compare a file's first `end_bytes` (default: LMDB's used pages) between page cache and disk. Return a description
    of the mismatch, or None.
    """
    try:
        count = len(cache_only_pages(path, end_bytes or used_bytes(path)))
    except FileNotFoundError:
        return None  # a writer has replaced or removed it since
    except (JournalDamaged, OSError) as error:
        return f"{path.name}: cannot be read from the disk: {error}"
    if not count:
        return None
    return (
        f"{path.name}: the disk differs from the page cache in {count} of its pages, as after a failed flush. Start "
        "the node, which rewrites its newest files; if this persists, make a new backup before the machine restarts"
    )


def _with_recent_blocks(folder: Path, segments: list[int], report: Report) -> Report:
    """Add the orphan block and the recent blocks that a crashed writer left."""
    last = next((segment for segment in reversed(report.segments) if segment.blocks), None)
    end = START if last is None else Position(
        last.last_index, bytes.fromhex(last.last_hash), last.next_seq, last.last_term, last.last_time_ns
    )  # fmt: skip
    if is_marked_running(folder) and (block := find_orphan(folder, segments, end)) is not None:
        end = Position.after(block)
    try:
        problems, last_index = [], end.index + len(recoverable_blocks(folder, end))
    except JournalDamaged as error:
        problems = [f"{recent_path(folder).name}: {error.detail}"]
        last_index = end.index if error.index is None else error.index - 1
    unfiled_blocks = last_index - report.last_good_index
    return replace(report, problems=problems, last_good_index=last_index, unfiled_blocks=unfiled_blocks)


def _add_missing(folder: Path, segments: list[int], meta: MetaReport, report: Report) -> None:
    newest_problem = missing_newest(folder, segments, meta.newest_segment)
    if newest_problem is not None:
        report.problems.append(newest_problem)
    last_index = max((segment.last_index for segment in report.segments), default=0)
    end_problem = missing_end(folder, last_index, meta.committed_index)
    if end_problem is not None and not any(segment.problem for segment in report.segments):
        report.problems.append(end_problem)


def summarize(folder: Path, contents: Contents, segments: list[SegmentReport], first_segment: int) -> Report:
    """Combine the reports of consecutive segments, and check the hash chain between them."""
    problems, last_good = [], 0
    if not contents.has_meta:
        problems.append(f"{META_NAME} is missing")
    if (start_problem := missing_start(folder, contents.segments, first_segment)) is not None:
        problems.append(start_problem)
    previous: SegmentReport | None = None
    for segment in segments:
        problem = _segment_problem(folder, previous, segment)
        if not problems and segment.blocks and (problem is None or segment.problem is not None):
            last_good = segment.last_index
        if problem is not None:
            problems.append(problem)
        problems += [f"{segment_path(folder, segment.first_index).name}: {later}" for later in segment.later_problems]
        if segment.blocks or segment.problem is not None:
            previous = segment
    return Report(segments, problems, [str(path) for path in contents.foreign], last_good)


def _segment_problem(folder: Path, previous: SegmentReport | None, segment: SegmentReport) -> str | None:
    name = segment_path(folder, segment.first_index).name
    if segment.blocks and previous is not None and previous.problem is None:
        if segment.first_index != previous.last_index + 1:
            return f"{name}: blocks {previous.last_index + 1} to {segment.first_index - 1} are missing before it"
        if segment.previous_hash != previous.last_hash or segment.first_seq != previous.next_seq:
            return f"{name}: its first block does not follow block {previous.last_index}"
    if segment.problem is None:
        return None
    if not segment.blocks:
        return f"{name}: {segment.problem}"
    suffix = f"; {segment.beyond} more after it" if segment.beyond else ""
    return f"{name}: {segment.problem} (the last good block before it is {segment.last_index}{suffix})"


def _check_meta(folder: Path) -> MetaReport:
    """Read `meta`, or describe why that fails. Raises `UnknownFormat`."""
    if not (folder / META_NAME).exists():
        return MetaReport()
    try:
        with Meta(folder) as meta:
            return MetaReport.of(meta)
    except UnknownFormat:
        raise
    except (JournalError, OSError) as error:
        return MetaReport(problem=error.detail if isinstance(error, JournalDamaged) else str(error))
