"""The journal's writer: appends blocks durably, to the write-ahead log (WAL) or to a segment."""

import contextlib
import errno
import os
import threading
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import lmdb

from seriatim._aliases import with_member_aliases
from seriatim._common.closeable import Closeable
from seriatim._core import journal as native
from seriatim.journal.errors import (
    BlockTooLarge,
    JournalClosed,
    JournalDamaged,
    JournalError,
    JournalFailed,
    JournalFull,
    JournalMoved,
    JournalReadOnly,
    NotAJournal,
    OpenSegmentDamaged,
    TooManyReaders,
    UsedAfterFork,
)
from seriatim.journal.format.block import HEADER_BYTES, Block, block_bytes
from seriatim.journal.format.layout import (
    META_NAME,
    NEWEST_FORMAT,
    TAIL_NAME,
    WAL_FORMAT,
    WAL_INDEX_NAME,
    WAL_NAME,
    check_not_half_replaced,
    check_utf8_path,
    lock_path,
    own_paths,
    scan,
    segment_path,
    sync_parent,
)
from seriatim.journal.format.packing import restored, stored_value
from seriatim.journal.format.position import START, Position
from seriatim.journal.maintenance.recovery import RecoveryResult, recover
from seriatim.journal.storage.environment import is_in_place
from seriatim.journal.storage.lock import WriterLock, clear_running, mark_running
from seriatim.journal.storage.meta import Meta, create_meta, renew_meta
from seriatim.journal.storage.preallocation import Preallocator, make_segment_file
from seriatim.journal.storage.segment import DAMAGED_TREE, Segment
from seriatim.journal.storage.segment_size import next_segment_bytes, target_segment_bytes
from seriatim.journal.storage.tail import recoverable_tail, remove_tail
from seriatim.journal.storage.wal import Appender, Wal, remove_wal
from seriatim.journal.system.disk_space import NO_SPACE, check_space, remedy, reserve
from seriatim.journal.system.page_cache import CacheHandover
from seriatim.journal.system.permissions import make_folder
from seriatim.journal.system.write_back import write_back

SEGMENT_BYTES = 256 << 20
SEGMENT_BYTES_MIN = 256 << 10
SEGMENT_ALIGN_BYTES = 64 << 10
SPARES = 2
BATCHES_PER_SEGMENT = 8
"""A commit of several blocks takes at most 1/BATCHES_PER_SEGMENT of the smallest segment."""
WAL_BYTES, WALS_PER_SEGMENT = 16 << 20, 4
"""Size of a single node's WAL, capped at 1/WALS_PER_SEGMENT of a segment. Each start fills it with zeros. At this
size a checkpoint, whose flushes delay a few commits, comes once per thousand of them.
"""
_FIRST_SPARE_TIMEOUT_S = 10.0
_READ_ONLY = (errno.EROFS, errno.EACCES, errno.EPERM)


def _ignore(_index: int) -> None:
    """Default for `on_durable`."""


@dataclass(slots=True)
class WriterCounters:
    """Totals since a writer was opened. `unprepared` counts segments needed before a preallocated one was ready."""

    blocks: int = 0
    bytes: int = 0
    segments: int = 0
    unprepared: int = 0
    stored_bytes: int = 0
    """Size of the blocks as stored in segments."""


