"""A full disk under a running node, simulated with a small file system in a private mount namespace."""

import os
import resource
import signal
from pathlib import Path

import pytest

from seriatim.client import Client
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import (
    external_driver,
    flow,
    has_logged,
    instrument,
    numbers_by_session,
    popen,
    replayed,
    stamped,
)
from tests.small_disk import on_a_small_disk
from tests.waiting import wait_for

pytestmark = pytest.mark.system


SCENARIO = """
import contextlib, json, sys
from pathlib import Path
from seriatim.client import Client
from seriatim.engine import EventKind
from seriatim.errors import LogonRefused, NoAnswer
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import flow, has_logged, instrument, numbers_by_session, order, replayed, stamped
from tests.waiting import wait_for

folder = Path(sys.argv[1])
journal, filler = folder / "journal", folder / "filler"

def fill_up():
    with contextlib.suppress(OSError), filler.open("ab", buffering=0) as file:
        for size in (1 << 16, 1 << 12, 1):
            with contextlib.suppress(OSError):
                while True: file.write(bytes(size))

with SupervisedNode(journal, options=("--segment-mib", "2")) as venue:
    with Client(venue.client_config(timeout_s=5.0)) as client:
        client.call(instrument())
        fill_up()
        sent = 0
        batch = 0
        while not has_logged(venue, "journal full, intake stopped"):
            if client.next_number - client.answered < 2_000:
                batch += 1
                assert client.send(flow(batch, 200, first_id=200 * batch)) == 200
            else:
                client.wait(0.01)
            client.poll()
            assert batch < 10_000, "the disk never became full"
"""

SPACE_FREED = """
        # Acknowledged commands are readable, and intake has stopped.
        answered = client.answered
        assert {command.number for command in stamped(journal)} >= set(range(1, answered + 1))
        try:
            client.call(order(9_000_000, price=1))
            raise AssertionError("a command got a response although the disk is full")
        except NoAnswer:
            pass
        try:
            Client(venue.client_config()).connect()
            raise AssertionError("a logon was accepted although the disk is full")
        except LogonRefused as error:
            assert "journal is full" in str(error), error
        # Once space is freed, the node resumes by itself and executes all pending commands.
        filler.unlink()
        wait_for(lambda: has_logged(venue, "journal space available, intake resumed"))
        client.wait_all()
        last = client.next_number - 1
        assert client.call(order(9_000_001, price=1))["kind"].tolist() == [EventKind.ACCEPTED]
    state = venue.stop()
    assert numbers_by_session(stamped(journal))[1] == list(range(1, last + 2))
    assert replayed(journal).state_hash == int(state["state_hash"], 16)
"""

NODE_STOPPED = """
        with contextlib.suppress(NoAnswer):
            client.wait_all()
        answered = client.answered
    assert venue.process is not None
    venue.process.terminate()
    assert venue.process.wait(20) == 1, "a node that cannot persist accepted commands must fail"
    intake_stopped, failed = (
        next(json.loads(line)["error"] for line in venue.log if f'"event": "{event}"' in line)
        for event in ("journal full, intake stopped", "node failed")
    )
    assert intake_stopped.endswith("; free some space, and the node resumes by itself"), intake_stopped
    assert "; free some space, and start the node again: it was stopped before space was available" in failed, failed
    assert "by itself" not in failed, failed
    assert {command.number for command in stamped(journal)} >= set(range(1, answered + 1))
    filler.unlink()
    venue.start()
    with Client(venue.client_config(), session=1) as client:
        assert client.next_number > answered
    venue.stop()
"""


@pytest.mark.parametrize("ending", [SPACE_FREED, NODE_STOPPED], ids=["space is freed", "the node is stopped"])
def test_a_full_disk_stops_intake_and_loses_nothing(tmp_path: Path, ending: str):
    result = on_a_small_disk(tmp_path, "-c", SCENARIO + ending, str(tmp_path))
    assert result.returncode == 0, result.stdout + result.stderr


