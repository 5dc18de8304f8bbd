"""Incremental backup of a live journal. The copy is itself a journal.

Segments are copied one by one through an ordinary reader, which checks each block's checksum and hash chain. A segment
gets its final name once it is completely on disk, and is then read back. An interrupted copy is therefore a
shorter journal. The copy keeps blocks that the source later truncates.
"""

import bisect
import errno
import os
import shutil
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from typing import Any, BinaryIO

import lmdb

from seriatim._common.atomic_files import sync_folder
from seriatim.journal.errors import HistoryTruncated, JournalDamaged, JournalFailed, JournalFull, NotAJournal
from seriatim.journal.format.block import Block
from seriatim.journal.format.layout import KEY, scan, segment_path, snapshot_path, sync_parent, unfinished_path
from seriatim.journal.format.packing import stored_value
from seriatim.journal.format.position import Position
from seriatim.journal.maintenance.inventory import check_complete
from seriatim.journal.maintenance.recovery import trim_and_sync
from seriatim.journal.maintenance.segment_check import check_segments
from seriatim.journal.maintenance.verification import disk_mismatch
from seriatim.journal.reader import JournalReader
from seriatim.journal.storage.bounds import journal_end
from seriatim.journal.storage.claims import replace_service_claims, service_claims
from seriatim.journal.storage.environment import create_environment
from seriatim.journal.storage.lock import WriterLock, preventing_truncation
from seriatim.journal.storage.meta import Meta, copy_meta
from seriatim.journal.storage.preallocation import adopt, discard
from seriatim.journal.storage.recent import recoverable_blocks
from seriatim.journal.storage.segment import Segment
from seriatim.journal.system.disk_space import NO_SPACE
from seriatim.journal.system.permissions import file_mode, make_folder, open_new

BATCH_BYTES = 32 << 20
"""Bytes written per commit."""
NO_END = 1 << 62
"""Greater than every block index."""
SNAPSHOTS_PINNED = 3
"""Number of the newest snapshots that are opened before a copy begins. During the copy a recorder may replace them all
with snapshots beyond the last copied block, and a truncated journal cannot be replayed without a snapshot.
"""


@dataclass(frozen=True, slots=True)
class BackupResult:
    """The result of a backup."""

    last_index: int
    """The index of the last block in the copy."""
    segments: int
    """Segments copied by this run: the new ones, and any that has grown since the last run."""
    blocks: int
    """Blocks in those segments."""
    bytes: int
    """Unpacked size of those blocks."""
    snapshots_copied: int
    """Snapshots that the copy now holds."""


def backup(
    folder: Path,
    target: Path,
    on_progress: Callable[[int], None] = lambda _: None,
    *,
    first_index: int = 1,
    end_index: int = NO_END,
) -> BackupResult:
    """Copy the committed blocks from `first_index` up to `end_index`, exclusive, and report `on_progress(seq)`.

    Raises `NotAJournal` if the target holds anything but a copy of this journal, `JournalDamaged` if either is damaged
    or incomplete, `HistoryTruncated` if there would be a gap between them, `JournalFull`, `JournalFailed`,
    `JournalLocked`, `NotReadable`.
    """
    with JournalReader(folder) as reader, preventing_truncation(folder):
        reader.check_complete()
        part = range(max(first_index, reader.first_index), end_index)
        return copy_parts(reader, target, [part], on_progress, range(first_index - 1, NO_END))


def copy_parts(
    reader: JournalReader,
    target: Path,
    parts: Sequence[range],
    on_progress: Callable[[int], None],
    snapshots: Collection[int],
) -> BackupResult:
    """Copy the existing blocks within the ascending `parts`, the existing snapshots among `snapshots`, and the
    services' claims.
    """
    try:
        _prepare_target(reader, target, parts[0].start)
        with closing(WriterLock(target)), ExitStack() as stack:
            pinned, claims = {}, service_claims(reader.folder)
            for index in {*scan(reader.folder).snapshots[-SNAPSHOTS_PINNED:], *claims.values()}:
                with suppress(FileNotFoundError):
                    pinned[index] = stack.enter_context(snapshot_path(reader.folder, index).open("rb"))
            result = _Backup(reader, target, parts, on_progress).run(snapshots, pinned)
            replace_service_claims(target, claims)
            return result
    except (OSError, lmdb.Error) as error:
        code = error.code if isinstance(error, lmdb.Error) else error.errno
        if code in NO_SPACE:
            raise JournalFull(f"no space for the copy in {target}: free some and run the command again") from error
        if isinstance(error, lmdb.Error) or code == errno.EIO:
            raise JournalFailed(f"the copy in {target} failed: {error}; check the disk and copy again") from error
        raise


