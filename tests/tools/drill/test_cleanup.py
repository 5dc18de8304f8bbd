"""Killing a drill, or a test that runs a real node, leaves no process or directory behind."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from seriatim.tools.drill.power import image_directory
from seriatim.venue.runtime.scratch import LOCK, scratch_folder
from tests.command_line import SERIATIM, output_of
from tests.tools.processes import children, driver_folders, is_alive
from tests.waiting import wait_for

pytestmark = pytest.mark.system

NODE_OWNER_SCRIPT = """
import sys
from pathlib import Path
from seriatim.tools.testing import NodeProcess
with NodeProcess(Path(sys.argv[1])):
    print("ready", flush=True)
    sys.stdin.read()
"""


def test_a_killed_drill_leaves_nothing(tmp_path: Path):
    command = [*SERIATIM, "drill", "kill", "--times", "50", "--clients", "2", "--rate", "100"]
    with subprocess.Popen(command, cwd=tmp_path, stderr=subprocess.PIPE) as drill:
        try:
            wait_for(lambda: sum(path.stat().st_size > 0 for path in tmp_path.glob("*/events-*")) == 2)
            wait_for(lambda: len(children(drill.pid)) >= 5)  # driver, node, two clients, and the cleanup shells
            pids = children(drill.pid)
            assert driver_folders(drill.pid)
        finally:
            drill.kill()
    wait_for(lambda: not any(map(is_alive, pids)))
    assert driver_folders(drill.pid) == []
    assert list(tmp_path.iterdir()) == []


def test_a_killed_test_leaves_no_node_and_no_driver(tmp_path: Path):
    command = [sys.executable, "-c", NODE_OWNER_SCRIPT, str(tmp_path)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as owner:
        try:
            assert owner.stdout is not None
            assert owner.stdout.readline() == "ready\n"
            pids = children(owner.pid)
        finally:
            owner.kill()
    assert len(pids) == 2
    wait_for(lambda: not any(map(is_alive, pids)))
    assert driver_folders(owner.pid) == []


def test_any_drill_removes_the_images_of_a_power_drill_that_was_killed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    orphaned = image_directory() / f"seriatim-images-left-{os.getpid()}"
    monkeypatch.chdir(tmp_path)
    try:
        with scratch_folder("seriatim-images-", image_directory()) as in_use:
            orphaned.mkdir()
            (orphaned / "image").write_bytes(b"of a disk")
            (orphaned / LOCK).touch()
            output_of("drill", "marketdata", "--channel", "ipc", "--operations", 1)
            assert in_use.exists(), "a running drill's images must stay"
        assert not orphaned.exists()
    finally:
        shutil.rmtree(orphaned, ignore_errors=True)
