"""The journal's reader: reads blocks from any position up to the commit position, and follows the growing log."""

import bisect
import os
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, NoReturn

from seriatim._common.closeable import Closeable
from seriatim.journal.errors import HistoryTruncated, JournalClosed, JournalDamaged, JournalError, OutOfOrder
from seriatim.journal.format.block import Block
from seriatim.journal.format.layout import scan, segment_path
from seriatim.journal.format.position import START, Position
from seriatim.journal.format.run import RUN_BYTES, Run
from seriatim.journal.maintenance.damage import DamageMap
from seriatim.journal.maintenance.inventory import SALVAGE_HINT, Gap, MetaReport, raise_first_gap, take_inventory
from seriatim.journal.maintenance.segment_check import check_segments
from seriatim.journal.storage.bounds import journal_start
from seriatim.journal.storage.environment import is_in_place
from seriatim.journal.storage.lock import is_locked, preventing_truncation
from seriatim.journal.storage.meta import Meta
from seriatim.journal.storage.meta_pages import entry_count
from seriatim.journal.storage.recent import NO_LIMIT, first_block, read_recent, recent_block, recent_path
from seriatim.journal.storage.segment import Segment

# A directory's mtime can miss the second of two changes within one clock tick.
_POLLS_PER_SCAN = 64
_MAP_ATTEMPTS_MAX = 3
"""Maximum attempts to map a journal's damage. A writer that starts or stops meanwhile forces a retry."""


