"""Base class for a `seriatim` command that runs as a supervised child process."""

import json
import os
import select
import signal
import subprocess
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from datetime import UTC, datetime
from typing import Any, Self

from seriatim._common.spares import spare, start_process
from seriatim.errors import NoAnswer, NodeFailed
from seriatim.venue.runtime.readiness import HEARTBEAT, PIPE_VARIABLE, READY, SERVING, SOCKET_VARIABLE
from seriatim.venue.supervisor.watchdog import Watchdog

READY_TIMEOUT_S = 120.0
READY_POLL_S = 0.1
STOP_TIMEOUT_S = 60.0
REAP_CHECK_S = 1.0
LOG_LINES_KEPT = 200
LOG_TAIL_LINES = 8
PIPE_BYTES = 1 << 16
SERIATIM = ("-m", "seriatim")
POPEN_OPTIONS: dict[str, Any] = {
    "stdout": subprocess.PIPE,
    "stderr": subprocess.PIPE,
    "text": True,
    "start_new_session": True,
}


class SupervisedProcess:
    """A long-running `seriatim` command in a child process, which exits when this process does.

    Entering the context starts it and leaving kills it; `start` also restarts it. It is ready once it reports that it
    is serving or, if it `runs_alone`, that its start-up is complete (`seriatim.venue.runtime.readiness`). `program` is
    the Python command line before `arguments`, and `environment` holds extra environment variables.
    """

    def __init__(
        self,
        arguments: Sequence[str],
        *,
        environment: Mapping[str, str] | None = None,
        program: Sequence[str] = SERIATIM,
        runs_alone: bool = False,
    ) -> None:
        self.command = [sys.executable, *program, *arguments, "--with-parent", "--json"]
        """The command line. It may be changed between starts."""
        self.subcommand = arguments[0]
        self.process: subprocess.Popen[str] | None = None
        self.log: deque[str] = deque(maxlen=LOG_LINES_KEPT)
        """The latest lines of standard error, across restarts."""
        self.on_log: Callable[[str], None] | None = None
        """Receives each line of standard error, in another thread."""
        self.watchdog: Watchdog | None = None
        """Ends the process if it is frozen. It takes effect at the next start."""
        self.ready_fields: dict[str, Any] = {}
        """The addresses that it reported when it last became ready."""
        self._name = f"`seriatim {arguments[0]}`"
        self._runs_alone = runs_alone
        self._environment = {**os.environ, **(environment or {})}
        self._environment.pop(SOCKET_VARIABLE, None)  # it belongs to this process
        self._became_ready = False
        self._current_watchdog: Watchdog | None = None

    @property
    def is_running(self) -> bool:
        """True if the process exists, even if it is still starting or is paused."""
        return self.process is not None and self.process.poll() is None

    @property
    def was_killed(self) -> bool:
        """True if SIGKILL has ended the process."""
        return self.process is not None and self.process.poll() == -signal.SIGKILL

    @property
    def is_ready(self) -> bool:
        """True if the process is running and has reported that it is ready."""
        return self._became_ready and self.is_running

    def start(self) -> None:
        """Start the process and wait until it is ready. Raises NodeFailed with its last log line."""
        self.spawn()
        if not self.wait_ready(READY_TIMEOUT_S):
            raise self._start_error()

    def spawn(self) -> None:
        """Start the process without waiting for it. A previous one is killed first."""
        self._reap()
        reports, childs_end = os.pipe()
        try:
            self.process = start_process(
                [*self.command, "--parent-pid", str(os.getpid())],
                pass_fds=(childs_end,),
                env={**self._environment, PIPE_VARIABLE: str(childs_end)},
                **POPEN_OPTIONS,
            )
        except BaseException:
            os.close(reports)
            raise
        finally:
            os.close(childs_end)
        assert self.process.stderr is not None
        self._ready_or_exited, self._became_ready = threading.Event(), False
        self._current_watchdog = self.watchdog
        if self.watchdog is not None:
            self.watchdog.watch(self.process)
        pipes = _LineReader(self.process.stderr.fileno()), _LineReader(reports)
        self._log_reader = threading.Thread(target=self._read_pipes, args=pipes, daemon=True)
        self._log_reader.start()

    def wait_ready(self, timeout_s: float) -> bool:
        """Wait until the process is ready; return False on timeout. Raises NodeFailed if it exits first."""
        if not self._ready_or_exited.wait(timeout_s):
            return False
        if not self._became_ready:  # not `is_running`: a dying process closes its log before it exits
            raise self._start_error()
        return True

    def stop(self) -> dict[str, Any]:
        """Stop the process with SIGTERM and return the JSON result that it prints.

        Raises NodeFailed if it has failed, was killed or was already stopped, and NoAnswer if it does not exit in time.
        """
        if self.process is None:
            raise NodeFailed(f"{self._name} was not started")
        if not self.terminate(STOP_TIMEOUT_S):
            raise NoAnswer(f"{self._name} did not exit within {STOP_TIMEOUT_S} s: {self.last_log_line()}")
        if self.process.returncode:
            raise NodeFailed(f"{self._name} exited with code {self.process.returncode}: {self.last_log_line()}")
        assert self.process.stdout is not None
        if not (output := self.process.stdout.read().splitlines()):
            raise NodeFailed(f"{self._name} was already stopped")
        return json.loads(output[-1])

    def terminate(self, timeout_s: float) -> bool:
        """Send SIGTERM and wait. If the process does not exit in time, kill it and return False."""
        if self.process is not None:
            self.process.terminate()
            self.process.send_signal(signal.SIGCONT)  # a stopped process would not handle it
            with suppress(subprocess.TimeoutExpired):
                self.process.wait(timeout_s)
        exited = not self.is_running
        self.kill()
        return exited

    def kill(self) -> None:
        """Crash the process with SIGKILL, if it is running."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def close(self) -> None:
        """Kill the process if it is running, and release its resources."""
        self._reap()

    def exit_reason(self) -> str:
        """A line that explains why the process exited."""
        assert self.process is not None
        code = self.process.wait(STOP_TIMEOUT_S)
        self._log_reader.join(STOP_TIMEOUT_S)
        if frozen := self._freeze_reason():
            return frozen
        if code < 0:
            return f"killed by signal {-code}: {signal.strsignal(-code)}"
        if code == 0 or not self.log or self.log[-1].startswith("{"):  # a log event, not an error message
            return f"exited with code {code}"
        return self.last_log_line().removeprefix("seriatim: ")

    def last_log_line(self) -> str:
        """The last line of standard error, or all lines of a final error message. Waits up to a second for the process
        to close the stream.
        """
        self._log_reader.join(1.0)
        lines = list(self.log) or ["no log output"]
        starts = [index for index, line in enumerate(lines) if line.startswith(("seriatim: ", "{"))]
        is_error = starts and not lines[starts[-1]].startswith("{")
        return " ".join(lines[starts[-1] :]) if is_error else lines[-1]

    def log_tail(self) -> str:
        """The last log lines as indented plain text."""
        lines = list(self.log)[-LOG_TAIL_LINES:]
        return "\n".join(f"  {_plain_text(line)}" for line in lines) or "  no log output"

    def timed_log(self) -> list[tuple[datetime, str]]:
        """The kept log lines as plain text, with their times. A line that is not a log event gets the time of the
        previous event, or the current time if there is none.
        """
        entries, at = [], datetime.now(UTC)
        for line in list(self.log):
            timestamp, _, text = (plain := _plain_text(line)).partition(" ")
            if plain != line:
                at = datetime.fromisoformat(timestamp)
            entries.append((at, line if plain == line else text))
        return entries

    def __enter__(self) -> Self:
        try:
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _start_error(self) -> NodeFailed:
        return NodeFailed(f"{self._name} did not start: {self._freeze_reason() or self.last_log_line()}")

    def _freeze_reason(self) -> str:
        freeze = self._current_watchdog and self._current_watchdog.freeze
        return f"frozen: {freeze.reason}" if freeze else ""

    def _read_pipes(self, log: "_LineReader", reports: "_LineReader") -> None:
        """Read until both pipes end, or until the process is reaped: its own children may keep them open. `--log-file`
        ends the log early. A report takes effect after the log lines that the process wrote before it. The watchdog
        runs here too, so it judges no process whose pipes are not being read.
        """
        watchdog, process, is_reaped = self._current_watchdog, self.process, False
        assert process is not None
        try:
            while not is_reaped and (pipes := [pipe for pipe in (log, reports) if not pipe.has_ended]):
                poller = select.poll()
                for pipe in pipes:
                    poller.register(pipe.descriptor, select.POLLIN)
                poller.poll(1_000 * (REAP_CHECK_S if watchdog is None else min(watchdog.poll(), REAP_CHECK_S)))
                is_reaped = process.returncode is not None
                reported = reports.read()
                for line in log.read(is_last=is_reaped):
                    self.log.append(line)
                    if self.on_log is not None:
                        self.on_log(line)
                for line in reported:
                    self._on_report(line)
        finally:
            os.close(reports.descriptor)
            self._ready_or_exited.set()

    def _on_report(self, line: str) -> None:
        if line.startswith(HEARTBEAT) and self._current_watchdog is not None:
            self._current_watchdog.on_heartbeat(line.removeprefix(HEARTBEAT))
        if line.startswith(SERVING):
            self.ready_fields = json.loads(line.removeprefix(SERVING))
        if line.startswith(SERVING) or (line == READY and self._runs_alone):
            self._became_ready = True
            self._ready_or_exited.set()

    def _reap(self) -> None:
        if self.process is None:
            return
        self.kill()
        self._log_reader.join()
        for stream in (self.process.stdout, self.process.stderr):
            assert stream is not None
            stream.close()


class _LineReader:
    """Reads the lines of a pipe without blocking."""

    def __init__(self, descriptor: int) -> None:
        os.set_blocking(descriptor, False)
        self.descriptor, self.has_ended, self._partial = descriptor, False, b""

    def read(self, *, is_last: bool = False) -> list[str]:
        """Return the lines that have been completed since the last call, and at the end also an incomplete one."""
        data = b""
        with suppress(BlockingIOError):
            data = os.read(self.descriptor, PIPE_BYTES)
            self.has_ended = not data
        *lines, self._partial = (self._partial + data).split(b"\n")
        if self._partial and (is_last or self.has_ended):
            lines.append(self._partial)
            self._partial = b""
        return [line.decode(errors="replace").strip() for line in lines]


def spare_process(*arguments: str, preload: Sequence[str] = ()) -> AbstractContextManager[None]:
    """A `spare` for a `SupervisedProcess` whose arguments begin with these."""
    return spare("seriatim", *arguments, preload=preload, **POPEN_OPTIONS)


def start_together(processes: Iterable[SupervisedProcess]) -> None:
    """Start the processes at the same time, and wait until each is ready. Raises NodeFailed or NoAnswer."""
    pending = list(processes)
    for process in pending:
        process.spawn()
    await_ready(pending)


def await_ready(pending: list[SupervisedProcess], stopped: Callable[[], bool] | None = None) -> None:
    """Wait until each process is ready. With `stopped` it waits without a timeout, and returns early once that is true.
    Raises NodeFailed or NoAnswer.
    """
    deadline = time.monotonic() + READY_TIMEOUT_S
    while pending := [process for process in pending if not process.wait_ready(READY_POLL_S)]:
        if stopped is None and time.monotonic() > deadline:
            raise NoAnswer(f"a process was not ready within {READY_TIMEOUT_S} s: {pending[0].last_log_line()}")
        if stopped is not None and stopped():
            return


def _plain_text(line: str) -> str:
    """Format a JSON log event as plain text. Other lines are returned unchanged."""
    try:
        entry = json.loads(line)
        time_utc, level, event = entry.pop("timestamp"), entry.pop("level"), entry.pop("event")
    except (ValueError, TypeError, AttributeError, KeyError):
        return line
    details = " ".join(f"{name}={value}" for name, value in entry.items())
    return f"{time_utc} {level}: {event} {details}".rstrip()
