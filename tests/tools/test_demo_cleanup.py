"""The demo cleans up its processes and files however it is stopped."""

import os
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from urllib.request import urlopen

import pytest

from tests.command_line import SERIATIM
from tests.tools.processes import children, driver_folders
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

MUTE_NODE = """
from seriatim.venue.runtime import readiness
readiness.notify_serving = lambda: None
"""
"""A `sitecustomize` module that keeps the node from reporting its readiness, so that the demo keeps waiting."""


@pytest.fixture
def temp(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A private temporary directory for this process and its children."""
    temp = tmp_path / "temp"
    temp.mkdir()
    monkeypatch.setenv("TMPDIR", str(temp))
    monkeypatch.setattr(tempfile, "tempdir", str(temp))
    return temp


@contextmanager
def demo(folder: Path, *options: str) -> Iterator[subprocess.Popen[str]]:
    """Start a one-minute demo in an empty directory."""
    folder.mkdir()
    command = [*SERIATIM, "demo", "--seconds", "60", "--sessions", "1", "--rate", "500", *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, cwd=folder) as process:
        try:
            yield process
        finally:
            process.kill()


def wait_until_trading(process: subprocess.Popen[str]) -> None:
    assert process.stdout is not None
    assert any(line.split()[:2] == ["s", "left"] for line in process.stdout)  # the header of the progress table


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP, signal.SIGINT], ids=lambda number: number.name)
def test_a_demo_that_is_ended_while_its_node_starts_leaves_nothing(
    temp: Path, tmp_path: Path, number: signal.Signals, monkeypatch: pytest.MonkeyPatch
):
    (tmp_path / "sitecustomize.py").write_text(MUTE_NODE)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    with demo(tmp_path / "here") as process:
        wait_for(lambda: list(temp.glob("*/journal")))
        nodes = children(process.pid)
        process.send_signal(number)
        assert process.wait(TIMEOUT_S) == 128 + number
    assert nodes
    assert not any(Path(f"/proc/{pid}").exists() for pid in nodes)
    assert driver_folders(process.pid) == []
    assert list(temp.iterdir()) == list((tmp_path / "here").iterdir()) == []


def test_a_demo_stopped_while_trading_verifies_its_journal_and_leaves_nothing(temp: Path, tmp_path: Path):
    with demo(tmp_path / "here") as process:
        wait_until_trading(process)
        assert list((tmp_path / "here").iterdir()) == []
        process.send_signal(signal.SIGTERM)
        assert process.wait(TIMEOUT_S) == 0
    assert list(temp.iterdir()) == list((tmp_path / "here").iterdir()) == []


def test_a_demo_serves_its_web_page_and_leaves_nothing(temp: Path, tmp_path: Path):
    with demo(tmp_path / "here", "--page") as process:
        assert process.stdout is not None
        address = next(line for line in process.stdout if "page" in line).split()[2]
        with urlopen(address, timeout=TIMEOUT_S) as response:
            assert b"<title>Seriatim</title>" in response.read()
        wait_until_trading(process)
        process.send_signal(signal.SIGTERM)
        assert process.wait(TIMEOUT_S) == 0
    assert list(temp.iterdir()) == list((tmp_path / "here").iterdir()) == []


def test_a_demo_on_a_terminal_shows_the_book_until_ctrl_c(temp: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("FORCE_COLOR", "1")
    monkeypatch.setenv("TERM", "xterm")
    with demo(tmp_path / "here") as process:
        assert process.stdout is not None
        assert any("█" in line for line in process.stdout)  # a price level
        process.send_signal(signal.SIGINT)
        _, errors = process.communicate(timeout=TIMEOUT_S)
        assert (process.returncode, errors) == (0, "")
    assert list(temp.iterdir()) == []


def test_a_killed_demos_processes_and_files_are_cleaned_up(temp: Path, tmp_path: Path):
    with demo(tmp_path / "here") as process:
        wait_until_trading(process)
        pids = children(process.pid)
        process.kill()
        process.wait()
    assert len(pids) == 3  # the node, a trader, and the cleanup shell
    wait_for(lambda: not any(Path(f"/proc/{pid}").exists() for pid in pids))
    assert driver_folders(process.pid) == []
    assert list(temp.iterdir()) == []
