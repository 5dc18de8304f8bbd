"""The snapshots from which a past moment is replayed: the journal's own, and those that earlier reads have cached.

A journal without a recorder has no snapshots, and a reader may not be allowed to write to it. So the cache is per user:
`$XDG_CACHE_HOME/seriatim/snapshots`, limited to `$SERIATIM_CACHE_MIB`. It may be deleted at any time.
"""

import hashlib
import os
import tempfile
from collections.abc import Iterable
from contextlib import suppress
from functools import cache
from pathlib import Path

from seriatim import _native
from seriatim._common.log import Log
from seriatim._core.ledger import SNAPSHOT_LOGIC_VERSION_MIN
from seriatim.errors import ConfigError, SnapshotRefused
from seriatim.journal import HistoryTruncated, JournalReader, Position
from seriatim.journal.format.layout import scan, snapshot_path
from seriatim.recorder.ledger import LedgerReplica
from seriatim.sequencer.recovery.overrides import authenticated_skips
from seriatim.sequencer.recovery.snapshot_file import R, load_snapshot
from seriatim.sequencer.recovery.snapshot_store import history_interval
from seriatim.sequencer.replica import Replica

log = Log("seriatim.dataset")

CACHE_MIB = 1024


class SnapshotCache:
    """The cached snapshots of one journal and one kind of replica. Each is checked against the journal when it is
    loaded. A cache that cannot be read or written only makes reads slower.
    """

    def __init__(self, reader: JournalReader, kind: type[Replica]) -> None:
        self._journal_id, self._kind = reader.meta.cluster_id, kind
        # The hash chain does not determine the state: copies may differ in their overrides, snapshots or even commands.
        copy = reader.folder.resolve(), reader.folder.stat().st_ino, sorted(reader.meta.skips().items())
        identity = self._journal_id, copy, _build_id(), kind.__name__
        self._prefix = hashlib.sha256(repr(identity).encode()).hexdigest()[:32]
        limit = os.environ.get("SERIATIM_CACHE_MIB") or str(CACHE_MIB)
        if not (limit.isascii() and limit.isdecimal()):
            raise ConfigError(f"SERIATIM_CACHE_MIB is {limit!r}; it must be a number of MiB, or 0 for no cache")
        home = Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"))
        self._limit_bytes = int(limit) << 20 if home.is_absolute() else 0
        self._folder = home / "seriatim" / "snapshots"
        self._due_seq = history_interval(0)

    def paths(self) -> dict[int, Path]:
        """This build's snapshots of this copy of the journal, by their last block."""
        with suppress(OSError, ValueError):
            if self._limit_bytes and self._is_private():
                return {int(path.stem.rpartition("-")[2]): path for path in self._folder.glob(f"{self._prefix}-*")}
        return {}

    def start_at(self, replica: Replica) -> None:
        """Schedule the next snapshot relative to this replica's position."""
        self._due_seq = replica.state.seq + history_interval(0)

    def offer(self, replica: Replica, position: Position) -> None:
        """Store the replica, which is at `position`, if a snapshot is due."""
        if position.next_seq <= self._due_seq or not self._limit_bytes:
            return
        if issubclass(self._kind, LedgerReplica) and replica.state.logic_version < SNAPSHOT_LOGIC_VERSION_MIN:
            return
        data = replica.save(self._journal_id)
        self._due_seq = position.next_seq + history_interval(len(data))
        with suppress(OSError):
            self._folder.mkdir(0o700, parents=True, exist_ok=True)
            if len(data) <= self._limit_bytes and self._is_private():
                self._evict(self._limit_bytes - len(data))
                self._write(self._folder / f"{self._prefix}-{position.index}.snapshot", data)

    def _is_private(self) -> bool:
        """True unless the directory is another user's, or others may put files into it."""
        status = self._folder.stat()
        return status.st_uid == os.geteuid() and not status.st_mode & 0o022

    def _write(self, path: Path, data: bytes) -> None:
        """Write a file atomically. It needs no flush: if a power cut tears it, its checksum fails."""
        descriptor, temporary = tempfile.mkstemp(".new", dir=self._folder)
        try:
            with open(descriptor, "wb") as file:
                file.write(data)
            os.replace(temporary, path)
        finally:
            Path(temporary).unlink(missing_ok=True)

    def _evict(self, keep_bytes: int) -> None:
        """Delete the least recently used files of all journals, until at most `keep_bytes` remain."""
        files = [(path.stat(), path) for path in self._folder.iterdir()]
        for status, path in sorted(files, key=lambda file: -file[0].st_mtime_ns):
            keep_bytes -= status.st_size
            if keep_bytes < 0:
                path.unlink(missing_ok=True)


