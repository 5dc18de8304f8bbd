"""Commands report readiness through their supervisor's channel, and only for themselves."""

import os
import signal
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim.venue.supervisor.driver import fresh_aeron_dir
from seriatim.venue.supervisor.process import READY_TIMEOUT_S, SupervisedProcess
from tests.command_line import SERIATIM
from tests.waiting import wait_for

pytestmark = pytest.mark.system

STEPS = """
import signal, subprocess, sys
from seriatim.venue.runtime.readiness import notify_ready, notify_serving, notifying
CHILD = "from seriatim.venue.runtime.readiness import *\\nwith notifying(): notify_serving(port=1)"
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})
with notifying():
    subprocess.run([sys.executable, "-c", CHILD], close_fds=False, check=True)
    notify_ready()
    print('{"event": "gateway started"}', file=sys.stderr)
    signal.sigwait({signal.SIGUSR1})
    print("last words", file=sys.stderr)
    notify_serving(port=2)
    signal.pause()
"""


@pytest.fixture
def systemd(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[socket.socket]:
    """A socket in place of systemd's, named in the environment."""
    monkeypatch.chdir(tmp_path)  # the full path may be too long for a socket
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as receiver:
        receiver.bind("notify")
        monkeypatch.setenv("NOTIFY_SOCKET", "notify")
        yield receiver


def test_only_its_own_report_makes_a_process_ready(systemd: socket.socket):
    process = SupervisedProcess(["gateway"], program=("-c", STEPS))
    try:
        process.spawn()
        wait_for(lambda: process.log)
        assert not process.wait_ready(0.1)
        process.process.send_signal(signal.SIGUSR1)
        assert process.wait_ready(READY_TIMEOUT_S)
        assert (process.ready_fields, process.log[-1]) == ({"port": 2}, "last words")
    finally:
        process.close()
    with pytest.raises(BlockingIOError):
        systemd.recv(1_024, socket.MSG_DONTWAIT)


def test_a_process_that_logs_to_a_file_becomes_ready(tmp_path: Path):
    with SupervisedProcess(["driver", "--aeron-dir", fresh_aeron_dir(), "--log-file", str(tmp_path / "log")]) as driver:
        assert driver.is_ready
        assert driver.terminate(READY_TIMEOUT_S)


def test_a_command_reports_to_systemd(systemd: socket.socket):
    arguments = "driver", "--aeron-dir", fresh_aeron_dir(), "--with-parent", "--parent-pid", str(os.getpid())
    systemd.settimeout(READY_TIMEOUT_S)
    with subprocess.Popen([*SERIATIM, *arguments]) as driver:
        try:
            assert b"READY=1" in systemd.recv(1_024).splitlines()
        finally:
            driver.terminate()
