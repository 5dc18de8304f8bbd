"""The journal's reader: reads blocks from any position up to the commit position, and follows the growing log."""

import bisect
import os
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NoReturn

import lmdb

from seriatim._common.closeable import Closeable
from seriatim.journal.errors import HistoryTruncated, JournalClosed, JournalDamaged, JournalError, OutOfOrder
from seriatim.journal.format.block import Block
from seriatim.journal.format.layout import scan
from seriatim.journal.format.position import START, Position
from seriatim.journal.format.run import Run
from seriatim.journal.maintenance.damage import find_damage
from seriatim.journal.maintenance.inventory import Gap, raise_first_gap, take_inventory
from seriatim.journal.storage.bounds import journal_start
from seriatim.journal.storage.meta import Meta
from seriatim.journal.storage.recent import NO_LIMIT, first_block, read_recent, recent_block, recent_path
from seriatim.journal.storage.segment import Segment

RUN_BYTES = 64 << 10
"""Maximum bytes copied out of the journal at once, but always at least one block."""
# A directory's mtime can miss the second of two changes within one clock tick.
_POLLS_PER_SCAN = 64


class JournalReader(Closeable):
    """Reads the log, starting at its first block. Not thread-safe; any number of readers and processes may read at
    once.

    A block and all views of it are valid until the next step, `seek` or `close`; a later use raises ValueError. Each
    block's checksum and hash chain are checked. Below format 4, `beyond_commit` also returns uncommitted blocks.
    Between calls a reader holds no lock that could block a writer or another reader.

    If the journal has lost blocks, the reader returns those before the gap and then raises `JournalDamaged`, even if
    the gap is at the end; `check_complete` raises at once. With `salvage` it first checks every block, and then skips
    the missing or damaged ones, which `gaps` lists.

    Raises `NotAJournal`, `NotReadable`, `UnknownFormat`; stepping raises `JournalDamaged`, `HistoryTruncated` and
    `TooManyReaders`.
    """

    def __init__(self, folder: Path, *, beyond_commit: bool = False, salvage: bool = False) -> None:
        self.folder = Path(folder)
        self.meta = Meta(self.folder)
        try:
            self._inventory = take_inventory(self.folder, self.meta)
            self._damage = find_damage(self.folder, self._inventory.gaps) if salvage else []
        except BaseException:
            self.meta.close()
            raise
        self._salvage = salvage
        self._beyond_commit = beyond_commit
        self._segment: Segment | None = None
        self._end_index: int | None = None
        self._run: Run | None = None
        self._run_offset = 0
        """Bytes of `_run` already returned."""
        self._block: Block | None = None
        self._position: Position | None = None
        """The position before the next blocks to be read; None if unknown."""
        self._is_all_committed = False
        self._published_index = 0
        self._committed_index = 0
        self._is_writer_gone = False
        """True if the writer is gone and a second attempt found nothing. Until a new writer starts, one attempt
        suffices.
        """
        self.has_read_all = False
        """True if the last read reached the end of the log, in the write-ahead log."""
        self._closed = False
        self._folder_time_ns = -1
        self._idle_polls = 0
        self._first_indices: list[int] = []
        self._scan()
        self._next_index = min([*self._first_indices[:1], *(gap.first_index for gap in self.gaps)], default=1)
        self._position = START if self._next_index == 1 else None

    @property
    def gaps(self) -> list[Gap]:
        """The journal's lost blocks, as of opening this reader or its last check at the end of the log."""
        if not self._damage:
            return self._inventory.gaps
        return sorted([*self._inventory.gaps, *self._damage], key=lambda gap: gap.first_index)

    def check_complete(self) -> None:
        """Raise `JournalDamaged` if the journal has lost blocks anywhere."""
        raise_first_gap(self.gaps)

    @property
    def next_index(self) -> int:
        """Index of the block that the next step returns."""
        return self._next_index

    @property
    def first_index(self) -> int:
        """The index of the oldest block that the journal still holds."""
        self._scan()
        return self._first_indices[0] if self._first_indices else 1

    def seek(self, index: int) -> None:
        """Move to a block, which need not exist yet. Raises `HistoryTruncated` if it was truncated."""
        self._reset()
        self._scan()
        first = self._first_indices[0] if self._first_indices else 1
        if index < first and self._gap_at(index) is None:
            raise HistoryTruncated(
                f"block {index} was truncated; the journal in {self.folder} begins with block {first}", first
            )
        self._next_index = index
        self._position = START if index == 1 else self._position_before(index)

    def seek_seq(self, seq: int) -> None:
        """Move to the block that holds `seq`, or to the end if it does not exist yet. Raises `HistoryTruncated`."""
        self._reset()
        self._scan()
        if self._damage:  # a binary search may hit a damaged block
            return self._scan_to_seq(seq, self.first_index)
        slot = bisect.bisect_right(self._first_indices, seq, key=self._first_seq_of_segment) - 1
        if slot < 0:
            first = self._first_indices[0] if self._first_indices else 1
            if (gap := self._gap_at(first - 1)) is not None:
                return self._scan_to_seq(seq, gap.first_index)
            if self._first_indices and seq >= 1 and first > 1:
                start = f"block {first}, at seq {journal_start(self.folder)}"
                raise HistoryTruncated(
                    f"seq {seq} was truncated; the journal in {self.folder} begins with {start}", first
                )
            return self._scan_to_seq(seq, first)
        first = self._first_indices[slot]
        with Segment(self.folder, first) as segment:
            last = segment.last(self._segment_end(slot))
            if last is None or seq >= last.next_seq:
                return self._scan_to_seq(seq, last.index + 1 if last is not None else first)
            block_count = bisect.bisect_right(range(first, last.index + 1), seq, key=segment.first_seq)
        return self.seek(first + block_count - 1)

    def _scan_to_seq(self, seq: int, index: int) -> None:
        """Move to the block that holds `seq` by scanning forward from block `index`."""
        self.seek(index)
        while (block := self.step()) is not None:
            index = block.index
            if block.next_seq > seq:
                return self.seek(index)
        return None

    def step(self) -> Block | None:
        """The next block, or None if there is none yet. Invalidates the previous block."""
        self._release_block()
        if self._run is None and not self._read():
            return None
        self._block = self._next_of_run()
        return self._block

    def run(self, last_index: int | None = None) -> Run | None:
        """The next available blocks as one run, or None if there are none yet or block `last_index` has been read.

        A run lies in one epoch: a node begins a segment with each, and a cluster a term.
        """
        self._release_block()
        if last_index is not None and self._next_index > last_index:
            return None
        if self._run is None and not self._read():
            return None
        assert self._run is not None
        spans_terms = self._run.block_at(self._run_offset).term != self._run.end.term
        if spans_terms or (last_index is not None and self._run.end.index > last_index):
            block = self._next_of_run()
            return Run(block.data, block.index, block.first_seq, Position.after(block))
        run, self._run = self._run.suffix(self._run_offset) if self._run_offset else self._run, None
        self._next_index = run.end.index + 1
        return run

    def _next_of_run(self) -> Block:
        """Take the next block of the buffered run."""
        assert self._run is not None
        block = self._run.block_at(self._run_offset)
        self._run_offset += len(block)
        if self._run_offset == len(self._run.data):
            self._run = None
        self._next_index += 1
        return block

    def pause(self) -> None:
        """Invalidate the current block."""
        self._release_block()

    def __iter__(self) -> Iterator[Block]:
        """Yield blocks up to the current end of the log."""
        while (block := self.step()) is not None:
            yield block

    def follow(self, idle: Callable[[], Any]) -> Iterator[Block]:
        """Yield blocks forever. Whenever there is no new block, call `idle`, which may sleep, or raise to stop."""
        while True:
            block = self.step()
            if block is None:
                idle()
            else:
                yield block

    def _read(self) -> bool:
        """Buffer and check the next blocks. Return False if there are none yet."""
        if not (self._may_read() and self._skip_gaps()):
            return False
        was_writer_gone = self._is_writer_gone
        if self._read_stored() or self._buffer_recoverable():
            return True
        if was_writer_gone or not self._is_writer_gone:
            return False
        # The writer has just gone, and a file may have been lost since the last inventory.
        self._inventory = take_inventory(self.folder, self.meta)
        return self._skip_gaps() and self._buffer_recoverable()

    def _gap_at(self, index: int) -> Gap | None:
        return next((gap for gap in self.gaps if gap.covers(index)), None)

    def _skip_gaps(self) -> bool:
        """Raise `JournalDamaged` if the next block is lost. In salvage mode skip to the next readable block instead,
        and return False if there is none.
        """
        if not self.gaps or self._gap_at(self._next_index) is None:
            return True
        if not self._salvage:
            self._inventory = take_inventory(self.folder, self.meta)  # the file may have been restored
            raise_first_gap([gap for gap in self.gaps if gap.covers(self._next_index)])
        while (gap := self._gap_at(self._next_index)) is not None:
            if gap.end_index is None:
                return False
            self._reset()
            self._next_index, self._position = gap.end_index, None
        return True

    def _buffer_recoverable(self) -> bool:
        """Buffer the next block if it is one that a crashed writer left outside the segments."""
        blocks = self._inventory.recoverable
        offset = self._next_index - self._inventory.first_recoverable
        if not 0 <= offset < len(blocks):
            return False
        run = self._check_recent(bytes(blocks[offset].data))
        return run is not None and self._buffer_run(run)

    def _read_stored(self) -> bool:
        """Buffer the next blocks from a segment or the write-ahead log. Return False if there are none."""
        # Skip this fast path if the segments changed: a deleted one occupies disk space while it is open.
        if self.has_read_all and not self._needs_rescan() and self._buffer_recent(self._read_recent()):
            return True
        self.has_read_all = False
        previous_data = None if self._is_writer_gone else b""
        while True:
            try:
                data = self._find()
            except lmdb.Error as error:  # LMDB does not validate its pages, but detects some corruption
                path = self._segment.path if self._segment is not None else None
                raise JournalDamaged(f"its pages are damaged: {error}", path, self._next_index) from error
            if data:
                position = self._position or Position.before(self._next_block())
                return self._buffer_run(Run.check(data, position) or self._raise_damaged(position))
            data = self._read_recent()
            if data == b"" or (data is None and previous_data is None):
                self._is_writer_gone = data is None
                return False
            if self._buffer_recent(data):
                return True
            # Either its space was reused, perhaps during the read, and the block is in a segment by now, or it is
            # corrupt.
            if data is not None and data == previous_data:
                raise JournalDamaged("a block is corrupt", recent_path(self.folder), self._next_index)
            previous_data = data
            self._close_segment()  # forces a directory scan, whatever the mtime

    def _read_recent(self) -> bytes | None:
        last_index = NO_LIMIT if self._reads_to_end else self._committed_index
        data, self._published_index = read_recent(self.folder, self._next_index, last_index, RUN_BYTES)
        return data

    def _buffer_recent(self, data: bytes | None) -> bool:
        run = self._check_recent(data) if data else None
        if run is None:
            return False
        self.has_read_all = run.end.index == self._published_index
        return self._buffer_run(run)

    def _check_recent(self, data: bytes) -> Run | None:
        """`data` as a run, if it begins with the next block."""
        if self._position is not None:
            return Run.check(data, self._position)
        block = first_block(data)
        if block is None or block.index != self._next_index:
            return None
        return Run.check(data, Position.before(block))

    def _buffer_run(self, run: Run) -> bool:
        self._run, self._position, self._run_offset = run, run.end, 0
        self._is_writer_gone = False
        return True

    def _raise_damaged(self, position: Position) -> NoReturn:
        """Raise `JournalDamaged` with the reason why the next block is invalid."""
        block = self._next_block()
        assert self._segment is not None
        try:
            position.check_next(block)
        except OutOfOrder as error:
            raise JournalDamaged(str(error), self._segment.path, block.index) from None
        raise JournalDamaged("the block changed while it was being read", self._segment.path, block.index)

    def _next_block(self) -> Block:
        """Read only the next block, which must exist. Raises `JournalDamaged`."""
        assert self._segment is not None
        block = self._segment.get(self._next_index)
        assert block is not None
        return block

    def _may_read(self) -> bool:
        if self._closed:
            raise JournalClosed(f"the reader of {self.folder} is closed")
        if self._reads_to_end or self._next_index <= self._committed_index:
            return True
        committed = self.meta.committed()
        self._committed_index, self._is_all_committed = committed.index, committed.is_lower_bound
        return committed.is_lower_bound or self._next_index <= committed.index

    @property
    def _reads_to_end(self) -> bool:
        return self._beyond_commit or self._is_all_committed

    def _find(self) -> bytes:
        """The next blocks, from the open segment or the following one; empty if there are none."""
        if self._segment is None or (self._end_index is not None and self._next_index >= self._end_index):
            return self._read_segment() if self._enter_segment() else b""
        return self._read_segment() or (self._read_segment() if self._needs_rescan() and self._enter_segment() else b"")

    def _read_segment(self) -> bytes:
        """The next blocks of the open segment. A block missing before the segment's end is lost."""
        assert self._segment is not None
        end_index = self._end_index
        if not self._reads_to_end:
            end_index = min(self._committed_index + 1, end_index or self._committed_index + 1)
        for gap in self._damage:
            if gap.first_index > self._next_index:
                end_index = min(gap.first_index, end_index or gap.first_index)
        if data := self._segment.read(self._next_index, end_index, RUN_BYTES):
            return data
        if self._end_index is not None:
            subject = f"block {self._next_index} is" if self._end_index == self._next_index + 1 else (
                f"blocks {self._next_index} to {self._end_index - 1} are"
            )  # fmt: skip
            raise JournalDamaged(f"{subject} missing from {self.folder}", self._segment.path, self._next_index)
        return b""

    def _enter_segment(self) -> bool:
        """Open the segment that holds the next block. Return False if there is none yet."""
        self._scan()
        slot = bisect.bisect_right(self._first_indices, self._next_index) - 1
        if slot < 0:
            if not self._first_indices:
                return False
            first = self._first_indices[0]
            raise HistoryTruncated(
                f"block {self._next_index} was truncated; the journal in {self.folder} begins with block {first}", first
            )
        self._close_segment()
        try:
            self._segment = Segment(self.folder, self._first_indices[slot])
        except FileNotFoundError:
            return False  # Replaced or deleted since the scan; the next step retries.
        self._end_index = self._segment_end(slot)
        return True

    def _needs_rescan(self) -> bool:
        """True if segments may have been added or removed. Costs one `stat`."""
        self._idle_polls += 1
        time_ns = os.stat(self.folder).st_mtime_ns
        return time_ns != self._folder_time_ns or self._idle_polls % _POLLS_PER_SCAN == 0

    def _scan(self) -> None:
        self._folder_time_ns = os.stat(self.folder).st_mtime_ns
        self._first_indices = scan(self.folder).segments
        for gap in self.gaps if self._salvage else ():
            self._first_indices = [first for first in self._first_indices if not gap.covers_segment(self.folder, first)]

    def _segment_end(self, slot: int) -> int | None:
        return self._first_indices[slot + 1] if slot + 1 < len(self._first_indices) else None

    def _first_seq_of_segment(self, first_index: int) -> float:
        with Segment(self.folder, first_index) as segment:
            first = segment.first()
        return first.first_seq if first is not None else float("inf")

    def _position_before(self, index: int) -> Position | None:
        """The position before a block, so that the first step can check the hash chain; None if unavailable."""
        slot = bisect.bisect_right(self._first_indices, index - 1) - 1
        if slot < 0 or any(gap.covers(index - 1) for gap in self._damage):
            return None
        recent = recent_block(self.folder, index - 1)  # read first: a checkpoint may move it into the segment
        with Segment(self.folder, self._first_indices[slot]) as segment:
            previous_block = segment.get(index - 1) or recent
        return Position.after(previous_block) if previous_block is not None else None

    def _release_block(self) -> None:
        if self._block is None:
            return
        try:
            self._block.release()
        except BufferError:
            raise JournalError(
                f"the bytes of block {self._block.index} are still in use; copy what must outlive the step"
            ) from None
        self._block = None

    def _reset(self) -> None:
        self._release_block()
        self._run = None
        self.has_read_all = False
        self._close_segment()

    def _close_segment(self) -> None:
        if self._segment is not None:
            self._segment.close()
            self._segment = None
            self._end_index = None

    def close(self) -> None:
        if not self._closed:
            self._reset()
            self.meta.close()
            self._closed = True
