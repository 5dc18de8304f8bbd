"""The snapshots in a directory, each named after its last block. Recovery loads the newest valid one and replays the
rest.

A journal's snapshots are in its own directory, a publisher's in that of its log.
"""

import os
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from seriatim.errors import SnapshotRefused
from seriatim.journal import HistoryTruncated, JournalError, JournalReader
from seriatim.journal.format.layout import scan, snapshot_path
from seriatim.journal.storage.claims import WarningLogger, readers
from seriatim.journal.storage.meta import Meta
from seriatim.journal.system.permissions import file_mode
from seriatim.sequencer.recovery.overrides import OverrideWatcher
from seriatim.sequencer.recovery.snapshot_file import R, load_snapshot, read_snapshot, write_atomically
from seriatim.sequencer.replica import Replica, State

SNAPSHOTS_RETAINED = 3
"""Snapshots retained for recovery. If the newest is damaged, recovery from the previous one is a little slower."""
HISTORY_INTERVAL_COMMANDS = 1_000_000
"""Commands between the older snapshots, which serve historical queries: a fraction of a second of replay."""
HISTORY_BYTES_PER_COMMAND = 8
"""Budget of snapshot bytes per command. It spaces large snapshots out, so that they cost less than the commands."""
ABANDONED_AFTER_S = 600
"""Age at which a temporary snapshot file counts as abandoned. A live writer renames its file much sooner."""


def store_snapshot(
    folder: Path,
    data: bytes,
    state: State,
    cluster_id: bytes,
    kind: type[Replica] = Replica,
    *,
    keeps_older: bool = False,
) -> Path:
    """Store a serialised replica in a directory, check that it loads as `state`, and delete old snapshots unless
    `keeps_older` is set. Raises SnapshotRefused if the check fails, and OSError if it cannot be written.
    """
    path = snapshot_path(folder, state.index)

    def check(written: Path) -> None:
        with kind.load(read_snapshot(written), cluster_id) as loaded:
            if loaded.state != state:
                raise SnapshotRefused(f"the snapshot after block {state.index} loads as a different state; report this")

    write_atomically(path, data, lambda fd: os.fchmod(fd, file_mode(folder)), check)
    _mark_newest(folder, state.index)
    for expired_path in () if keeps_older else _expired_snapshots(folder) | _abandoned_files(folder):
        expired_path.unlink(missing_ok=True)
    return path


