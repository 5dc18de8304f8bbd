"""Repeats a component's log in that of `seriatim up`, within limits, and without ever holding up the component."""

import json
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from math import inf
from typing import Any

from seriatim._common.log import Log

log = Log("seriatim.up")

KINDS_MAX = 64
"""Number of events with a limit of their own. Further ones share one, because an event's text may vary."""
TEXT_MAX = 4_000
"""Longest text in a warning or an error. It has space for a traceback."""
PLAIN_FACTOR = 5
"""Lines that are not events, such as those of a traceback, get this multiple of an event's limit."""
SUMMARY_INTERVAL_S = 60.0
WRITE_TIMEOUT_S = 0.5
"""Time for which standard error may be full, as after Ctrl-S, before lines are left out."""
WRITER_THREAD = "seriatim-log"
ERROR_PREFIX = "seriatim: "
PLAIN, OTHER = "plain", "other"


class _Writer:
    """Writes one line at a time in a thread of its own, because a write may block for ever."""

    def __init__(self) -> None:
        self._thread: threading.Thread | None = None

    def write(self, emit: Callable[[], object]) -> bool:
        """Call `emit`, and wait briefly for it. Return False instead if an earlier call is still blocked."""
        if self._thread is not None and self._thread.is_alive():
            return False
        self._thread = threading.Thread(target=emit, name=WRITER_THREAD, daemon=True)
        self._thread.start()
        self._thread.join(WRITE_TIMEOUT_S)
        return True


_writer, _lock = _Writer(), threading.Lock()
"""The lock guards the writer and all limits."""


def write_unless_blocked(emit: Callable[[], object]) -> bool:
    """Have `emit` write to the terminal or a pipe. Return False instead if that is full."""
    with _lock:
        return _writer.write(emit)


def never_wait_for_log() -> None:
    """From now on, leave out this process's own log events while standard error is full."""
    handler = Log.handler

    def handle(name: str, level: str, event: str, details: dict[str, Any]) -> None:
        emit = partial(handler, name, level, event, details)
        if threading.current_thread().name == WRITER_THREAD:
            emit()
        else:
            write_unless_blocked(emit)

    Log.handler = handle


@dataclass(frozen=True, slots=True)
class Rate:
    """The limit for each event: a burst, and then a steady rate. An exact repeat is left out for `repeat_s`."""

    burst: int
    per_s: float
    repeat_s: float = 0.0


WARNINGS, WHOLE_LOG = Rate(100, 0.1, 60.0), Rate(1_000, 10.0)


@dataclass(slots=True)
class _Bucket:
    tokens: float
    filled_at: float
    last: object = None
    last_at: float = -inf


class FloodLimit:
    """A token bucket for each event, so that a flood of one hides no other. It reads no clock."""

    def __init__(self, rate: Rate) -> None:
        self._rate, self._plain_rate = rate, Rate(PLAIN_FACTOR * rate.burst, PLAIN_FACTOR * rate.per_s)
        self._buckets: dict[str, _Bucket] = {}

    def admits(self, now_s: float, event: str | None, details: object = None) -> bool:
        """True if the line may be shown. `event` is None for plain text."""
        kind, rate = (PLAIN, self._plain_rate) if event is None else (f"event {event}", self._rate)
        if kind not in self._buckets and len(self._buckets) >= KINDS_MAX:
            self._forget_full(now_s)
            kind = OTHER if event is not None and len(self._buckets) >= KINDS_MAX else kind
        bucket = self._buckets.setdefault(kind, _Bucket(rate.burst, now_s))
        bucket.tokens = min(bucket.tokens + (now_s - bucket.filled_at) * rate.per_s, rate.burst)
        bucket.filled_at = now_s
        if bucket.tokens < 1 or (bucket.last == (event, details) and now_s - bucket.last_at < rate.repeat_s):
            return False
        bucket.tokens, bucket.last, bucket.last_at = bucket.tokens - 1, (event, details), now_s
        return True

    def refill_plain(self) -> None:
        """Allow another burst of plain text."""
        self._buckets.pop(PLAIN, None)

    def _forget_full(self, now_s: float) -> None:
        idle_since = now_s - self._rate.burst / self._rate.per_s
        self._buckets = {kind: bucket for kind, bucket in self._buckets.items() if bucket.filled_at > idle_since}


class LogRelay:
    """Shows a component's warnings and errors. Any thread may call it.

    Plain text is an error, unless the component `prints` it as a matter of course.
    """

    def __init__(self, component: str, *, prints: bool = False) -> None:
        self._component, self._is_whole, self._prints = component, False, prints
        self._limit = FloodLimit(WARNINGS)
        self._is_in_final_error = False
        self._left_out, self._last_left_out, self._summary_at = 0, "", 0.0

    def show_all(self) -> None:
        """Show the whole log. Only its warnings and errors have a limit."""
        self._is_whole, self._limit = True, FloodLimit(WHOLE_LOG)

    def on_line(self, line: str) -> None:
        """Take a line of the component's standard error."""
        record = _parse(line)
        level, event, details = record or ("info" if self._prints else "error", line, {})
        self._is_in_final_error = record is None and (self._is_in_final_error or line.startswith(ERROR_PREFIX))
        if not line or (not self._is_whole and (level == "info" or self._is_in_final_error)):
            return  # a final error is shown as the reason for the exit
        if level != "info":
            event, details = _shorten(event), {name: _shorten(value) for name, value in details.items()}
        with _lock:
            is_admitted = level == "info" or self._limit.admits(time.monotonic(), event if record else None, details)
            if not (is_admitted and self._show(level, event, details)):
                self._left_out, self._last_left_out = self._left_out + 1, _shorten(event)

    def on_freeze(self, reason: str) -> None:
        """Report that the component is ended. Its stacks follow, even after a flood."""
        self._is_in_final_error = False
        with _lock:
            self._limit.refill_plain()
            self._show("error", "a process is frozen, and is restarted; its stacks follow", {"reason": reason})

    def poll(self) -> None:
        """Report how many lines were left out, if that is due."""
        if self._left_out and (now := time.monotonic()) >= self._summary_at:
            with _lock:
                if self._show(
                    "warning", "log lines were left out", {"lines": self._left_out, "last": self._last_left_out}
                ):
                    self._left_out, self._summary_at = 0, now + SUMMARY_INTERVAL_S

    def _show(self, level: str, event: str, details: dict[str, Any]) -> bool:
        """Log an event. Return False instead of blocking: the component's pipe would fill, and stop its threads."""
        return _writer.write(partial(getattr(log, level), event, **details | {"component": self._component}))


def _parse(line: str) -> tuple[str, str, dict[str, Any]] | None:
    """The level, the event and the details of a log event. None for other text, and a service may print any."""
    try:
        entry = json.loads(line, parse_constant=str)
    except (ValueError, RecursionError):
        return None
    match entry:
        case {"timestamp": _, "level": "info" | "warning" | "error" as level, "event": str(event), **details}:
            return None if "self" in details else (level, event, details)
        case _:
            return None


def _shorten(value: Any) -> Any:
    """Cut the middle out of a long value. The end of a traceback names its error."""
    text = value if isinstance(value, str) else repr(value)
    return value if len(text) <= TEXT_MAX else f"{text[: TEXT_MAX // 2]}…{text[-TEXT_MAX // 2 :]}"
