"""The session that successive `seriatim admin` commands share, and in which gateways list their clients.

Each command is a separate process, and a log can only ever hold a limited number of sessions. To conserve them, a
command saves its session in a file in the media driver's directory, and the next command resumes it. This never takes
the session from another client: the node accepts the saved `instance` only if no other client has logged on since. The
file disappears with the driver. Commands that each have a temporary driver keep it beside their directories.
"""

import fcntl
import hashlib
import json
import os
from collections.abc import Collection, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from seriatim._transport.drivers import start_driver
from seriatim.client import Client
from seriatim.config import ClientConfig, memory_folder
from seriatim.errors import ConfigError, LogonRefused
from seriatim.schemas import RefusalReason

NOT_RESUMABLE = (
    RefusalReason.STALE_EPOCH,
    RefusalReason.UNKNOWN_SESSION,
    RefusalReason.SESSION_EXPIRED,
    RefusalReason.ANOTHER_USERS,
)
"""Refusals that mean the saved session cannot be resumed: another client has it, or the node has a different log."""
INSTANCE_BITS, SESSION_BITS = 64, 32
FILE_BYTES_MAX = 256


class SavedSession(NamedTuple):
    """A session ID and the instance that identifies its client."""

    session: int
    instance: int


@contextmanager
def operator_client(config: ClientConfig, credentials: Collection[bytes] = ()) -> Iterator[Client]:
    """Yield a client logged on to the previous command's session, or to a new one if that is in use or gone.

    A cluster's leader refuses or ends the logon when one of the `credentials` is revoked.
    """
    with _session_file(config) as file, ExitStack() as stack:
        client = _log_on(config, _read(file), credentials)
        stack.push(client)  # unlike `close`, its exit does not mask an interrupt
        _write(file, SavedSession(client.session, client.instance))
        yield client


@contextmanager
def temporary_driver() -> Iterator[str]:
    """Run a media driver for one command, and yield its directory."""
    (parent := _temporary_drivers()).mkdir(0o700, exist_ok=True)
    if parent.lstat().st_uid != os.getuid():
        raise ConfigError(f"{parent} belongs to another user; remove it, or start `seriatim driver`")
    with TemporaryDirectory(dir=parent) as aeron_dir, start_driver(aeron_dir):
        yield aeron_dir


def _temporary_drivers() -> Path:
    return Path(f"{memory_folder()}-admin")


def _log_on(config: ClientConfig, saved: SavedSession | None, credentials: Collection[bytes]) -> Client:
    def connect(client: Client) -> Client:
        client._session.set_credentials(list(credentials))
        client.connect()
        return client

    if saved is not None:
        try:
            return connect(Client(config, session=saved.session, instance=saved.instance))
        except LogonRefused as error:
            if error.reason not in NOT_RESUMABLE:
                raise
    return connect(Client(config))


@contextmanager
def _session_file(config: ClientConfig) -> Iterator[int | None]:
    """Yield the locked session file; None if another command holds it or it cannot be created."""
    digest = hashlib.sha256("\n".join((config.user, *config.ingress_channels)).encode()).hexdigest()[:16]
    folder = Path(config.aeron_dir)
    path = (folder.parent if folder.parent == _temporary_drivers() else folder) / f"seriatim-admin-{digest}"
    try:
        fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW | os.O_CLOEXEC, 0o600)
    except OSError:
        yield None
        return
    try:
        yield fd if _lock(fd) else None
    finally:
        os.close(fd)


def _lock(fd: int) -> bool:
    try:
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        return False
    return True


def _read(file: int | None) -> SavedSession | None:
    try:
        stored = json.loads(os.pread(file, FILE_BYTES_MAX, 0)) if file is not None else None
    except (OSError, ValueError):
        return None
    match stored:
        case {"session": int(session), "instance": int(instance)}:
            is_valid = 0 < session < 1 << SESSION_BITS and 0 <= instance < 1 << INSTANCE_BITS
            return SavedSession(session, instance) if is_valid else None
    return None


def _write(file: int | None, saved: SavedSession) -> None:
    if file is None:
        return
    os.ftruncate(file, 0)
    os.pwrite(file, json.dumps(saved._asdict()).encode(), 0)
