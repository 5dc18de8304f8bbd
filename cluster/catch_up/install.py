"""Installs copied segments, snapshots and skips (overrides of poison commands) in a journal.

No segment is ever deleted: one that is damaged, or that precedes a gap, is moved to the directory `set-aside`.
"""

import bisect
import errno
import itertools
import os
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import lmdb

from seriatim._common.atomic_files import sync_folder
from seriatim._common.closeable import Closeable
from seriatim._common.log import Log
from seriatim.cluster.peer_service.intact_blocks import valid_blocks
from seriatim.cluster.peer_service.protocol import ChainConflict, NotSupplied, PeerError
from seriatim.cluster.peer_service.source import Source
from seriatim.errors import SnapshotRefused
from seriatim.journal import Block, JournalFailed, JournalFull, Meta, OutOfOrder
from seriatim.journal.format.layout import KEY, scan, segment_path, snapshot_path, unfinished_path
from seriatim.journal.format.packing import restored
from seriatim.journal.format.position import Position
from seriatim.journal.maintenance.recovery import PAGE_OVERHEAD_FACTOR, trim_and_sync
from seriatim.journal.storage.claims import replace_service_claims
from seriatim.journal.storage.environment import TREE_BYTES, create_environment
from seriatim.journal.storage.preallocation import adopt, discard
from seriatim.journal.system.disk_space import NO_SPACE
from seriatim.journal.system.permissions import file_mode, make_folder
from seriatim.recorder.truncation.holds import lacks_space
from seriatim.sequencer.recovery.overrides import seal
from seriatim.sequencer.recovery.snapshot_file import write_atomically
from seriatim.sequencer.replica import Replica

SET_ASIDE_NAME = "set-aside"
TREES = 4
"""Transactions whose tree pages a new segment has space for. LMDB reuses those of older ones."""

log = Log("seriatim.cluster")


def usable_blocks(values: list[bytes], first_index: int, position: Position | None) -> list[bytes]:
    """A source's stored blocks before the first invalid one. They must begin with `first_index`, and follow `position`
    if that is known. Raises NotSupplied and ChainConflict.
    """
    valid = valid_blocks(values, first_index)
    if values and not valid:
        raise NotSupplied(f"it sent an invalid block {first_index}")
    if valid and position is not None:
        try:
            position.check_next(Block(restored(valid[0])))
        except OutOfOrder as error:
            raise ChainConflict(f"it has another history: {error}") from None
    return valid


class NewSegments(Closeable):
    """Segments from `first_index` on, which are not part of the journal until `install`. Raises `JournalError`."""

    def __init__(self, meta: Meta, first_index: int) -> None:
        self._folder, self._next_index = meta.path.parent, first_index
        self._first_path = segment_path(self._folder, first_index)
        # A segment is replaced by a single file, because its readers remember where it ends.
        replaced_bytes = self._first_path.stat().st_size if self._first_path.exists() else 0
        self._bytes_max = max(meta.segment_bytes, replaced_bytes)
        self._paths: list[Path] = []
        self._size_bytes = 0

    def append(self, values: list[bytes]) -> None:
        """Add the next stored blocks."""
        with self._writing():
            if not self._paths or self._size_bytes >= self._bytes_max:
                self._paths.append(segment_path(self._folder, self._next_index))
                self._size_bytes = 0
                discard(unfinished_path(self._paths[-1]))
            self._size_bytes += sum(map(len, values))
            map_bytes = PAGE_OVERHEAD_FACTOR * self._size_bytes + TREES * TREE_BYTES
            entries = ((KEY.pack(index), value) for index, value in enumerate(values, self._next_index))
            environment = create_environment(unfinished_path(self._paths[-1]), map_bytes, metasync=False)
            with environment, environment.begin(write=True) as transaction, transaction.cursor() as cursor:
                cursor.putmulti(entries, append=True)
        self._next_index += len(values)

    def install(self) -> None:
        """Add the segments durably, and set aside the one that they replace. The last is added first, so that a crash
        hides no intact block.
        """
        with self._writing():
            if self._first_path.exists():
                set_aside(self._first_path, stays=bool(self._paths))
            for path in reversed(self._paths):
                trim_and_sync(unfinished_path(path))
                adopt(unfinished_path(path), path)

    @contextmanager
    def _writing(self) -> Iterator[None]:
        try:
            yield
        except (OSError, lmdb.Error) as error:
            code = error.code if isinstance(error, lmdb.Error) else error.errno
            # LMDB reports a short write as EIO.
            is_full = code in NO_SPACE or (code == errno.EIO and lacks_space(self._folder, TREE_BYTES))
            kind = JournalFull if is_full else JournalFailed
            raise kind(f"cannot write {self._first_path}: {error}; check the disk") from error

    def close(self) -> None:
        """Delete what was not installed."""
        for path in self._paths:
            discard(unfinished_path(path))


