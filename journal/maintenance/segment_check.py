"""Checks segments by walking their B-trees, as readers do: pages, checksums, hash chain and numbering."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from itertools import zip_longest
from pathlib import Path

from seriatim._common.pickles import loads_older_pickles
from seriatim.journal.errors import JournalDamaged, JournalError
from seriatim.journal.maintenance.stretches import Stretch, read_stretches
from seriatim.journal.storage.meta_pages import entry_count, used_bytes
from seriatim.journal.storage.segment import Segment


@loads_older_pickles
@dataclass(frozen=True, slots=True)
class SegmentReport:
    """The result of verifying one segment. `blocks` counts the valid blocks before the first problem, and the
    `last_*` fields describe the last of them, if there is one.
    """

    first_index: int
    blocks: int = 0
    messages: int = 0
    problem: str | None = None
    beyond: int = 0  # number of blocks after the corrupt one
    file_bytes: int = 0
    used_bytes: int = 0
    previous_hash: str = ""
    first_seq: int = 0
    first_term: int = 0
    last_index: int = 0
    last_hash: str = ""
    next_seq: int = 0
    last_term: int = 0
    last_time_ns: int = 0
    later_problems: tuple[str, ...] = ()
    """The problem of each damaged block after the first."""
    stretches: tuple[Stretch, ...] = ()
    """The valid blocks that are reachable from the B-tree."""


def check_segments(
    folder: Path, first_indices: list[int], on_segment: Callable[[SegmentReport], None] = lambda _: None
) -> list[SegmentReport]:
    """Verify consecutive segments."""
    reports = []
    for first_index, end_index in zip_longest(first_indices, first_indices[1:]):
        try:
            with Segment(folder, first_index) as segment:
                reports.append(_check(segment, end_index))
        except (JournalError, OSError) as error:
            problem = error.detail if isinstance(error, JournalDamaged) else str(error)
            reports.append(SegmentReport(first_index, problem=problem))
        on_segment(reports[-1])
    return reports


def _check(segment: Segment, end_index: int | None) -> SegmentReport:
    entry_count(segment.path)  # raises if the meta pages disagree, in which case LMDB might pick the older tree
    first_index, stop = segment.first_index, segment.end_index()
    blocks, damage = range(first_index, min(stop, end_index or stop)), []
    stretches = read_stretches(segment, first_index, blocks, lambda *found: damage.append(found))
    sizes = {"file_bytes": segment.path.stat().st_size, "used_bytes": used_bytes(segment.path)}
    report = replace(SegmentReport(first_index, stretches=tuple(stretches)), **sizes)
    if damage:
        (index, problem), *later = damage
        later_problems = tuple(problem for _, problem in later)
        report = replace(report, problem=problem, beyond=blocks.stop - index - 1, later_problems=later_problems)
    if not stretches or stretches[0].blocks.start != first_index:
        return report
    start, end = stretches[0].start, stretches[0].end
    return replace(
        report,
        blocks=end.index - start.index,
        messages=end.next_seq - start.next_seq,
        previous_hash=start.hash.hex(),
        first_seq=start.next_seq,
        first_term=start.term,
        last_index=end.index,
        last_hash=end.hash.hex(),
        next_seq=end.next_seq,
        last_term=end.term,
        last_time_ns=end.time_ns,
    )
