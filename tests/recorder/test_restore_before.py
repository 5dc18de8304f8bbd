"""`journal restore --before`, and the snapshots and logs that a wrong clock has left behind."""

import json
import os
import time
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pytest

from seriatim._common.log import Log
from seriatim.cluster.admin.addresses import AddressPlan
from seriatim.cluster.admin.from_journal import init_from_journal
from seriatim.config import RecorderConfig
from seriatim.errors import ConfigError
from seriatim.journal import HistoryTruncated, JournalReader
from seriatim.journal.format.layout import RUNNING_NAME, scan, snapshot_path
from seriatim.journal.storage.bounds import journal_end, journal_start
from seriatim.journal.storage.lock import WriterLock, is_end_known, mark_running
from seriatim.marketdata import Publisher, PublisherConfig
from seriatim.marketdata.public_log import PublicLog
from seriatim.recorder import Recorder
from seriatim.recorder.truncation.truncate import truncate
from seriatim.tools.commands.journal.restore import restore
from seriatim.tools.commands.journal.snapshot import write_snapshot
from tests.bus.bus_help import replayed
from tests.cluster.cluster_help import WAL_BYTES
from tests.command_line import output_of
from tests.recorder.recorder_help import logged, make_journal, record_once, replayed_events

NEXT_MONTH = (time.time() + 30 * 86_400,) * 2


def first_seqs(journal: Path) -> dict[int, int]:
    """The first seq of each block, by its index."""
    with JournalReader(journal) as reader:
        return {block.index: block.first_seq for block in reader}


@pytest.mark.parametrize("keep", [(), ("--keep", 0)])
@pytest.mark.parametrize("offset", [0, 2])
def test_a_restore_ends_before_the_seq_and_keeps_the_whole_journal(venue_folder: Path, keep: tuple, offset: int):
    journal = venue_folder / "journal"
    before, last_seq = scan(journal), journal_end(journal)
    index = before.segments[2] + offset
    seq = first_seqs(journal)[index]
    result = json.loads(output_of("journal", "restore", journal, journal, "--before", seq, *keep, "--json"))
    assert result["seq"] == journal_end(journal) == seq - 1
    assert result["replaced_seq"] == journal_end(Path(result["replaced"])) == last_seq
    assert scan(journal).snapshots == [each for each in before.snapshots if each < index] != before.snapshots
    assert (journal_start(journal) > 1) == bool(keep)
    output_of("journal", "verify", journal)


def test_a_seq_that_cannot_end_the_journal_is_refused(venue_folder: Path):
    journal = venue_folder / "journal"
    seqs, last_seq = set(first_seqs(journal).values()), journal_end(journal)
    inside = min(set(range(1, last_seq)) - seqs)
    for seq, text in ((inside, f"--before {inside - 1} "), (last_seq + 2, f"seq {last_seq};")):
        with pytest.raises(ConfigError, match=text):
            restore(journal, journal, before_seq=seq)
    assert truncate(journal, Log("seriatim.test")).removed
    snapshot_path(journal, scan(journal).snapshots[0]).unlink()
    for seq in (2, *list(first_seqs(journal).values())[:2]):
        with pytest.raises(HistoryTruncated, match="archive"):
            restore(journal, journal, before_seq=seq)
    assert list(venue_folder.glob("journal*")) == [journal]


def test_a_members_recorder_does_not_wait_for_blocks_of_an_earlier_generation(venue_folder: Path, aeron_dir: str):
    journal, log = venue_folder / "journal", venue_folder / "log"
    restore(journal, journal, before_seq=first_seqs(journal)[scan(journal).segments[1]])
    init_from_journal(venue_folder, journal, AddressPlan(), wal_bytes=WAL_BYTES)
    with Recorder(RecorderConfig(journal=journal, log=log, aeron_dir=aeron_dir), stopped=lambda: True):
        assert list(log.glob("set-aside-*"))
    record_once(journal, log)
    assert np.array_equal(logged(log), replayed_events(journal))


def test_new_snapshots_replace_those_written_while_the_clock_was_ahead(venue_folder: Path):
    journal = venue_folder / "journal"
    for index in (earlier := scan(journal).snapshots):
        os.utime(snapshot_path(journal, index), NEXT_MONTH)
    for _ in range(2):
        make_journal(journal, 10)
        write_snapshot(journal)
    assert [index in earlier for index in scan(journal).snapshots] == [True, False, False]


def test_a_marker_from_before_the_clock_was_set_back_does_not_end_the_wait_for_a_recovery(tmp_path: Path):
    (tmp_path / RUNNING_NAME).write_text(f"{os.getpid() + 1}\n")
    os.utime(tmp_path / RUNNING_NAME, NEXT_MONTH)
    with WriterLock(tmp_path):
        assert not is_end_known(tmp_path)
        mark_running(tmp_path)
        assert is_end_known(tmp_path)


def test_a_new_feed_skips_the_earlier_numbers_even_if_the_clock_was_never_set(venue_folder: Path, aeron_dir: str):
    journal, log = venue_folder / "journal", venue_folder / "public"
    state = replayed(journal)
    assert truncate(journal, Log("seriatim.test")).removed
    config = PublisherConfig(journal=journal, log=log, aeron_dir=aeron_dir)
    with patch("time.time_ns", return_value=10**9), Publisher(config) as publisher:
        publisher.run(lambda: publisher.state.seq == state.seq)
    with PublicLog(log) as public_log:
        assert public_log.next_number > state.time_ns // 1_000