def set_aside(path: Path, *, stays: bool = False) -> None:
    """Move a segment out of the journal. If it `stays`, it also keeps its name, for an atomic replacement."""
    folder = path.parent / SET_ASIDE_NAME
    make_folder(folder)
    names = (folder / f"{path.name}.{number}" for number in itertools.count(1))
    target = next(name for name in names if not name.exists())
    if stays and path.is_file():
        os.link(path, target)
    else:
        path.rename(target)
        discard(path)  # its lock file
    sync_folder(folder)
    sync_folder(path.parent)
    log.warning("a segment was set aside; delete it once it is not needed", path=str(target))


def copy_snapshot(source: Source, meta: Meta, key: bytes, from_index: int) -> tuple[int, int, list[bytes]]:
    """Store the source's skips, its services' claims, and a valid snapshot taken after block `from_index` or a later
    one: the newest, unless a service needs an older one. Return the snapshot's index, and the first index and the
    values of blocks that link it to the log. Raises PeerError.
    """
    folder, claims = meta.path.parent, source.service_claims()
    for index in _by_preference(source.inventory().snapshots, claims.values()):
        if index < from_index or not (values := _linking_blocks(source, index)):
            continue
        first_block = Block(restored(values[0]))
        try:
            data = source.snapshot(index)
            with Replica.load(data, meta.cluster_id) as replica:
                block_hash = first_block.hash() if index == first_block.index else first_block.previous_hash
                if (replica.state.index, replica.state.header_hash) != (index, block_hash):
                    raise SnapshotRefused("it does not match the journal")
        except (SnapshotRefused, NotSupplied) as error:
            log.warning("snapshot skipped", error=f"member {source.member_id}, after block {index}: {error}")
            continue
        store_skips(meta, source.inventory().skips, key, Position.after_stored(values[-1]).next_seq)
        replace_service_claims(folder, {name: max(claimed, index) for name, claimed in claims.items()})
        write_atomically(snapshot_path(folder, index), data, lambda fd: os.fchmod(fd, file_mode(folder)))
        log.info("snapshot copied", member=source.member_id, index=index, bytes=len(data))
        return index, first_block.index, values
    raise NotSupplied(f"it has neither block {from_index} nor a later snapshot that can be used")


def _by_preference(snapshots: list[int], claimed: Collection[int]) -> list[int]:
    """The snapshots that precede all `claimed` history, newest first, and then the others, which lose ever more."""
    count = bisect.bisect_right(snapshots, min(claimed)) if claimed else len(snapshots)
    return [*reversed(snapshots[:count]), *snapshots[count:]]


def _linking_blocks(source: Source, index: int) -> list[bytes]:
    """The source's blocks from a snapshot's last one on, or from the next if that one is lost."""
    for first_index in (index, index + 1):
        with suppress(NotSupplied):
            return usable_blocks(source.blocks(first_index, unchecked=True), first_index, None)
    return []


def start_journal_at(meta: Meta, first_index: int) -> None:
    """Make the segment that starts at `first_index` the journal's first, and set the older ones aside. An interrupted
    call leaves a gap before that segment, so the journal cannot be opened until `repair` has run.
    """
    folder = meta.path.parent
    meta.set_first_segment(first_index)
    if meta.newest_segment < first_index:
        meta.set_newest_segment(first_index)
    contents = scan(folder)
    for index in contents.snapshots:
        if index < first_index - 1:  # the blocks after it are gone
            snapshot_path(folder, index).unlink(missing_ok=True)
    for first in contents.segments:
        if first < first_index:
            set_aside(segment_path(folder, first))


def store_skips(meta: Meta, skips: dict[int, bytes], key: bytes, next_seq: int) -> None:
    """Store the source's skips of the commands before `next_seq`. Raises PeerError if one is not signed with `key`."""
    for seq in sorted(skips.keys() - meta.skips().keys()):
        if seq >= next_seq:
            return
        if skips[seq] != seal(key, meta.cluster_id, seq, int.from_bytes(skips[seq][:4], "little")):
            raise PeerError(f"its override for seq {seq} is not signed with this member's key (--key-file)")
        meta.put_skip(seq, skips[seq])