@cache
def _build_id() -> tuple[int, int]:
    """Identifies the native extension. The version number is the same for all commits of a release."""
    status = os.stat(_native.__file__)
    return status.st_size, status.st_mtime_ns


def oldest_replica(reader: JournalReader, key: bytes, kind: type[R]) -> R | None:
    """The oldest available state: an empty replica or, after a truncation, the oldest usable snapshot (None if there is
    none). Positions the reader at the next block.
    """
    if reader.meta.first_segment == 1:
        reader.seek(1)
        return kind(authenticated_skips(reader.meta, key))
    return _load_first(reader, key, kind, _journal_snapshots(reader))


def nearest_replica(
    reader: JournalReader, key: bytes, kind: type[R], last_index: int, cached: SnapshotCache
) -> R | None:
    """The latest replica that is available without a replay, up to block `last_index`; None if a truncation has left
    none. Positions the reader after it.
    """
    in_journal = _journal_snapshots(reader)
    is_truncated = reader.meta.first_segment > 1
    if is_truncated and not any(index <= last_index for index, _ in in_journal):
        return None  # even if a snapshot is cached, so that no result depends on the cache
    first_index = reader.first_index
    snapshots = *in_journal, *cached.paths().items()
    candidates = [(index, path) for index, path in snapshots if first_index - 1 <= index <= last_index]
    replica = _load_first(reader, key, kind, sorted(candidates, reverse=True))
    return replica or (None if is_truncated else oldest_replica(reader, key, kind))


def oldest_state_index(reader: JournalReader) -> int:
    """The block after which a replay of the whole journal begins, going by the names of its snapshots."""
    return 0 if reader.meta.first_segment == 1 else min(_journal_snapshots(reader), default=(0,))[0]


def _journal_snapshots(reader: JournalReader) -> list[tuple[int, Path]]:
    """The journal's snapshots from which its remaining blocks can be replayed, oldest first."""
    indices, first_index = scan(reader.folder).snapshots, reader.first_index
    return [(index, snapshot_path(reader.folder, index)) for index in indices if index >= first_index - 1]


def _load_first(reader: JournalReader, key: bytes, kind: type[R], snapshots: Iterable[tuple[int, Path]]) -> R | None:
    for index, path in snapshots:
        is_cached = path.parent != reader.folder
        try:
            replica = load_snapshot(path, reader, key, kind)
        except (SnapshotRefused, HistoryTruncated, OSError) as error:
            if not is_cached and not isinstance(error, FileNotFoundError):  # a recorder deletes old ones
                log.warning("snapshot skipped", error=str(error))
            continue
        if replica.state.index == index and not _lacks_ledger(replica, reader):
            if is_cached:
                with suppress(OSError):
                    os.utime(path)
            return replica
        replica.close()
    return None


def _lacks_ledger(replica: Replica, reader: JournalReader) -> bool:
    """True for a `LedgerReplica` without a ledger, or with a partial one although the journal has all commands."""
    if not isinstance(replica, LedgerReplica):
        return False
    return replica.ledger is None or (replica.ledger.is_partial() and reader.meta.first_segment == 1)
