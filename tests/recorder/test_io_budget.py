"""Bounds on the bytes and the system calls that a command costs a node, a member and a recorder."""

import random
import time
from contextlib import ExitStack
from pathlib import Path

import numpy as np
import pytest

from seriatim import Client, ClientConfig, NodeConfig, Recorder, RecorderConfig
from seriatim.cluster.catch_up import scrubber
from seriatim.sequencer.node import Node
from tests.bus.bus_help import NO_IDLE_TICKS_NS, flow, instrument, send_all
from tests.cluster.cluster_help import STABLE_TIMEOUT_MS, client_of, new_cluster
from tests.io_counts import counting_io
from tests.waiting import TIMEOUT_S, wait_for

COMMANDS, BATCH = 100_000, 1_000


def send_orders(client: Client) -> None:
    for batch in np.split(flow(1, COMMANDS), COMMANDS // BATCH):
        send_all(client, batch)


def send_messages(client: Client) -> None:
    rng = random.Random(1)
    for _ in range(COMMANDS // BATCH):
        client.publish_many("topic", [rng.randbytes(288) for _ in range(BATCH)])


@pytest.mark.parametrize(("send", "node_bytes", "recorder_bytes"), [(send_orders, 20, 300), (send_messages, 900, 550)])
def test_bytes_written_and_system_calls(tmp_path: Path, aeron_dir: str, send, node_bytes: int, recorder_bytes: int):
    """A node writes each block twice: to the write-ahead log, and to a segment."""
    settings = {"journal": tmp_path / "journal", "aeron_dir": aeron_dir}
    with (
        Node(NodeConfig(own_driver=False, tick_interval_ns=NO_IDLE_TICKS_NS, **settings)) as node,
        Client(ClientConfig(aeron_dir=aeron_dir, timeout_s=TIMEOUT_S)) as client,
    ):
        client.call(instrument())
        assert node._writer.wait_prepared(2, TIMEOUT_S)
        with counting_io("self") as counts:
            send(client)
            blocks = node._writer.checkpoint()
            assert node._writer.wait_prepared(2, TIMEOUT_S)
    # The number of blocks depends on timing. Each may leave most of a page empty in both files.
    assert counts["wchar"] < COMMANDS * node_bytes + blocks * 2 * 4_096
    assert counts["syscr"] + counts["syscw"] < 5 * blocks + 1_000
    with (
        Recorder(RecorderConfig(log=tmp_path / "log", snapshot_every=0, **settings)) as recorder,
        counting_io("self") as counts,
    ):
        recorder.catch_up()
    assert counts["wchar"] < COMMANDS * recorder_bytes
    assert counts["syscr"] + counts["syscw"] < 10 * blocks + 2_000


@pytest.mark.system
@pytest.mark.parametrize(("send", "stored_bytes"), [(send_orders, 10), (send_messages, 420)])
def test_a_member_writes_each_block_twice_and_reads_none_back(tmp_path: Path, send, stored_bytes: int):
    with (
        new_cluster(tmp_path, election_timeout_ms=STABLE_TIMEOUT_MS) as cluster,
        client_of(cluster, cluster.leader()) as client,
        ExitStack() as stack,
    ):
        client.call(instrument())
        started = time.monotonic()
        members = [stack.enter_context(counting_io(member.process.pid)) for member in cluster.members]
        send(client)
        blocks = cluster.leader().counters()["commit index"]
        wait_for(lambda: all(member.counters()["checkpointed index"] >= blocks for member in cluster.members))
        stack.close()
        scrubbed_bytes_max = scrubber.PART_BYTES + scrubber.BYTES_PER_S * (time.monotonic() - started)
    for counts in members:
        assert counts["wchar"] < 2 * (COMMANDS * stored_bytes + blocks * 4_096)
        assert counts["rchar"] < max(COMMANDS * stored_bytes * 0.75, scrubbed_bytes_max), "only the scrub reads blocks"
        assert counts["syscr"] + counts["syscw"] < 10 * blocks + 2_000
