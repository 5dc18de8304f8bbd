"""Installs copied segments, snapshots and skips (overrides of poison commands) in a journal whose writer is closed.

No segment is ever deleted: one that is damaged, or that precedes a gap, is moved to the directory `set-aside`.
"""

import itertools
import os
from pathlib import Path

import lmdb

from seriatim._common.log import Log
from seriatim.cluster.peer_service.protocol import PeerError
from seriatim.cluster.peer_service.source import Inventory, Source
from seriatim.errors import SnapshotRefused
from seriatim.journal import Block, JournalDamaged, JournalFailed, JournalFull, Meta, OutOfOrder
from seriatim.journal.format.layout import KEY, scan, segment_path, snapshot_path, sync_folder, unfinished_path
from seriatim.journal.format.packing import restored
from seriatim.journal.format.position import Position
from seriatim.journal.maintenance.recovery import trim_and_sync
from seriatim.journal.storage.environment import create_environment
from seriatim.journal.storage.preallocation import adopt, discard
from seriatim.journal.system.disk_space import NO_SPACE
from seriatim.journal.system.permissions import file_mode, make_folder
from seriatim.sequencer.recovery.overrides import seal
from seriatim.sequencer.recovery.snapshot_file import write_atomically
from seriatim.sequencer.replica import Replica

SET_ASIDE_NAME = "set-aside"
PAGE_BYTES = 4_096

log = Log("seriatim.cluster")


def check_blocks(values: list[bytes], first_index: int, position: Position | None) -> Position:
    """Check stored blocks, which must begin with `first_index` and follow `position` if that is known. Return the
    position after them. Raises PeerError.
    """
    for index, value in enumerate(values, first_index):
        try:
            block = Block(restored(value))
            block.check_crc()
            if block.index != index:
                raise OutOfOrder(f"expected block {index}, but received block {block.index}")
            (position or Position.before(block)).check_next(block)
        except (JournalDamaged, OutOfOrder) as error:
            raise invalid_block(error) from None
        position = Position.after(block)
    assert position is not None, "there is at least one value"
    return position


def invalid_block(error: JournalDamaged | OutOfOrder) -> PeerError:
    """The error to raise when a source has sent an invalid block."""
    return PeerError(f"it sent an invalid block: {getattr(error, 'detail', error)}")


def write_segment(folder: Path, first_index: int, values: list[bytes]) -> None:
    """Create a segment atomically and durably. Raises `JournalError`."""
    path = segment_path(folder, first_index)
    unfinished = unfinished_path(path)
    map_bytes = 3 * sum(map(len, values)) + 64 * (len(values) + PAGE_BYTES)
    try:
        discard(unfinished)
        environment = create_environment(unfinished, map_bytes)
        with environment, environment.begin(write=True) as transaction, transaction.cursor() as cursor:
            cursor.putmulti(((KEY.pack(index), value) for index, value in enumerate(values, first_index)), append=True)
        trim_and_sync(unfinished)
        adopt(unfinished, path)
    except (OSError, lmdb.Error) as error:
        discard(unfinished)
        kind = (
            JournalFull if (error.code if isinstance(error, lmdb.Error) else error.errno) in NO_SPACE else JournalFailed
        )
        raise kind(f"cannot write {path}: {error}; check the disk, and start the member again") from error


def set_aside(path: Path) -> None:
    """Move a segment out of the journal."""
    folder = path.parent / SET_ASIDE_NAME
    make_folder(folder)
    names = (folder / f"{path.name}.{number}" for number in itertools.count(1))
    target = path.rename(next(name for name in names if not name.exists()))
    discard(path)  # its lock file
    sync_folder(folder)
    sync_folder(path.parent)
    log.warning("a segment was set aside; delete it once it is not needed", path=str(target))


def copy_snapshot(source: Source, inventory: Inventory, meta: Meta, from_index: int) -> tuple[int, list[bytes]]:
    """Store the source's newest valid snapshot taken after block `from_index` or a later one. Return the first index
    and the values of a segment that links the snapshot to the source's journal. Raises PeerError.
    """
    folder = meta.path.parent
    for index in reversed(inventory.snapshots):
        first_index = max(index, inventory.first_index)
        # A recorder may have taken the snapshot before its last block was in a segment.
        if index < max(from_index, inventory.first_index - 1) or not (values := source.blocks(first_index)):
            continue
        check_blocks(values, first_index, None)
        first_block = Block(restored(values[0]))
        data = source.snapshot(index)
        try:
            with Replica.load(data, meta.cluster_id) as replica:
                block_hash = first_block.hash() if index == first_index else first_block.previous_hash
                if (replica.state.index, replica.state.header_hash) != (index, block_hash):
                    raise SnapshotRefused("it does not match the journal")
        except SnapshotRefused as error:
            log.warning("snapshot skipped", error=f"member {source.member_id}, after block {index}: {error}")
            continue
        write_atomically(snapshot_path(folder, index), data, lambda fd: os.fchmod(fd, file_mode(folder)))
        log.info("snapshot copied", member=source.member_id, index=index, bytes=len(data))
        return first_index, values
    raise PeerError(f"its journal begins with block {inventory.first_index}, and it has no snapshot that can be used")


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
