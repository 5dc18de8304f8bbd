"""Replaces a member's damaged or missing segments with copies from the other members."""

import contextlib
import threading
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from seriatim.cluster.catch_up.install import (
    check_blocks,
    copy_snapshot,
    log,
    set_aside,
    start_journal_at,
    store_skips,
    write_segment,
)
from seriatim.cluster.catch_up.sources import Sources
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.peer_service.protocol import PeerError
from seriatim.cluster.peer_service.source import Source, Stopped
from seriatim.config import NodeConfig
from seriatim.journal import JournalDamaged, Meta
from seriatim.journal.format.layout import scan, segment_path
from seriatim.journal.format.position import START, Position
from seriatim.journal.maintenance.segment_check import SegmentReport, check_segments
from seriatim.journal.storage.lock import WriterLock, preventing_truncation
from seriatim.journal.storage.wal import WalDamaged, recoverable_wal

SEGMENT_BYTES_MAX = 32 << 20
"""Size of a replacement segment, which is assembled in memory."""
BEYOND_ALL = Position(index=1 << 62)
"""A position after every block. Used to check the write-ahead log without requiring it to continue the segments."""


@dataclass(slots=True)
class Hole:
    """A range of damaged or missing blocks. The range shrinks from the front as they are fetched."""

    first_index: int
    end_index: int
    """Exclusive. At the end of the journal it is a minimum, because the member may have had more."""
    before: Position | None
    """The end of the log before the hole's first block, if it is known."""
    end_hash: bytes | None
    """The hash of the hole's last block, from the next segment's first header; None at the end of the journal."""


def repair(
    cluster: Callable[[], ClusterConfig],
    member_id: int,
    config: NodeConfig,
    stop: threading.Event,
    *,
    on_progress: Callable[[int], object] = lambda _: None,
) -> None:
    """Verify all segments of this member's journal, whose writer must be closed, and fetch the damaged and missing ones
    again. Waits for a member that can supply them, or until `stop` is set. It can be repeated after a crash.
    `on_progress` gets the index of the next block needed, also while it waits.

    Raises `JournalDamaged` if the damage is in the write-ahead log or the metadata; the member then cannot
    rejoin. Otherwise raises the same errors as `catch_up`.
    """
    folder, sources = config.journal, Sources(cluster, member_id, stop)
    with contextlib.closing(WriterLock(folder)), preventing_truncation(folder), Meta(folder) as meta:
        segments = scan(folder).segments
        # Segments that precede the first one were left by an interrupted `start_journal_at`.
        if is_interrupted := meta.first_segment in segments[1:]:
            start_journal_at(meta, meta.first_segment)
        holes, intact_end = find_holes(folder, meta)
        # Losing the last segments leaves a gap before the write-ahead log. That gap is not damage to the log itself.
        problem = _wal_problem(folder, BEYOND_ALL if holes and holes[-1].end_hash is None else intact_end)
        if problem or not (holes or is_interrupted):
            raise JournalDamaged(
                f"{problem or f'the damage in {folder} is not in a segment'}. This cannot be repaired from another "
                "member: keep this one stopped"
            )
        with contextlib.suppress(Stopped):
            while holes:
                log.warning("damaged or missing blocks; copying them again", first_index=holes[0].first_index)
                filler = _Filler(meta, config, holes.pop(0), intact_end.index + 1, on_progress)
                sources.copy(filler.report_next_index, filler.copy_from)
                if filler.has_used_snapshot:
                    holes, intact_end = find_holes(folder, meta)
            log.info("journal repaired")


def find_holes(folder: Path, meta: Meta) -> tuple[list[Hole], Position]:
    """The holes between and after the intact segments, and the position after the last intact block. It reads
    every block.
    """
    reports = check_segments(folder, scan(folder).segments)
    holes, next_index, position = [], meta.first_segment, None
    for report in reports:
        if report.problem is None and report.blocks:
            if report.first_index > next_index:
                holes.append(Hole(next_index, report.first_index, position, bytes.fromhex(report.previous_hash)))
            next_index, position = report.last_index + 1, _position_after(report)
    end_index = max(next_index, meta.committed().index + 1, meta.newest_segment)
    is_end_damaged = any(report.problem is not None and report.first_index >= next_index for report in reports)
    is_newest_missing = meta.newest_segment not in (0, *(report.first_index for report in reports))
    if end_index > next_index or is_end_damaged or is_newest_missing:
        holes.append(Hole(next_index, end_index, position, None))
    return holes, position or START


