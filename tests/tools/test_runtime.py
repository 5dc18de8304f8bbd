"""What every long-running command relies on, without starting one."""

import signal
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock, patch

import pytest

from seriatim._common.log import Log
from seriatim.venue.runtime.readiness import notify_ready, notifying
from seriatim.venue.runtime.scratch import LOCK, scratch_folder
from tests.waiting import TIMEOUT_S, wait_for

KILL_OWN_GROUP = """
import os, pathlib, signal
from seriatim.venue.runtime.scratch import scratch_folder

with scratch_folder("scratch-", pathlib.Path.cwd()):
    os.killpg(os.getpid(), signal.SIGKILL)
"""
REPORT_COLLECTOR = """
import atexit, gc
from seriatim.__main__ import main

atexit.register(lambda: print(gc.isenabled()))
main()
"""


def test_a_command_runs_with_the_garbage_collector_on(tmp_path: Path):
    command = [sys.executable, "-c", REPORT_COLLECTOR, "keygen", tmp_path / "key"]
    assert subprocess.check_output(command, text=True, timeout=TIMEOUT_S).split()[-1] == "True"


def test_a_scratch_directory_is_removed_although_the_whole_process_group_is_killed(tmp_path: Path):
    command = [sys.executable, "-c", KILL_OWN_GROUP]
    assert subprocess.call(command, cwd=tmp_path, process_group=0, timeout=TIMEOUT_S) == -signal.SIGKILL
    wait_for(lambda: not any(tmp_path.iterdir()))


def test_a_scratch_directory_is_removed_although_its_removal_is_interrupted(tmp_path: Path):
    interrupted = patch("shutil.rmtree", side_effect=KeyboardInterrupt)
    with pytest.raises(KeyboardInterrupt), interrupted, scratch_folder("scratch-", tmp_path) as folder:
        (folder / "journal").touch()
    wait_for(lambda: not folder.exists())


def test_a_stale_scratch_directory_is_removed_by_the_next_run(tmp_path: Path):
    stale, results = tmp_path / "seriatim-demo-left", tmp_path / "seriatim-demo-results"
    stale.mkdir()
    (stale / LOCK).touch()
    results.mkdir()
    with scratch_folder("seriatim-demo-", tmp_path) as first:
        assert set(tmp_path.iterdir()) == {first, results}, "a user's directory with the same prefix must stay"
        with scratch_folder("seriatim-demo-", tmp_path) as second:
            assert set(tmp_path.iterdir()) == {first, second, results}
    assert list(tmp_path.iterdir()) == [results]


def test_a_missing_notify_socket_is_only_a_warning(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("NOTIFY_SOCKET", "missing.socket")
    monkeypatch.setattr(Log, "handler", handler := Mock())
    with notifying():
        notify_ready()
    _, level, _, details = handler.call_args.args
    assert (level, details["socket"]) == ("warning", "missing.socket")
