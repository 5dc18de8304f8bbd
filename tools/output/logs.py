"""Log formatting for the commands: one line per event, on standard error, never on the order path."""

import errno
import json
import os
import sys
from collections.abc import Callable
from datetime import UTC, datetime
from functools import partial
from threading import Lock
from typing import Any, TextIO

from seriatim._common.log import Log
from seriatim.tools.output.labels import printable

READER_GONE = (errno.EPIPE, errno.EIO, errno.EBADF)
"""Errors that mean the reader is gone for good: a broken pipe or a closed terminal."""

RESET, BRIGHT, DIM = "\033[0m", "\033[1m", "\033[2m"
RED, GREEN, YELLOW, MAGENTA, CYAN = "\033[31m", "\033[32m", "\033[33m", "\033[35m", "\033[36m"
LEVELS = {"info": GREEN, "warning": YELLOW, "error": RED}


class LogStream:
    """A stream that never raises. A line that cannot be written is dropped, as are all lines once the reader is
    gone.
    """

    def __init__(self, file: TextIO) -> None:
        self._file = file

    def write(self, text: str) -> None:
        """Write the text, or drop it."""
        self._ignore_errors(lambda: above_progress_bar(self._file).write(text))

    def flush(self) -> None:
        """Flush the buffer, or drop it."""
        self._ignore_errors(lambda: above_progress_bar(self._file).flush())

    def _ignore_errors(self, action: Callable[[], object]) -> None:
        try:
            action()
        except ValueError:
            pass  # the file was closed
        except OSError as error:
            if error.errno in READER_GONE:
                self._redirect_to_devnull()

    def _redirect_to_devnull(self) -> None:
        # Python flushes the buffer again at exit, and a failure there would change the exit code.
        devnull = os.open(os.devnull, os.O_WRONLY)
        os.dup2(devnull, self._file.fileno())
        os.close(devnull)


def above_progress_bar(file: TextIO) -> TextIO:
    """Return `file` or, while rich shows a progress bar on it, the proxy that prints above the bar."""
    return sys.stderr if getattr(sys.stderr, "rich_proxied_file", None) is file else file


def set_up_logs(as_json: bool) -> None:
    """Configure logging: JSON lines, coloured text on a terminal, or plain text."""
    stream = sys.stderr or open(os.devnull, "w")  # noqa: SIM115 - None if it was closed at startup
    lines, lock = LogStream(stream), Lock()
    render = json_line if as_json else partial(text_line, paint=coloured if stream.isatty() else plain)

    def print_event(name: str, level: str, event: str, details: dict[str, Any]) -> None:  # noqa: ARG001
        line = render(datetime.now(UTC), level, event, details)
        with lock:
            lines.write(f"{line}\n")
            lines.flush()

    Log.handler = print_event


def json_line(now: datetime, level: str, event: str, details: dict[str, Any]) -> str:
    """Format an event like structlog's JSONRenderer."""
    timestamp = now.isoformat().replace("+00:00", "Z")
    return json.dumps({**details, "event": event, "level": level, "timestamp": timestamp}, default=repr)


def text_line(
    now: datetime, level: str, event: str, details: dict[str, Any], *, paint: Callable[[str, str], str]
) -> str:
    """Format an event like structlog's ConsoleRenderer, but escape whatever a terminal would act on."""
    timestamp = paint(DIM, f"{now:%Y-%m-%d %H:%M:%S}")
    head = [timestamp, f"[{paint(LEVELS[level] + BRIGHT, f'{level:9}')}]", paint(BRIGHT, printable(event))]
    pairs = [
        f"{paint(CYAN, printable(name))}={paint(MAGENTA, bare_or_quoted(value))}" for name, value in details.items()
    ]
    return " ".join(head + pairs).rstrip(" ")


def bare_or_quoted(value: Any) -> str:
    """A single word as it is; anything else as its `repr`."""
    return value if isinstance(value, str) and value.isprintable() and not set(value) & set(" =\"'") else repr(value)


def coloured(style: str, text: str) -> str:
    """The text in an ANSI style."""
    return f"{style}{text}{RESET}"


def plain(_: str, text: str) -> str:
    """The text without a style."""
    return text
