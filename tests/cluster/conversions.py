"""Helpers for tests that turn a single node's journal into a cluster."""

import subprocess
import sys
from pathlib import Path

from seriatim.client import Client
from seriatim.cluster.status import cluster_status
from seriatim.config import ClientConfig, NodeConfig
from seriatim.journal.format.layout import segment_path
from seriatim.journal.member import read_stored
from seriatim.sequencer.node import Node
from seriatim.venue.supervisor.cluster import SupervisedCluster
from tests.bus.bus_help import flow, instrument, send_all
from tests.cluster.cluster_help import wait_queried
from tests.waiting import TIMEOUT_S

ROOT = Path(__file__).parents[2]


def run_node(journal: Path, first_id: int = 1) -> None:
    """Trade on a single node without a key."""
    config = NodeConfig(journal=journal, aeron_dir=str(journal.parent / "aeron"), segment_bytes=2 << 20)
    with Node(config), Client(ClientConfig(aeron_dir=config.aeron_dir)) as client:
        if first_id == 1:
            client.call(instrument())
        send_all(client, flow(first_id, 200, first_id))


def wait_all_vote(cluster: SupervisedCluster) -> None:
    """Wait until every member has stored the full membership. Before that, the cluster cannot fail over."""
    ids = [member.id for member in cluster.members]

    def all_vote() -> bool:
        cluster.check_running()
        status = cluster_status(cluster.config, TIMEOUT_S)
        return all(each.get("voters") == ids for each in (status, *status["members"]))

    wait_queried(all_vote)


def crash_at_each_step(command: str, folder: Path, every: int) -> int:
    """Run `conversion_crashes` on `command`, and return the number of crash points tested."""
    arguments = [sys.executable, "-m", "tests.cluster.conversion_crashes", command, folder, f"--every={every}"]
    done = subprocess.run(arguments, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return int(done.stdout.split()[0])


def damage_first_block(journal: Path) -> None:
    """Flip a bit in each stored copy of a journal's first block."""
    stored, path = read_stored(journal, 1, 1)[0], segment_path(journal, 1)
    path.write_bytes(path.read_bytes().replace(stored, stored[:-1] + bytes([stored[-1] ^ 1])))
