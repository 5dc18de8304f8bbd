"""Archives of truncated segments. A journal's archive is a backup; a derived log's is a log of the same kind."""

import os
from contextlib import closing, suppress
from pathlib import Path

import numpy as np

from seriatim.errors import SeriatimError
from seriatim.journal import HistoryTruncated, JournalFailed, JournalReader
from seriatim.journal.format.layout import scan, segment_path, unfinished_path
from seriatim.journal.maintenance.backup import segment_snapshots
from seriatim.journal.maintenance.verification import disk_mismatch
from seriatim.journal.storage.claims import WarningLogger
from seriatim.journal.storage.lock import WriterLock
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.journal.storage.preallocation import adopt
from seriatim.journal.system.permissions import make_folder, open_new
from seriatim.recorder.event_log.layout import format_of, read_meta, segments, write_meta
from seriatim.recorder.event_log.ownership import check_ownership, take_ownership
from seriatim.recorder.event_log.quarantine import set_aside
from seriatim.recorder.event_log.segment_file import record_header
from seriatim.recorder.ledger import LedgerReplica
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.recovery.snapshot_store import restore_replica, store_snapshot

COPY_BYTES = 1 << 20


def add_segment_snapshots(archive: Path, end_index: int, key: bytes, log: WarningLogger) -> None:
    """Give each segment before block `end_index` a snapshot, so that no seq needs a long replay. A failure is
    only logged, because no data is lost.
    """
    try:
        with JournalReader(archive) as reader:
            cluster_id, existing = reader.meta.cluster_id, segment_snapshots(archive)
            for first in scan(archive).segments[1:]:
                if first >= end_index or first in existing:
                    continue
                # An archive of a journal that was already truncated may begin before its oldest snapshot.
                with (
                    suppress(HistoryTruncated),
                    restore_replica(reader, key, log, LedgerReplica, last_index=first - 1) as replica,
                ):
                    replay(remaining_blocks(reader, first - 1), replica)
                    store_snapshot(archive, replica.save(cluster_id), replica.state, cluster_id, keeps_older=True)
    except (SeriatimError, OSError) as error:
        log.warning("snapshot failed in the archive", archive=str(archive), error=str(error))


def archive_segment(folder: Path, first_seq: int, archive: Path, cluster_id: bytes, row: np.dtype) -> None:
    """Durably add a finished segment of the derived log in `folder` to its archive. Archived records from that seq on,
    which a restore has made obsolete, are set aside. Raises `JournalError`, OSError.
    """
    make_folder(archive)
    check_ownership(archive, cluster_id, row)  # first, so as not to leave a lock file in a foreign directory
    with closing(WriterLock(archive)):
        take_ownership(archive, cluster_id, row)
        if (version := format_of(read_meta(folder))) > format_of(read_meta(archive)):
            write_meta(archive, cluster_id, row, version)
        is_archived = first_seq in segments(archive)
        if not is_archived or record_header(archive, first_seq) != record_header(folder, first_seq):
            set_aside(archive, first_seq)
        _copy(segment_path(folder, first_seq), segment_path(archive, first_seq))


def _copy(source: Path, target: Path) -> None:
    """Copy the used pages of a segment, and verify that the copy has reached the disk."""
    unfinished, remaining = unfinished_path(target), used_bytes(source)
    with source.open("rb") as original, open(unfinished, "wb", opener=open_new) as copy:
        while data := original.read(min(remaining, COPY_BYTES)):
            remaining -= copy.write(data)
        copy.flush()
        os.fsync(copy.fileno())
    if problem := disk_mismatch(unfinished):
        raise JournalFailed(f"the copy {unfinished} cannot be read back: {problem}; check the disk")
    adopt(unfinished, target)
