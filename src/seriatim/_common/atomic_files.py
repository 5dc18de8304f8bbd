"""Writes small files so that a reader or a crash sees either the old content or the new."""

import os
import secrets
import stat
from pathlib import Path

SECRET = 0o600


def write_file(path: Path, content: str | bytes, mode: int | None = None, *, mask: int = 0o777) -> None:
    """Create or replace a file atomically and durably. Without a `mode`, an existing file keeps its owner, and its
    permissions within `mask`. Raises OSError.
    """
    draft = path.with_name(f".{path.name}.{secrets.token_hex(4)}")
    old = path.stat() if mode is None and path.exists() else None
    try:
        with open(os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, SECRET if old else mode or 0o644), "wb") as file:
            if old:
                try:
                    os.fchown(file.fileno(), old.st_uid, old.st_gid)
                except PermissionError:
                    if os.fstat(file.fileno()).st_gid != old.st_gid:
                        mask &= ~stat.S_IRWXG
                os.fchmod(file.fileno(), old.st_mode & mask)
            file.write(content.encode() if isinstance(content, str) else content)
            file.flush()
            os.fsync(file.fileno())
        draft.replace(path)
    finally:
        draft.unlink(missing_ok=True)
    sync_folder(path.parent)


def sync_folder(folder: Path) -> None:
    """Make the entries of a directory durable. Raises OSError."""
    fd = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)
