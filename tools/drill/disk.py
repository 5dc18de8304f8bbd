"""Model of what a disk may hold after a power cut, built from a trace of writes and syncs.

Only a sync makes anything durable. Syncing a file persists its bytes and size, syncing a directory persists its
entries, and syncing the parent persists the directory itself.

Each unsynced write or directory change may independently be on the disk or not, and a write may be torn between
sectors. POSIX allows this, although most file systems are stricter.

A failed sync leaves its writes uncertain permanently: Linux marks their pages clean, so no later sync covers them. That
does not apply to directory entries and file sizes, because a journaling file system either commits them later or
shuts down.
"""

import random
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

from seriatim.tools.drill.trace import DURABLE_WHEN_DONE, FAILS, RecordKind, TraceRecord

SECTOR_BYTES = 512


@dataclass(slots=True, eq=False)
class DiskChange:
    """An operation that has started. `file` is None for directory operations."""

    index: int
    """Position among all changes, by start time."""
    record: TraceRecord
    file: "TracedFile | None" = None
    done: bool = False
    durable: bool = False
    dropped: bool = False
    """True for a write whose flush has failed."""


@dataclass(slots=True, eq=False)
class TracedFile:
    """A file's durable bytes and the changes since, in order."""

    durable_bytes: bytearray = field(default_factory=bytearray)
    changes: list[DiskChange] = field(default_factory=list)

    def settle(self) -> None:
        """Apply the leading changes that have become durable."""
        while self.changes and self.changes[0].durable:
            apply(self.durable_bytes, self.changes.pop(0).record)


@dataclass(frozen=True, slots=True)
class DiskImage:
    """A possible disk state after a power cut. `kind` names the treatment of the unsynced changes."""

    kind: str
    chosen: frozenset[int]
    """IDs of the unsynced changes that reached the disk."""
    torn: tuple[int, tuple[int, ...]] | None = None
    """ID of a partial write, and the indices of its sectors that reached the disk."""


class Disk:
    """The state of a traced directory after the records passed to `apply`."""

    def __init__(self) -> None:
        self.acknowledged_seq = 0
        self._names: dict[str, TracedFile] = {}
        """The durable directory entries."""
        self._name_changes: list[DiskChange] = []
        self._directory_is_durable = False
        """True once the directory itself is durable. Later attempts to create it change nothing."""
        self._live: dict[int, TracedFile] = {}
        """The current file of each inode."""
        self._files: list[TracedFile] = []
        self._started = 0
        self._in_progress: dict[int, DiskChange] = {}
        self._covered: dict[int, list[DiskChange]] = {}
        """For each sync in progress, the changes that had completed when it began."""

    def load(self, folder: Path, acknowledged_seq: int) -> None:
        """Start from the files in `folder`, if it exists, treating them as durable."""
        self.acknowledged_seq = acknowledged_seq
        self._directory_is_durable = folder.is_dir()
        for path in folder.iterdir() if self._directory_is_durable else ():
            file = TracedFile(bytearray(path.read_bytes()))
            self._names[path.name] = self._live[path.stat().st_ino] = file
            self._files.append(file)

    def apply(self, record: TraceRecord) -> None:
        """Apply the next trace record."""
        match record.kind:
            case RecordKind.ACKNOWLEDGED:
                self.acknowledged_seq = max(self.acknowledged_seq, record.result)
            case RecordKind.SYNC:
                changes = self._live[record.inode].changes
                self._covered[record.id] = [change for change in changes if change.done and not change.dropped]
            case RecordKind.FLUSH:
                pass  # the sync or write itself follows
            case RecordKind.SYNC_FOLDER:
                self._covered[record.id] = self._completed_name_changes(folder=False)
            case RecordKind.SYNC_PARENT:
                self._covered[record.id] = self._completed_name_changes(folder=True)
            case RecordKind.DONE:
                self._end(record)
            case RecordKind.KILLED:
                self._end_all(record.result)
            case _:
                self._begin(record)

    def _completed_name_changes(self, *, folder: bool) -> list[DiskChange]:
        return [c for c in self._name_changes if c.done and (c.record.kind is RecordKind.MAKE_FOLDER) == folder]

    def _begin(self, record: TraceRecord) -> None:
        if record.kind is RecordKind.CREATE:
            self._live[record.inode] = TracedFile()
            self._files.append(self._live[record.inode])
        file = self._live.get(record.inode)
        self._started += 1
        change = DiskChange(self._started, record, file)
        self._in_progress[record.id] = change
        if file is None or record.kind is RecordKind.CREATE:
            self._name_changes.append(change)
        else:
            file.changes.append(change)

    def _end(self, record: TraceRecord) -> None:
        if (covered := self._covered.pop(record.id, None)) is not None:
            for change in covered:
                if record.result == 0:
                    change.durable = True
                else:
                    change.dropped = change.record.kind is RecordKind.WRITE
            self._settle()
            return
        change = self._in_progress.pop(record.id)
        change.done = True
        written = record.result if change.record.kind is RecordKind.WRITE else change.record.length
        if change.record.flags & FAILS:
            change.dropped = True
        elif record.result < 0 or written != change.record.length:
            (self._name_changes if change.file is None else change.file.changes).remove(change)
        elif change.record.flags & DURABLE_WHEN_DONE:
            change.durable = True
            self._settle()

    def _end_all(self, pid: int) -> None:
        """Mark a killed process's unfinished operations as done: the kernel has them, so the next sync covers them."""
        for record_id in [record_id for record_id in self._in_progress if record_id >> 32 == pid]:
            self._in_progress.pop(record_id).done = True
        self._covered = {record_id: covered for record_id, covered in self._covered.items() if record_id >> 32 != pid}

    def _settle(self) -> None:
        for file in self._files:
            file.settle()
        while self._name_changes and self._name_changes[0].durable:
            change = self._name_changes.pop(0)
            self._directory_is_durable |= change.record.kind is RecordKind.MAKE_FOLDER
            apply_name_change(self._names, change)

    def uncertain(self) -> list[DiskChange]:
        """The started changes that may or may not be on the disk, in order."""
        changes = [change for file in self._files for change in file.changes] + self._name_changes
        return sorted((c for c in changes if not c.durable), key=lambda change: change.index)

    def images(self, rng: random.Random) -> Iterator[DiskImage]:
        """Yield possible results of a power cut now: only durable data, everything, a prefix, subsets, a torn write."""
        yield DiskImage("certain", frozenset())
        uncertain = self.uncertain()
        if not uncertain:
            return
        ids = [change.record.id for change in uncertain]
        yield DiskImage("everything", frozenset(ids))
        yield DiskImage("prefix", frozenset(ids[: rng.randrange(len(ids))]))
        yield DiskImage("subset", frozenset(record_id for record_id in ids if rng.random() < 0.5))
        yield DiskImage("subset", frozenset(record_id for record_id in ids if rng.random() < 0.9))
        writes = [change.record for change in uncertain if change.record.kind is RecordKind.WRITE]
        if writes:
            torn = writes[-1]
            yield DiskImage("torn", frozenset(ids) - {torn.id}, (torn.id, tear(torn, rng)))

    def write_image(self, image: DiskImage, folder: Path) -> None:
        """Write an image to `folder`. The directory is not created if it does not exist in the image."""
        names = dict(self._names)
        directory_exists = self._directory_is_durable or not any(
            c.record.kind is RecordKind.MAKE_FOLDER for c in self._name_changes
        )
        for change in self._name_changes:
            if change.durable or change.record.id in image.chosen:
                directory_exists |= change.record.kind is RecordKind.MAKE_FOLDER
                apply_name_change(names, change)
        if not directory_exists:
            return
        folder.mkdir()
        for name, file in names.items():
            content = bytearray(file.durable_bytes)
            for change in file.changes:
                if change.durable or change.record.id in image.chosen:
                    apply(content, change.record)
                elif image.torn is not None and image.torn[0] == change.record.id:
                    apply(content, change.record, image.torn[1])
            (folder / name).write_bytes(content)