def history_interval(snapshot_bytes: int) -> int:
    """The number of commands between the snapshots that are kept for historical queries, given their size."""
    return max(HISTORY_INTERVAL_COMMANDS, snapshot_bytes // HISTORY_BYTES_PER_COMMAND)


def recovery_snapshots(folder: Path) -> list[int]:
    """The newest few snapshots and those that lagging readers would restart from, by ascending index. Age goes by
    mtime, because after the journal has lost its last blocks, an older snapshot can have a higher index.
    """
    times_ns = _modification_times(folder)
    claimed = (reader.claimed.index for reader in readers(folder))
    needed = {max((index for index in times_ns if index <= last), default=0) for last in claimed} - {0}
    return sorted(needed.union(sorted(times_ns, key=times_ns.__getitem__)[-SNAPSHOTS_RETAINED:]))


def _modification_times(folder: Path) -> dict[int, int]:
    times_ns = {}
    for index in scan(folder).snapshots:
        with suppress(FileNotFoundError):  # another process has just deleted it
            times_ns[index] = snapshot_path(folder, index).stat().st_mtime_ns
    return times_ns


def _mark_newest(folder: Path, index: int) -> None:
    """Give a new snapshot the latest mtime even if the clock was set back, or it would be the first to expire."""
    times_ns = _modification_times(folder)
    if index in times_ns and times_ns[index] < (latest_ns := max(times_ns.values())):
        later_ns = latest_ns + 1_000_000_000  # some file systems store only seconds
        os.utime(snapshot_path(folder, index), ns=(later_ns, later_ns))


def _expired_snapshots(folder: Path) -> set[Path]:
    """The snapshots to delete: those needed neither for recovery nor for historical queries of a journal."""
    contents = scan(folder)
    older = sorted(set(contents.snapshots).difference(recovery_snapshots(folder)))
    history = older.copy() if contents.has_meta else []
    if history:
        # Check from the newest down to the first that is kept; earlier calls have checked the older ones. After an
        # error, the next call continues.
        with suppress(JournalError, FileNotFoundError), JournalReader(folder) as reader:
            history = [index for index in history if index >= reader.first_index - 1]
            while history and not _extends_history(reader, history):
                history.pop()
    return {snapshot_path(folder, index) for index in set(older) - set(history)}


def _extends_history(reader: JournalReader, indices: list[int]) -> bool:
    """True if the last of these snapshots is far enough after the one before, and the journal continues it."""
    due_seq = 0 if reader.first_index > 1 else history_interval(0)
    for index in indices[-2:-1]:
        reader.seek(index + 1)
        if (block := reader.step()) is not None:
            due_seq = block.first_seq - 1 + history_interval(snapshot_path(reader.folder, index).stat().st_size)
    reader.seek(indices[-1] + 1)
    if (block := reader.step()) is None or block.first_seq <= due_seq:
        return False
    data = read_snapshot(snapshot_path(reader.folder, indices[-1]))
    with suppress(SnapshotRefused), Replica.load(data, reader.meta.cluster_id) as replica:
        return replica.state.header_hash == block.previous_hash
    return False


def _abandoned_files(folder: Path) -> set[Path]:
    """The temporary files of snapshot writers that were killed."""
    abandoned = set()
    for path in folder.glob("*.snapshot.*.new"):
        with suppress(FileNotFoundError):  # its writer has just finished
            if time.time() - path.stat().st_mtime > ABANDONED_AFTER_S:
                abandoned.add(path)
    return abandoned


def restore_replica(
    reader: JournalReader, key: bytes, log: WarningLogger, kind: type[R] = Replica, *, last_index: int | None = None
) -> R:
    """A replica from the journal's newest valid snapshot at or before block `last_index`, or an empty one if there is
    none. Positions the reader at the next block, and logs each snapshot that is damaged or does not match.

    Raises HistoryTruncated if the journal begins after that position, OverrideRefused, and the reader's errors.
    """
    return load_newest_snapshot(reader.folder, reader, key, log, kind, last_index=last_index) or _empty_replica(
        reader, key, kind
    )


def load_newest_snapshot(
    folder: Path, reader: JournalReader, key: bytes, log: WarningLogger, kind: type[R], *, last_index: int | None = None
) -> R | None:
    """A replica from the newest valid snapshot in `folder`; None if there is none."""
    snapshots = scan(folder).snapshots
    candidates = [index for index in reversed(snapshots) if last_index is None or index <= last_index]
    return _load_first_valid(folder, reader, key, log, kind, indices=candidates)


def replica_for_full_replay(reader: JournalReader, key: bytes, log: WarningLogger) -> Replica:
    """A replica for replaying the whole journal: an empty one, or from the oldest valid snapshot if it was
    truncated.
    """
    snapshots = scan(reader.folder).snapshots if reader.first_index > 1 else []
    return _load_first_valid(reader.folder, reader, key, log, Replica, indices=snapshots) or _empty_replica(
        reader, key, Replica
    )


def loadable_snapshots(folder: Path, log: WarningLogger) -> dict[int, bytes]:
    """Map the last index of each loadable snapshot to that block's hash. Reads no block, so the journal may be damaged.
    Propagates errors from opening its `Meta`.
    """
    return dict(_loadable(folder, scan(folder).snapshots, log))


def missing_snapshot_message(folder: Path, log: WarningLogger) -> str | None:
    """An error message if a truncated journal has no loadable snapshot that its blocks continue; else None."""
    contents = scan(folder)
    first_index = min(contents.segments, default=1)
    indices = [index for index in reversed(contents.snapshots) if index + 1 >= first_index]
    if first_index == 1 or any(_loadable(folder, indices, log)):
        return None
    return f"{folder} begins with block {first_index} and has no valid snapshot, so no node can start on it"


def damaged_snapshots(folder: Path) -> list[str]:
    """An error message for each snapshot that does not load. Propagates errors from opening the journal's `Meta`."""
    problems: list[str] = []

    def note(path: Path, error: Exception) -> None:
        if not isinstance(error, FileNotFoundError):  # the recorder has replaced it
            problems.append(f"{path.name} does not load, and readers skip it: {error}")

    for _ in _load_each(folder, scan(folder).snapshots, note):
        pass
    return problems


def _loadable(folder: Path, indices: Iterable[int], log: WarningLogger) -> Iterator[tuple[int, bytes]]:
    return _load_each(folder, indices, lambda path, error: log.warning("snapshot skipped", error=f"{path}: {error}"))


def _load_each(
    folder: Path, indices: Iterable[int], on_error: Callable[[Path, Exception], object]
) -> Iterator[tuple[int, bytes]]:
    with Meta(folder) as meta:
        cluster_id = meta.cluster_id
    for index in indices:
        path = snapshot_path(folder, index)
        try:
            with Replica.load(read_snapshot(path), cluster_id) as replica:
                if replica.state.index != index:
                    raise SnapshotRefused("its last block does not match its file name")
                yield index, replica.state.header_hash
        except (SnapshotRefused, OSError) as error:
            on_error(path, error)


def _load_first_valid(
    folder: Path, reader: JournalReader, key: bytes, log: WarningLogger, kind: type[R], *, indices: Iterable[int]
) -> R | None:
    """A replica from the first of these snapshots that loads and matches the journal."""
    for index in indices:
        path = snapshot_path(folder, index)
        try:
            replica = load_snapshot(path, reader, key, kind)
        except (SnapshotRefused, HistoryTruncated, OSError) as error:
            log.warning("snapshot skipped", error=str(error))
            continue
        if replica.state.index == index:
            return replica
        replica.close()
        log.warning("snapshot skipped", error=f"{path}: its last block does not match its file name")
    return None


def _empty_replica(reader: JournalReader, key: bytes, kind: type[R]) -> R:
    first = reader.first_index
    if first > 1:
        raise HistoryTruncated(
            f"the journal in {reader.folder} begins with block {first}, without a valid snapshot of the earlier state: "
            "restore the missing segments or a snapshot from a backup or an archive",
            first,
        )
    reader.seek(1)
    return OverrideWatcher(lambda: reader, key).attach(kind())