def test_a_file_size_limit_stops_intake_until_it_is_raised_and_loses_nothing(tmp_path: Path):
    def set_size_limit(size_bytes: int) -> None:
        resource.prlimit(popen(venue).pid, resource.RLIMIT_FSIZE, (size_bytes, resource.RLIM_INFINITY))

    with external_driver() as driver, SupervisedNode(tmp_path / "journal", aeron_dir=driver) as venue:
        with Client(venue.client_config()) as client:
            client.call(instrument())
            set_size_limit(1 << 20)  # smaller than a segment
            batch = 0
            while not has_logged(venue, "journal full, intake stopped"):
                if client.next_number - client.answered < 20_000:
                    batch += 1
                    assert client.send(flow(batch, 200, first_id=200 * batch)) == 200
                else:
                    client.wait(0.01)
                client.poll()
                assert batch < 2_000, "the limit was never reached"
            assert has_logged(venue, "File too large; raise the limit on file sizes (prlimit --fsize, LimitFSIZE), and")
            answered = client.answered
            assert {command.number for command in stamped(venue.journal)} >= set(range(1, answered + 1))
            set_size_limit(resource.RLIM_INFINITY)
            client.wait_all()
            last = client.next_number - 1
        state = venue.stop()
    assert numbers_by_session(stamped(venue.journal))[1] == list(range(1, last + 1))
    assert replayed(venue.journal).state_hash == int(state["state_hash"], 16)


SHORT_TIMEOUT_FLOW = """
import importlib
from seriatim.__main__ import main
importlib.import_module("seriatim.tools.flow.run").TIMEOUT_S = 5.0
# Generating millions of operations takes most of a minute on a slow machine; a short flow, repeated, fills a disk too.
import numpy as np
from seriatim.tools.bench import engine_flow
generate = engine_flow.generate
engine_flow.generate = lambda operations, progress: np.tile(generate(50_000, progress), operations // 50_000)
main()
"""


def test_a_flow_whose_journal_may_not_grow_reports_the_nodes_log(tmp_path: Path):
    flow = "flow", "synthetic", "--operations", "2500000", "--segment-mib", "2", "--journal", str(tmp_path / "journal")
    result = on_a_small_disk(tmp_path, "-c", SHORT_TIMEOUT_FLOW, *flow)
    assert (result.returncode, result.stdout) == (1, "")
    stderr = result.stderr
    assert stderr.startswith("seriatim: ")
    assert "no response for 5 s" in stderr
    assert "node's log" in stderr
    assert "journal full, intake stopped error=no space" in stderr
    assert "No space left on device" in stderr


@pytest.mark.parametrize("command", ["node", "demo --journal", "flow synthetic --operations 1 --journal"])
def test_too_little_disk_space_reports_the_space_needed_and_how_to_reduce_it(tmp_path: Path, command: str):
    result = on_a_small_disk(tmp_path, "-m", "seriatim", *command.split(), str(tmp_path / "journal"))
    assert result.returncode == 1
    requirement = f"a new journal in {tmp_path / 'journal'} needs 29 MiB, and {tmp_path} has 16 MiB free"
    assert requirement in result.stderr
    assert "--segment-mib 2 it needs 11 MiB" in result.stderr


ORPHANED_NODE = """
import os, sys
from pathlib import Path
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS
from tests.waiting import wait_for
folder = Path(sys.argv[1])
venue = SupervisedNode(folder / "journal", options=SMALL_SEGMENTS)
venue.start()
venue.stop()
for spare in venue.journal.glob("spare-*"):
    spare.unlink()
disk = os.statvfs(folder)
os.posix_fallocate(os.open(folder / "filler", os.O_CREAT | os.O_RDWR), 0, disk.f_bavail * disk.f_frsize)
venue.start()
wait_for(lambda: any("journal full" in line for line in list(venue.log)))
print(venue.process.pid, venue.aeron_dir, flush=True)
os._exit(0)
"""


def test_a_node_on_a_full_disk_exits_when_its_parent_and_stderr_reader_are_gone(tmp_path: Path):
    result = on_a_small_disk(tmp_path, "-c", ORPHANED_NODE, str(tmp_path))
    assert result.returncode == 0, result.stdout + result.stderr
    pid, aeron_dir = result.stdout.split()
    try:
        wait_for(lambda: not Path(f"/proc/{pid}").exists())
        assert not Path(aeron_dir).exists()
    finally:
        if Path(f"/proc/{pid}").exists():
            os.kill(int(pid), signal.SIGKILL)
