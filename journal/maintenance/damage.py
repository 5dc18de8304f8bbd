"""Finds all intact blocks of a journal and the gaps between them. Unlike an inventory, this reads every block."""

import bisect
import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from seriatim._common.closeable import Closeable
from seriatim._core.pages import scan_wal
from seriatim.journal.errors import JournalDamaged, JournalError
from seriatim.journal.format.block import Block
from seriatim.journal.format.layout import scan, segment_path
from seriatim.journal.format.packing import restored
from seriatim.journal.format.position import START, Position
from seriatim.journal.format.run import RUN_BYTES, Run
from seriatim.journal.maintenance.inventory import Gap, MetaReport
from seriatim.journal.maintenance.orphan_block import find_orphan
from seriatim.journal.maintenance.scanned_segment import ScannedSegment
from seriatim.journal.maintenance.segment_check import SegmentReport
from seriatim.journal.maintenance.stretches import RECENT, Stretch, read_stretches, without_contradictions
from seriatim.journal.storage.lock import is_locked, is_marked_running
from seriatim.journal.storage.meta import Meta
from seriatim.journal.storage.recent import first_block, published_index, recent_path, recoverable_blocks
from seriatim.journal.storage.segment import Segment
from seriatim.journal.storage.tail import remaining_tail


@dataclass(frozen=True, slots=True)
class RecentBlocks:
    """Committed blocks from outside the segments' trees, by index and in their stored form. It has the read
    interface of `Segment`, but returns one block at a time.
    """

    values: Mapping[int, Any]

    def read(self, index: int, end_index: int | None, bytes_max: int) -> Any:  # noqa: ARG002
        return restored(self.values.get(index, b""))

    def get(self, index: int) -> Block | None:
        return first_block(self.read(index, None, 0))

    def close(self) -> None:
        """Do nothing: the blocks are in memory."""