@with_member_aliases
class JournalWriter(Closeable):
    """Appends blocks to a journal, which it creates if the directory is missing or empty. Not thread-safe, except
    that other threads may call `checkpoint`, `roll` and `check_location`.

    Each `append` is durable when it returns. The writer starts a new segment when opened and whenever one is full.
    Segment sizes grow with the log, up to `segment_bytes`. From format 4 on (see `pack_blocks`), a block goes to the
    WAL if it fits, which takes half as long as a commit to a segment.

    `randomness(n)` returns n random bytes (`os.urandom`) and is called only for a new journal. `schema_ir` is
    sbe-tool's IR of schema version `schema_version`.

    Raises `JournalLocked`, `JournalReadOnly`, `NotAJournal`, `UnknownFormat`, `SchemaMismatch`, `JournalDamaged`,
    `JournalFull` (no space even to create the journal).
    """

    def __init__(
        self,
        folder: Path,
        *,
        randomness: Callable[[int], bytes],
        schema_ir: bytes,
        schema_version: int,
        segment_bytes: int = SEGMENT_BYTES,
        spares: int = SPARES,
    ) -> None:
        check_segment_bytes(segment_bytes)
        self.folder = Path(folder)
        check_utf8_path(self.folder)
        self._counters = WriterCounters()
        self._mutex = threading.RLock()
        """Held while segments are written. Reentrant, because Ctrl-C can leave `_writing` suspended before `close`."""
        self._pid = os.getpid()
        self._segment_bytes = segment_bytes
        self._segment: Segment | None = None
        self._segment_used_bytes = 0
        self._cache_handover: CacheHandover | None = None
        self._failure: str | None = None
        self._is_damaged = False
        self.is_repairable = False
        """Set if peers have the blocks too. A corrupt or missing current segment then raises `OpenSegmentDamaged`."""
        self._in_doubt = False
        self._unflushed_segment: int | None = None
        """First index of a segment in which a commit failed, until that segment is written back."""
        self._segments_end = START
        self._synced_index = 0
        """The segments hold the blocks through this index, and recovery needs no WAL to find them."""
        self._is_member = False
        self._wal: Wal | None = None
        self.appender: Appender | None = None
        """Appends to a single node's WAL. A node uses it directly, and calls `append` only for a block that the
        appender refuses.
        """
        self._wants_wal = False
        self._batch_bytes = target_segment_bytes(0, segment_bytes) // BATCHES_PER_SEGMENT
        self._created_folders: list[Path] = []
        self.is_new = False
        """True if this writer created the journal."""
        self._closers: list[Callable[[], None]] = []
        try:
            self._open(randomness, schema_version, schema_ir, spares)
        except BaseException as error:
            self._close_all()
            self.undo()
            if isinstance(error, lmdb.Error):
                error = OSError(error.code, str(error))
            if isinstance(error, OSError):
                raise journal_error(error, self.folder) from error
            raise

    def _open(self, randomness: Callable[[int], bytes], schema_version: int, schema_ir: bytes, spares: int) -> None:
        if not (self.folder / META_NAME).exists():
            check_space(self.folder, target_segment_bytes(0, self._segment_bytes), 1 + spares)
        self._created_folders = _make_folder(self.folder)
        self._lock = WriterLock(self.folder)
        self._closers.append(self._lock.close)
        if not scan(self.folder).has_meta:
            self.is_new = True
            create_meta(
                self.folder,
                randomness=randomness,
                schema_version=schema_version,
                schema_ir=schema_ir,
                segment_bytes=self._segment_bytes,
            )
        try:
            self.meta = Meta(self.folder)
        except TooManyReaders:
            renew_meta(self.folder)
            self.meta = Meta(self.folder)
        self._closers.append(self.meta.close)
        self._format_version = self.meta.format_version
        self.meta.add_schema(schema_version, schema_ir)
        if self.meta.segment_bytes != self._segment_bytes:
            self.meta.set_segment_bytes(self._segment_bytes)
        self.recovery: RecoveryResult = recover(self.folder, self.meta)
        self._segments_end, self._synced_index = self.recovery.position, self.recovery.position.index
        self._is_member = self.meta.is_member
        self._closers.append(self._close_wal)
        if self._is_member:
            self._wal = Wal(self.folder, self._synced_index)
        else:
            self._remove_wal(self.folder)
        mark_running(self.folder)
        self._preallocator = Preallocator(
            self.folder,
            self._segment_bytes,
            spares,
            self.recovery.spares,
            log_bytes=self._log_bytes,
            appended_bytes=self._appended_bytes,
            needs_zeros=self._needs_zeros,
        )
        self._closers += [self._preallocator.close, self._drop_segment]
        if spares:
            self._preallocator.wait_ready(1, _FIRST_SPARE_TIMEOUT_S)
        # On a full disk the journal stays readable, and the first append raises `JournalFull`.
        with contextlib.suppress(JournalFull):
            self._roll()
        self._request_wal()

    def _request_wal(self) -> None:
        """Create a single node's WAL if the format has one. On a full disk this is deferred until a segment exists."""
        self._wants_wal = self._format_version >= WAL_FORMAT and self._wal is None
        if self._wants_wal and self._segment is not None:
            self._create_wal()

    def _create_wal(self) -> None:
        """Create the WAL. If there is no space for it, every block goes to its segment. Raises `JournalFailed`."""
        self._wants_wal = False
        size_bytes = min(WAL_BYTES, self._segment_bytes // WALS_PER_SEGMENT)
        try:
            appender = Appender(self.folder, size_bytes, self._segments_end)
            self._wal = Wal(self.folder, self._segments_end.index)
        except OSError as error:
            if error.errno not in NO_SPACE:
                raise self._mark_failed(str(error)) from error
            remove_wal(self.folder)
            return
        with contextlib.suppress(JournalFull):  # keep the unused files: the meta entry may have reached the disk
            self.meta.set_wal_bytes(size_bytes)
            self.appender = appender

    def _remove_wal(self, folder: Path | None) -> None:
        """Remove a single node's WAL, or an older release's tail, whose blocks are durable in segments."""
        self.meta.set_wal_bytes(0)
        self.meta.release_tail()
        if folder is not None:
            remove_wal(folder)
            remove_tail(folder)

    def _close_wal(self) -> None:
        self._segments_end, self._counters.bytes = self.position, self._appended_bytes()  # still queried after close
        for files in filter(None, (self.appender, self._wal)):
            files.close()
        self.appender = self._wal = None

    def _member_wal(self) -> native.Wal:
        """The object to which a member passes its published blocks. Internal to Seriatim."""
        assert self._wal is not None
        return self._wal.native

    def _needs_zeros(self) -> bool:
        return self._format_version < WAL_FORMAT

    def _log_bytes(self) -> int:
        return self.recovery.log_bytes + self._counters.stored_bytes

    def _appended_bytes(self) -> int:
        return self._counters.bytes + (0 if self.appender is None else self.appender.appended_bytes)

    @property
    def position(self) -> Position:
        """The end of the log: what the next block must follow. For a cluster member, the end of the segments."""
        return self._segments_end if self.appender is None else self.appender.end

    @property
    def counters(self) -> WriterCounters:
        blocks = self.position.index - self.recovery.position.index
        return replace(self._counters, blocks=blocks, bytes=self._appended_bytes())

    def wait_prepared(self, count: int, timeout_s: float) -> bool:
        """Wait until `count` segments are preallocated. Return False on timeout, or if one cannot be created."""
        return self._preallocator.wait_ready(count, timeout_s)

    def pack_blocks(self) -> None:
        """Upgrade the journal to the newest format, irreversibly: large blocks are stored packed, blocks go to the WAL,
        and older releases refuse the journal. Raises `JournalFull` and `JournalFailed`.
        """
        self._check_usable()
        self.meta.raise_format(NEWEST_FORMAT)
        self._format_version = NEWEST_FORMAT
        self._request_wal()

    def append(
        self, index: int, block: Any, on_durable: Callable[[int], object] = _ignore, *, packed: Any = None
    ) -> None:
        """Commit a block (any contiguous buffer) as log entry `index`.

        `on_durable(index)` is called once the block is on disk; from then on the buffer may change. A node passes the
        block that it has already packed as `packed`: see `stored_value`.

        Raises `OutOfOrder`, `JournalDamaged` or `BlockTooLarge` if the block does not continue the log, is malformed or
        is too large; nothing has changed then. Raises `JournalFull` if there is no space: append the block again later.
        Raises `JournalFailed` on a disk error, after which the writer is unusable.
        """
        if self._is_member:
            raise JournalError(f"{self.folder} is a cluster member's journal, to which only the member can append")
        entry = Block(block)
        if entry.index != index:
            raise JournalError(f"the block's index is {entry.index}, not {index}")
        if packed is not None and packed[:HEADER_BYTES] != entry.header:
            raise JournalError(f"the packed data does not belong to block {index}")
        with self._writing():
            self.position.check_next(entry)
            self._store(entry, stored_value(entry, self._format_version, packed))
        on_durable(index)

    def append_stored(self, values: Sequence[bytes | memoryview]) -> None:
        """Durably append committed blocks, given in another journal's stored form. Raises as `append`; after
        `JournalFull`, `position` tells how many were appended.
        """
        with self._writing():
            self._checkpoint()
            _check_chain(values, self.position)
            for batch in _batches(values, self._batch_bytes):
                self._append_to_segment(batch)
            self._sync_commits()

    def checkpoint(self) -> int:
        """Move all published blocks durably to segments, and return the index of the segments' last block. Raises
        `JournalFull`, `JournalMoved` and `JournalFailed`.
        """
        with self._writing():
            self._checkpoint()
            self._sync_commits()
            return self._synced_index

    def roll(self) -> None:
        """Start a new segment, so that the current one is never written again. Raises as `checkpoint`."""
        with self._writing():
            self._roll()

    def check_location(self) -> None:
        """Raise `JournalMoved` if the current segment or the WAL was moved, deleted or replaced."""
        self._check_segment_path()
        for path, key in self._wal.keys.items() if self._wal is not None else ():
            if not is_in_place(path, key):
                advice = (
                    "move it back. A copy cannot replace it, and without it this member cannot rejoin after it stops"
                    if self._is_member and path.name == WAL_NAME
                    else "restore it, or stop the node, which writes them to a segment"
                )
                raise JournalMoved(
                    f"{path} was moved, deleted or replaced while being written, so readers miss the newest blocks: "
                    f"{advice}"
                )

    def _check_segment_path(self) -> None:
        if (path := self._lost_segment()) is not None:
            self._check_repairable_loss()
            raise _moved_error(self.folder, path, self._lock.current_folder)

    def _lost_segment(self) -> Path | None:
        segment = self._segment
        # Compare again at the end: a checkpoint in another thread may have replaced the segment meanwhile.
        if segment is not None and not is_in_place(segment.path, segment.environment.key) and segment is self._segment:
            return segment.path
        return None

    def _check_repairable_loss(self) -> None:
        """Raise `OpenSegmentDamaged` if the current segment is gone, and all that no peer can supply is in place."""
        if (
            self.is_repairable
            and (path := self._lost_segment()) is not None
            and self._lock.current_folder == self.folder.resolve()
            and os.access(self.meta.path, os.F_OK)
            and (self._wal is None or all(is_in_place(*file) for file in self._wal.keys.items()))
        ):
            raise self._mark_damaged(f"{path} was moved, deleted or replaced while being written")

    def _check_pages(self, segment: Segment, next_index: int) -> None:
        """Check the pages that lead to the last block. On damaged ones, LMDB may crash or silently store nothing."""
        try:
            end_index = segment.end_index()
        except JournalDamaged as damage:
            raise self._mark_damaged(f"{segment.path}: {damage.detail}") from damage
        if end_index != next_index:
            raise self._mark_damaged(f"{segment.path} ends with block {end_index - 1}, not {next_index - 1}")

    def _mark_damaged(self, problem: str) -> OpenSegmentDamaged:
        self._is_damaged, self._failure = True, problem
        return OpenSegmentDamaged(problem)

    def _check_usable(self) -> None:
        if self._pid != os.getpid():
            raise UsedAfterFork(f"the writer of {self.folder} belongs to process {self._pid}")
        if self._failure is not None:
            raise (OpenSegmentDamaged if self._is_damaged else JournalFailed)(self._failure)
        if not self._closers:
            raise JournalClosed(f"the writer of {self.folder} is closed")

    @contextlib.contextmanager
    def _writing(self) -> Iterator[None]:
        self._check_usable()  # first: a forked child may have inherited a locked mutex
        with self._mutex:
            self._check_usable()  # a checkpoint may have failed meanwhile
            self._check_repairable_loss()
            self._resolve_in_doubt()
            yield

    def _store(self, entry: Block, value: memoryview) -> None:
        if self._segment is None:
            self._roll()  # fails without space for a segment, even if the WAL could take the block
        if self._wants_wal:
            self._create_wal()
        if self._append_to_wal(value, len(entry)):
            return
        self._checkpoint()
        if not self._append_to_wal(value, len(entry)):
            self._append_to_segment([value])

    def _append_to_wal(self, value: memoryview, size_bytes: int) -> bool:
        try:
            return self.appender is not None and self.appender.append(value, size_bytes)
        except OSError as error:
            raise self._write_error(error.errno or 0, str(error)) from error

    def _append_to_segment(self, values: Sequence[bytes | memoryview]) -> None:
        """Commit new blocks directly, after a checkpoint."""
        if self.position != self._segments_end:
            raise self._mark_failed(f"the file {WAL_INDEX_NAME} does not list the newest blocks")
        self._in_doubt = True
        self._commit(values)
        self._counters.bytes += sum(map(block_bytes, values))
        if self.appender is not None:
            self.appender.continue_after(self._segments_end)
        self._in_doubt = False

    def _checkpoint(self) -> None:
        """Move the published blocks durably to segments, and free their space in the WAL."""
        if self._wal is None:
            return
        start = self._segments_end
        try:
            for batch in self._wal.batches(start, self._batch_bytes):
                self._in_doubt = True
                self._commit(batch)
                self._in_doubt = False
        except OSError as error:
            raise self._write_error(error.errno or 0, str(error)) from error
        if self._segments_end is not start:  # otherwise each direct commit would pay for a second flush
            self._sync_commits()

    def _sync_commits(self) -> None:
        """Make all commits reachable after a power cut, without the search for an orphan block."""
        if self._synced_index < self._segments_end.index:
            if self._segment is not None:
                self._sync_segment()
            self._write_back()
            self._synced_index = self._segments_end.index
        if self.appender is not None:
            self.appender.checkpointed(self._synced_index)

    def _commit(self, values: Sequence[bytes | memoryview]) -> None:
        """Append the blocks to the current segment in one transaction, rolling if it is full."""
        if self._segment is None:
            self._roll()
        first_index = self._segments_end.index + 1
        try:
            self._put(first_index, values)
        except lmdb.MapFullError:
            return self._commit_in_next_segment(first_index, values)
        self._segments_end = Position.after_stored(values[-1])
        if self._cache_handover is not None:
            self._cache_handover.follow(self._segment_used_bytes)
        return None

    def _commit_in_next_segment(self, first_index: int, values: Sequence[bytes | memoryview]) -> None:
        """Roll and commit again. Values too large for an empty segment get one of the maximum size."""
        assert self._segment is not None
        is_empty = self._segment.first_index == first_index
        if is_empty and self._segment.size_bytes >= self._segment_bytes:
            self._in_doubt = False
            raise BlockTooLarge(
                f"a block of {block_bytes(values[0])} bytes does not fit into a segment of {self._segment_bytes}; "
                "make segments larger or blocks smaller"
            ) from None
        self._roll(self._segment_bytes if is_empty else 0)
        self._commit(values)

    def _put(self, first_index: int, values: Sequence[bytes | memoryview]) -> None:
        assert self._segment is not None
        if self.is_repairable:
            self._check_pages(self._segment, first_index)
        try:
            size_bytes = self._segment.put_values(first_index, values)
        except lmdb.MapFullError:
            raise
        except (lmdb.Error, OSError) as error:
            if self.is_repairable and isinstance(error, DAMAGED_TREE):
                raise self._mark_damaged(f"{self._segment.path}: {error}") from error
            # Whatever the outcome of the commit, a new segment at this index supersedes what it wrote.
            self._unflushed_segment = self._segment.first_index
            self._drop_segment()
            code = error.code if isinstance(error, lmdb.Error) else error.errno or 0
            raise self._write_error(code, str(error)) from error
        self._counters.stored_bytes += size_bytes
        self._segment_used_bytes += size_bytes

    def _write_back(self) -> None:
        """Write back a segment after a commit in it ran out of space. The failed flush may also have covered the
        previous commit's meta page, and recovery looks for an orphan block only in the newest segment. Raises as
        `append`.
        """
        if self._unflushed_segment is None:
            return
        try:
            write_back(segment_path(self.folder, self._unflushed_segment))
            with Segment(self.folder, self._unflushed_segment) as segment:
                is_intact = self._segments_end.index < segment.first_index or segment.holds(self._segments_end.index)
        except OSError as error:
            raise self._write_error(error.errno or 0, str(error)) from error
        if not is_intact:
            raise self._mark_failed("the page cache has dropped a page that was not flushed")
        self._unflushed_segment = None

    def _write_error(self, code: int, reason: str) -> JournalError:
        if code in NO_SPACE:
            self._in_doubt = False
            return JournalFull(f"no space for the next block in {self.folder}: {reason}; {remedy(code)}")
        return self._mark_failed(reason)

    def _mark_failed(self, reason: str) -> JournalFailed:
        self._failure = (
            f"the commit after block {self.position.index} in {self.folder} failed: {reason}. "
            "Check the disk, then restart: the journal is verified at startup"
        )
        return JournalFailed(self._failure)

    def _resolve_in_doubt(self) -> None:
        """Determine the outcome of a commit that an exception (Ctrl-C) interrupted."""
        if not self._in_doubt:
            return
        last = self._segment.last() if self._segment is not None else None
        if last is not None and last.index > self._segments_end.index:
            self._segments_end = Position.after(last)
        if self.appender is not None and self.appender.end.index < self._segments_end.index:
            self.appender.continue_after(self._segments_end)
        self._in_doubt = False

    def _roll(self, min_bytes: int = 0) -> None:
        """Start a segment at the next index, replacing any file of that name: nothing in such a file was
        acknowledged.
        """
        self._check_segment_path()
        closed_path = self._segment.path if self._segment is not None else None
        self._drop_segment()
        self._write_back()
        first_index = self._segments_end.index + 1
        path = segment_path(self.folder, first_index)
        try:
            if not (is_prepared := self._preallocator.take(path, min_bytes)):
                size_bytes = min_bytes or next_segment_bytes(self.folder, self._log_bytes(), self._segment_bytes)
                make_segment_file(path, size_bytes, reserve)
                self._counters.unprepared += 1
            if closed_path is not None and not (is_prepared and self._needs_zeros()):
                self._cache_handover = CacheHandover(closed_path)
        except OSError as error:
            raise self._write_error(error.errno or 0, str(error)) from error
        # Record it before any of its blocks is acknowledged, so that recovery notices if it goes missing.
        self.meta.set_newest_segment(first_index)
        self._segment = Segment(self.folder, first_index)
        self._segment_used_bytes = 0
        self._counters.segments += 1
        self._advance_commit()

    def _advance_commit(self) -> None:
        """Advance the commit position. In a single-node cluster every durable block is committed. Readers rely on that,
        so the stored position may lag.
        """
        if self.meta.committed().is_lower_bound:
            self.meta.set_commit(self._segments_end.index)

    def _drop_segment(self) -> None:
        """Close the current segment. Its meta page is flushed first, because recovery looks for an orphan block only in
        the newest segment. Raises `JournalFailed` if the flush fails.
        """
        if self._cache_handover is not None:
            self._cache_handover.close()
            self._cache_handover = None
        if self._segment is None:
            return
        try:
            self._sync_segment()
        finally:
            segment, self._segment = self._segment, None
            segment.close()

    def _sync_segment(self) -> None:
        assert self._segment is not None
        try:
            self._segment.sync()
        except lmdb.Error as error:
            raise self._mark_failed(str(error)) from error

    def close(self) -> None:
        """Close cleanly, so that the next start needs no crash recovery."""
        if self._pid != os.getpid() or not self._closers:
            return
        try:
            if self._failure is None:
                # The WAL keeps its blocks for the next start.
                with contextlib.suppress(JournalFull, OpenSegmentDamaged), self._writing():
                    self._checkpoint()
                    self._write_back()
            if self._is_damaged and (path := self._lost_segment()) is not None:
                lock_path(path).unlink(missing_ok=True)  # it describes the lost file, which readers may keep open
            self._drop_segment()
            if self._is_damaged:
                with contextlib.suppress(JournalFull):
                    self._advance_commit()  # so that recovery notices an older copy of the segment
            if self._failure is None and self.position == self._segments_end and self._unflushed_segment is None:
                self._advance_commit()
                folder = self._lock.current_folder
                if not self._is_member:
                    self._remove_wal(folder)
                if folder is not None:
                    clear_running(folder)
        finally:
            self._close_all()

    def undo(self) -> None:
        """After a failed start, remove the journal if this writer created it and never used it. Call after `close`."""
        if not self.is_new or self.position != START or self._in_doubt:
            return
        self.is_new = False
        with contextlib.suppress(JournalError, OSError):  # another process has started using it
            lock = WriterLock(self.folder)
            self._closers.append(lock.close)
            for path in set(own_paths(self.folder)).difference(scan(self.folder).foreign):
                path.unlink()
            for folder in self._created_folders:
                folder.rmdir()
        self._close_all()

    def _close_all(self) -> None:
        while self._closers:
            self._closers.pop()()


def check_segment_bytes(segment_bytes: int) -> None:
    """Raise ValueError if segments cannot have this maximum size."""
    if segment_bytes < SEGMENT_BYTES_MIN or segment_bytes % SEGMENT_ALIGN_BYTES:
        raise ValueError(
            f"segment_bytes must be a multiple of {SEGMENT_ALIGN_BYTES} and at least {SEGMENT_BYTES_MIN}, "
            f"not {segment_bytes}"
        )


def _check_chain(values: Sequence[bytes | memoryview], end: Position) -> None:
    """Raise `JournalDamaged` or `OutOfOrder` unless these stored blocks are valid and follow `end`."""
    for value in values:
        block = Block(restored(value))
        block.check_crc()
        end.check_next(block)
        end = Position.after(block)


def _batches(values: Sequence[bytes | memoryview], bytes_max: int) -> Iterator[Sequence[bytes | memoryview]]:
    """Split values into batches of at most `bytes_max`. A larger value gets a batch of its own."""
    start = size_bytes = 0
    for offset, value in enumerate(values):
        size_bytes += len(value)
        if size_bytes > bytes_max and offset > start:
            yield values[start:offset]
            start, size_bytes = offset, len(value)
    if values:
        yield values[start:]


def _make_folder(folder: Path) -> list[Path]:
    """Create the journal's directory. Return the directories that were created, innermost first."""
    missing = [path for path in (folder, *folder.parents) if not path.exists()]
    make_folder(folder)
    contents = scan(folder)
    if not contents.has_meta:
        check_not_half_replaced(folder)
        # Sync the parents, or a power cut could lose the directory. Do so even if it already exists: a process may
        # have created it and been killed before syncing.
        for path in missing or [folder]:
            sync_parent(path)
    if not contents.has_meta and (contents.foreign or contents.segments):
        file_name = contents.foreign[0].name if contents.foreign else segment_path(folder, contents.segments[0]).name
        raise _not_a_journal_error(folder, file_name)
    if not contents.has_meta and (folder / WAL_NAME).exists():
        raise _not_a_journal_error(folder, WAL_NAME)
    if not contents.has_meta and recoverable_tail(folder, START):
        raise _not_a_journal_error(folder, TAIL_NAME)
    return missing


def _not_a_journal_error(folder: Path, file_name: str) -> NotAJournal:
    return NotAJournal(f"{folder} holds {file_name!r} but no journal; specify a new or empty directory")


def _moved_error(folder: Path, segment: Path, current_folder: Path | None) -> JournalMoved:
    if current_folder is None:
        pid = os.getpid()
        return JournalMoved(
            f"the journal {folder} was deleted while being written. Process {pid} holds its files open: copy them from "
            f"/proc/{pid}/fd before it exits"
        )
    if current_folder == folder.resolve():
        return JournalMoved(f"{segment} was moved, deleted or replaced while being written: restore it")
    return JournalMoved(
        f"the journal {folder} was moved to {current_folder} while being written: move it back, or restart the node "
        "with the new path. Starting with the old path would create an empty venue"
    )


def journal_error(error: OSError, folder: Path) -> JournalError:
    """The error for a failure to open or create a journal."""
    if error.errno in NO_SPACE:
        advice = f"{remedy(error.errno or 0)}, and start again. Nothing is lost, and it can still be read"
        return JournalFull(f"no space to open the journal in {folder}: {error.strerror}; {advice}")
    if error.errno in _READ_ONLY:
        return JournalReadOnly(f"cannot write to {folder}: {error.strerror}")
    if error.errno in (errno.ENOTDIR, errno.EEXIST):
        return NotAJournal(f"{folder} is not a directory")
    return JournalFailed(f"cannot open the journal in {folder}: {error}")
