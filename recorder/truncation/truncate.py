"""Truncates a journal by removing its oldest segments once they are no longer needed.

Recovery needs the blocks after the newest few snapshots, and each reader the blocks after its claim. A command is
removed only if an event log holds its events, which is verified by reading them again. The new start is durable before
any segment is removed, and segments are removed oldest first, so a power cut always leaves a valid journal.
"""

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from seriatim._common.atomic_files import sync_folder
from seriatim.config import RetentionPolicy
from seriatim.errors import SnapshotRefused
from seriatim.journal import HistoryTruncated, JournalReader
from seriatim.journal.format.layout import scan, segment_path, snapshot_path
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.maintenance.inventory import check_complete
from seriatim.journal.maintenance.verification import disk_mismatch
from seriatim.journal.storage.bounds import journal_start
from seriatim.journal.storage.claims import WarningLogger, readers
from seriatim.journal.storage.lock import preventing_truncation, truncating
from seriatim.journal.storage.meta import Meta
from seriatim.journal.storage.preallocation import discard
from seriatim.journal.storage.segment import Segment
from seriatim.journal.storage.segment_size import segments_bytes, target_segment_bytes
from seriatim.recorder.event_log import examine
from seriatim.recorder.event_log.layout import read_start
from seriatim.recorder.truncation.archive import add_segment_snapshots
from seriatim.recorder.truncation.holds import Excess, Hold, claim_holds, lacks_space
from seriatim.sequencer.recovery.snapshot_file import load_snapshot
from seriatim.sequencer.recovery.snapshot_store import recovery_snapshots

SNAPSHOTS_MIN = 2
"""Valid snapshots required: with only one, a single damaged file would lose all earlier state."""
EVENT_LOG_WRITER = "recorder"
"""A claim with this reader name belongs to an event log."""
ARCHIVE = "archive"
"""The name of the hold on unarchived blocks. While a node archives, it has a claim of this name."""
KEEP_NEEDED = RetentionPolicy(keep_bytes=0)
"""Keeps only the segments that something holds."""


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
    kept_bytes: int
    """Size of the remaining segments' content."""
    held_bytes: dict[str, int]
    """The bytes that each holder retains in excess of the policy."""


def truncate(
    folder: Path, log: WarningLogger, policy: RetentionPolicy = KEEP_NEEDED, *, key: bytes = b""
) -> TruncationResult:
    """Remove the oldest segments that exceed `policy`. The policy's archive, if any, is a backup that is updated first,
    so it holds everything removed. Logs claims that lapse.

    Raises `JournalLocked` during a backup, verification or other truncation, `JournalDamaged` if the journal is
    incomplete, and the errors of reading, `backup` and deleting.
    """
    check_complete(folder)  # otherwise the new start would hide a lost segment
    excess, holds = _excess(folder, log, policy)
    if not excess.removable(*holds):  # checked before locking, because the lock makes other truncations fail
        return _result(folder, excess, holds, 0)
    archive, archive_holds = policy.archive, []
    if archive is not None:
        # A reader may advance after the backup, releasing blocks that the archive does not have.
        archive_holds = [Hold(ARCHIVE, backup(folder, archive).last_index + 1, f"{archive} ends there")]
    with truncating(folder), JournalReader(folder) as reader:
        excess, holds = _excess(folder, log, policy)
        holds += archive_holds
        if removable := excess.removable(*holds):
            last_seq = _last_seq(folder, removable[-1], excess.segments[len(removable)])
            if problem := _snapshot_problem(reader, key):
                holds.append(Hold("snapshots", 0, problem))
            elif problem := _log_problem(folder, last_seq, is_archived=archive is not None):
                holds.append(Hold("event log", 0, problem))
        removable = excess.removable(*holds)
        removed_bytes = _remove(reader, removable, excess.segments[len(removable)]) if removable else 0
        result = _result(folder, excess, holds, removed_bytes)
    if archive is not None and result.removed:
        add_segment_snapshots(archive, result.first_index, key, log)
    return result


def failure_result(folder: Path, policy: RetentionPolicy) -> TruncationResult:
    """The result of a failed truncation: the holder `error` keeps all segments. Raises `JournalError`, OSError."""
    return _result(folder, Excess(folder, policy, partial(_end_time_ns, folder)), [Hold("error", 0, "it failed")], 0)


def first_index_kept(folder: Path, policy: RetentionPolicy, end_index: int, claimed: Iterable[int] = ()) -> int:
    """The first block of a copy that obeys `policy`, and can be replayed from the last `SNAPSHOTS_MIN` snapshots
    before block `end_index`, and from those after the `claimed` blocks. Raises `JournalError`, OSError.
    """
    excess = Excess(folder, policy, partial(_end_time_ns, folder))
    snapshots = [index for index in scan(folder).snapshots if index < end_index][-SNAPSHOTS_MIN:]
    first_needed = min(min(snapshots, default=0) + 1, end_index - 1, *(index + 1 for index in claimed))
    removed = len(excess.removable(Hold("snapshots", first_needed, "a replay starts from them")))
    return min(excess.segments[removed:], default=1)