def tear(write: TraceRecord, rng: random.Random) -> tuple[int, ...]:
    """Choose the sectors of a write that reach the disk: a prefix or a random subset."""
    indices = range(len(list(sectors(write))))
    if rng.random() < 0.5:
        return tuple(indices[: rng.randrange(len(indices))])
    return tuple(index for index in indices if rng.random() < 0.5)


def sectors(write: TraceRecord) -> Iterator[tuple[int, int]]:
    """Yield the start and end offset of a write's part in each sector."""
    start, end = write.offset, write.offset + write.length
    while start < end:
        stop = min(end, (start // SECTOR_BYTES + 1) * SECTOR_BYTES)
        yield start, stop
        start = stop


def apply(content: bytearray, record: TraceRecord, indices: Iterable[int] | None = None) -> None:
    """Apply a record to a file's bytes. For a write, `indices` optionally selects the sectors."""
    match record.kind:
        case RecordKind.WRITE:
            data = record.data
            parts = list(sectors(record))
            full_range = [(record.offset, record.offset + record.length)]
            for start, end in full_range if indices is None else [parts[index] for index in indices]:
                grow(content, end)
                content[start:end] = data[start - record.offset : end - record.offset]
        case RecordKind.ALLOCATE:
            grow(content, record.offset + record.length)
        case RecordKind.TRUNCATE:
            grow(content, record.length)
            del content[record.length :]


def grow(content: bytearray, size: int) -> None:
    """Extend with zeros up to `size`."""
    content.extend(bytes(max(size - len(content), 0)))


def apply_name_change(names: dict[str, TracedFile], change: DiskChange) -> None:
    """Apply a change to a directory's entries. A change to an entry that does not exist is ignored."""
    record = change.record
    match record.kind:
        case RecordKind.CREATE:
            assert change.file is not None
            names[record.names[0]] = change.file
        case RecordKind.RENAME:
            old, new = record.names
            if old in names:
                names[new] = names.pop(old)
        case RecordKind.UNLINK:
            names.pop(record.names[0], None)