class JournalReader(Closeable):
    """Reads the log, starting at its first block. Not thread-safe; any number of readers and processes may read at
    once.

    A block and all views of it are valid until the next step, `seek` or `close`; a later use raises ValueError. Each
    block's checksum and hash chain are checked. Below format 4, `beyond_commit` also returns uncommitted blocks.
    Between calls a reader holds no lock that could block a writer or another reader.

    If the journal has lost blocks, the reader returns those before the gap and then raises `JournalDamaged`, even if
    the gap is at the end; `after_damage` finds where to continue. It reads the intact blocks of a file that is cut
    short or has damaged pages, and raises at that file's end at the latest. `check_complete` raises at once for a
    missing or short file. With `salvage` it first checks every block, and then skips the lost ones, which `gaps` lists.

    Raises `NotAJournal`, `NotReadable`, `UnknownFormat`; stepping raises `JournalDamaged`, `HistoryTruncated` and
    `TooManyReaders`.
    """

    def __init__(self, folder: Path, *, beyond_commit: bool = False, salvage: bool = False) -> None:
        self.folder = Path(folder)
        self.meta = Meta(self.folder)
        try:
            self._inventory = take_inventory(self.folder, self.meta)
            self._damage = self._map_journal() if salvage else None
            """The intact blocks: in a salvage all of them, otherwise those of the damaged segment being read."""
        except BaseException:
            self.meta.close()
            raise
        self._salvage = salvage
        self._error: JournalDamaged | None = None
        """The error to raise after the intact blocks of the damaged segment being read."""
        self._scanned: tuple[object, DamageMap] | None = None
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
        """True if the writer is gone and a repeated read found no new block. Until a new writer starts, a read need not
        be repeated.
        """
        self.has_read_all = False
        """True if the last read returned the newest block of the write-ahead log."""
        self._closed = False
        self._folder_time_ns = -1
        self._idle_polls = 0
        self._first_indices: list[int] = []
        self._scan()
        lost = (gap.first_index for gap in self._inventory.gaps)
        self._next_index = min([*self._first_indices[:1], *lost], default=1)
        self._position = START if self._next_index == 1 else None

    def _map_journal(self) -> DamageMap:
        """Check every block. Retry if a writer starts or stops meanwhile, because that moves the newest blocks."""
        with preventing_truncation(self.folder):
            attempts = 0
            while True:
                # Read `meta` first: its segments and commit position must predate the scan.
                was_live, meta = is_locked(self.folder), MetaReport.of(self.meta)
                damage = DamageMap(self.folder, meta, check_segments(self.folder, scan(self.folder).segments))
                is_settled = was_live == is_locked(self.folder) and meta == MetaReport.of(self.meta)
                if (
                    is_settled
                    or (damage.is_growing and not damage.gaps)
                    or (attempts := attempts + 1) == _MAP_ATTEMPTS_MAX
                ):
                    return damage
                damage.close()

    @property
    def gaps(self) -> list[Gap]:
        """The journal's lost blocks, as of opening this reader or its last check at the end of the log. Without
        `salvage`, only missing or short files are detected, and a short file counts as entirely lost.
        """
        return self._damage.gaps if self._salvage and self._damage is not None else self._inventory.gaps

    def check_complete(self) -> None:
        """Raise `JournalDamaged` if the journal has lost blocks anywhere."""
        raise_first_gap(self.gaps)

    @property
    def is_closed(self) -> bool:
        """True after `close`."""
        return self._closed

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
        if index < first and not any(gap.covers(index) for gap in self._inventory.gaps):
            raise self._truncated(index)
        self._next_index = index
        self._position = START if index == 1 else self._position_before(index)

    def _truncated(self, index: int) -> HistoryTruncated:
        first = min(self._first_indices, default=1)
        return HistoryTruncated(
            f"block {index} was truncated; the journal in {self.folder} begins with block {first}", first
        )

    def seek_seq(self, seq: int) -> None:
        """Move to the block that holds `seq`, or to the end if it does not exist yet. Raises `HistoryTruncated`."""
        self._reset()
        self._scan()
        while True:
            try:
                return self._seek_seq(seq)
            except FileNotFoundError:
                if not self._have_segments_changed():
                    raise

    def _seek_seq(self, seq: int) -> None:
        if self._salvage and self._damage is not None and self.gaps:
            stretches = reversed(self._damage.stretches)
            start = next((stretch.blocks.start for stretch in stretches if stretch.start.next_seq <= seq), None)
            return self._scan_to_seq(seq, start or min(self.gaps[0].first_index, self.first_index))
        slot = bisect.bisect_right(self._first_indices, seq, key=self._first_seq_of_segment) - 1
        if slot < 0:
            return self._seek_before_segments(seq)
        first = self._first_indices[slot]
        with suppress(JournalDamaged):
            return self._seek_in_segment(seq, first, self._segment_end(slot))
        stretches = self._map_segment(first).stretches
        starts = [stretch.blocks.start for stretch in stretches if stretch.start.next_seq <= seq]
        return self._scan_to_seq(seq, max(starts, default=first))

    def _seek_before_segments(self, seq: int) -> None:
        first = self._first_indices[0] if self._first_indices else 1
        if (gap := self._gap_at(first - 1)) is not None:
            return self._scan_to_seq(seq, gap.first_index)
        if first > 1 and 1 <= seq < (start := journal_start(self.folder)):
            raise HistoryTruncated(
                f"seq {seq} was truncated; the journal in {self.folder} begins with block {first}, at seq {start}",
                first,
            )
        return self._scan_to_seq(seq, first)

    def _seek_in_segment(self, seq: int, first: int, end_index: int | None) -> None:
        with Segment(self.folder, first) as segment:
            last = segment.last(end_index)
            if last is None or seq >= last.next_seq:
                return self._scan_to_seq(seq, last.index + 1 if last is not None else first)
            index = first + bisect.bisect_right(range(first, last.index + 1), seq, key=segment.first_seq) - 1
            block = segment.get(index)
        if block is None or not block.first_seq <= seq < block.next_seq:  # the search reads unchecked headers
            raise JournalDamaged("a block's header is corrupt", segment.path)
        return self.seek(index)

    def _scan_to_seq(self, seq: int, index: int) -> None:
        """Move to the block that holds `seq` by scanning forward from block `index`."""
        self.seek(index)
        while (run := self.run()) is not None:
            if run.end.next_seq > seq:
                return self.seek(next(block.index for block in run if block.next_seq > seq))
        return None

    def after_damage(self) -> Position | None:
        """After a step has raised `JournalDamaged`: the position before the next intact block, from which a reader can
        continue; None if there is none.
        """
        self._scan()
        slot = max(bisect.bisect_right(self._first_indices, self._next_index) - 1, 0)
        for first in self._first_indices[slot:]:
            for stretch in self._map_segment(first).stretches:
                if stretch.blocks.start >= self._next_index:
                    is_refused = stretch.blocks.start == self._next_index and not self._continues(stretch.start)
                    return stretch.after_first if is_refused else stretch.start
        return None

    def last_intact(self) -> Position:
        """The position after the last intact block of a journal whose end is damaged."""
        self._scan()
        maps = map(self._map_segment, reversed(self._first_indices))
        return next((damage.stretches[-1].end for damage in maps if damage.stretches), START)

    def _map_segment(self, first_index: int) -> DamageMap:
        """Scan a segment. The last result is kept while no file changes, because a search returns to it many times."""
        paths = (self.folder, segment_path(self.folder, first_index), recent_path(self.folder))
        key = first_index, [path.exists() and path.stat().st_ctime_ns for path in paths]
        if self._scanned is None or self._scanned[0] != key:
            if self._scanned is not None:
                self._scanned[1].close()
            self._scanned = key, DamageMap.of_segment(self.folder, self.meta, first_index)
        return self._scanned[1]

    def step(self) -> Block | None:
        """The next block, or None if there is none yet. Invalidates the previous block."""
        self._release_block()
        if self._run is None and not self._read():
            return None
        self._block = self._next_of_run()
        return self._block

    def run(self, last_index: int | None = None) -> Run | None:
        """The next available blocks as one run, or None if there are none yet or block `last_index` has been read.

        A run never spans segments or terms. It can span epochs in a cluster, whose leader opens one without an election
        for an upgrade or a new setting.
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
        if not self._may_read():
            return False
        if self._salvage:
            return self._read_salvaged()
        if self._damage is None:
            try:
                return self._read_undamaged()
            except JournalDamaged as error:
                if self._segment is not None and not is_in_place(self._segment.path, self._segment.environment.key):
                    self._close_segment()  # a repair has replaced the file
                    return self._read()
                slot = bisect.bisect_right(self._first_indices, self._next_index) - 1
                if slot < 0:
                    raise
                self._close_segment()
                self._damage, self._error = self._map_segment(self._first_indices[slot]), error
        return self._read_damaged(self._damage)

    def _read_undamaged(self) -> bool:
        self._check_gaps(lambda gap: gap.covers(self._next_index))
        was_writer_gone = self._is_writer_gone
        if self._read_stored() or self._buffer_recoverable():
            return True
        if self._is_writer_gone and not was_writer_gone:
            # The writer has just gone, and a file may have been lost since the last inventory.
            self._inventory = take_inventory(self.folder, self.meta)
            if self._buffer_recoverable():
                return True
        self._check_gaps(lambda gap: gap.end_index is None or gap.end_index > self._next_index)
        return False

    def _check_gaps(self, is_reached: Callable[[Gap], bool]) -> None:
        """Raise `JournalDamaged` if the reader has reached a gap."""
        if any(map(is_reached, self._inventory.gaps)):
            self._inventory = take_inventory(self.folder, self.meta)  # the file may have been restored
            raise_first_gap(list(filter(is_reached, self._inventory.gaps)))

    def _read_damaged(self, damage: DamageMap) -> bool:
        """Buffer the next blocks of a damaged segment, or raise if they are lost or the segment ends."""
        stretch = damage.stretch_from(self._next_index)
        if stretch is not None and self._next_index in stretch.blocks:
            run = damage.read(stretch, self._next_index, self._readable_end)
            if self._continues(Position.before(run.block_at(0))):
                return self._buffer_run(run)
        error, index = self._error, self._next_index
        self._reset()
        assert error is not None
        if error.index == index:
            raise error
        problem = error.detail.removesuffix(f"; {SALVAGE_HINT}")
        raise JournalDamaged(f"{problem}; reading stops before block {index}; {SALVAGE_HINT}", error.path, index)

    def _read_salvaged(self) -> bool:
        """Buffer the next intact blocks, skipping any gap."""
        assert self._damage is not None
        if (stretch := self._damage.stretch_from(self._next_index)) is None:
            return self._damage.is_growing and self._gap_at(self._next_index) is None and self._read_undamaged()
        self._next_index = max(self._next_index, stretch.blocks.start)
        try:
            return self._may_read() and self._buffer_run(
                self._damage.read(stretch, self._next_index, self._readable_end)
            )
        except FileNotFoundError:
            if self._next_index < self.first_index:
                raise self._truncated(self._next_index) from None
            raise

    def _continues(self, start: Position) -> bool:
        """True unless a block with this start contradicts the reader's position."""
        return self._position is None or (self._position.hash, self._position.next_seq) == (start.hash, start.next_seq)

    def _gap_at(self, index: int) -> Gap | None:
        return next((gap for gap in self.gaps if gap.covers(index)), None)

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
            if data := self._find():
                position = self._position or Position.before(self._next_block())
                return self._buffer_run(Run.check(data, position) or self._raise_damaged(position))
            data = self._read_recent()
            if data == b"" or (data is None and previous_data is None):
                self._is_writer_gone = data is None
                return False
            if self._buffer_recent(data):
                return True
            # Either the block is corrupt, or it has moved to a segment and its space in the write-ahead log was
            # reused, perhaps during the read.
            if data is not None and data == previous_data:
                if self._next_index - self._inventory.first_recoverable in range(len(self._inventory.recoverable)):
                    return False  # only its slot in `wal-index` is corrupt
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

    @property
    def _readable_end(self) -> int:
        return NO_LIMIT if self._reads_to_end else self._committed_index + 1

    def _find(self) -> bytes | memoryview:
        """The next blocks, from the open segment or the following one; empty if there are none."""
        if self._segment is None or (self._end_index is not None and self._next_index >= self._end_index):
            return self._read_segment() if self._enter_segment() else b""
        return self._read_segment() or (self._read_segment() if self._needs_rescan() and self._enter_segment() else b"")

    def _read_segment(self) -> bytes | memoryview:
        """The next blocks of the open segment. A block missing before the segment's end is lost."""
        assert self._segment is not None
        gaps = (gap.first_index for gap in self._inventory.gaps if gap.first_index > self._next_index)
        end_index = min(self._end_index or NO_LIMIT, self._readable_end, *gaps)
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
            raise self._truncated(self._next_index)
        self._close_segment()
        try:
            self._segment = Segment(self.folder, self._first_indices[slot])
        except FileNotFoundError:
            return self._have_segments_changed() and self._enter_segment()
        self._end_index = self._segment_end(slot)
        return True

    def _needs_rescan(self) -> bool:
        """True if segments may have been added or removed. Costs one `stat`."""
        self._idle_polls += 1
        time_ns = os.stat(self.folder).st_mtime_ns
        return time_ns != self._folder_time_ns or self._idle_polls % _POLLS_PER_SCAN == 0

    def _have_segments_changed(self) -> bool:
        """Scan again, after a segment was not found: a truncation may have removed it."""
        before = self._first_indices
        self._scan()
        return self._first_indices != before

    def _scan(self) -> None:
        self._folder_time_ns = os.stat(self.folder).st_mtime_ns
        self._first_indices = scan(self.folder).segments

    def _segment_end(self, slot: int) -> int | None:
        return self._first_indices[slot + 1] if slot + 1 < len(self._first_indices) else None

    def _first_seq_of_segment(self, first_index: int) -> float:
        """The first intact seq from this segment on; infinite if there is none."""
        with suppress(JournalDamaged), Segment(self.folder, first_index) as segment:
            if (first := segment.first()) is not None:
                return first.first_seq
            entry_count(segment.path)  # raises if a corrupt meta page makes it seem empty
            return float("inf")
        if stretches := self._map_segment(first_index).stretches:
            return stretches[0].start.next_seq
        later = [first for first in self._first_indices if first > first_index]
        return self._first_seq_of_segment(later[0]) if later else float("inf")

    def _position_before(self, index: int) -> Position | None:
        """The position before a block, so that the first step can check the hash chain; None if unavailable."""
        slot = bisect.bisect_right(self._first_indices, index - 1) - 1
        if slot < 0:
            return None
        previous_block = recent_block(self.folder, index - 1)  # read first: a checkpoint may move it into the segment
        with suppress(JournalDamaged, FileNotFoundError), Segment(self.folder, self._first_indices[slot]) as segment:
            previous_block = segment.get(index - 1) or previous_block
        return Position.after(previous_block) if previous_block is not None else None

    def _release_block(self) -> None:
        if self._block is None:
            return
        try:
            self._block.release()
        except BufferError:
            raise JournalError(
                f"the bytes of block {self._block.index} are still in use; copy them before advancing the reader"
            ) from None
        self._block = None

    def _reset(self) -> None:
        self._release_block()
        self._run = None
        self.has_read_all = False
        self._close_segment()
        if not self._salvage:
            self._damage = self._error = None

    def _close_segment(self) -> None:
        if self._segment is not None:
            self._segment.close()
            self._segment = None
            self._end_index = None

    def close(self) -> None:
        if not self._closed:
            self._reset()
            for damage in filter(None, (self._damage, self._scanned and self._scanned[1])):
                damage.close()
            self.meta.close()
            self._closed = True
