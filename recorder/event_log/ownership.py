"""Ensures that an event log is only written to a directory that is empty or holds the same journal's log."""

from pathlib import Path

import numpy as np

from seriatim.engine import EVENT
from seriatim.journal.errors import EventLogMismatch
from seriatim.journal.format.layout import segment_path
from seriatim.journal.storage.preallocation import discard
from seriatim.journal.system.disk_space import reserve_lock_file
from seriatim.recorder.event_log.examination import examine
from seriatim.recorder.event_log.layout import (
    LogContents,
    describe,
    format_of,
    has_damaged_meta,
    is_other_kind,
    read_meta,
    scan_log,
    write_meta,
)
from seriatim.recorder.event_log.quarantine import set_aside
from seriatim.recorder.event_log.segment_file import stored_format


def check_ownership(folder: Path, cluster_id: bytes, row: np.dtype = EVENT) -> LogContents:
    """Scan the directory without changing it. Raises `EventLogMismatch` unless this journal's log may be written
    there.
    """
    contents = scan_log(folder)
    if contents.foreign:
        name = contents.foreign[0].name
        raise EventLogMismatch(f"{folder} holds {name!r}, which is not part of an event log; specify a new directory")
    if has_damaged_meta(folder, cluster_id, row):
        return contents
    meta = read_meta(folder)
    if meta is not None and meta.get("cluster") != describe(cluster_id)["cluster"]:
        raise EventLogMismatch(f"{folder} holds the event log of another journal; specify a new directory")
    if meta is not None and is_other_kind(meta, row):
        raise EventLogMismatch(
            f"{folder} holds a log of another kind: a recorder's events and a publisher's packets need separate "
            "directories; specify a new directory"
        )
    if meta is None and contents.segments and not any(end.index for end in examine(folder, row_bytes=row.itemsize)):
        # A journal and the other kind of log use the same segment names.
        raise EventLogMismatch(
            f"{folder} holds no readable log.json, and its segments are not those of an event log; "
            "specify a new directory"
        )
    return contents


def take_ownership(folder: Path, cluster_id: bytes, row: np.dtype = EVENT, *, can_remake: bool = True) -> bool:
    """Make the directory this journal's event log. Return True if segments in another release's format were set aside,
    which requires `can_remake`. The caller holds the writer lock. Raises `EventLogMismatch`, `JournalFull`, OSError.
    """
    contents = check_ownership(folder, cluster_id, row)
    for path in contents.unfinished:
        discard(path)
    meta = None if has_damaged_meta(folder, cluster_id, row) else read_meta(folder)
    expected_meta = describe(cluster_id, row, format_of(meta))
    is_other_format = bool(contents.segments) and meta not in (None, expected_meta)
    if is_other_format and not can_remake:
        raise EventLogMismatch(
            f"{folder} holds a log in another release's format, and the journal no longer has the blocks to rebuild "
            "it: specify a new directory, and read this log with that release"
        )
    if is_other_format:
        set_aside(folder, 0)
    else:
        for first_seq in contents.segments:
            reserve_lock_file(segment_path(folder, first_seq))
    if meta != expected_meta:
        write_meta(folder, cluster_id, row, stored_format(folder))
    return is_other_format
