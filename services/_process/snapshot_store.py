"""A service's directory of snapshot files. Copies share it without a lock, because files only appear and vanish."""

import hashlib
import json
import re
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from seriatim._common.atomic_files import SECRET, sync_folder, write_file
from seriatim._common.log import Log
from seriatim.errors import SnapshotRefused
from seriatim.journal.storage.claims import snapshot_folder_name
from seriatim.services._execution.snapshot_format import ServiceId, ServiceSnapshot, decode_snapshot, encode_snapshot

log = Log("seriatim.service")

NEWEST_KEPT = 3
PERIODS_S, PERIODS_KEPT = (3_600, 86_400), 2
"""The first snapshots of the last two hours and days also stay, for a venue that is restored from a backup."""
SERIES_VERSION = 1
"""Files of formats 1 and 2 are one series, so that a copy also removes those from before an upgrade."""
DRAFT_LIFE_S = 3_600
"""Age at which an unfinished file counts as that of a killed copy."""
FILE_NAME = re.compile(r"(\d{20})-(\d+)-([0-9a-f]{8})\.snapshot")


class SnapshotFile(NamedTuple):
    """The fields of a file's name. They are 0 or empty if it was renamed."""

    seq: int
    time_s: int
    series: str
    """A digest of service, journal and version. A copy removes only files of its own series."""
    path: Path


class SnapshotStore:
    """The snapshots of one service, in its own subdirectory of `root`, which the first `save` creates."""

    def __init__(self, root: Path, service: ServiceId) -> None:
        self.service = service
        self.folder = root.absolute() / snapshot_folder_name(service.name)
        self.restored: Path | None = None
        """The file that this copy started from. It stays, in case this copy's code turns out to be wrong."""
        self._skipped: set[Path] = set()

    def has_files(self) -> bool:
        """True if there is a snapshot, valid or not."""
        return bool(self._files())

    def load(self, version: int, *, newest_first: bool = True) -> Iterator[tuple[Path, ServiceSnapshot]]:
        """Yield the valid snapshots of this `snapshot_version`, and skip the others."""
        seen: set[Path] = set()
        while paths := [file.path for file in self._files() if file.path not in seen]:  # other copies change the list
            seen.add(path := paths[-1 if newest_first else 0])
            try:
                snapshot = self.read(path, version)
            except FileNotFoundError:
                continue
            except (OSError, SnapshotRefused) as error:
                self.skip(path, str(error))
            else:
                yield path, snapshot

    def read(self, path: Path, version: int) -> ServiceSnapshot:
        """Read one file. Raises OSError, and SnapshotRefused unless it is of this service and `snapshot_version`."""
        service, snapshot = decode_snapshot(path.read_bytes())
        if service != self.service:
            raise SnapshotRefused(f"it belongs to the service {service.name} of {service.user or 'the operator'}")
        if snapshot.version != version:
            raise SnapshotRefused(f"it has snapshot_version {snapshot.version}, and the service has {version}")
        return snapshot

    def skip(self, path: Path, reason: str) -> None:
        """Warn of a file, and from now on neither load, count nor remove it."""
        self._skipped.add(path)
        log.warning("a snapshot was skipped", service=self.service.name, file=str(path), reason=reason)

    def save(self, snapshot: ServiceSnapshot) -> Path:
        """Write a snapshot durably, and then remove the surplus ones. Raises OSError."""
        position, series = snapshot.position, self._series_of(snapshot)
        path = self.folder / f"{position.seq:020}-{(position.time_ns or 0) // 10**9}-{series}.snapshot"
        if not self.folder.is_dir():
            self.folder.mkdir(parents=True, exist_ok=True)
            sync_folder(self.folder.parent)
        self._remove_drafts()
        write_file(path, encode_snapshot(self.service, snapshot), SECRET)
        self._skipped.discard(path)
        for surplus in _surplus(self._files(series)) - {self.restored}:
            surplus.unlink(missing_ok=True)
        return path

    def needed_seq(self, snapshot: ServiceSnapshot) -> int:
        """The first seq that the newest files in the series of this snapshot need."""
        newest = self._files(self._series_of(snapshot))[-NEWEST_KEPT:]
        return min([snapshot.position.seq, *(file.seq for file in newest)])

    def _series_of(self, snapshot: ServiceSnapshot) -> str:
        identity = SERIES_VERSION, *self.service, snapshot.position.journal_id, snapshot.version
        return hashlib.sha256(json.dumps(identity).encode()).hexdigest()[:8]

    def _files(self, series: str | None = None) -> list[SnapshotFile]:
        files = map(_parse_name, set(self.folder.glob("*.snapshot")) - self._skipped)
        return sorted(file for file in files if series in (None, file.series))

    def _remove_drafts(self) -> None:
        for draft in self.folder.glob(".*.snapshot.*"):
            with suppress(OSError):
                if time.time() - draft.stat().st_mtime > DRAFT_LIFE_S:
                    draft.unlink()


def _parse_name(path: Path) -> SnapshotFile:
    match = FILE_NAME.fullmatch(path.name)
    return SnapshotFile(int(match[1]), int(match[2]), match[3], path) if match else SnapshotFile(0, 0, "", path)


def _surplus(files: list[SnapshotFile]) -> set[Path]:
    kept = files[-NEWEST_KEPT:]
    for period_s in PERIODS_S:
        first_by_period = {file.time_s // period_s: file for file in reversed(files)}
        kept += sorted(first_by_period.values())[-PERIODS_KEPT:]
    return {file.path for file in files if file not in kept}
