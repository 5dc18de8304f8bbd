"""The logger that all components use. It never raises, so a logging failure cannot stop a node or a service."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from typing import Any, ClassVar, Protocol

from seriatim._common.deferred import structlog

_logs_info = ContextVar("logs_info", default=True)


@contextmanager
def only_problems() -> Iterator[None]:
    """Drop this thread's records of normal operation."""
    token = _logs_info.set(False)
    try:
        yield
    finally:
        _logs_info.reset(token)


class Handler(Protocol):
    """Receives each record of the named logger."""

    def __call__(self, name: str, level: str, event: str, details: dict[str, Any]) -> None: ...


def emit_to_structlog(name: str, level: str, event: str, details: dict[str, Any]) -> None:
    """Emit a record through structlog, as the application has configured it."""
    getattr(structlog.get_logger(name), level)(event, **details)


class Log:
    """A named logger. A record that cannot be written is dropped."""

    handler: ClassVar[Handler] = staticmethod(emit_to_structlog)
    """Destination of all records. The command line replaces this handler, because structlog is slow to import."""

    def __init__(self, name: str) -> None:
        self._name = name

    def info(self, event: str, **details: Any) -> None:
        """Log normal operation."""
        if _logs_info.get():
            self._emit("info", event, details)

    def warning(self, event: str, **details: Any) -> None:
        """Log a condition that may need action."""
        self._emit("warning", event, details)

    def error(self, event: str, **details: Any) -> None:
        """Log a failure."""
        self._emit("error", event, details)

    def _emit(self, level: str, event: str, details: dict[str, Any]) -> None:
        with suppress(Exception):
            Log.handler(self._name, level, event, details)
