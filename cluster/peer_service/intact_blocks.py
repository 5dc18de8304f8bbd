"""Reads every intact committed block that a journal has, also from damaged segments and the write-ahead log."""

import os
import threading
import time
from contextlib import suppress
from pathlib import Path

from seriatim._common.closeable import Closeable
from seriatim._core.pages import scan_wal
from seriatim.journal import Block, JournalDamaged, OutOfOrder
from seriatim.journal.format.layout import NEWEST_FORMAT, scan
from seriatim.journal.format.packing import restored, stored_value
from seriatim.journal.format.position import Position
from seriatim.journal.format.run import Run
from seriatim.journal.maintenance.scanned_segment import ScannedSegment
from seriatim.journal.member import read_stored
from seriatim.journal.storage.recent import NO_LIMIT, first_block, read_recent
from seriatim.journal.storage.wal import recoverable_wal

SCAN_LIFETIME_S = 60.0
"""Time for which the raw scan of a file is reused. A peer that waits for a lost block asks several times a second."""


class IntactBlocks(Closeable):
    """Reads batches of about `batch_bytes`, in their stored form. Thread-safe."""

    def __init__(self, folder: Path, batch_bytes: int) -> None:
        self._folder, self._batch_bytes = folder, batch_bytes
        self._lock = threading.Lock()
        self._segment: ScannedSegment | None = None
        self._logged: dict[int, bytes] | None = None
        self._scanned_at = 0.0

    def read(self, index: int, *, checks_all: bool = True) -> list[bytes]:
        """Consecutive blocks from `index` on; none if that block is not published yet. Without `checks_all`, only the
        first is known to be valid. Raises `JournalDamaged` if it is lost, and `HistoryTruncated`.
        """
        try:
            values = read_stored(self._folder, index, self._batch_bytes)
            if not values:
                return self._packed(read_recent(self._folder, index, NO_LIMIT, self._batch_bytes)[0], index)
            valid = valid_blocks(values if checks_all else values[:1], index)
            if not valid:
                raise JournalDamaged(f"block {index} in {self._folder} is corrupt", None, index)
        except (JournalDamaged, OSError):
            if values := self._read_scanned(index) or self.read_logged(index):
                return values
            raise
        return valid if checks_all else values

    def read_logged(self, index: int) -> list[bytes]:
        """The committed blocks from `index` on that the write-ahead log still holds, published or not."""
        with self._lock:
            if self._logged is None:
                self._logged, self._scanned_at = _logged_blocks(self._folder), time.monotonic()
            values, size_bytes = [], 0
            while size_bytes < self._batch_bytes and (value := self._logged.get(index + len(values))):
                values.append(value)
                size_bytes += len(value)
            return values

    def _read_scanned(self, index: int) -> list[bytes]:
        first = max((first for first in scan(self._folder).segments if first <= index), default=0)
        with self._lock, suppress(JournalDamaged):
            if self._segment is None or self._segment.first_index != first:
                self._close_segment()
                self._segment, self._scanned_at = ScannedSegment(self._folder, first), time.monotonic()
            return self._packed(self._segment.read(index, None, self._batch_bytes), index)
        return []

    @staticmethod
    def _packed(data: bytes | None, index: int) -> list[bytes]:
        if not data or (block := first_block(data)) is None or block.index != index:
            return []
        return [bytes(stored_value(each, NEWEST_FORMAT)) for each in Run.check(data, Position.before(block)) or ()]

    def expire(self) -> None:
        """Free the scans if they are old and not in use."""
        if self._lock.acquire(blocking=False):
            if time.monotonic() - self._scanned_at > SCAN_LIFETIME_S:
                self.close()
            self._lock.release()

    def _close_segment(self) -> None:
        if self._segment is not None:
            self._segment.close()
            self._segment = None

    def close(self) -> None:
        """Free the scans."""
        self._close_segment()
        self._logged = None


def valid_blocks(values: list[bytes], first_index: int) -> list[bytes]:
    """The longest prefix of these stored blocks that is a valid chain from block `first_index` on."""
    position, count = None, 0
    with suppress(JournalDamaged, OutOfOrder):
        for value in values:
            block = Block(restored(value))
            block.check_crc()
            if block.index != first_index + count:
                break
            (position or Position.before(block)).check_next(block)
            position, count = Position.after(block), count + 1
    return values[:count]


def _logged_blocks(folder: Path) -> dict[int, bytes]:
    values: dict[int, bytes] = {}
    with suppress(JournalDamaged, OSError):
        values = {Position.after_stored(value).index: value for value in scan_wal(os.fspath(folder))}
        if values:  # only recovery finds the blocks whose commit is in a record without blocks
            end = Position.after_stored(values[max(values)])
            values.update(enumerate(map(bytes, recoverable_wal(folder, end).values), end.index + 1))
    return values
