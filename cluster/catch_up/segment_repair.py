"""Repairs the segments of a journal that cannot be opened or replayed."""

import threading
import time
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path

from seriatim.cluster.catch_up.damage import SegmentDamage, Span
from seriatim.cluster.catch_up.install import log, start_journal_at
from seriatim.cluster.catch_up.rebuild import Rebuild
from seriatim.cluster.catch_up.sources import CopyProgress, Sources
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.peer_service.source import Stopped
from seriatim.config import NodeConfig
from seriatim.journal import JournalDamaged, JournalFailed, Meta
from seriatim.journal.errors import OpenSegmentDamaged
from seriatim.journal.format.layout import scan
from seriatim.journal.format.position import Position
from seriatim.journal.storage.lock import WriterLock, preventing_truncation
from seriatim.journal.storage.wal import WalDamaged, recoverable_wal

BEYOND_ALL = Position(index=1 << 62)
"""A position after every block. Used to check the write-ahead log without requiring it to continue the segments."""
REOPENS_MAX, DAY_S = 5, 86_400
"""Times per day that a damaged open segment is repaired. A disk that damages more is failing."""


def reopening(work: Callable[[], None]) -> None:
    """Call `work`, which opens the journal and repairs it if needed, and again whenever its open segment is damaged.
    Raises `JournalFailed` if that keeps happening.
    """
    times: list[float] = []
    while True:
        try:
            return work()
        except OpenSegmentDamaged as damage:
            now = time.monotonic()
            times = [at for at in times if now - at < DAY_S] + [now]
            if len(times) > REOPENS_MAX:
                raise JournalFailed(
                    f"{damage}. The open segment keeps being damaged, {len(times)} times within a day: check the disk "
                    "and any program that changes these files, then restart"
                ) from damage
            log.warning("the open segment is damaged or missing; reopening the journal", error=str(damage))


def finding(damage: JournalDamaged) -> str:
    """The error's first problem, without the advice, which is meant for a single node."""
    return damage.detail.partition("; ")[0] + (f" (file {damage.path})" if damage.path else "")


def repair(
    cluster: Callable[[], ClusterConfig],
    member_id: int,
    config: NodeConfig,
    stop: threading.Event,
    *,
    on_progress: Callable[[int], object] = lambda _: None,
    _report: Callable[[CopyProgress], object] | None = None,
    _report_damaged: Callable[[int], object] = lambda _: None,
) -> int:
    """Verify all segments of this member's journal, whose writer must be closed, and fetch the damaged and missing
    blocks again. Return their number. Waits for a peer that can supply them, or until `stop` is set. It can be repeated
    after a crash. `on_progress` gets the index of the next block needed, also while it waits.

    Raises `JournalDamaged` if no segment is damaged, and otherwise the same errors as `catch_up`.
    """
    folder = config.journal
    report = _report or (lambda progress: on_progress(progress.next_index))
    with (
        Sources("repair", cluster, member_id, stop, report) as sources,
        closing(WriterLock(folder)),
        preventing_truncation(folder),
        Meta(folder) as meta,
        suppress(Stopped),
    ):
        # Segments that precede the first one were left by an interrupted `start_journal_at`.
        if is_interrupted := meta.first_segment in scan(folder).segments[1:]:
            start_journal_at(meta, meta.first_segment)
        damage = SegmentDamage(folder, scan(folder).segments, sources.pause)
        if not (is_interrupted or _spans(meta, damage, meta.first_segment)):
            problem = _wal_problem(folder, damage.end) or f"the damage in {folder} is not in a segment"
            raise JournalDamaged(f"{problem}. This cannot be repaired from another member: keep this one stopped")
        blocks = _rebuild_all(meta, damage, sources, config.key, _report_damaged)
        log.info("journal repaired", blocks=blocks)
        return blocks
    return 0


def _rebuild_all(
    meta: Meta, damage: SegmentDamage, sources: Sources, key: bytes, report_damaged: Callable[[int], object]
) -> int:
    folder, first_index, blocks = meta.path.parent, meta.first_segment, 0

    def may_end(end: Position) -> bool:
        last_index = max(_recorded_end(meta), damage.end.index, first_index if first_index > 1 else 0)
        # The segments must reach the write-ahead log, unless that is unreadable anyway, which a start deals with.
        return end.index >= last_index and (not _wal_problem(folder, end) or bool(_wal_problem(folder, BEYOND_ALL)))

    spans = _spans(meta, damage, first_index)
    while spans:
        report_damaged(len(spans))
        with Rebuild(meta, damage, spans.pop(0), key) as rebuild:
            if rebuild.run(sources, sources.pause, may_end):
                blocks += rebuild.repaired_blocks
                continue
        log.warning("a snapshot replaces a lost block", index=rebuild.next_index, snapshot=rebuild.snapshot)
        first_index = _start_after(damage, rebuild.next_index, rebuild.snapshot)
        spans = _spans(meta, damage, first_index)
    if first_index > meta.first_segment:
        start_journal_at(meta, first_index)
    meta.set_newest_segment(max(scan(folder).segments, default=0))
    return blocks


def _start_after(damage: SegmentDamage, lost_index: int, snapshot: int) -> int:
    """The first block of a journal in which a snapshot replaces a lost block. Its intact later blocks are kept."""
    following = damage.stretch_after(lost_index)
    if following is not None and following.start.index <= snapshot <= damage.end.index:
        return following.blocks.start
    return max(snapshot, lost_index + 1)


def _spans(meta: Meta, damage: SegmentDamage, first_index: int) -> list[Span]:
    segments = scan(meta.path.parent).segments
    last_index = max(damage.end.index, max(segments, default=1) - 1)
    is_end_lost = _recorded_end(meta) > last_index or meta.newest_segment not in (0, *segments)
    return damage.spans(first_index, is_end_lost=is_end_lost or first_index > max(last_index, 1))


def _recorded_end(meta: Meta) -> int:
    """The last block that the segments are known to have held."""
    return max(meta.committed().index, meta.newest_segment - 1)


def _wal_problem(folder: Path, end: Position) -> str | None:
    """The reason why the write-ahead log cannot continue segments that end at `end`; None if it can."""
    try:
        recoverable_wal(folder, end)
    except WalDamaged as damage:
        return damage.detail
    return None
