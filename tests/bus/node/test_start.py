"""Node startup and shutdown as a user sees them: short log lines, and no journal left by a refused start."""

import random
import re
import resource
import signal
import subprocess
import threading
from pathlib import Path

import pytest

from seriatim.aeron import DriverActiveError
from seriatim.client import Client
from seriatim.config import ClientConfig, NodeConfig
from seriatim.errors import ConfigError
from seriatim.journal import JournalReader, JournalWriter
from seriatim.sequencer.node import Node
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS, popen, small_config, small_node
from tests.bus.command_line import assert_fails, run_subprocess
from tests.command_line import SERIATIM, run_main
from tests.waiting import TIMEOUT_S


@pytest.mark.system
def test_a_refused_start_leaves_no_journal(journal: Path, tmp_path: Path, aeron_dir: str):
    unrelated = tmp_path / "unrelated"
    unrelated.mkdir()
    (unrelated / "thesis.txt").touch()
    own_directory = ("--aeron-dir", str(tmp_path / "driver"))
    assert_fails(run_main("node", journal, "--aeron-dir", unrelated), "unrelated", "choose a new directory")
    assert_fails(run_main("node", journal, "--aeron-dir", ""), "--aeron-dir", "is empty")
    assert_fails(run_main("driver", "--aeron-dir", ""), "--aeron-dir", "is empty")
    assert_fails(run_subprocess("node", journal, "--aeron-dir", "bad\udcff"), "--aeron-dir", "is not UTF-8")
    assert_fails(run_main("node", journal, "--outside-driver", *own_directory), "no media driver")
    assert_fails(run_main("node", journal, "--aeron-dir", aeron_dir), "a media driver is")
    duplicate_ingress = ("--ingress", "aeron:ipc", "--ingress", "aeron:ipc")
    assert_fails(
        run_main("node", journal, *own_directory, *duplicate_ingress),
        "'aeron:ipc' is given twice",
    )
    equivalent_ingress = ("--ingress", "aeron:ipc?term-length=64k", "--ingress", "aeron:ipc")
    assert_fails(
        run_main("node", journal, *own_directory, *equivalent_ingress),
        "twice, also as 'aeron:ipc?term-length=64k'",
    )
    with small_node(tmp_path / "first", aeron_dir):
        assert_fails(run_main("node", journal, "--outside-driver", "--aeron-dir", aeron_dir), "commands on aeron:ipc")
    assert not journal.exists()
    assert not (tmp_path / "driver").exists()


@pytest.mark.system
def test_a_second_node_on_a_journal_reports_it_in_use_whatever_its_driver_options(
    journal: Path, tmp_path: Path, aeron_dir: str
):
    with small_node(journal, aeron_dir) as first:
        message = f"process {popen(first).pid} is writing to {journal}; stop it first"
        unused_directory, used_directory = ("--aeron-dir", str(tmp_path / "none")), ("--aeron-dir", aeron_dir)
        for driver in (
            used_directory,
            unused_directory,
            ("--outside-driver", *used_directory),
            ("--outside-driver", *unused_directory),
        ):
            second = run_main("node", journal, *driver)
            assert_fails(second, message)
            assert "driver" not in second.stderr
        assert not (tmp_path / "none").exists()
        first.stop()


@pytest.mark.system
def test_a_second_node_in_a_driver_directory_reports_the_running_node_and_how_to_connect(journal: Path, tmp_path: Path):
    with small_node(journal) as first:
        second = Node(NodeConfig(journal=tmp_path / "second", aeron_dir=first.aeron_dir))
        with pytest.raises(DriverActiveError, match=rf"node \(process {popen(first).pid}\)") as refused:
            second.start()
        assert all(hint in str(refused.value) for hint in ("Client() without a Node", "--aeron-dir", "aeron_dir=…"))
        assert not (tmp_path / "second").exists()
        first.stop()


