"""Reads the scheduler's view of another process's threads from /proc; see proc(5)."""

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from typing import NamedTuple

from seriatim.venue.supervisor.freezes import Activity

RUNNABLE, STOPPED, UNINTERRUPTIBLE = "R", "Tt", "D"
FUSE_WAIT = re.compile(rb"fuse|request_wait_answer")
"""The kernel functions in which a thread waits for a FUSE file system. Unlike a disk's wait, that is interruptible."""
STATE = re.compile(rb"\nState:\t(\w)")
SWITCHES = re.compile(rb"voluntary_ctxt_switches:\t(\d+)")
FILE_BYTES_MAX = 1 << 14


class ThreadState(NamedTuple):
    """A thread's state, as the letter that `ps` shows, and the number of times that it has left a processor."""

    state: str
    switches: int


def is_proc_usable() -> bool:
    """False if /proc is missing, or is that of another PID namespace."""
    with suppress(OSError):
        return os.readlink("/proc/self") == str(os.getpid())
    return False


def thread_state(pid: int, thread_id: int) -> ThreadState | None:
    """None if the thread has ended or cannot be read."""
    status = _read(f"/proc/{pid}/task/{thread_id}/status")
    state = STATE.search(status)
    return None if state is None else ThreadState(state[1].decode(), sum(map(int, SWITCHES.findall(status))))


def process_activity(pid: int) -> Activity:
    """The activity of a process. The threads of its children count too, because it may wait for them."""
    states = set(_thread_states(pid))
    user_and_system_ticks = _read(f"/proc/{pid}/stat").rpartition(b")")[2].split()[11:13]
    processor_s = sum(map(int, user_and_system_ticks)) / os.sysconf("SC_CLK_TCK")
    return Activity(UNINTERRUPTIBLE in states, RUNNABLE in states, processor_s)


def _thread_states(pid: int) -> Iterator[str]:
    with suppress(OSError):  # it has exited
        for thread_id in map(int, os.listdir(f"/proc/{pid}/task")):
            folder = f"/proc/{pid}/task/{thread_id}"
            if (thread := thread_state(pid, thread_id)) is not None:
                yield UNINTERRUPTIBLE if FUSE_WAIT.search(_read(f"{folder}/wchan")) else thread.state
            is_stopped = thread is not None and thread.state in STOPPED  # it does not wait for its children
            for child in () if is_stopped else _read(f"{folder}/children").split():
                yield from _thread_states(int(child))


def _read(path: str) -> bytes:
    try:
        with open(path, "rb", buffering=0) as file:
            return file.read(FILE_BYTES_MAX)
    except OSError:
        return b""
