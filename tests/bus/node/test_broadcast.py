"""Nodes and members pass each committed block to the readers of their journal's ring."""

import shutil
from pathlib import Path

import pytest

from seriatim._core.broadcast import Receiver
from seriatim._core.engine import LOGIC_VERSION
from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.journal import JournalReader
from seriatim.journal.storage.bounds import journal_end
from seriatim.sequencer.node import Node
from tests.bus.bus_help import flow, instrument, order, popen, small_config, small_node
from tests.cluster.cluster_help import new_cluster, trade
from tests.waiting import wait_for


def check_ring_equals_journal(journal: Path, seq: int) -> None:
    wait_for(lambda: journal_end(journal) >= seq)
    ring = Receiver.open(str(journal))
    assert ring is not None
    with JournalReader(journal) as reader:
        stored = [bytes(block.data) for block in reader]
    wait_for(lambda: ring.last_key() >= len(stored) > 1)
    assert (ring.receive(1, 1 << 30) or [])[: len(stored)] == stored


@pytest.mark.parametrize(("durability", "has_wal"), [("fsync", True), ("relaxed", True), ("fsync", False)])
def test_a_nodes_ring_has_the_blocks_of_its_journal(journal: Path, aeron_dir: str, durability: str, has_wal: bool):
    config = small_config(journal, aeron_dir, durability=durability, logic_version=None if has_wal else LOGIC_VERSION)
    with Node(config), Client(ClientConfig(aeron_dir=aeron_dir)) as client:
        assert (journal / "wal").exists() == has_wal
        client.call(instrument())
        client.send(flow(1, 2_000))
        check_ring_equals_journal(journal, int(client.call(order(3_000))["seq"][0]))
    assert Receiver.open(str(journal)) is None


@pytest.mark.system
def test_the_ring_of_every_member_has_the_blocks_of_its_journal(tmp_path: Path):
    with new_cluster(tmp_path) as cluster:
        seq = trade(cluster, 1)
        for member in cluster.members:
            check_ring_equals_journal(member.journal, seq)


@pytest.mark.system
def test_neither_a_copy_nor_a_killed_node_has_a_ring(journal: Path, tmp_path: Path):
    def creators() -> list[int]:
        return [int(line.split()[4]) for line in Path("/proc/sysvipc/shm").read_text().splitlines()[1:]]

    with small_node(journal) as node:
        pid, ring = popen(node).pid, Receiver.open(str(journal))
        assert ring is not None
        assert not ring.is_closed()
        assert pid in creators()
        copy = shutil.copytree(journal, tmp_path / "copy", ignore=shutil.ignore_patterns("spare*"))
        assert Receiver.open(str(copy)) is None
        node.kill()
        assert ring.is_closed()
        assert Receiver.open(str(journal)) is None
        del ring
        assert pid not in creators()
