"""Claims hold back truncation. Each reader that derives state from the journal records its position in a small file in
the journal's directory, and keeps that file locked while it runs. Only blocks that all readers have passed may be
truncated. The readers of an event log claim its seqs in the same way.

The file is fixed-length JSON, overwritten in place so that the lock is kept. An unreadable claim holds back everything.
"""

import hashlib
import json
import os
import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any, Protocol
from urllib.parse import quote

from seriatim._common.closeable import Closeable
from seriatim.journal.format.layout import claim_path, scan
from seriatim.journal.storage.lock import has_owner, lock_exclusively
from seriatim.journal.system.permissions import file_mode

LENGTH_BYTES = 4_096
LOCK_TIMEOUT_S = 0.5
SERVICE_CLAIM = re.compile(r"service-[\w.~%-]+@[\w.~%-]*", re.ASCII)
"""The names of the claims that recorders keep for services (see `recorder/truncation/service_claims.py`)."""


class WarningLogger(Protocol):
    """A logger that can warn."""

    def warning(self, event: str, /, **details: Any) -> Any: ...


@dataclass(frozen=True, slots=True)
class ClaimRecord:
    """The content of a claim file. The field names are its JSON keys."""

    who: str
    """The reader: `recorder`, `publisher`, or a sink's name."""
    log: str
    """Directory of the log that the reader writes; empty if it has none."""
    index: int
    """The reader still needs the blocks after this one."""
    lapses: bool
    """True if a dead reader's claim lapses when the disk is nearly full. Otherwise only an operator releases it."""


class Claim(Closeable):
    """This process's claim on a journal. It stays in effect until its file is removed, even after `close`.

    Raises OSError, in particular `BlockingIOError` if another process holds the same claim.
    """

    def __init__(self, journal: Path, who: str, log: Path | None = None, *, lapses: bool = True) -> None:
        log_path = "" if log is None else str(log.resolve())
        self.path = claim_path(journal, who if log is None else claim_name(who, log_path))
        self._record = ClaimRecord(who, log_path, 0, lapses)
        self._fd = os.open(self.path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, file_mode(journal))
        try:
            lock_exclusively(self._fd, LOCK_TIMEOUT_S)
            previous = _read(self.path)
        except BaseException:
            os.close(self._fd)
            raise
        self.advance(previous.index if previous is not None else 0)

    @property
    def index(self) -> int:
        """Index of the last block that the reader no longer needs."""
        return self._record.index

    def advance(self, index: int) -> None:
        """Record that the reader only needs the blocks after `index`."""
        record = self._record
        self._record = ClaimRecord(record.who, record.log, index, record.lapses)
        _write(self._fd, self._record)

    def close(self) -> None:
        """Unlock the claim. It stays in effect, as that of a dead reader."""
        os.close(self._fd)


def claim_name(who: str, location: str) -> str:
    """The name of a claim. `location` distinguishes readers of the same kind."""
    return f"{who}-{hashlib.sha256(location.encode()).hexdigest()[:8]}"


@contextmanager
def reader_claim(journal: Path, who: str, log: Path, logger: WarningLogger) -> Iterator[Claim | None]:
    """Hold a claim if possible. Yields None, with a warning, if the journal's directory is not writable."""
    try:
        claim = Claim(journal, who, log)
    except OSError as error:
        logger.warning(
            f"the {who} has no claim on the journal, which may be truncated before it is read", error=str(error)
        )
        yield None
        return
    with claim:
        yield claim


@dataclass(frozen=True, slots=True)
class ClaimStatus:
    """A claim as seen by another process."""

    path: Path
    claimed: ClaimRecord
    is_alive: bool

    @property
    def name(self) -> str:
        """The name by which an operator releases the claim."""
        return self.path.stem


def readers(journal: Path) -> list[ClaimStatus]:
    """All claims on a journal. Raises OSError."""
    statuses = []
    for path in scan(journal).claims:
        with suppress(FileNotFoundError):  # released since the scan
            record = _read(path) or ClaimRecord(path.stem, "", 0, lapses=False)
            statuses.append(ClaimStatus(path, record, _is_locked(path)))
    return statuses


def service_claim_name(service: str, user: str) -> str:
    """The name of a service's claims. The operator's name is empty."""
    return f"service-{quote(service, safe='')}@{quote(user, safe='')}"


def snapshot_folder_name(service: str) -> str:
    """The name of a service's snapshot directory. Its copies name their claims after it."""
    return quote(service, safe="").replace(".", "%2E")


def service_claims(folder: Path) -> dict[str, int]:
    """Map the name of each service's claim to its index. Raises OSError."""
    claims = {}
    for path in scan(folder).claims:
        if SERVICE_CLAIM.fullmatch(path.stem):
            with suppress(FileNotFoundError):  # released since the scan
                claims[path.stem] = record.index if (record := _read(path)) else 0
    return claims


def place_claim(folder: Path, name: str, index: int) -> None:
    """Create or move a claim that no process holds, and that may therefore lapse. Raises OSError."""
    path, mode = claim_path(folder, name), file_mode(folder)
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, mode)
    try:
        if not os.fstat(fd).st_size:
            os.fchmod(fd, mode)  # whatever the umask, because a backup reads it
        _write(fd, ClaimRecord(name, "", index, lapses=True))
    except OSError:
        if not os.fstat(fd).st_size:  # an unreadable claim would never lapse
            path.unlink()
        raise
    finally:
        os.close(fd)


def replace_service_claims(folder: Path, claims: dict[str, int]) -> None:
    """Make `claims` the only ones of services. Raises OSError."""
    for name, index in claims.items():
        place_claim(folder, name, index)
    for name in service_claims(folder).keys() - claims.keys():
        claim_path(folder, name).unlink(missing_ok=True)


def lower_claims(folder: Path, index: int) -> None:
    """Move the claims beyond `index` back to `index`, because the later data is being replaced. Raises OSError."""
    for reader in readers(folder):
        if reader.claimed.index > index:
            # The claim may be another user's, or have been released meanwhile.
            with suppress(PermissionError, FileNotFoundError), reader.path.open("r+b") as file:
                _write(file.fileno(), replace(reader.claimed, index=index))


def _write(fd: int, record: ClaimRecord) -> None:
    os.pwrite(fd, json.dumps(asdict(record)).encode().ljust(LENGTH_BYTES), 0)


def _read(path: Path) -> ClaimRecord | None:
    try:
        content = json.loads(path.read_bytes())
        return ClaimRecord(str(content["who"]), str(content["log"]), int(content["index"]), bool(content["lapses"]))
    except (ValueError, TypeError, KeyError):
        return None


def _is_locked(path: Path) -> bool:
    fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    try:
        return has_owner(fd)
    finally:
        os.close(fd)
