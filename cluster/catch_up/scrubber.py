"""The background check (scrub) of a running member's or standby's segments, and their repair.

Each pass begins at a random block, so that frequent restarts leave no part of the journal unchecked.
"""

import errno
import os
import random
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

from seriatim.cluster.catch_up.damage import SegmentDamage
from seriatim.cluster.catch_up.install import log
from seriatim.cluster.catch_up.rebuild import Rebuild
from seriatim.cluster.catch_up.segment_repair import repair
from seriatim.cluster.catch_up.sources import WAITING, CopyProgress, Sources
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.peer_service.source import Stopped
from seriatim.config import NodeConfig
from seriatim.errors import SeriatimError
from seriatim.journal import JournalDamaged, JournalMoved, JournalWriter, TooManyReaders
from seriatim.journal.format.layout import scan, segment_path
from seriatim.journal.maintenance.stretches import Stretch, read_stretches
from seriatim.journal.storage.meta_pages import entry_count, used_bytes
from seriatim.journal.storage.segment import Segment
from seriatim.journal.system.write_back import cache_only_pages

START_DELAY_S, REST_S = 2.0, 20.0
"""Time before the first pass; minimum time between passes, and between attempts to repair a segment."""
PART_BYTES, BYTES_PER_S = 1 << 20, 8 << 20
"""Bytes of a segment that are checked in one step, and the maximum rate."""
CHECK_PAUSE_FACTOR, REPAIR_PAUSE_FACTOR = 100, 4
"""Ratio of a pause to the processor time before it."""
SLICE_S = 0.002
"""Processor time that is worth a pause."""
COUNTERS = ("blocks scrubbed", "scrub passes", "blocks repaired", "damaged segments")


