"""Truncates a journal from the front, by whole segments, as far as they are no longer needed.

Recovery needs the blocks after the oldest snapshot, and each reader the blocks after its claim. A command is removed
only if an event log holds its events, which is verified by reading them again. The new start is durable before any
segment is removed, and segments are removed oldest first, so a power cut always leaves a valid journal.
"""

import os
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from seriatim.errors import SnapshotRefused
from seriatim.journal import HistoryTruncated, JournalReader
from seriatim.journal.format.layout import scan, segment_path, snapshot_path, sync_folder
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.maintenance.inventory import check_complete
from seriatim.journal.maintenance.verification import disk_mismatch
from seriatim.journal.storage.bounds import journal_start
from seriatim.journal.storage.claims import WarningLogger, readers
from seriatim.journal.storage.environment import used_bytes
from seriatim.journal.storage.lock import truncating
from seriatim.journal.storage.meta import Meta
from seriatim.journal.storage.preallocation import discard
from seriatim.journal.storage.segment import Segment
from seriatim.journal.storage.segment_size import grown_bytes, segments_bytes
from seriatim.recorder.event_log import examine
from seriatim.sequencer.recovery.snapshot_file import load_snapshot

SNAPSHOTS_MIN = 2
"""Valid snapshots required: with only one, a single damaged file would lose all earlier state."""
SEGMENTS_MIN = 2
"""Every start reads the last two segments."""
FREE_SEGMENTS_MIN = 3
"""A disk without space for this many more segments is nearly full."""
EVENT_LOG_WRITER = "recorder"
"""A claim with this reader name belongs to an event log."""


@dataclass(frozen=True, slots=True)
class TruncationResult:
    """The result of a truncation."""

    removed: int
    """Number of segments removed."""
    removed_bytes: int
    first_index: int
    """Index of the journal's new first block."""
    first_seq: int
    held_by: str
    """The reason why fewer segments were removed than requested; otherwise empty."""


class Limit(NamedTuple):
    """A bound on truncation, with its reason."""

    last_index: int
    """The last block that may be removed."""
    reason: str


def truncate(
    folder: Path, log: WarningLogger, *, keep_bytes: int = 0, key: bytes = b"", archive: Path | None = None
) -> TruncationResult:
    """Remove the oldest segments while the rest still amount to `keep_bytes`. If `archive` is given, that backup is
    updated first and holds everything removed. Logs claims that lapse.

    Raises `JournalLocked` during a backup, verification or other truncation, `JournalDamaged` if the journal is
    incomplete, and the errors of reading, `backup` and deleting.
    """
    check_complete(folder)  # otherwise the new start would hide a lost segment
    limits = []
    if archive is not None:
        removable, held_by = _removable(folder, log, keep_bytes)
        # A reader may advance after the backup, releasing blocks that the archive does not have.
        limits = [
            Limit(backup(folder, archive).last_index, f"{archive} ends there") if removable else Limit(0, held_by)
        ]
    with truncating(folder), JournalReader(folder) as reader:
        segments = scan(folder).segments
        removable, held_by = _removable(folder, log, keep_bytes, *limits)
        if removable:
            last_seq = _last_seq(folder, removable[-1], segments[len(removable)])
            problem = _snapshot_problem(reader, key) or _log_problem(folder, last_seq, is_archived=archive is not None)
            removable, held_by = ([], problem) if problem else (removable, held_by)
        removed_bytes = _remove(reader, removable, segments[len(removable)]) if removable else 0
        return TruncationResult(len(removable), removed_bytes, reader.first_index, journal_start(folder), held_by)


def _removable(folder: Path, log: WarningLogger, keep_bytes: int, *limits: Limit) -> tuple[list[int], str]:
    """The segments that snapshot names and claims allow to be removed, and the reason if that is fewer than
    requested.
    """
    segments = scan(folder).segments
    candidates = segments[: _count_excess_segments(folder, segments, keep_bytes)]
    if not candidates:
        return [], ""
    limit = min(*limits, _snapshot_limit(folder), *_claim_limits(folder, log), Limit(segments[-1], "it ends there"))
    removable = [first for first, end in zip(candidates, segments[1:], strict=False) if end <= limit.last_index + 1]
    return removable, limit.reason if removable != candidates else ""


def _count_excess_segments(folder: Path, segments: list[int], keep_bytes: int) -> int:
    """Number of the oldest segments in excess of `keep_bytes`."""
    kept_bytes = 0
    for count in range(len(segments), 0, -1):
        if count <= len(segments) - SEGMENTS_MIN and kept_bytes >= keep_bytes:
            return count
        kept_bytes += used_bytes(segment_path(folder, segments[count - 1]))
    return 0