def _result(folder: Path, excess: Excess, holds: list[Hold], removed_bytes: int) -> TruncationResult:
    removed = len(excess.removable(*holds))
    return TruncationResult(
        removed=removed,
        removed_bytes=removed_bytes,
        first_index=min(excess.segments[removed:], default=1),
        first_seq=journal_start(folder),
        held_by=excess.held_by(*holds),
        kept_bytes=excess.kept_bytes(removed),
        held_bytes=excess.held_bytes(*holds),
    )


def _excess(folder: Path, log: WarningLogger, policy: RetentionPolicy) -> tuple[Excess, list[Hold]]:
    """The segments in excess, and the holds on them according to snapshot names and claims."""
    excess = Excess(folder, policy, partial(_end_time_ns, folder))
    if not excess.count:
        return excess, []
    claims = claim_holds(folder, "block", log, lapse_before=excess.end if is_nearly_full(folder) else 0)
    holds = [_snapshot_hold(folder), *(hold for hold in claims if hold.name != ARCHIVE)]
    if policy.archive is None and any(reader.name == ARCHIVE and reader.is_alive for reader in readers(folder)):
        holds.append(Hold(ARCHIVE, 0, "the running node archives it: let the node truncate, or pass its --archive"))
    return excess, holds


def _end_time_ns(folder: Path, first_index: int) -> int:
    with Segment(folder, first_index) as segment:
        last = segment.last()
    return last.time_ns if last is not None else 0


def _snapshot_hold(folder: Path) -> Hold:
    """The hold of the oldest snapshot that recovery needs, going by its file name."""
    snapshots = recovery_snapshots(folder)
    if len(snapshots) < SNAPSHOTS_MIN:
        return Hold("snapshots", 0, _too_few_snapshots(len(snapshots)))
    return Hold("snapshots", snapshots[0] + 1, f"a recovery may need its snapshot after block {snapshots[0]}")


def _too_few_snapshots(count: int) -> str:
    return f"it has {count or 'no'} valid snapshots and needs {SNAPSHOTS_MIN}: the venue's recorder takes them"


def _snapshot_problem(reader: JournalReader, key: bytes) -> str:
    """Return an error message if too few recovery snapshots can be loaded, else an empty string."""
    valid_count = 0
    for index in recovery_snapshots(reader.folder):
        with suppress(SnapshotRefused, HistoryTruncated, OSError):  # recovery logs it and uses another
            load_snapshot(snapshot_path(reader.folder, index), reader, key).close()
            valid_count += 1
    return "" if valid_count >= SNAPSHOTS_MIN else _too_few_snapshots(valid_count)


def is_nearly_full(folder: Path) -> bool:
    """True if the disk has no space for a few more of the journal's segments."""
    with Meta(folder) as meta:
        return lacks_space(
            folder, target_segment_bytes(segments_bytes(folder, scan(folder).segments), meta.segment_bytes)
        )


def _log_problem(folder: Path, last_seq: int, *, is_archived: bool) -> str:
    """Return an error message if the derived logs do not durably cover the commands up to `last_seq`, else empty."""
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
        with preventing_truncation(Path(log)):
            if problem := _coverage_problem(Path(log), first_seq, last_seq):
                return problem
    if event_logs or is_archived:
        return ""
    return "no event log holds its events: start the venue with `seriatim up`, or specify an archive"


def _coverage_problem(log: Path, first_seq: int, last_seq: int) -> str:
    if read_start(log) > last_seq:  # it had these commands, and its own retention policy has removed them
        return ""
    ends = examine(log, from_seq=first_seq, to_seq=last_seq)
    if not ends or ends[-1].problem or ends[-1].next_seq <= last_seq:
        reason = ends[-1].problem if ends and ends[-1].problem else f"it does not reach seq {last_seq}"
        return f"the log in {log} does not cover the blocks to be removed: {reason}"
    if any(disk_mismatch(segment_path(log, end.first_seq)) for end in ends):
        return f"the log in {log} is in the page cache, but not all on disk: restart its writer"
    sync_folder(log)
    return ""


def _last_seq(folder: Path, first_index: int, end_index: int) -> int:
    with Segment(folder, first_index) as segment:
        last = segment.last(end_index)
    return last.next_seq - 1 if last is not None else 0


def _remove(reader: JournalReader, removable: list[int], first_index: int) -> int:
    """Make `first_index` the journal's start and remove all earlier files. Return the size of those segments."""
    sync_folder(reader.folder)  # make the snapshots' names durable: their writer's flush may have failed
    reader.meta.set_first_segment(first_index)
    removed_bytes = 0
    for first in removable:
        path = segment_path(reader.folder, first)
        removed_bytes += path.stat().st_size
        discard(path)
        sync_folder(reader.folder)
    for index in scan(reader.folder).snapshots:
        if index < first_index - 1:
            snapshot_path(reader.folder, index).unlink(missing_ok=True)
    return removed_bytes