class Scrubber:
    """Checks a journal in a thread, within each `running` context."""

    def __init__(self, cluster: Callable[[], ClusterConfig], member_id: int) -> None:
        self._cluster, self._member_id = cluster, member_id
        self._stop = threading.Event()
        self.counters: dict[str, int] = dict.fromkeys(COUNTERS, 0)
        self.needs_index = 0
        """The first damaged block that no peer has supplied, or 0."""
        self._damaged: dict[int, tuple[float, int]] = {}
        """For each segment whose repair has failed: the time of the next attempt, and the block that it needs or 0."""
        self._last: Stretch | None = None
        self._paced_s = 0.0

    @contextmanager
    def running(self, writer: JournalWriter) -> Iterator[None]:
        """Check the journal of an open writer. Recovery must not overlap a repair, because both rewrite files."""
        self._writer, self._folder = writer, writer.folder
        self._stop.clear()
        thread = threading.Thread(target=self._run, name="seriatim-scrubber", daemon=True)
        thread.start()
        try:
            yield
        finally:
            self._stop.set()
            thread.join()

    def repair_all(self, config: NodeConfig, stop: threading.Event, report: Callable[[CopyProgress], object]) -> None:
        """Call `repair` outside a `running` context, and keep the counters current."""

        def set_damaged(count: int) -> None:
            self.counters["damaged segments"] = count

        blocks = repair(self._cluster, self._member_id, config, stop, _report=report, _report_damaged=set_damaged)
        self.counters["blocks repaired"] += blocks
        self._damaged, self.needs_index = {}, 0
        set_damaged(0)

    def _run(self) -> None:
        self._paced_s, resume_at = time.thread_time(), time.monotonic() + START_DELAY_S
        while not self._stop.wait(min(resume_at - time.monotonic(), REST_S)):
            started_at = time.monotonic()
            try:
                with suppress(Stopped, FileNotFoundError):  # the watchdog reports a moved journal
                    self._repair_due()
                    if started_at >= resume_at:
                        self._check_all()
            except (SeriatimError, OSError) as error:
                log.warning("the background check of the journal has failed, and will be repeated", error=str(error))
            if started_at >= resume_at:
                resume_at = time.monotonic() + max(REST_S, time.monotonic() - started_at)

    def _check_all(self) -> None:
        if not (ranges := scan(self._folder).ranges()):
            return
        slot, share = random.randrange(len(ranges)), random.random()
        others = [(each, (0.0, 1.0)) for each in ranges[slot + 1 :] + ranges[:slot]]
        for (first, end), shares in ((ranges[slot], (share, 1.0)), *others, (ranges[slot], (0.0, share))):
            is_start_lost = first == ranges[0][0] and first > self._writer.meta.first_segment
            if first not in self._damaged and (is_start_lost or not self._is_intact(first, end, shares)):
                self._damaged[first], self._last = (0.0, 0), None
            self._repair_due()
        self.counters["scrub passes"] += 1

    def _is_intact(self, first: int, end: int | None, shares: tuple[float, float]) -> bool:
        """Check the parts of a segment between two shares of its size."""
        path = segment_path(self._folder, first)
        try:
            count, size_bytes = entry_count(path), used_bytes(path)
            count, parts = count if end is None else end - first, -(-size_bytes // PART_BYTES)
            for part in range(int(shares[0] * parts), int(shares[1] * parts)):
                blocks = range(first + count * part // parts, first + count * (part + 1) // parts)
                start, stop = part * PART_BYTES, min(size_bytes, (part + 1) * PART_BYTES)
                # The blocks are read through the page cache, which may hide damage on the disk.
                if cache_only_pages(path, stop, start) or not self._are_intact(first, blocks):
                    return False
                self._pace(CHECK_PAUSE_FACTOR, (stop - start) / BYTES_PER_S)
            if first not in scan(self._folder).segments[-2:]:
                _drop_from_cache(path)
        except (FileNotFoundError, TooManyReaders):
            pass  # truncated, or else left to the next pass
        except (JournalDamaged, OSError) as error:
            if isinstance(error, OSError) and error.errno != errno.EIO:
                raise
            return False
        return True

    def _are_intact(self, first: int, blocks: range) -> bool:
        with _PacedSegment(self._folder, first, partial(self._pace, CHECK_PAUSE_FACTOR)) as segment:
            if segment.end_index() < blocks.stop:
                return False
            stretches = read_stretches(segment, first, blocks)
        self.counters["blocks scrubbed"] += len(blocks)
        if not stretches or stretches[0].blocks != blocks:
            return not blocks
        last, self._last = self._last, stretches[0]
        return last is None or last.blocks.stop != blocks.start or last.is_followed_by(stretches[0])

    def _repair_due(self) -> None:
        for first in [first for first, (due_at, _) in self._damaged.items() if due_at <= time.monotonic()]:
            started_s, needs_index = time.thread_time(), 0
            try:
                with suppress(JournalMoved):
                    needs_index = self._repair(first)
            except (SeriatimError, OSError) as error:
                log.warning("a damaged segment cannot be repaired now", first_index=first, error=str(error))
            if needs_index is None:
                del self._damaged[first]
            else:
                pause_s = max(REST_S, CHECK_PAUSE_FACTOR * (time.thread_time() - started_s))
                self._damaged[first] = time.monotonic() + pause_s, needs_index
            self._pace(REPAIR_PAUSE_FACTOR)
        self.needs_index = min((index for _, index in self._damaged.values() if index), default=0)
        self.counters["damaged segments"] = len(self._damaged)

    def _repair(self, first: int) -> int | None:
        """Repair a segment, and its predecessor, to which a break in the hash chain may be due. Return the first block
        that no peer supplies, or None.
        """
        meta, pace = self._writer.meta, partial(self._pace, REPAIR_PAUSE_FACTOR)
        if scan(self._folder).segments[-1:] == [first]:
            self._writer.roll()
        if first not in (segments := scan(self._folder).segments) or first < meta.first_segment:
            return None
        slot, lost = segments.index(first), []
        suspects = [first] if _differs_from_disk(segment_path(self._folder, first)) else []
        damage = SegmentDamage(self._folder, segments[max(slot - 1, 0) : slot + 2], pace)
        for span in damage.spans(max(meta.first_segment, segments[slot - 1] if slot else 0), suspects=suspects):
            if span.end_index is None:
                continue  # the successor has its own turn
            with (
                Sources("scrub", self._cluster, self._member_id, self._stop) as sources,
                Rebuild(meta, damage, span, None) as rebuild,
            ):
                if rebuild.run(sources, pace):
                    self.counters["blocks repaired"] += rebuild.repaired_blocks
                    log.info("journal repaired", blocks=rebuild.repaired_blocks)
                else:
                    log.warning(WAITING, index=rebuild.next_index)
                    lost.append(rebuild.next_index)
        return min(lost, default=None)

    def _pace(self, factor: int, pause_s: float = 0.0) -> None:
        """Sleep for `factor` times the processor time since the last pause, and at least `pause_s`. Raises Stopped."""
        used_s = time.thread_time() - self._paced_s
        if pause_s or used_s >= SLICE_S:
            self._paced_s += used_s
            self._stop.wait(max(pause_s, factor * used_s))
        if self._stop.is_set():
            raise Stopped


class _PacedSegment(Segment):
    """A segment that calls `pace` before each read."""

    def __init__(self, folder: Path, first_index: int, pace: Callable[[], None]) -> None:
        super().__init__(folder, first_index)
        self._pace = pace

    def read(self, index: int, end_index: int | None, bytes_max: int) -> Any:
        self._pace()
        return super().read(index, end_index, bytes_max)


def _differs_from_disk(path: Path) -> bool:
    try:
        return bool(cache_only_pages(path, used_bytes(path)))
    except (JournalDamaged, OSError):
        return True


def _drop_from_cache(path: Path) -> None:
    """Keep old segments from displacing the pages that readers need."""
    with path.open("rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
