"""Journal retention. A child process (`seriatim.recorder.truncation.worker`) truncates the journal, because that work
would compete with the node's checkpoints for the GIL.
"""

import json
import os
import subprocess
import sys
from contextlib import ExitStack, suppress
from dataclasses import asdict, dataclass
from typing import Any

from seriatim._common.closeable import Closeable
from seriatim._common.log import Log
from seriatim._common.spares import start_process
from seriatim.config import NodeConfig
from seriatim.metrics._retention import RetentionCounts

WORKER_MODULE = "seriatim.recorder.truncation.worker"
WORKER_OPTIONS: dict[str, Any] = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "start_new_session": True}
READ_BYTES = 1 << 16
EXIT_TIMEOUT_S = 5.0
USAGE = "usage"
"""The `level` of a line that carries the arguments of `RetentionCounts.report` instead of a log entry."""


@dataclass(frozen=True, slots=True)
class RetentionSettings:
    """The child's settings."""

    journal: str
    keep_bytes: int | None
    keep_ns: int | None
    archive: str | None
    key: str
    """The operator's key in hexadecimal, to authenticate the journal's overrides."""


class Retention(Closeable):
    """Runs the child process and forwards its log and counters. A context manager; `do_work` never blocks."""

    def __init__(self, settings: RetentionSettings, aeron_dir: str, log: Log) -> None:
        self._log = log
        self._counts = RetentionCounts("journal", aeron_dir)
        self._partial_line = b""
        self._child = start_process([sys.executable, "-m", WORKER_MODULE], **WORKER_OPTIONS)
        assert self._child.stdin is not None
        assert self._child.stdout is not None
        self._input, self._output = self._child.stdin, self._child.stdout
        os.set_blocking(self._output.fileno(), False)
        self._has_exited = False
        with suppress(BrokenPipeError):  # the child has already exited, which `do_work` reports
            self._input.write(json.dumps(asdict(settings)).encode() + b"\n")
            self._input.flush()

    def do_work(self) -> None:
        """Forward the child's output to the node's log."""
        if self._has_exited:
            return
        self._counts.write()
        try:
            data = os.read(self._output.fileno(), READ_BYTES)
        except BlockingIOError:
            return
        if not data:
            self._has_exited = True
            self._log.error("journal truncation stopped: its process exited; restart the node")
        *lines, self._partial_line = (self._partial_line + data).split(b"\n")
        for line in lines:
            details = json.loads(line)
            level, event = details.pop("level"), details.pop("event")
            if level == USAGE:
                self._counts.report(**details)
            else:
                (self._log.warning if level == "warning" else self._log.info)(event, **details)

    def close(self) -> None:
        """Stop the child. Killing it in mid-truncation is safe, and leaves a valid journal."""
        self.do_work()
        self._has_exited = True
        with suppress(BrokenPipeError):
            self._input.close()
        try:
            self._child.wait(EXIT_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            self._child.kill()
            self._child.wait()
        self._output.close()
        self._counts.close()


def start_retention(stack: ExitStack, config: NodeConfig, log: Log) -> Retention | None:
    """Run the child process until `stack` closes, unless the node keeps its whole journal."""
    if config.retention.keeps_all:
        return None
    if warning := config.retention.check_journal(config.journal):
        log.warning(warning)
    archive = None if config.archive is None else str(config.archive)
    settings = RetentionSettings(str(config.journal), config.keep_bytes, config.keep_ns, archive, config.key.hex())
    return stack.enter_context(Retention(settings, config.aeron_dir, log))