class DamageMap(Closeable):
    """The `stretches` of intact blocks in a journal whose segments have been checked, and the `gaps` between them.
    Both are in log order. No file is changed. `has_end` is False if `reports` omits the newest segments.
    """

    def __init__(self, folder: Path, meta: MetaReport, reports: list[SegmentReport], *, has_end: bool = True) -> None:
        self._folder = folder
        self._damaged = {report.first_index for report in reports if report.problem is not None}
        self._open: Segment | ScannedSegment | None = None
        self._stated_end: int | None = None
        """The index after the newest segment's last block, if that is known."""
        newest = max([meta.newest_segment, *(report.first_index for report in reports)])
        found = [stretch for report in reports for stretch in self._stretches_of(report, newest)]
        self.is_growing = is_locked(folder) and self._stated_end is not None and newest not in self._damaged
        """True if a writer is adding blocks after the stretches, which a reader can follow."""
        in_segments = without_contradictions(found)
        self._recent, is_recent_lost = RecentBlocks({}), False
        if has_end and not self.is_growing:
            self._recent, is_recent_lost = _recent_blocks(folder, in_segments, newest)
        self.stretches = self._with_recent(in_segments, meta.first_segment)
        is_unclean = is_marked_running(folder) or bool(meta.wal_bytes)
        is_end_unknown = meta.missing_recent(folder) or is_recent_lost or (is_unclean and self._stated_end is None)
        published = 0 if self.is_growing else published_index(folder)
        end_index = max(meta.committed_index + 1, published + 1, newest, self._stated_end or 0)
        self.gaps = list(self._gaps(meta.first_segment, None if is_end_unknown else end_index, reports))

    @classmethod
    def of_segment(cls, folder: Path, meta: Meta, first_index: int) -> "DamageMap":
        """The stretches in the raw bytes of one segment. If it is the newest, the recent blocks follow them."""
        report, later = SegmentReport(first_index, problem=""), [n for n in scan(folder).segments if n > first_index]
        return cls(folder, replace(MetaReport.of(meta), first_segment=first_index), [report], has_end=not later)

    def _stretches_of(self, report: SegmentReport, newest: int) -> list[Stretch]:
        stretches, stated_end = list(report.stretches), report.first_index + report.blocks
        if report.problem is not None:
            try:
                self.close()
                self._open = ScannedSegment(self._folder, report.first_index)
                stretches, stated_end = self._open.stretches, self._open.stated_end
            except JournalDamaged:
                stretches, stated_end = [], None
        if report.first_index == newest:
            self._stated_end = stated_end
        elif report.first_index < newest < (stated_end or 0):  # the missing newest segment supersedes its end
            with Segment(self._folder, report.first_index) as segment:
                return read_stretches(segment, report.first_index, range(report.first_index, newest))
        return stretches

    def _with_recent(self, stretches: list[Stretch], first_index: int) -> list[Stretch]:
        """Add the recent blocks that no segment has. The write-ahead log may also still hold checkpointed ones."""
        starts = [stretch.blocks.start for stretch in stretches]
        ranges: list[range] = []
        for index in sorted(self._recent.values):
            slot = bisect.bisect_right(starts, index) - 1
            if index >= first_index and (slot < 0 or index not in stretches[slot].blocks):
                ranges.append(range(ranges.pop().start if ranges and ranges[-1].stop == index else index, index + 1))
        added = [stretch for blocks in ranges for stretch in read_stretches(self._recent, RECENT, blocks)]
        return without_contradictions(sorted([*stretches, *added], key=lambda stretch: stretch.start.index))

    def _gaps(self, first_index: int, end_index: int | None, reports: list[SegmentReport]) -> Iterator[Gap]:
        next_index, next_seq = first_index, 1 if first_index == 1 else None
        if self.stretches:
            next_index = min(next_index, self.stretches[0].blocks.start)
        for stretch in self.stretches:
            if stretch.blocks.start > next_index:
                yield self._gap(range(next_index, stretch.blocks.start), next_seq, stretch.start.next_seq, reports)
            next_index, next_seq = stretch.blocks.stop, stretch.end.next_seq
        if end_index is None:
            seqs = "" if next_seq is None else f" (from seq {next_seq})"
            problem = f"any blocks from {next_index} on{seqs} are lost: the end of the log is unknown"
            yield Gap(next_index, None, problem, None, next_seq)
        elif end_index > next_index:
            yield self._gap(range(next_index, end_index), next_seq, None, reports)

    def _gap(self, blocks: range, first_seq: int | None, end_seq: int | None, reports: list[SegmentReport]) -> Gap:
        seqs = "" if first_seq is None else f" (from seq {first_seq})"
        if end_seq is not None:
            seqs = f" (before seq {end_seq})" if first_seq is None else f" ({_seqs(first_seq, end_seq)})"
        subject = f"block {blocks.start}{seqs} is" if blocks[0] == blocks[-1] else (
            f"blocks {blocks.start} to {blocks[-1]}{seqs} are"
        )  # fmt: skip
        segment = max((report.first_index for report in reports if report.first_index <= blocks.start), default=None)
        path = segment_path(self._folder, segment) if segment is not None and segment in self._damaged else None
        return Gap(blocks.start, blocks.stop, f"{subject} lost", path, first_seq, end_seq)

    def stretch_from(self, index: int) -> Stretch | None:
        """The stretch that holds this block, or else the next one."""
        slot = bisect.bisect_left(self.stretches, index, key=lambda stretch: stretch.end.index)
        return self.stretches[slot] if slot < len(self.stretches) else None

    def read(self, stretch: Stretch, index: int, end_index: int) -> Run:
        """The next blocks of a stretch, from `index` and below `end_index`. Raises `JournalDamaged` if they have
        changed.
        """
        source = self._source(stretch.segment)
        data = source.read(index, min(end_index, stretch.blocks.stop), RUN_BYTES)
        if (first := first_block(data)) is None or (run := Run.check(data, Position.before(first))) is None:
            raise JournalDamaged(f"block {index} changed while it was being read", None, index)
        return run

    def _source(self, segment: int) -> Segment | ScannedSegment | RecentBlocks:
        if segment == RECENT:
            return self._recent
        if self._open is None or self._open.first_index != segment:
            self.close()
            self._open = (ScannedSegment if segment in self._damaged else Segment)(self._folder, segment)
        return self._open

    def close(self) -> None:
        if self._open is not None:
            self._open.close()
            self._open = None


def _seqs(first_seq: int, end_seq: int) -> str:
    if end_seq <= first_seq:
        return "no commands"
    return f"seq {first_seq}" if end_seq == first_seq + 1 else f"seq {first_seq} to {end_seq - 1}"


def _recent_blocks(folder: Path, stretches: list[Stretch], newest: int) -> tuple[RecentBlocks, bool]:
    """The committed blocks that a writer has left outside the segments' trees, and True if some may be lost."""
    values: dict[int, Any] = {block.index: block.data for block in remaining_tail(folder)}
    with suppress(OSError):  # recovery reports it below
        values |= {Position.after_stored(value).index: value for value in scan_wal(os.fspath(folder))}
    end = stretches[-1].end if stretches else START
    if is_marked_running(folder) and not is_locked(folder):
        with suppress(OSError, ValueError, JournalError):  # the file may be missing or empty
            if (orphan := find_orphan(folder, [newest], end)) is not None:
                values[orphan.index], end = orphan.data, Position.after(orphan)
    if not recent_path(folder).exists():
        return RecentBlocks(values), False
    # Recovery also finds blocks that only a later record marks as committed. It needs an unbroken chain, so it starts
    # after the last gap.
    following = max((index for index in values if index > end.index and index - 1 not in values), default=None)
    if following is not None and (block := RecentBlocks(values).get(following)) is not None:
        end = Position.before(block)
    try:
        values |= enumerate(recoverable_blocks(folder, end).values, end.index + 1)
    except JournalDamaged:
        return RecentBlocks(values), True
    return RecentBlocks(values), False
