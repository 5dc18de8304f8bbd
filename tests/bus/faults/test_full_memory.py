"""Shared memory exhaustion under a running node, simulated with a small tmpfs in a private mount namespace."""

import os
import subprocess
from pathlib import Path

import pytest

from tests.small_disk import on_a_small_disk

pytestmark = [pytest.mark.system, pytest.mark.skipif(os.geteuid() != 0, reason="mounting needs root")]

CLIENTS_UNTIL_FULL = """
import sys
from contextlib import ExitStack
from pathlib import Path
from seriatim.client import Client
from seriatim.errors import Disconnected
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import flow, instrument, send_all
from tests.waiting import wait_for

memory = Path(sys.argv[1])
venue = SupervisedNode(memory.parent / "journal", durability="relaxed", options=("--segment-mib", "2"))
venue.command[venue.command.index("--aeron-dir") + 1] = venue.aeron_dir = str(memory / "driver")
with venue, ExitStack() as stack:
    clients, refusals = [], []
    while not refusals:
        try:
            clients.append(stack.enter_context(Client(venue.client_config())))
        except Disconnected as refusal:
            refusals.append(str(refusal))
    assert "has no space" in refusals[0] and "--shm-size" in refusals[0], refusals
    assert len(clients) >= 6, len(clients)
    with (memory / "filler").open("wb", buffering=0) as filler:
        try:
            while True: filler.write(bytes(4096))
        except OSError: pass
    # Write to every page of every stream while no free page is left.
    clients[0].call(instrument())
    for number, client in enumerate(clients):
        send_all(client, flow(number, 40_000, first_id=1 + 40_000 * number))
    (memory / "filler").unlink()
    clients.pop().close()
    def can_connect():
        try:
            with Client(venue.client_config()) as client:
                return len(client.call(instrument(2, "ELM")))
        except Disconnected:
            return False
    wait_for(can_connect)
    venue.stop()
"""


def test_full_shared_memory_refuses_new_clients_and_existing_ones_continue(tmp_path: Path):
    result = in_small_memory(tmp_path, 64, "-c", CLIENTS_UNTIL_FULL)
    assert result.returncode == 0, result.stdout + result.stderr


TOO_SMALL = """
import subprocess, sys
from pathlib import Path
from seriatim.aeron import MediaDriver, StorageSpaceError

memory = Path(sys.argv[1])
journal = memory.parent / "journal"
node = (sys.executable, "-m", "seriatim", "node", journal, "--aeron-dir", memory / "driver")
done = subprocess.run(node, capture_output=True, text=True, timeout=60)
assert done.returncode == 1 and "a media driver needs 17 MiB in" in done.stderr, done
assert "and 6 MiB more for each client" in done.stderr and "10 MiB are free" in done.stderr, done.stderr
try:
    MediaDriver(memory / "driver")
except StorageSpaceError as error:
    assert "needs 47 MiB" in str(error), error
assert not journal.exists()
assert not list(memory.iterdir())
"""


def test_a_node_without_enough_shared_memory_reports_how_much_it_needs_and_leaves_no_files(tmp_path: Path):
    result = in_small_memory(tmp_path, 10, "-c", TOO_SMALL)
    assert result.returncode == 0, result.stdout + result.stderr


LARGE_TERMS = """
import os, sys
from pathlib import Path
import pytest
from seriatim._transport.drivers import start_driver
from seriatim.aeron import Aeron, StorageSpaceError

os.environ["AERON_PERFORM_STORAGE_CHECKS"] = "false"  # as if the space had gone since Aeron's own check
with start_driver(sys.argv[1] + "/driver") as driver, Aeron(driver) as aeron:
    with pytest.raises(StorageSpaceError):
        aeron.add_publication("aeron:ipc?term-length=8m", 1)
    assert not list(Path(driver.dir, "publications").iterdir())
    aeron.add_publication("aeron:ipc?term-length=2m", 1).close()
"""


def test_a_log_buffer_that_is_not_touched_is_still_refused_without_space(tmp_path: Path):
    result = in_small_memory(tmp_path, 30, "-c", LARGE_TERMS)
    assert result.returncode == 0, result.stdout + result.stderr


def in_small_memory(directory: Path, size_mib: int, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Run Python with a private tmpfs mounted under `directory`, passing the mount point as the last argument."""
    memory = directory / "memory"
    memory.mkdir()
    return on_a_small_disk(memory, *arguments, str(memory), size_mib=size_mib)