def test_the_smallest_segment_holds_the_largest_block(
    journal: Path, tmp_path: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch
):
    disk_lock, append, rng = threading.Lock(), JournalWriter.append, random.Random(3)

    def append_with_lock(*arguments, **keywords):
        with disk_lock:
            append(*arguments, **keywords)

    monkeypatch.setattr(JournalWriter, "append", append_with_lock)
    config = small_config(journal, aeron_dir, durability="relaxed")
    # Blocks grow to their maximum size while `disk_lock` stalls the writer.
    with Node(config), Client(ClientConfig(aeron_dir=aeron_dir)) as client, disk_lock:
        for _ in range(2_000):
            client.submit(bytes(8) + rng.randbytes(4_344))  # 237 of these fill an incompressible block
        client.wait_all()
    with JournalReader(journal) as reader:
        assert max(len(block) for block in reader) > (1 << 20) - 200
    smaller = run_main("node", tmp_path / "other", "--segment-mib", "1")
    assert smaller.returncode == 2
    assert "2<=x<=65536" in smaller.stderr
    with pytest.raises(ConfigError, match=r"segment_bytes.* 1048576.* 2097152"):
        NodeConfig(journal=tmp_path / "other", segment_bytes=1 << 20)


@pytest.mark.system
def test_the_text_log_of_a_node_has_short_lines(journal: Path, tmp_path: Path):
    command = [*SERIATIM, "node", str(journal), "--aeron-dir", str(tmp_path / "driver"), *SMALL_SEGMENTS]
    lines: list[str] = []
    for _ in range(2):
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as node:
            assert node.stderr is not None
            lines.clear()
            for line in node.stderr:
                lines.append(line.rstrip())
                if "node started" in line:
                    node.send_signal(signal.SIGTERM)
    assert [" ".join(line.partition("] ")[2].split()[:2]) for line in lines] == [
        *("journal replayed", "node started", "node stopped")
    ]
    assert all(" seq=" in line for line in (lines[0], lines[2]))
    assert max(len(lines[0]), len(lines[2])) <= 140, lines
    assert not any(re.search("[0-9a-f]{64}", line) for line in lines)


def memory_bytes(venue: SupervisedNode) -> tuple[int, int]:
    """Return the node's mapped and resident memory."""
    mapped, resident = Path(f"/proc/{popen(venue).pid}/statm").read_text().split()[:2]
    return int(mapped) * resource.getpagesize(), int(resident) * resource.getpagesize()


@pytest.mark.system
def test_a_node_preallocates_order_capacity_at_startup(journal: Path, aeron_dir: str):
    resident_bytes = []
    for orders in (0, 1_000_000):
        options = (*SMALL_SEGMENTS, "--preallocate-orders", str(orders))
        with SupervisedNode(journal, aeron_dir=aeron_dir, options=options) as venue:
            resident_bytes.append(memory_bytes(venue)[1])
            venue.stop()
    assert resident_bytes[1] - resident_bytes[0] > 0.9 * 64 * 1_000_000
    assert_fails(run_main("node", journal, "--preallocate-orders", "-1"), "--preallocate-orders")
    with pytest.raises(ConfigError, match=r"room_orders.* -1"):
        NodeConfig(journal=journal, room_orders=-1)


@pytest.mark.system
def test_a_node_without_memory_for_its_order_capacity_reports_it_and_exits(
    journal: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setenv("MALLOC_ARENA_MAX", "1")  # glibc's 64 MiB per thread would inflate the measured limit
    with small_node(journal) as venue:
        limit = memory_bytes(venue)[0]  # enough for the default capacity
        venue.stop()
    command = [*SERIATIM, "node", str(journal), "--aeron-dir", str(tmp_path / "driver"), *SMALL_SEGMENTS]
    command = ["prlimit", f"--as={limit}", *command, "--preallocate-orders", "4194304"]
    refused = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert_fails(refused, "cannot allocate 4194304 live orders", "--preallocate-orders")
    assert not (tmp_path / "driver").exists()
    with small_node(journal) as venue:
        venue.stop()
