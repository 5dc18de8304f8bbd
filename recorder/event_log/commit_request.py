"""A reader that needs the newest records in the files asks for frequent commits, with a shared lock on `log.json`. That
needs only read access, works across containers, and ends with the reader's process.
"""

import fcntl
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import BinaryIO

from seriatim.journal.format.layout import LOG_META_NAME
from seriatim.journal.storage.environment import file_key, is_in_place

SPEED_UP = 20
"""A request divides the commit interval by this."""


class CommitRequest:
    """One reader's request to the recorder of the log in `folder`."""

    def __init__(self, folder: Path) -> None:
        self._path = folder / LOG_META_NAME
        self._file: BinaryIO | None = None
        self._key = 0, 0

    def hold(self) -> None:
        """Make the request, unless it stands. If that fails, the next call tries again."""
        if self._file is None or not is_in_place(self._path, self._key):
            self.release()
            with suppress(OSError), ExitStack() as stack:
                self._key, file = file_key(self._path.stat()), stack.enter_context(self._path.open("rb"))
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
                self._file = file
                stack.pop_all()

    def release(self) -> None:
        """Withdraw the request."""
        if self._file is not None:
            self._file.close()
            self._file = None


def is_commit_requested(folder: Path) -> bool:
    """True if a reader of the log in `folder` holds a request."""
    try:
        with (folder / LOG_META_NAME).open("rb") as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        return isinstance(error, BlockingIOError)
    return False
