"""Exiting when the parent process does, however it exits, and reaping the processes that have lost theirs."""

import ctypes
import os
import signal
import sys
from collections.abc import Container
from contextlib import suppress

PR_SET_PDEATHSIG = 1
"""The prctl(2) option that sets the signal which a process receives when its parent dies."""
SERVICE_PATH_VARIABLE = "SERIATIM_SERVICE_PATH"
"""The venue's directory, for a service of `seriatim up`. In PYTHONPATH it could shadow Seriatim's imports."""


def add_service_path() -> None:
    """Let a service of `seriatim up` import from the working and the venue's directory, and its children too."""
    if folder := os.environ.get(SERVICE_PATH_VARIABLE):
        sys.path.insert(0, folder)
        with suppress(OSError):  # it may have been deleted
            sys.path.insert(0, os.getcwd())
        os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, (folder, os.environ.get("PYTHONPATH"))))


def die_with_parent(parent_pid: int) -> None:
    """Have the kernel kill this process when its parent exits. For processes that need no cleanup.

    The parent's main thread must have started this process.
    """
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    if os.getppid() != parent_pid:  # the parent exited before the prctl call
        os.kill(os.getpid(), signal.SIGKILL)


def reap_orphans(own_children: Container[int]) -> None:
    """As a container's first process, collect the orphans that have exited. They would stay as zombies."""
    with suppress(ChildProcessError):
        while os.getpid() == 1 and (child := os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)):
            if child.si_pid in own_children:
                return
            os.waitpid(child.si_pid, 0)


def continue_without_parent() -> None:
    """Have the kernel send SIGCONT when the parent exits, so that even a paused process notices the exit."""
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGCONT)