def _prepare_target(reader: JournalReader, target: Path, first_index: int) -> None:
    """Create the target directory and mark it as a copy of this journal. Raises `NotAJournal` if it holds anything
    else, and `JournalDamaged` if it is a copy that has lost blocks, which a new `meta` would hide.
    """
    make_folder(target)
    if target.samefile(reader.folder):
        raise NotAJournal(f"{target} is the journal itself; specify another directory for the copy")
    contents = scan(target)
    if not contents.has_meta:
        if contents.foreign or contents.segments:
            raise NotAJournal(f"{target} is not a copy of a journal; specify a new or empty directory")
        sync_parent(target)
        copy_meta(reader.meta, target, first_segment=first_index, newest_segment=0, committed_index=0)
        return
    with Meta(target) as meta:
        if meta.cluster_id != reader.meta.cluster_id:
            raise NotAJournal(f"{target} holds a different journal from {reader.folder}; specify a new directory")
        if meta.is_member:
            raise NotAJournal(f"{target} is the journal of cluster member {meta.node_id}; specify a new directory")
    check_complete(target)


class _Backup:
    def __init__(
        self, reader: JournalReader, target: Path, parts: Sequence[range], on_progress: Callable[[int], None]
    ) -> None:
        self._reader = reader
        self._parts = parts
        self._target = target
        self._on_progress = on_progress
        self._blocks = self._bytes = 0

    def run(self, snapshots: Collection[int], pinned: Mapping[int, BinaryIO]) -> BackupResult:
        source, target = self._reader.folder, self._target
        for path in scan(target).unfinished:
            discard(path)
        copied_index = self._end_of_copy()
        unreadable = self._read_back(self._unconfirmed_segments(copied_index))
        copied_index = min([copied_index, *(first - 1 for first in unreadable)])
        copied = []
        # Include the newest segment even if its file is missing: the write-ahead log may still hold its blocks, and
        # they need a segment of their own because they may begin an epoch.
        segments = sorted({self._reader.meta.newest_segment, *scan(source).segments})
        for part in self._parts:
            bounds = [part.start, *(first for first in segments if part.start < first < part.stop), part.stop]
            copied += [
                start for start, stop in pairwise(bounds) if self._copy_segment(range(start, stop), copied_index)
            ]
        for first, problem in self._read_back(sorted({*copied, *unreadable})).items():
            raise JournalDamaged(f"the copy cannot be read back: {problem}", segment_path(target, first))
        sync_folder(target)  # the last run's sync may have failed; meta must only name durable segments
        target_segments = scan(target).segments
        last_index = self._end_of_copy()
        copy_meta(
            self._reader.meta,
            target,
            first_segment=target_segments[0] if target_segments else self._parts[0].start,
            newest_segment=target_segments[-1] if target_segments else 0,
            committed_index=last_index,
            last_seq=journal_end(target),
        )
        indices = [index for index in {*pinned, *scan(source).snapshots} if index <= last_index and index in snapshots]
        snapshot_count = _copy_snapshots(source, target, sorted(indices), pinned)
        return BackupResult(last_index, len(copied), self._blocks, self._bytes, snapshot_count)

    def _unconfirmed_segments(self, last_index: int) -> list[int]:
        """Segments left by a failed or interrupted run: the copy's commit position advances only after the
        read-back.
        """
        with Meta(self._target) as meta:
            confirmed = meta.committed().index
        return [first for first, end in scan(self._target).ranges() if (end or last_index + 1) > confirmed + 1]

    def _read_back(self, segments: list[int]) -> dict[int, str]:
        """Verify these segments of the copy. Return the problems by first index."""
        return {
            report.first_index: problem
            for report in check_segments(self._target, segments)
            if (problem := report.problem or disk_mismatch(segment_path(self._target, report.first_index)))
        }

    def _end_of_copy(self) -> int:
        """Index of the copy's last block, which must match the source's; 0 if the copy is empty. Raises
        `HistoryTruncated` if the source begins after the next block.
        """
        for first_index in reversed(scan(self._target).segments):
            with Segment(self._target, first_index) as segment:
                last = segment.last()
            if last is not None:
                if recent := recoverable_blocks(self._target, Position.after(last)):
                    last = recent[-1]
                self._check_follows(last)
                return last.index
        return 0

    def _check_follows(self, last: Block) -> None:
        if last.index + 1 < self._reader.first_index:
            raise HistoryTruncated(
                f"the copy in {self._target} ends with block {last.index}, and {self._reader.folder} has since been "
                f"truncated up to block {self._reader.first_index}. Specify a new directory for the copy",
                self._reader.first_index,
            )
        self._reader.seek(last.index + 1)
        if last.index + 1 != self._parts[-1].stop and (next_block := self._reader.step()) is not None:
            hashes_match = next_block.previous_hash == last.hash()
        else:
            self._reader.seek(last.index)
            source_block = self._reader.step()
            hashes_match = source_block is not None and source_block.hash() == last.hash()
        if not hashes_match:
            raise NotAJournal(
                f"block {last.index} in {self._target} differs from that in {self._reader.folder}: a node was started "
                "on the copy, or the journal has lost its last blocks. Specify a new directory for the copy"
            )

    def _copy_segment(self, blocks: range, copied_index: int) -> bool:
        """Copy these blocks of a segment. Return False if the copy already has all of them."""
        first_index, last_index = blocks.start, blocks.stop - 1
        if last_index <= copied_index:
            return False
        self._reader.seek(max(first_index, copied_index + 1))
        if self._reader.run(last_index) is None:
            return False  # nothing new, or nothing yet
        self._reader.seek(first_index)
        format_version = self._reader.meta.format_version
        with Meta(self._target) as meta:
            meta.raise_format(format_version)
        path = segment_path(self._target, first_index)
        unfinished = unfinished_path(path)
        environment = create_environment(unfinished, 2 * BATCH_BYTES)
        try:
            while batch := self._next_batch(last_index, format_version):
                _put(environment, batch)
        finally:
            environment.close()
        trim_and_sync(unfinished)
        adopt(unfinished, path)
        return True

    def _next_batch(self, last_index: int, format_version: int) -> list[tuple[bytes, memoryview]]:
        """The next blocks to write, as keys and stored values."""
        batch: list[tuple[bytes, memoryview]] = []
        limit_bytes = self._bytes + BATCH_BYTES
        while self._bytes < limit_bytes and (run := self._reader.run(last_index)) is not None:
            batch += [(KEY.pack(block.index), stored_value(block, format_version)) for block in run]
            self._bytes += len(run.data)
            self._on_progress(run.end.next_seq - 1)
        self._blocks += len(batch)
        return batch


