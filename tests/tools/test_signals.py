"""Signals that stop a long-running command."""

import os
import pty
import subprocess
import sys

from tests.waiting import TIMEOUT_S

PROGRAM = """
import os, signal
from seriatim.venue.runtime.signals import stop_signals
with stop_signals() as stopped:
    os.kill(os.getpid(), signal.SIGHUP)
    print("goes on" if not stopped.is_set() else "ends", signal.getsignal(signal.SIGHUP) is signal.SIG_IGN, flush=True)
    print("ends" if stopped.wait(60) else "goes on")
"""


def service(*wrapper: str, stdin: int = subprocess.DEVNULL, program: str = PROGRAM) -> subprocess.Popen[str]:
    """Start the program in a new session."""
    command = ["setsid", *wrapper, sys.executable, "-c", program]
    return subprocess.Popen(command, stdin=stdin, stdout=subprocess.PIPE, text=True)


def test_sighup_does_not_stop_a_service_but_sigterm_does():
    with service() as process:
        assert process.stdout.readline() == "goes on False\n"
        process.terminate()
        assert process.stdout.read() == "ends\n"


def test_sighup_stops_a_service_only_after_it_loses_its_terminal():
    controller_fd, terminal_fd = pty.openpty()
    with service("--ctty", stdin=terminal_fd) as process:
        os.close(terminal_fd)
        assert process.stdout.readline() == "goes on False\n"
        os.close(controller_fd)
        assert process.stdout.read() == "ends\n"


NOHUP_PROGRAM = """
import os, signal, subprocess, sys, time
from seriatim.venue.runtime.signals import on_hangup, stop_signals
hangups = []
with stop_signals() as stopped, on_hangup(lambda: hangups.append(1)):
    child = subprocess.run([sys.executable, "-c", "import os; os.kill(os.getpid(), 1)"])
    print(child.returncode, flush=True)
    deadline = time.monotonic() + 60
    while not (hangups or stopped.wait(0.01)) and time.monotonic() < deadline:
        pass
    print("reloads" if hangups else "does not reload")
"""


def test_under_nohup_a_service_and_its_children_outlive_the_terminal_and_sighup_reloads():
    controller_fd, terminal_fd = pty.openpty()
    keep_terminal = "sh", "-c", 'exec nohup "$@" 3<&0', "sh"
    with service("--ctty", *keep_terminal, stdin=terminal_fd, program=NOHUP_PROGRAM) as process:
        os.close(terminal_fd)
        assert process.stdout.readline() == "0\n"
        os.close(controller_fd)
        assert process.stdout.read() == "reloads\n"


SIGNAL_UNDER_LOCK_PROGRAM = """
import os, signal
from seriatim.venue.runtime.signals import stop_signals
with stop_signals() as stopped:
    with stopped._cond:  # `wait` holds this lock briefly
        os.kill(os.getpid(), signal.SIGTERM)
    assert stopped.wait(20)
"""


def test_a_signal_that_comes_while_the_event_is_locked_ends_the_wait():
    subprocess.run([sys.executable, "-c", SIGNAL_UNDER_LOCK_PROGRAM], check=True, timeout=TIMEOUT_S)
