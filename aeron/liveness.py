"""Detection of a live driver in a directory, by its heartbeat and by a lock that the kernel drops when its process
ends.

By the heartbeat alone, a killed driver would look alive until its timeout. Its process id does not help: in a container
that shares the directory, that id is unused or belongs to another process.
"""

import os
import pwd
from contextlib import suppress
from pathlib import Path

from seriatim._common.closeable import Closeable, close_in_forked_child
from seriatim._core import driver_lock
from seriatim.aeron._library import ffi, lib
from seriatim.aeron.errors import DriverDeniedError, check

_CNC_FILE = "cnc.dat"


def default_dir() -> str:
    """Aeron's default directory: ``AERON_DIR``, or ``/dev/shm/aeron-<user>`` on Linux."""
    configured = os.environ.get("AERON_DIR")
    if configured:
        return configured
    path = ffi.new("char[]", 1024)
    check(lib.aeron_default_path(path, 1024), "default directory")
    return ffi.string(path).decode()


def is_driver_active(dir: str | os.PathLike[str] | None = None, timeout_ms: int = 10_000) -> bool:  # noqa: A002
    """True if a driver in this directory has sent a heartbeat within `timeout_ms`, and has not ended since.

    Raises :class:`DriverDeniedError` if this user may not use that driver.
    """
    path = os.fspath(dir) if dir is not None else default_dir()
    if not check_access(path):
        return False
    log = ffi.addressof(lib, "seriatim_log_nothing")
    return lib.aeron_is_driver_active(path.encode(), timeout_ms, log) and driver_lock.is_locked(path) is not False


def is_dir_in_use(path: str, timeout_ms: int) -> bool:
    """True if a driver owns the directory: it is active, or its process is merely suspended."""
    return is_driver_active(path, timeout_ms) or driver_lock.is_locked(path) is True


def has_ended(path: str, timeout_ms: int) -> bool:
    """True if the driver that wrote this directory has exited. A suspended driver does not count."""
    is_locked = driver_lock.is_locked(path)
    if is_locked is None:
        with suppress(DriverDeniedError):
            return not is_driver_active(path, timeout_ms)
    return is_locked is False


def check_access(path: str) -> bool:
    """True if there is a CnC file. Raises :class:`DriverDeniedError` if this user may not write to it."""
    try:
        os.close(os.open(Path(path, _CNC_FILE), os.O_RDWR))
    except PermissionError as error:
        raise DriverDeniedError(
            f"user {_user(os.geteuid())} may not use the media driver in {path}, owned by {_owner(path)}: run as that "
            "user, or start the driver with a umask that lets others write (umask 007 for its group)",
            error.errno,
        ) from error
    except OSError:
        return False
    return True


def _owner(path: str) -> str:
    return _user(os.stat(path).st_uid)


def _user(uid: int) -> str:
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return str(uid)


class DriverLock(Closeable):
    """The lock that a driver in this process holds until :meth:`close`, or the end of the process."""

    def __init__(self, path: str) -> None:
        self._fd = driver_lock.lock(path)
        close_in_forked_child(self)

    def close(self) -> None:
        if self._fd >= 0:
            os.close(self._fd)
            self._fd = -1
