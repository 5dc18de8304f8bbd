"""The journal of a cluster member: its creation, and the stored blocks that other members copy from it."""

import bisect
from collections.abc import Collection
from contextlib import closing
from pathlib import Path

import lmdb

from seriatim.journal.errors import HistoryTruncated, JournalDamaged, JournalError, NotAJournal
from seriatim.journal.format.layout import check_utf8_path, is_vacant, scan, sync_parent
from seriatim.journal.format.position import START
from seriatim.journal.storage.lock import WriterLock
from seriatim.journal.storage.meta import Meta, create_member_meta
from seriatim.journal.storage.segment import Segment
from seriatim.journal.storage.wal import PAGE_BYTES, WAL_BYTES_MAX, Appender
from seriatim.journal.system.permissions import make_folder
from seriatim.journal.writer import SEGMENT_BYTES, check_segment_bytes, journal_error

MEMBER_WAL_BYTES = 64 << 20
MEMBER_WAL_BYTES_MIN = 17 << 20
"""Minimum size of a member's write-ahead log. One record, at most an eighth of the log, must hold two uncommitted
blocks of 1 MiB, and the empty blocks of later elections; otherwise the member can stall for good.
"""


def check_wal_bytes(wal_bytes: int) -> None:
    """Raise ValueError unless a member's write-ahead log can have this size."""
    if not MEMBER_WAL_BYTES_MIN <= wal_bytes <= WAL_BYTES_MAX or wal_bytes % PAGE_BYTES:
        raise ValueError(
            f"wal_bytes is {wal_bytes}, but must be a multiple of {PAGE_BYTES} from {MEMBER_WAL_BYTES_MIN} to "
            f"{WAL_BYTES_MAX}"
        )


def create_member_journal(
    folder: Path,
    *,
    cluster_id: bytes,
    member_id: int,
    members: Collection[int],
    learners: Collection[int] = (),
    schema_ir: bytes,
    schema_version: int,
    segment_bytes: int = SEGMENT_BYTES,
    wal_bytes: int = MEMBER_WAL_BYTES,
) -> None:
    """Create a member's empty journal in a missing or empty directory. `wal_bytes` is the size of its write-ahead log.

    `members` and `learners` are the cluster's first voters and learners. A member that is added later has neither, and
    learns the membership from its peers.

    Raises `NotAJournal` if the directory is not empty, `JournalFull`, `JournalReadOnly`, `JournalFailed`.
    """
    check_segment_bytes(segment_bytes)
    check_wal_bytes(wal_bytes)
    ids = [*members, *learners] or [member_id]
    if len(cluster_id) != 16 or member_id not in ids or min(ids) < 1:
        raise ValueError("cluster_id must have 16 bytes, and member_id must be one of members, which are positive")
    check_utf8_path(folder)
    try:
        missing = [path for path in (folder, *folder.parents) if not path.exists()]
        make_folder(folder)
        if not is_vacant(folder):
            raise NotAJournal(f"{folder} is not empty; specify a new or empty directory for member {member_id}")
        for path in missing or [folder]:
            sync_parent(path)
        with closing(WriterLock(folder)):
            Appender(folder, wal_bytes, START).close()
            create_member_meta(
                folder,
                cluster_id=cluster_id,
                member_id=member_id,
                members=members,
                learners=learners,
                schemas={schema_version: schema_ir},
                segment_bytes=segment_bytes,
                wal_bytes=wal_bytes,
            )
    except lmdb.Error as error:
        raise journal_error(OSError(error.code, str(error)), folder) from error
    except OSError as error:
        raise journal_error(error, folder) from error


def check_not_member(meta: Meta) -> None:
    """Raise `JournalError` for a member's journal: if a single node ran on it, it would diverge from the cluster."""
    if meta.is_standby:
        raise JournalError(
            f"{meta.path.parent} is the journal of a standby: run `seriatim up` on its host's directory, or promote "
            "it with `seriatim cluster recover`"
        )
    if meta.is_member:
        raise JournalError(
            f"{meta.path.parent} is the journal of a cluster member (id {meta.node_id}): run `seriatim up` on the "
            "directory that has its cluster.toml, or run a single node on a copy made by `seriatim journal backup`"
        )


def read_stored(folder: Path, first_index: int, bytes_max: int) -> list[bytes]:
    """Consecutive blocks from `first_index` on, unchecked and as one segment stores them: as many as fit into
    `bytes_max`, but at least one. Empty if that block is not in a segment yet.

    Raises `HistoryTruncated`, `JournalDamaged`.
    """
    segments = scan(folder).segments
    slot = bisect.bisect_right(segments, first_index) - 1
    if slot < 0:
        if not segments:
            return []
        raise HistoryTruncated(
            f"block {first_index} was truncated; the journal in {folder} begins with block {segments[0]}", segments[0]
        )
    end_index = segments[slot + 1] if slot + 1 < len(segments) else None
    try:
        with Segment(folder, segments[slot]) as segment:
            values = segment.read_stored(first_index, end_index, bytes_max)
    except FileNotFoundError:
        if segments[slot] in scan(folder).segments:
            raise
        return read_stored(folder, first_index, bytes_max)  # truncated since the scan
    if not values and end_index is not None:
        raise JournalDamaged(f"block {first_index} is missing from {folder}", segment.path, first_index)
    return values
