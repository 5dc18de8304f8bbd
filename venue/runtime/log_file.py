"""Sends standard error to a file that SIGHUP reopens, for log rotation."""

import _thread
import os
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from seriatim._common.log import Log
from seriatim.errors import ConfigError
from seriatim.venue.runtime.signals import on_hangup

log = Log("seriatim.reload")

STDERR = 2


@contextmanager
def logging_to(file: Path) -> Iterator[None]:
    """Redirect standard error permanently, so that a fatal error also reaches the file. Raises ConfigError."""

    def reopen() -> None:
        try:
            _redirect(file)
        except ConfigError as error:  # logged from another thread, because the interrupted one may hold the log's lock
            _thread.start_new_thread(partial(log.error, "the log continues in the old file", error=str(error)), ())

    _redirect(file)
    with on_hangup(reopen):
        yield


def _redirect(file: Path) -> None:
    try:
        descriptor = os.open(file, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o640)
    except OSError as error:
        raise ConfigError(f"the log file {file} cannot be opened: {error.strerror}") from None
    if descriptor != STDERR:
        os.dup2(descriptor, STDERR)
        os.close(descriptor)
