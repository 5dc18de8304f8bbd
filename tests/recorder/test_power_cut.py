"""After a power cut the event log may include the journal's last block, although LMDB has lost that block's commit."""

import os
from pathlib import Path

import pytest

from seriatim.journal.format.layout import NEWEST_FORMAT, RUNNING_NAME, lock_path, scan, segment_path
from seriatim.journal.storage.lock import WriterLock
from seriatim.journal.storage.meta import Meta
from seriatim.journal.storage.preallocation import make_segment_file
from seriatim.journal.storage.segment import Segment
from seriatim.journal.system.disk_space import reserve
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS
from tests.recorder.recorder_help import WatchedRecorder, record_once

pytestmark = pytest.mark.system

META_BYTES = 2 * os.sysconf("SC_PAGE_SIZE")


def cut_power(journal: Path) -> int:
    """Undo the meta page of the last commit, and return that block's index."""
    first_index = scan(journal).segments[-1]
    path = segment_path(journal, first_index)
    with Segment(journal, first_index) as segment:
        *blocks, last = [segment.get(index) for index in range(first_index, segment.last().index + 1)]
    path.unlink()
    lock_path(path).unlink()
    make_segment_file(path, 2 << 20, reserve)
    with Segment(journal, first_index) as segment:
        for block in blocks:
            segment.put([block], NEWEST_FORMAT)
        meta_pages = path.read_bytes()[:META_BYTES]
        segment.put([last], NEWEST_FORMAT)
    with path.open("r+b") as file:
        file.write(meta_pages)
    (journal / RUNNING_NAME).touch()
    with Meta(journal) as meta:
        meta.set_commit(first_index - 1)  # as while a segment is being written
    return last.index


def test_a_recorder_finds_the_last_block_without_a_node(copied: Path):
    last_index = cut_power(copied / "journal")
    result, log_lines = record_once(copied / "journal", copied / "log")
    assert result["index"] == last_index
    assert not [line for line in log_lines if "rebuilt" in line["event"]]


def test_a_recorder_waits_for_the_nodes_recovery_before_it_sets_records_aside(copied: Path, aeron_dir: str):
    journal, log = copied / "journal", copied / "log"
    last_index = cut_power(journal)
    os.utime(journal / RUNNING_NAME, (0, 0))
    writer_lock = WriterLock(journal)
    with WatchedRecorder(journal, log, aeron_dir) as recorder:
        recorder.wait_for("waiting for the node")
        writer_lock.close()
        with SupervisedNode(journal, options=SMALL_SEGMENTS, aeron_dir=aeron_dir) as venue:
            recorder.wait_for("recorder started")
            assert recorder.logged("rebuilt") == []
            assert venue.stop()["index"] > last_index