def _put(environment: Any, batch: list[tuple[bytes, memoryview]]) -> None:
    """Commit blocks, growing the map if needed."""
    try:
        with environment.begin(write=True) as transaction, transaction.cursor() as cursor:
            cursor.putmulti(batch, append=True)
    except lmdb.MapFullError:
        environment.set_mapsize(2 * environment.info()["map_size"])
        _put(environment, batch)


def segment_snapshots(folder: Path) -> dict[int, int]:
    """Map each segment to the oldest snapshot whose next block is in that segment, if any."""
    contents = scan(folder)
    slots = ((bisect.bisect_right(contents.segments, index + 1), index) for index in reversed(contents.snapshots))
    return {contents.segments[slot - 1]: index for slot, index in slots if slot}


def _copy_snapshots(folder: Path, target: Path, indices: list[int], pinned: Mapping[int, BinaryIO]) -> int:
    """Replace the copy's snapshots with `indices`, and return how many it has. Each segment's oldest snapshot is kept,
    so that no seq needs a long replay, and a copy that does not begin with block 1 can be replayed at all.
    """
    existing = scan(target).snapshots
    for index in indices:
        if index not in existing:
            path = snapshot_path(target, index)
            try:
                source = pinned.get(index) or snapshot_path(folder, index).open("rb")
            except FileNotFoundError:
                continue  # the recorder has replaced it
            with source, open(unfinished_path(path), "wb", opener=open_new) as copy:
                shutil.copyfileobj(source, copy)
                os.fchmod(copy.fileno(), file_mode(target))
                copy.flush()
                os.fsync(copy.fileno())
            unfinished_path(path).replace(path)
    for index in set(existing) - {*indices, *segment_snapshots(target).values()}:
        snapshot_path(target, index).unlink()
    sync_folder(target)
    return len(scan(target).snapshots)
