"""The journal's writer: appends blocks durably, to the tail or to a segment."""

import contextlib
import errno
import os
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import lmdb

from seriatim._common.closeable import Closeable
from seriatim._native import ffi
from seriatim.journal.errors import (
    BlockTooLarge,
    JournalClosed,
    JournalError,
    JournalFailed,
    JournalFull,
    JournalMoved,
    JournalReadOnly,
    NotAJournal,
    TooManyReaders,
    UsedAfterFork,
)
from seriatim.journal.format.block import HEADER_BYTES, Block, block_bytes
from seriatim.journal.format.layout import (
    META_NAME,
    NEWEST_FORMAT,
    TAIL_NAME,
    WAL_NAME,
    check_name,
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
from seriatim.journal.storage.segment import Segment
from seriatim.journal.storage.segment_size import grown_bytes, next_bytes
from seriatim.journal.storage.tail import (
    PAGE_BYTES,
    PAGES_MAX,
    RESERVED_BYTES_PER_BLOCK,
    Tail,
    recoverable_tail,
    remove_tail,
)
from seriatim.journal.storage.wal import Wal
from seriatim.journal.system.disk_space import NO_SPACE, check_space, remedy, reserve
from seriatim.journal.system.page_cache import CacheHandover
from seriatim.journal.system.permissions import make_folder
from seriatim.journal.system.write_back import write_back

SEGMENT_BYTES = 256 << 20
SEGMENT_BYTES_MIN = 256 << 10
SEGMENT_ALIGN_BYTES = 64 << 10
SPARES = 2
BATCHES_PER_SEGMENT = 8
"""A commit of several blocks takes at most this part of the smallest segment."""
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


class JournalWriter(Closeable):
    """Appends blocks to a journal, which it creates if the directory is missing or empty. Not thread-safe.

    Each `append` is durable when it returns. The writer starts a new segment when opened and whenever one is full.
    Segment sizes grow with the log, up to `segment_bytes`.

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
        check_name(self.folder)
        self.counters = WriterCounters()
        self._pid = os.getpid()
        self._segment_bytes = segment_bytes
        self._segment: Segment | None = None
        self._segment_used_bytes = 0
        self._cache_handover: CacheHandover | None = None
        self._failure: str | None = None
        self._in_doubt = False
        self._unflushed_segment: int | None = None
        """First index of a segment in which a commit failed, until that segment is written back."""
        self._position = START
        self._tail: Tail | None = None
        self._wal: Wal | None = None
        self._synced_index = 0
        self._batch_bytes = grown_bytes(0, segment_bytes) // BATCHES_PER_SEGMENT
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
            check_space(self.folder, grown_bytes(0, self._segment_bytes), 1 + spares)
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
        self._position = self.recovery.position
        self._synced_index = self._position.index
        if self.meta.is_member:
            self._wal = Wal(self.folder, self._position.index)
            self._closers.append(self._wal.close)
        else:
            self._open_tail()
        mark_running(self.folder)
        self._preallocator = Preallocator(
            self.folder,
            self._segment_bytes,
            spares,
            self.recovery.spares,
            log_bytes=self._log_bytes,
            appended_bytes=lambda: self.counters.bytes,
        )
        self._closers += [self._preallocator.close, self._drop_segment]
        if spares:
            self._preallocator.wait_ready(1, _FIRST_SPARE_TIMEOUT_S)
        # On a full disk the journal stays readable, and the first append raises `JournalFull`.
        with contextlib.suppress(JournalFull):
            self._roll()

    def _open_tail(self) -> None:
        pages = min(PAGES_MAX, self._segment_bytes // RESERVED_BYTES_PER_BLOCK)
        if pages * PAGE_BYTES < self.meta.tail_bytes:
            self.meta.release_tail()  # otherwise recovery would report the smaller tail as truncated
        try:
            self._tail = Tail(self.folder, self._position.index, pages)
        except OSError as error:
            if error.errno not in NO_SPACE:
                raise
            return  # every block goes into its segment
        self._closers.append(self._tail.close)

    def _log_bytes(self) -> int:
        return self.recovery.log_bytes + self.counters.stored_bytes

    @property
    def position(self) -> Position:
        """The end of the log: what the next block must follow."""
        return self._position

    def wait_prepared(self, count: int, timeout_s: float) -> bool:
        """Wait until `count` segments are preallocated. Return False on timeout, or if one cannot be created."""
        return self._preallocator.wait_ready(count, timeout_s)

    def pack_blocks(self) -> None:
        """Upgrade the journal to the newest format, irreversibly: large blocks are stored packed, and older releases
        refuse the journal. Raises `JournalFull` and `JournalFailed`.
        """
        self._check_usable()
        self.meta.raise_format(NEWEST_FORMAT)
        self._format_version = NEWEST_FORMAT

    def append(
        self, index: int, block: Any, on_durable: Callable[[int], object] = _ignore, *, packed: Any = None
    ) -> None:
        """Commit a block (any contiguous buffer) as log entry `index`.

        `on_durable(index)` is called as soon as the block is on disk, before the writer's bookkeeping; from then on the
        buffer may change. A node passes the block that it has already packed as `packed`: see `stored_value`.

        Raises `OutOfOrder`, `JournalDamaged` or `BlockTooLarge` if the block does not continue the log, is malformed or
        is too large; nothing has changed then. Raises `JournalFull` if there is no space: append the block again later.
        Raises `JournalFailed` on a disk error, after which the writer is unusable.
        """
        self._check_usable()
        if self._wal is not None:
            raise JournalError(f"{self.folder} is a cluster member's journal, to which only the member can append")
        entry = Block(block)
        entry.header = memoryview(bytes(entry.header))  # hashed after `on_durable`, when the buffer may change
        if entry.index != index:
            raise JournalError(f"the block's index is {entry.index}, not {index}")
        if packed is not None and packed[:HEADER_BYTES] != entry.header:
            raise JournalError(f"the packed data is not that of block {index}")
        self._take_back_tail()
        if self._in_doubt:
            self._resolve_in_doubt()
        self._position.check_next(entry)
        self._in_doubt = True
        self._store(entry, packed)
        on_durable(index)
        if self._tail is not None:
            self._tail.publish()
        self._position = Position.after(entry)
        self._in_doubt = False
        self._count_appended(1, len(entry))
        if self._tail is not None and self._segment is not None:
            self._tail.lend(self._position)

    def append_stored(self, values: Sequence[bytes | memoryview]) -> None:
        """Durably append committed blocks, as another journal's segments store them. Raises as `append`; after
        `JournalFull`, `position` tells how many were appended.
        """
        self.checkpoint()
        _check_chain(values, self._position)
        for batch in _batches(values, self._batch_bytes):
            self._commit_stored(batch)
        self._sync_commits()

    def checkpoint(self) -> int:
        """Move all published blocks durably to segments, and return the index of the segments' last block. Raises
        `JournalFull`, `JournalMoved` and `JournalFailed`.
        """
        self._check_usable()
        self._take_back_tail()
        self._checkpoint()
        try:
            for batch in self._wal.batches(self._position, self._batch_bytes) if self._wal is not None else ():
                self._commit_stored(batch)
        except OSError as error:
            raise self._write_error(error.errno or 0, str(error)) from error
        self._sync_commits()
        return self._position.index

    def _commit_stored(self, values: Sequence[bytes | memoryview]) -> None:
        self._commit(self._position.index + 1, values)
        self._position = Position.after_stored(values[-1])
        self._count_appended(len(values), sum(map(block_bytes, values)))

    def _sync_commits(self) -> None:
        if self._synced_index < self._position.index:
            if self._segment is not None:
                self._sync_segment()
            self._write_back()
            self._synced_index = self._position.index

    @property
    def lent_tail(self) -> Any:
        """The `seriatim_tail_t` through which a node appends small blocks itself. The writer catches up with them at
        its next call.
        """
        return self._tail.lent if self._tail is not None else ffi.new("seriatim_tail_t *")

    def _take_back_tail(self) -> None:
        """Catch up with the blocks that a node has appended to the tail."""
        if self._tail is None:
            return
        try:
            run = self._tail.take_back(self._position)
        except OSError as error:
            raise self._write_error(error.errno or 0, str(error)) from error
        if run is not None:
            self._count_appended(run.end.index - self._position.index, len(run.data))
            self._position = run.end
        if code := self._tail.lent.error:  # the node failed to write the next block
            self._tail.lent.error = 0
            raise self._write_error(code, os.strerror(code))

    def _count_appended(self, blocks: int, size_bytes: int) -> None:
        self.counters.blocks += blocks
        self.counters.bytes += size_bytes
        if self._cache_handover is not None:
            self._cache_handover.follow(self._segment_used_bytes)

    def check_place(self) -> None:
        """Raise `JournalMoved` if the current segment or the tail was moved, deleted or replaced."""
        self._check_segment_path()
        files = self._tail or self._wal
        for path, key in files.keys.items() if files is not None else ():
            if not is_in_place(path, key):
                raise JournalMoved(
                    f"{path} was moved, deleted or replaced while being written, so readers miss the newest blocks: "
                    "restore it, or stop the node, which writes them to a segment"
                )

    def _check_segment_path(self) -> None:
        segment = self._segment
        # Compare again at the end: a checkpoint in another thread may have replaced the segment meanwhile.
        if segment is not None and not is_in_place(segment.path, segment.environment.key) and segment is self._segment:
            raise _moved_error(self.folder, segment.path, self._lock.current_folder)

    def _check_usable(self) -> None:
        if self._pid != os.getpid():
            raise UsedAfterFork(f"the writer of {self.folder} belongs to process {self._pid}")
        if self._failure is not None:
            raise JournalFailed(self._failure)
        if not self._closers:
            raise JournalClosed(f"the writer of {self.folder} is closed")

    def _store(self, entry: Block, packed: Any) -> None:
        if self._segment is None:
            self._roll()  # fails without space for a segment, even if the tail could take the block
        tail = self._tail if self._tail is not None and self._tail.accepts(entry) else None
        if tail is None or not tail.has_capacity(entry):
            self._checkpoint()
        if tail is None:
            self._commit(entry.index, [stored_value(entry, self._format_version, packed)])
            return
        try:
            tail.put(entry)
        except OSError as error:
            raise self._write_error(error.errno or 0, str(error)) from error

    def _checkpoint(self) -> None:
        """Move the tail's blocks to a segment. Raises as `append`."""
        if self._tail is None or not self._tail_blocks:
            return
        first_index = self._checkpointed_index + 1
        if self._segment is not None and self._segment.holds(first_index):
            self._roll()  # Ctrl-C came just after the commit: a new segment supersedes what it wrote
        self._commit(first_index, self._tail_blocks)
        self._sync_segment()
        self._tail.clear()

    def _commit(self, first_index: int, values: Sequence[bytes | memoryview]) -> None:
        if self._segment is None:
            self._roll()
        try:
            self._put(first_index, values)
        except lmdb.MapFullError:
            self._commit_in_next_segment(first_index, values)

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
        self._commit(first_index, values)

    def _put(self, first_index: int, values: Sequence[bytes | memoryview]) -> None:
        assert self._segment is not None
        try:
            size_bytes = self._segment.put_values(first_index, values)
        except lmdb.MapFullError:
            raise
        except (lmdb.Error, OSError) as error:
            # Whatever the outcome of the commit, a new segment at this index supersedes what it wrote.
            self._unflushed_segment = self._segment.first_index
            self._drop_segment()
            code = error.code if isinstance(error, lmdb.Error) else error.errno or 0
            raise self._write_error(code, str(error)) from error
        self.counters.stored_bytes += size_bytes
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
                is_intact = self._checkpointed_index < segment.first_index or segment.holds(self._checkpointed_index)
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
            f"the commit after block {self._position.index} in {self.folder} failed: {reason}. "
            "Check the disk, then restart: the journal is verified at startup"
        )
        return JournalFailed(self._failure)

    def _resolve_in_doubt(self) -> None:
        """Determine the outcome of an append that an exception (Ctrl-C) interrupted."""
        last = self._segment.last() if self._segment is not None else None
        if self._tail_blocks:
            last = Block(self._tail_blocks[-1])
        if last is not None and last.index == self._position.index + 1:
            self._position = Position.after(last)
        self._in_doubt = False

    def _roll(self, min_bytes: int = 0) -> None:
        """Start a segment at the next index, replacing any file of that name: nothing in such a file was
        acknowledged.
        """
        self._check_segment_path()
        closed_path = self._segment.path if self._segment is not None else None
        self._drop_segment()
        self._write_back()
        first_index = self._checkpointed_index + 1
        path = segment_path(self.folder, first_index)
        try:
            if not self._preallocator.take(path, min_bytes):
                size_bytes = min_bytes or next_bytes(self.folder, self._log_bytes(), self._segment_bytes)
                make_segment_file(path, size_bytes, reserve)
                self.counters.unprepared += 1
                self._cache_handover = CacheHandover(closed_path) if closed_path is not None else None
        except OSError as error:
            raise self._write_error(error.errno or 0, str(error)) from error
        # Record it before any of its blocks is acknowledged, so that recovery notices if it goes missing.
        self.meta.set_newest_segment(first_index, tail_bytes=0 if self._tail is None else self._tail.size_bytes)
        self._segment = Segment(self.folder, first_index)
        self._segment_used_bytes = 0
        self.counters.segments += 1
        self._advance_commit()

    def _advance_commit(self) -> None:
        """Advance the commit position. In a single-node cluster every durable block is committed. Readers rely on that,
        so the stored position may lag.
        """
        if self.meta.committed().is_lower_bound:
            self.meta.set_commit(self._checkpointed_index)

    @property
    def _tail_blocks(self) -> list[bytes]:
        """The blocks that are only in the tail."""
        return [] if self._tail is None else self._tail.blocks

    @property
    def _checkpointed_index(self) -> int:
        """Index of the last block that is in a segment."""
        return Block(self._tail_blocks[0]).index - 1 if self._tail_blocks else self._position.index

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
                with contextlib.suppress(JournalFull):  # the tail keeps its blocks for the next start
                    self._take_back_tail()
                    self._checkpoint()
                    if self._wal is not None:
                        self.checkpoint()
                    self._write_back()
            self._drop_segment()
            if self._failure is None and not self._tail_blocks and self._unflushed_segment is None:
                self._advance_commit()
                self.meta.release_tail()
                if (folder := self._lock.current_folder) is not None:
                    remove_tail(folder)
                    clear_running(folder)
        finally:
            self._close_all()

    def undo(self) -> None:
        """After a failed start, remove the journal if this writer created it and never used it. Call after `close`."""
        if not self.is_new or self._position != START or self._in_doubt:
            return
        self.is_new = False
        with contextlib.suppress(JournalError, OSError):  # another process has started using it
            lock = WriterLock(self.folder)
            self._closers.append(lock.close)
            for path in set(self.folder.iterdir()).difference(scan(self.folder).foreign):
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
    """Split values into batches of at most `bytes_max`, or of one value."""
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
        # Sync the parents, or a power cut could lose the directory. An existing one may have just been created by a
        # start that was killed.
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
        "with the new path. A start with the old path would begin an empty venue"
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
