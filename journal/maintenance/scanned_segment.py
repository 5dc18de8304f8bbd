"""Reads a damaged segment without its tree, from a raw scan of the file (`journal/io/src/scan.rs`)."""

import os
from contextlib import suppress
from pathlib import Path
from typing import Any

from seriatim._common.closeable import Closeable
from seriatim._core.pages import SegmentScan
from seriatim.journal.errors import JournalDamaged, JournalError
from seriatim.journal.format.block import NO_HASH, Block
from seriatim.journal.format.layout import not_readable, scan, segment_path
from seriatim.journal.maintenance.stretches import Stretch, read_stretches, without_contradictions
from seriatim.journal.storage.lock import is_locked, is_marked_running
from seriatim.journal.storage.meta import Meta
from seriatim.journal.storage.meta_pages import surviving_layout
from seriatim.journal.storage.recent import NO_LIMIT, first_block
from seriatim.journal.storage.segment import Segment, unpacked_value


class ScannedSegment(Closeable):
    """The intact, committed blocks of a segment whose file is cut short or corrupt. It is read like a `Segment`.

    Opening reads the whole file. Raises `NotReadable`, and `JournalDamaged` if it is not a readable file.
    """

    def __init__(self, folder: Path, first_index: int) -> None:
        self.first_index = first_index
        self.path = segment_path(folder, first_index)
        segments = scan(folder).segments
        newest, committed_index = _read_meta(folder)
        end_index = min((first for first in (*segments, newest) if first > first_index), default=None)
        previous_hash, last_hash = _neighbour_hashes(folder, segments, first_index, end_index)
        try:
            page_bytes, entries = surviving_layout(self.path)
            indices = first_index, end_index or NO_LIMIT
            self._scan = SegmentScan(os.fspath(self.path), page_bytes, indices, previous_hash, last_hash)
        except PermissionError as error:
            raise not_readable(self.path, folder) from error
        except OSError as error:
            raise JournalDamaged(f"the file cannot be read: {error.strerror}", self.path) from error
        is_known = entries is not None and _last_key(folder, first_index) in (None, first_index + entries - 1)
        self.stated_end = min(first_index + (entries or 0), end_index or NO_LIMIT) if is_known else None
        """The index after the last block according to LMDB's meta pages, unless they are lost or the tree differs."""
        self._ranges = [range(*bounds) for bounds in self._scan.ranges()]
        if self._ranges and not self._is_committed(self._ranges[-1][-1], end_index, last_hash, committed_index):
            self._ranges[-1] = self._ranges[-1][:-1]
        found = [stretch for blocks in self._ranges for stretch in read_stretches(self, first_index, blocks)]
        self.stretches: list[Stretch] = without_contradictions(found)
        self._ranges = [stretch.blocks for stretch in self.stretches]

    def _is_committed(self, index: int, end_index: int | None, last_hash: bytes | None, committed_index: int) -> bool:
        """False if the last block found may be left over from a failed commit."""
        folder = self.path.parent
        if end_index is None and index == committed_index + 1 and not is_marked_running(folder):
            return False  # a clean stop has recorded the end
        if index < (self.stated_end or 0):
            return True
        if end_index is not None:
            last = self.get(index)
            return index + 1 == end_index and last is not None and last_hash in (None, last.hash())
        # Recovery adopts a crashed writer's last block: see `orphan_block`.
        return index <= committed_index or (is_marked_running(folder) and not is_locked(folder))

    def read(self, index: int, end_index: int | None, bytes_max: int) -> Any:
        """The blocks from `index` on, as `Segment.read` returns them; empty if that block is lost."""
        stop = next((blocks.stop for blocks in self._ranges if index in blocks), index)
        try:
            data, is_stored = self._scan.run((index, min(stop, end_index or stop)), bytes_max)
        except OSError as error:
            raise JournalDamaged(f"the file cannot be read: {error.strerror}", self.path) from error
        return unpacked_value(data, self.path, index) if is_stored else data

    def get(self, index: int) -> Block | None:
        """The block of that index; None if it is lost."""
        return first_block(self.read(index, index + 1, 0))

    def close(self) -> None:
        self._scan.close()


def _read_meta(folder: Path) -> tuple[int, int]:
    """The newest segment and the commit position; zeros if `meta` is lost too."""
    with suppress(JournalError), Meta(folder) as meta:
        return meta.newest_segment, meta.committed().index
    return 0, 0


def _neighbour_hashes(
    folder: Path, segments: list[int], first_index: int, end_index: int | None
) -> tuple[bytes | None, bytes | None]:
    """The hashes of the block before a segment and of its last block, if the neighbouring segments have them."""
    before = _block_in(folder, max((first for first in segments if first < first_index), default=None), first_index - 1)
    after = _block_in(folder, end_index, end_index or 0)
    previous_hash = NO_HASH if first_index == 1 else None if before is None else before.hash()
    return previous_hash, None if after is None else after.previous_hash


def _last_key(folder: Path, first_index: int) -> int | None:
    """The last index in a segment's tree, if that can be read."""
    with suppress(JournalError, FileNotFoundError), Segment(folder, first_index) as segment:
        with segment.environment.pages() as pages:
            key = pages.extent()[1]
        return None if key is None else int.from_bytes(key, "big")
    return None


def _block_in(folder: Path, first_index: int | None, index: int) -> Block | None:
    if first_index is not None:
        with suppress(JournalError, FileNotFoundError), Segment(folder, first_index) as segment:
            return segment.get(index)
    return None