def _wal_problem(folder: Path, end: Position) -> str | None:
    """The reason why the write-ahead log cannot continue segments that end at `end`; None if it can."""
    try:
        recoverable_wal(folder, end)
    except WalDamaged as damage:
        return damage.detail
    return None


def _position_after(report: SegmentReport) -> Position:
    return Position(report.last_index, bytes.fromhex(report.last_hash), report.next_seq, report.last_term)


class _Filler:
    """Fills one hole."""

    def __init__(
        self, meta: Meta, config: NodeConfig, hole: Hole, intact_end_index: int, on_progress: Callable[[int], object]
    ) -> None:
        self._on_progress = on_progress
        self._meta = meta
        self._key = config.key
        self._folder = config.journal
        self._hole = hole
        self._intact_end_index = intact_end_index
        self.has_used_snapshot = False
        """True if no source had the hole's blocks, so that the journal now begins later, with a snapshot."""

    def report_next_index(self) -> int:
        self._on_progress(self._hole.first_index)
        return self._hole.first_index

    def copy_from(self, source: Source) -> bool:
        """Copy this source's part of the hole. Return True if the hole is closed."""
        hole, inventory = self._hole, source.inventory()
        if inventory.first_index > hole.first_index:
            first_index, values = copy_snapshot(source, inventory, self._meta, hole.first_index)
            self._copy_skips(source, first_index, values)
            self._begin_at_snapshot(first_index, values)
            self.has_used_snapshot = True
        else:
            while values := self._fetch(source):
                self._copy_skips(source, hole.first_index, values)
                self._store(values)
                self.report_next_index()
            if hole.first_index < hole.end_index:
                return False
            if hole.end_hash is None:
                if _wal_problem(self._folder, hole.before or START):
                    return False  # this member had more blocks in segments, and has since reused their WAL records
                self._set_aside_unusable()
                self._meta.set_newest_segment(max(scan(self._folder).segments, default=0))
        return True

    def _copy_skips(self, source: Source, first_index: int, values: list[bytes]) -> None:
        """Store the skips through the end of `values`. As in a catch-up, they are requested after these blocks, and
        stored before them.
        """
        skips = source.inventory().skips
        if skips.keys() - self._meta.skips().keys():
            store_skips(self._meta, skips, self._key, check_blocks(values, first_index, None).next_seq)

    def _begin_at_snapshot(self, first_index: int, values: list[bytes]) -> None:
        """Make the journal begin after the hole's start, because the sources have truncated those blocks. A snapshot
        has been copied, and `values` are the source's blocks from `first_index` on, which link to it. Intact later
        segments are kept.
        """
        hole = self._hole
        if hole.end_hash is not None and first_index >= hole.end_index:
            if first_index < self._intact_end_index:
                start_journal_at(self._meta, hole.end_index)
                return
            hole.end_hash = None
        hole.first_index, hole.before = first_index, None
        self._store(self._within_hole(values))
        start_journal_at(self._meta, first_index)

    def _fetch(self, source: Source) -> list[bytes]:
        """The next blocks of the hole, enough for one segment."""
        hole, values, size_bytes = self._hole, [], 0
        while size_bytes < SEGMENT_BYTES_MAX:
            next_index = hole.first_index + len(values)
            if (hole.end_hash is not None and next_index >= hole.end_index) or not (batch := source.blocks(next_index)):
                break
            values += batch
            size_bytes += sum(map(len, batch))
        return self._within_hole(values)

    def _within_hole(self, values: list[bytes]) -> list[bytes]:
        hole = self._hole
        return values if hole.end_hash is None else values[: hole.end_index - hole.first_index]

    def _store(self, values: list[bytes]) -> None:
        hole = self._hole
        position = check_blocks(values, hole.first_index, hole.before)
        if position.index + 1 == hole.end_index and hole.end_hash not in (None, position.hash):
            raise PeerError(f"its block {position.index} is not the predecessor of this member's next block")
        if hole.end_hash is None:  # record a nonexistent segment, so that a crash triggers another repair
            self._meta.set_newest_segment(max(position.index + 1, hole.end_index))
        self._set_aside_unusable()
        write_segment(self._folder, hole.first_index, values)
        hole.first_index, hole.before = position.index + 1, position

    def _set_aside_unusable(self) -> None:
        hole = self._hole
        for first in scan(self._folder).segments:
            if first >= hole.first_index and (hole.end_hash is None or first < hole.end_index):
                set_aside(segment_path(self._folder, first))