def _snapshot_limit(folder: Path) -> Limit:
    """The limit set by the oldest snapshot, going by its file name."""
    snapshots = scan(folder).snapshots
    if len(snapshots) < SNAPSHOTS_MIN:
        return Limit(0, _too_few_snapshots(len(snapshots)))
    return Limit(snapshots[0], f"the oldest of its snapshots was taken after block {snapshots[0]}")


def _too_few_snapshots(count: int) -> str:
    return f"it has {count or 'no'} valid snapshots and needs {SNAPSHOTS_MIN}: `seriatim recorder` takes them"


def _snapshot_problem(reader: JournalReader, key: bytes) -> str:
    """The problem if too few snapshots load, else empty. Tries all of them, because any may be needed."""
    valid_count = 0
    for index in scan(reader.folder).snapshots:
        with suppress(SnapshotRefused, HistoryTruncated, OSError):  # recovery logs it and uses another
            load_snapshot(snapshot_path(reader.folder, index), reader, key).close()
            valid_count += 1
    return "" if valid_count >= SNAPSHOTS_MIN else _too_few_snapshots(valid_count)


def _claim_limits(folder: Path, log: WarningLogger) -> list[Limit]:
    """The limits set by readers' claims. On a nearly full disk the claims of dead readers lapse, unless the operator
    has disabled that.
    """
    limits = []
    is_full = is_nearly_full(folder)
    for reader in readers(folder):
        claimed = reader.claimed
        if is_full and claimed.lapses and not reader.is_alive:
            reader.path.unlink()
            log.warning("disk nearly full: the claim of a dead reader has lapsed, what it has not read may go",
                        reader=reader.name, log=claimed.log, index=claimed.index)  # fmt: skip
            continue
        state = "is running" if reader.is_alive else "is not running"
        limits.append(Limit(claimed.index, f"{reader.name}, which {state}, has read it up to block {claimed.index}"))
    return limits


def is_nearly_full(folder: Path) -> bool:
    """True if the disk has no space for `FREE_SEGMENTS_MIN` more segments."""
    disk = os.statvfs(folder)
    with Meta(folder) as meta:
        next_bytes = grown_bytes(segments_bytes(folder, scan(folder).segments), meta.segment_bytes)
    return bool(disk.f_blocks) and disk.f_bavail * disk.f_frsize < FREE_SEGMENTS_MIN * next_bytes


def _log_problem(folder: Path, last_seq: int, *, is_archived: bool) -> str:
    """The problem if the derived logs do not durably cover the commands up to `last_seq`, else empty."""
    first_seq, event_logs = journal_start(folder), 0
    for reader in readers(folder):
        log = reader.claimed.log
        if not log:
            continue
        event_logs += reader.claimed.who == EVENT_LOG_WRITER
        if not Path(log).is_dir():
            if reader.is_alive:  # for example in another container; it checks its own log
                continue
            return f"the log of {reader.name}, {log}, is missing: restore it, or use `--release {reader.name}`"
        ends = examine(Path(log), from_seq=first_seq, to_seq=last_seq)
        if not ends or ends[-1].problem or ends[-1].next_seq <= last_seq:
            reason = ends[-1].problem if ends and ends[-1].problem else f"it does not reach seq {last_seq}"
            return f"the log in {log} does not cover the blocks to be removed: {reason}"
        if any(disk_mismatch(segment_path(Path(log), end.first_seq)) for end in ends):
            return f"the log in {log} is in the page cache, but not all on disk: restart its writer"
        sync_folder(Path(log))
    if event_logs or is_archived:
        return ""
    return "no event log holds its events: run `seriatim recorder`, or specify an archive"


def _last_seq(folder: Path, first_index: int, end_index: int) -> int:
    with Segment(folder, first_index) as segment:
        last = segment.last(end_index)
    return last.next_seq - 1 if last is not None else 0


def _remove(reader: JournalReader, removable: list[int], first_index: int) -> int:
    """Make `first_index` the journal's start and remove the earlier segments. Return their total size."""
    sync_folder(reader.folder)  # make the snapshots' names durable: their writer's flush may have failed
    reader.meta.set_first_segment(first_index)
    removed_bytes = 0
    for first in removable:
        path = segment_path(reader.folder, first)
        removed_bytes += path.stat().st_size
        discard(path)
        sync_folder(reader.folder)
    return removed_bytes
