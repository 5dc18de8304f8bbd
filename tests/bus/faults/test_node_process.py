"""The node process in unusual conditions: stderr without a reader, a failed start, a fork, a killed parent."""

import os
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from seriatim.aeron import MediaDriver
from seriatim.client import Client
from seriatim.config import ClientConfig, NodeConfig
from seriatim.sequencer.node import Node, conductor
from tests.bus.bus_help import SMALL_SEGMENTS, instrument
from tests.command_line import SERIATIM
from tests.waiting import TIMEOUT_S, wait_for

FORKING_PROGRAM = """
import os, sys
from pathlib import Path
from seriatim.config import NodeConfig
from seriatim.errors import UsedAfterFork
from seriatim.sequencer.node import Node

child = -1
with Node(NodeConfig(journal=Path(sys.argv[1]), aeron_dir=sys.argv[2], segment_bytes=2 << 20)) as node:
    child = os.fork()
    if child:
        assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 0
        assert not node.wait(0)
        print(node.stop().seq, flush=True)
        os._exit(0)
    for use in (node.stop, node.wait):
        try:
            use()
        except UsedAfterFork:
            continue
        os._exit(1)
"""


@contextmanager
def node_without_stderr_reader(journal: Path, aeron_dir: str, *options: str) -> Iterator[subprocess.Popen[bytes]]:
    """Run a node whose standard error is a pipe without a reader."""
    read_fd, write_fd = os.pipe()
    os.close(read_fd)
    command = [*SERIATIM, "node", str(journal), "--aeron-dir", aeron_dir, *SMALL_SEGMENTS, *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=write_fd) as node:
        os.close(write_fd)
        try:
            yield node
        finally:
            node.kill()


@pytest.mark.system
@pytest.mark.parametrize("options", [(), ("--json", "--with-parent")], ids=["text", "json"])
def test_a_node_without_a_stderr_reader_serves_and_stops_cleanly(journal: Path, tmp_path: Path, options: tuple):
    aeron_dir = str(tmp_path / "driver")
    with node_without_stderr_reader(journal, aeron_dir, *options) as node:
        with Client(ClientConfig(aeron_dir=aeron_dir, timeout_s=TIMEOUT_S)) as client:
            assert len(client.call(instrument())) == 1
        node.send_signal(signal.SIGINT)
        output, _ = node.communicate(timeout=TIMEOUT_S)
        assert node.returncode == 0
        assert b"state_hash" in output or b"state hash" in output


@pytest.mark.parametrize("failing", ["log", "thread"])
def test_a_node_that_fails_after_starting_its_threads_releases_everything(
    failing: str, journal: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    def fail(*_: object, **__: object) -> None:
        raise MemoryError("no memory for a thread")

    config = NodeConfig(journal=journal, aeron_dir=str(tmp_path / "driver"), segment_bytes=2 << 20)
    if failing == "log":
        monkeypatch.setattr(conductor.log, "info", fail)
    else:
        start = threading.Thread.start
        monkeypatch.setattr(
            threading.Thread, "start", lambda thread: fail() if thread.name == "seriatim-journal" else start(thread)
        )
    with pytest.raises(MemoryError):
        Node(config).start()
    monkeypatch.undo()
    with MediaDriver(config.aeron_dir):
        pass  # the directory is not in use
    with Node(config) as node:
        assert node.wait(0) is False


@pytest.mark.system
def test_a_forked_child_that_exits_the_with_block_does_not_stop_the_node(journal: Path, tmp_path: Path):
    command = [sys.executable, "-c", FORKING_PROGRAM, str(journal), str(tmp_path / "driver")]
    result = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert result.returncode == 0, result.stderr
    assert int(result.stdout.split()[-1]) >= 1


@pytest.mark.system
@pytest.mark.parametrize("signal_number", [signal.SIGKILL, signal.SIGTERM], ids=lambda number: number.name)
@pytest.mark.parametrize("moment", ["launched", "journal begun"])
def test_a_demo_that_is_killed_while_its_node_starts_leaves_no_node(signal_number: int, moment: str, tmp_path: Path):
    directory = tmp_path / "demo-journal"

    def node_pids() -> list[int]:
        pids = []
        for entry in Path("/proc").iterdir():
            try:
                arguments = (entry / "cmdline").read_bytes() if entry.name.isdigit() else b""
            except OSError:
                continue
            if str(directory).encode() in arguments and b"\0node\0" in arguments:
                pids.append(int(entry.name))
        return pids

    command = [*SERIATIM, "demo", "--seconds", "60", "--journal", str(directory)]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.DEVNULL) as demo:
        wait_for(node_pids)
        if moment == "journal begun":
            wait_for(directory.exists)
        demo.send_signal(signal_number)
    wait_for(lambda: not node_pids())
