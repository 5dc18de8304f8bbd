"""File permissions. By default only the owner may read a journal or log, as with a key file.

For a new journal the directory's mode decides: if its group may enter it and others may not, files are group-readable.
From then on each new file gets the mode of the metadata file (`meta.lmdb`, `log.json`), so one `chmod -R` also applies
to later files.
"""

import os
import stat
from pathlib import Path

from seriatim.journal.format.layout import LOG_META_NAME, META_NAME
from seriatim.journal.system.network_fs import check_local

FOLDER_MODE = 0o700
PRIVATE = 0o600
GROUP_READS = 0o640
_READ_AND_WRITE = 0o666


def file_mode(folder: Path) -> int:
    """The mode of every new file in this directory. Raises OSError."""
    for name in (META_NAME, LOG_META_NAME):
        try:
            return stat.S_IMODE((folder / name).stat().st_mode) & _READ_AND_WRITE
        except FileNotFoundError:
            pass
    non_owner_bits = stat.S_IMODE(folder.stat().st_mode) & 0o077
    # The group has r-x, and others have no access.
    return GROUP_READS if non_owner_bits & 0o057 == 0o050 else PRIVATE


def lock_mode(folder: Path) -> int:
    """The mode of LMDB's lock files in this directory. Readers need write access to them."""
    mode = file_mode(folder)
    return mode | 0o020 if mode & 0o044 == 0o040 else mode  # add g+w if the group may read and others may not


def make_folder(folder: Path) -> None:
    """Create a directory and its parents, unless it exists. Raises `JournalReadOnly`, OSError."""
    check_local(folder)
    folder.mkdir(FOLDER_MODE, parents=True, exist_ok=True)


def open_new(path: Path | str, flags: int) -> int:
    """An `opener` that creates a file readable only by its owner, whatever the umask."""
    return os.open(path, flags, PRIVATE)
