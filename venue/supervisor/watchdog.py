"""Watches a child process, and ends it if it is frozen."""

import ctypes
import json
import signal
import subprocess
import time
from collections.abc import Callable
from functools import partial

from seriatim.venue.runtime.heartbeat import INTERVAL_S, STACKS_SIGNAL
from seriatim.venue.supervisor.freezes import BUSY_S, STEP_MAX_S, Freeze, FreezeDetector, Pulse
from seriatim.venue.supervisor.thread_states import RUNNABLE, STOPPED, is_proc_usable, process_activity, thread_state

SAMPLE_INTERVAL_S = 1.25 * INTERVAL_S
"""Time until a sample if no heartbeat prompts one. So a healthy child wakes its supervisor once per heartbeat."""
GRACE_S = 5.0
"""Time for a frozen process to log its stacks and, if it was only stopped, to exit in good order."""

assert SAMPLE_INTERVAL_S < STEP_MAX_S, "the time between two samples must count in full"


class Watchdog:
    """Watches each start of a command. One thread at a time calls it: the one that reads the process's pipes.

    Before its first heartbeat, a process is frozen only if it is stopped: a start may wait for anything.
    """

    def __init__(self, on_freeze: Callable[[str], None]) -> None:
        self._on_freeze, self._busy_s = on_freeze, BUSY_S
        self.freeze: Freeze | None = None
        """The verdict on the current process."""

    def watch(self, process: subprocess.Popen[str]) -> None:
        """Begin with a new process."""
        if self.freeze is not None and self.freeze.is_busy:
            self._busy_s *= 2  # or a step that merely takes very long would never finish
        self._process, self._detector, self.freeze = process, FreezeDetector(self._busy_s), None
        self._heartbeats, self._threads, self._due_at = 0, "[]", time.monotonic() + SAMPLE_INTERVAL_S
        self._can_sample = is_proc_usable()

    def on_heartbeat(self, threads: str) -> None:
        """Take a heartbeat, with its JSON list of `watched_threads`."""
        self._heartbeats, self._threads = self._heartbeats + 1, threads
        if self.freeze is None:
            self._due_at = 0.0

    def poll(self) -> float:
        """Do the work that is due, and return the seconds until the next."""
        if (now := time.monotonic()) < self._due_at:
            return self._due_at - now
        if self.freeze is not None:
            self._process.kill()
        elif self._can_sample and self._process.returncode is None:
            self.freeze = self._detector.sample(now, self._pulses(), partial(process_activity, self._process.pid))
            if self.freeze is not None:
                self._end_process()
                self._on_freeze(self.freeze.reason)
        wait_s = SAMPLE_INTERVAL_S if self.freeze is None else GRACE_S
        self._due_at = now + wait_s
        return wait_s

    def _end_process(self) -> None:
        """Direct the request for stacks to the main thread, so that it cannot begin to exit while they are written."""
        ctypes.CDLL(None).tgkill(self._process.pid, self._process.pid, STACKS_SIGNAL)
        for number in signal.SIGTERM, signal.SIGCONT:
            self._process.send_signal(number)

    def _pulses(self) -> dict[str, Pulse]:
        pid, pulses = self._process.pid, dict[str, Pulse]()
        if (main := thread_state(pid, pid)) is not None and main.state in STOPPED:
            return {"stop": Pulse(main.switches, 0.0, "it was stopped by a signal or a debugger")}
        if self._heartbeats:
            pulses["heartbeat"] = Pulse(self._heartbeats, INTERVAL_S, "a thread has held the GIL")
        for thread_id, name, park_s in json.loads(self._threads):
            thread = main if thread_id == pid else thread_state(pid, thread_id)
            if thread is not None and thread.state != RUNNABLE and thread.switches:  # a sandbox may count none
                pulses[str(thread_id)] = Pulse(thread.switches, park_s, f"its thread '{name}' has not run")
        return pulses
