"""Finds the parts of a journal that a repair must write again."""

from collections.abc import Callable, Container
from contextlib import suppress
from itertools import zip_longest
from pathlib import Path
from typing import NamedTuple

from seriatim.journal import JournalDamaged
from seriatim.journal.format.position import START
from seriatim.journal.maintenance.scanned_segment import ScannedSegment
from seriatim.journal.maintenance.segment_check import SegmentReport, check_segments
from seriatim.journal.maintenance.stretches import Stretch, without_contradictions


class Span(NamedTuple):
    """The blocks of a damaged segment, or of missing ones."""

    first_index: int
    end_index: int | None
    """Exclusive; None at the end of the segments."""


class SegmentDamage:
    """The `stretches` of intact blocks in consecutive segments. It reads them all, and calls `pace` after each."""

    def __init__(self, folder: Path, segments: list[int], pace: Callable[[], None]) -> None:
        reports = check_segments(folder, segments, lambda _: pace())
        self._reports = {report.first_index: report for report in reports}
        self.stretches = without_contradictions([each for report in reports for each in _stretches(folder, report)])
        self.end = self.stretches[-1].end if self.stretches else START
        """The position after the last intact block."""

    def spans(self, first_index: int, *, is_end_lost: bool = False, suspects: Container[int] = ()) -> list[Span]:
        """The spans to write for a journal that begins with block `first_index`. `suspects` are segments that count as
        damaged although they can be read.
        """
        names, spans = [first_index, *(first for first in self._reports if first > first_index)], []
        intact = {stretch.blocks for stretch in self.stretches} | {range(0)}
        for first, end in zip_longest(names, names[1:]):
            report = self._reports.get(first)
            next_index = first + (report.blocks if report else 0)
            if report is None or report.problem or first in suspects or range(first, next_index) not in intact:
                spans.append(Span(first, end))
            elif is_end_lost if end is None else next_index < end:
                spans.append(Span(next_index, end))
        return spans

    def stretch_at(self, index: int) -> Stretch | None:
        """The stretch that holds this block."""
        return next((stretch for stretch in self.stretches if index in stretch.blocks), None)

    def count_unreadable(self, blocks: range) -> int:
        """The number of these blocks that a segment's tree lacks. A raw scan may still find a copy in a free page."""
        readable = (stretch.blocks for report in self._reports.values() for stretch in report.stretches)
        overlaps = (range(max(blocks.start, each.start), min(blocks.stop, each.stop)) for each in readable)
        return max(0, len(blocks) - sum(map(len, overlaps)))

    def stretch_after(self, index: int) -> Stretch | None:
        """The first stretch that begins after this block."""
        return next((stretch for stretch in self.stretches if stretch.blocks.start > index), None)


def _stretches(folder: Path, report: SegmentReport) -> list[Stretch]:
    """A raw scan also finds the blocks behind a damaged page, and only the tree proves that the last is committed."""
    found: list[Stretch] = []
    if report.problem is not None:
        with suppress(JournalDamaged), ScannedSegment(folder, report.first_index) as segment:
            found = segment.stretches
    return max(list(report.stretches), found, key=lambda stretches: sum(len(each.blocks) for each in stretches))
