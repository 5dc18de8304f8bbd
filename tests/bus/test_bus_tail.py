"""Single orders: the node appends their blocks directly to the journal's tail, and the writer moves them to
segments.
"""

import os
import threading
from pathlib import Path

import pytest

from seriatim.client import Client
from seriatim.config import ClientConfig, NodeConfig
from seriatim.journal import JournalFailed, JournalReader, verify
from seriatim.journal.format.layout import TAIL_END_NAME, TAIL_NAME
from seriatim.journal.storage.tail import BYTES_MAX, END, PAGE_BYTES, PAGES_MAX, RESERVED_BYTES_PER_BLOCK
from seriatim.sequencer.node import Node
from tests.bus.bus_help import flow, instrument, order, replayed, send_all, stamped, wait_for

SEGMENT_BYTES = 2 << 20
PAGES = min(PAGES_MAX, SEGMENT_BYTES // RESERVED_BYTES_PER_BLOCK)


def embedded_node(journal: Path, aeron_dir: str) -> Node:
    return Node(NodeConfig(journal=journal, aeron_dir=aeron_dir, own_driver=False, segment_bytes=SEGMENT_BYTES))


def test_a_reader_misses_no_order_while_pages_are_reused_and_a_replay_agrees(journal: Path, aeron_dir: str):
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
    assert verify(journal).whole
    assert replayed(journal).state_hash == state.state_hash
    assert sum(1 for _ in stamped(journal)) == 1 + count + 200


def test_a_modified_tail_is_not_moved_to_a_segment(journal: Path, aeron_dir: str):
    node = embedded_node(journal, aeron_dir)
    node.start()
    with Client(ClientConfig(aeron_dir=aeron_dir)) as client:
        client.call(instrument())
        client.call(order(1))
    tail = os.open(journal / TAIL_NAME, os.O_RDWR)
    os.pwrite(tail, bytes(PAGE_BYTES), PAGE_BYTES)
    os.close(tail)
    with pytest.raises(JournalFailed, match="has changed since it was written"):
        node.stop()


def test_large_blocks_are_moved_to_a_segment_before_all_pages_are_used(journal: Path, aeron_dir: str):
    tail_lengths, padding = [], bytes(3_000)
    with embedded_node(journal, aeron_dir), Client(ClientConfig(aeron_dir=aeron_dir)) as client:
        for number in range(1, PAGES):
            client.call(bytes(order(number)) + padding)
            first, last = END.unpack((journal / TAIL_END_NAME).read_bytes())
            tail_lengths.append(last + 1 - first)
    # The bounds are loose because the tail also holds a few small blocks of the node itself.
    assert 0.8 * BYTES_MAX < max(tail_lengths) * len(padding) < 1.5 * BYTES_MAX
    assert sum(1 for _ in stamped(journal)) == PAGES - 1


def test_no_order_waits_for_a_page_to_be_read_from_the_disk(journal: Path, aeron_dir: str):
    with embedded_node(journal, aeron_dir), Client(ClientConfig(aeron_dir=aeron_dir)) as client:
        client.call(instrument())
        client.call(order(1))
        with (journal / TAIL_NAME).open("rb") as tail:
            os.posix_fadvise(tail.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        before = journal_thread_read_bytes()
        for number in range(2, PAGES // 2):
            client.call(order(number))
        assert journal_thread_read_bytes() - before < PAGES // 4 * PAGE_BYTES


def journal_thread_read_bytes() -> int:
    (thread,) = (thread.native_id for thread in threading.enumerate() if thread.name == "seriatim-journal")
    counts = dict(line.split(": ") for line in Path(f"/proc/self/task/{thread}/io").read_text().splitlines())
    return int(counts["read_bytes"])
