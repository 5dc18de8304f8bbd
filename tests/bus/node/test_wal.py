"""The node appends blocks natively to the write-ahead log (WAL), and another thread moves them to segments."""

import ctypes
import os
import shlex
import sys
import threading
from pathlib import Path

import pytest

from seriatim.client import Client
from seriatim.config import ClientConfig, NodeConfig
from seriatim.errors import NodeFailed
from seriatim.journal import Block, JournalFailed, JournalReader, verify
from seriatim.journal.format.block import ENTRY_EMPTY
from seriatim.journal.format.layout import WAL_NAME
from seriatim.journal.member import read_stored
from seriatim.journal.storage.wal import PAGE_BYTES
from seriatim.journal.writer import WALS_PER_SEGMENT
from seriatim.sequencer.node import Node
from seriatim.sequencer.node.conductor import open_writer
from tests.bus.bus_help import flow, instrument, order, replayed, send_all, small_config, stamped
from tests.waiting import wait_for

SEGMENT_BYTES = 2 << 20
PAGES = SEGMENT_BYTES // WALS_PER_SEGMENT // PAGE_BYTES
SLOW_TRADER = """
import sys, time
from seriatim import Client, ClientConfig
from seriatim.engine import NewOrder, Side

with Client(ClientConfig(aeron_dir=sys.argv[1], timeout_s=30)) as client:
    for number in range(1, 6):
        client.call(NewOrder(number, 1, Side.BUY, 1, 1))
        time.sleep(0.3)
"""


def embedded_node(journal: Path, aeron_dir: str) -> Node:
    return Node(NodeConfig(journal=journal, aeron_dir=aeron_dir, own_driver=False, segment_bytes=SEGMENT_BYTES))


def test_a_reader_misses_no_order_while_space_is_reused_and_a_replay_agrees(journal: Path, aeron_dir: str):
    read_indexes: list[int] = []

    def read_available(reader: JournalReader) -> int:
        read_indexes.extend(block.index for block in iter(reader.step, None))
        return reader.next_index - 1

    count = 3 * PAGES + 9
    node = embedded_node(journal, aeron_dir)
    node.start()
    with JournalReader(journal) as reader, Client(ClientConfig(aeron_dir=aeron_dir)) as client:
        client.call(instrument())
        for number in range(1, count + 1):
            client.call(order(number))
            if number % 7 == 0:
                read_available(reader)
            if number == 2 * PAGES + 50:  # too large for a page
                send_all(client, flow(number, 200, first_id=1_000 * number))
        wait_for(lambda: read_available(reader) >= count)
        assert read_indexes == list(range(1, len(read_indexes) + 1))
    state = node.stop()
    assert verify(journal).is_intact
    assert replayed(journal).state_hash == state.state_hash
    assert sum(1 for _ in stamped(journal)) == 1 + count + 200


def test_orders_are_committed_while_another_thread_holds_the_gil(journal: Path, aeron_dir: str):
    system_holding_gil = ctypes.PyDLL(None).system
    with embedded_node(journal, aeron_dir):
        with Client(ClientConfig(aeron_dir=aeron_dir)) as client:
            client.call(instrument())
        assert system_holding_gil(shlex.join([sys.executable, "-c", SLOW_TRADER, aeron_dir]).encode()) == 0
    assert sum(1 for _ in stamped(journal)) == 6


def test_a_node_that_is_started_again_runs_its_checkpoints(journal: Path, aeron_dir: str):
    with embedded_node(journal, aeron_dir) as node, pytest.raises(NodeFailed, match="already running"):
        node.start()
    with node, Client(ClientConfig(aeron_dir=aeron_dir)) as client:
        assert not node.wait(0)
        for number in range(PAGES // 2):
            client.call(order(number + 1))
        wait_for(lambda: read_stored(journal, PAGES // 8, 0))


def test_a_modified_wal_is_not_moved_to_a_segment(journal: Path, aeron_dir: str):
    node = embedded_node(journal, aeron_dir)
    node.start()
    with Client(ClientConfig(aeron_dir=aeron_dir)) as client:
        client.call(instrument())
        client.call(order(1))
    with (journal / WAL_NAME).open("r+b") as wal:
        os.pwrite(wal.fileno(), b"rot", 3 * PAGE_BYTES + 170)  # within the first frame of block 2
    with pytest.raises(JournalFailed, match="changed since"):
        node.stop()


def test_blocks_are_moved_to_a_segment_long_before_the_wal_is_full(journal: Path, aeron_dir: str):
    with embedded_node(journal, aeron_dir), Client(ClientConfig(aeron_dir=aeron_dir)) as client:
        assert read_stored(journal, 1, 0) == []
        for number in range(PAGES // 4):
            client.call(order(1 + number))
        wait_for(lambda: read_stored(journal, 1, 0))


def test_a_node_continues_in_the_last_term_of_a_clusters_backup(journal: Path, aeron_dir: str):
    node = embedded_node(journal, aeron_dir)
    with open_writer(node.config) as writer:
        writer.append(1, Block.build(1, 1, [], term=7, entry_type=ENTRY_EMPTY).data)
    with node, Client(ClientConfig(aeron_dir=aeron_dir)) as client:
        client.call(instrument())
    with JournalReader(journal) as reader:
        assert {block.term for block in reader} == {7}
    assert sum(1 for _ in stamped(journal)) == 1


def test_no_order_waits_for_a_page_to_be_read_from_the_disk(journal: Path, aeron_dir: str):
    with embedded_node(journal, aeron_dir), Client(ClientConfig(aeron_dir=aeron_dir)) as client:
        client.call(instrument())
        client.call(order(1))
        with (journal / WAL_NAME).open("rb") as wal:
            os.posix_fadvise(wal.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        before = io_count("agent", "read_bytes")
        for number in range(2, PAGES // 2):
            client.call(order(number))
        assert io_count("agent", "read_bytes") - before < PAGES // 4 * PAGE_BYTES


@pytest.mark.parametrize(("durability", "idle_thread"), [("fsync", "journal"), ("relaxed", "agent")])
def test_the_agent_writes_single_orders_itself_if_their_acks_wait_for_the_disk(
    journal: Path, aeron_dir: str, durability: str, idle_thread: str
):
    config = small_config(journal, aeron_dir, durability=durability)
    with Node(config), Client(ClientConfig(aeron_dir=aeron_dir)) as client:
        for number in range(1, 11):
            client.call(order(number))
        wait_for(lambda: len(stamped(journal)) == 10)
        assert io_count(idle_thread, "wchar") < PAGE_BYTES


def io_count(thread_name: str, name: str) -> int:
    (thread,) = (thread.native_id for thread in threading.enumerate() if thread.name == f"seriatim-{thread_name}")
    counts = dict(line.split(": ") for line in Path(f"/proc/self/task/{thread}/io").read_text().splitlines())
    return int(counts[name])
