"""The node's child process that truncates its journal periodically.

It reads `RetentionSettings` as one line of JSON from standard input, and exits when that is closed. It prints each log
entry, and the journal's usage, as a JSON object with `level`, `event` and details.
"""

import json
import os
import select
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import asdict
from pathlib import Path
from typing import Any

from seriatim.config import RetentionPolicy
from seriatim.errors import SeriatimError
from seriatim.journal import JournalLocked
from seriatim.journal.storage.claims import Claim
from seriatim.journal.storage.lock import is_locked
from seriatim.recorder.truncation.truncate import ARCHIVE, TruncationResult, failure_result, is_nearly_full, truncate
from seriatim.sequencer.node.retention import USAGE, RetentionSettings

INTERVAL_S, PAUSE_FACTOR = 2.0, 10
"""The pause between attempts is `PAUSE_FACTOR` times the last attempt's duration, but at least `INTERVAL_S`."""
NICENESS = 10


class JsonLogger:
    """A logger that prints JSON lines for the node to forward to its own log."""

    def __init__(self) -> None:
        self._last_lines: dict[str, str] = {}

    def emit(self, level: str, event: str, **details: Any) -> None:
        """Print an entry, unless it repeats the previous one of its level."""
        line = json.dumps({"level": level, "event": event, **details}, default=str)
        if line != self._last_lines.get(level):
            self._last_lines[level] = line
            print(line, flush=True)

    def warning(self, event: str, /, **details: Any) -> None:
        self.emit("warning", event, **details)

    def usage(self, result: TruncationResult) -> None:
        """Print the journal's usage, for the node's counters."""
        self.emit(USAGE, "", kept_bytes=result.kept_bytes, held_bytes=result.held_bytes)


def truncate_once(settings: RetentionSettings, log: JsonLogger) -> None:
    """Truncate as far as possible, and log the result."""
    archive, key = None if settings.archive is None else Path(settings.archive), bytes.fromhex(settings.key)
    policy = RetentionPolicy(settings.keep_bytes, settings.keep_ns, archive)
    try:
        result = truncate(Path(settings.journal), log, policy, key=key)
    except (SeriatimError, OSError) as error:
        if isinstance(error, JournalLocked) and not (archive and is_locked(archive)):
            return  # a backup or verification is running
        log.warning("the journal cannot be truncated", error=str(error))
        with suppress(SeriatimError, OSError):
            log.usage(failure_result(Path(settings.journal), policy))
        return
    if result.removed:
        log.emit("info", "journal truncated", **asdict(result))
    log.usage(result)


@contextmanager
def _archive_claim(journal: Path) -> Iterator[None]:
    """Claim the unarchived blocks, so that a manual truncation leaves no gap in the archive. Raises OSError."""
    with Claim(journal, ARCHIVE, lapses=False) as claim:
        yield
        claim.path.unlink(missing_ok=True)


def _is_urgent(journal: Path) -> bool:
    """True if the writer may be waiting for space, which cuts a long pause short."""
    with suppress(SeriatimError, OSError):
        return is_nearly_full(journal)
    return False


def main() -> None:
    """Truncate periodically until standard input is closed."""
    os.nice(NICENESS)
    settings, log = RetentionSettings(**json.loads(sys.stdin.readline())), JsonLogger()
    pause_s, due_at, needs_claim = 0.0, 0.0, settings.archive is not None
    with ExitStack() as stack:
        while not select.select([sys.stdin], [], [], pause_s)[0]:
            if needs_claim:
                with suppress(OSError):  # a full disk, or a killed node's child that is still at work
                    stack.enter_context(_archive_claim(Path(settings.journal)))
                    needs_claim = False
            started_at = time.monotonic()
            if started_at >= due_at or _is_urgent(Path(settings.journal)):
                truncate_once(settings, log)
                due_at = time.monotonic() + PAUSE_FACTOR * (time.monotonic() - started_at)
            pause_s = INTERVAL_S


if __name__ == "__main__":
    main()
