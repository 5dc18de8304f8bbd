"""Nodes and recorders start from snapshots."""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest

from seriatim.client import Client
from seriatim.journal.format.layout import scan, snapshot_path
from seriatim.recorder.event_log import EventLog
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.tools.commands.journal.state import journal_state
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS, flow, instrument, send_all
from tests.files import flip
from tests.recorder.recorder_help import (
    WatchedRecorder,
    logged,
    make_journal,
    replay_from,
    replayed_events,
    run_journal,
    started,
)
from tests.waiting import wait_for

pytestmark = pytest.mark.system

STATE_KEYS = ("seq", "outcome_hash", "state_hash")


def test_a_node_starts_from_the_newest_valid_snapshot_and_warns_of_damaged_ones(venue_folder: Path):
    journal = venue_folder / "journal"
    *_, second, newest = scan(journal).snapshots
    initial_state = journal_state(journal)
    snapshot_seqs = [json.loads(run_journal("snapshot", journal, venue_folder / "any", "--json"))["seq"]]
    state, log_lines = started(journal)
    assert replay_from(log_lines) == snapshot_seqs[0]
    assert not [line for line in log_lines if line["level"] == "warning"]
    flip(snapshot_path(journal, newest), snapshot_path(journal, newest).stat().st_size // 2)
    state, log_lines = started(journal)
    (warning,) = [line for line in log_lines if line["event"] == "snapshot skipped"]
    assert str(snapshot_path(journal, newest)) in warning["error"]
    assert 0 < replay_from(log_lines) < snapshot_seqs[0]
    for index in scan(journal).snapshots:
        snapshot_path(journal, index).write_bytes(b"")
    end, log_lines = started(journal)
    assert replay_from(log_lines) == 0
    assert end["seq"] > state["seq"] > initial_state["seq"]
    assert second < newest
    assert {name: journal_state(journal)[name] for name in STATE_KEYS} == {name: end[name] for name in STATE_KEYS}


def test_a_snapshot_of_a_lost_tail_is_skipped_and_eventually_deleted(venue_folder: Path):
    journal, shorter = venue_folder / "journal", venue_folder / "early"
    shutil.copytree(journal, shorter)
    make_journal(journal, 1_000)
    write_snapshot(journal)
    lost = scan(journal).snapshots[-1]
    shutil.copy2(snapshot_path(journal, lost), snapshot_path(shorter, lost))
    _, log_lines = started(shorter)
    assert "ends before it" in next(line["error"] for line in log_lines if line["event"] == "snapshot skipped")
    for _ in range(3):
        make_journal(shorter, 10)
        write_snapshot(shorter)
    # Compare contents, because a later snapshot may have the same block index.
    kept = [snapshot_path(shorter, index).read_bytes() for index in scan(shorter).snapshots]
    assert snapshot_path(journal, lost).read_bytes() not in kept
    assert len(scan(shorter).snapshots) >= 3


def test_a_recorder_takes_snapshots_and_starts_from_them(tmp_path: Path, aeron_dir: str):
    journal, log_folder = tmp_path / "journal", tmp_path / "log"
    with (
        SupervisedNode(journal, aeron_dir=aeron_dir, options=SMALL_SEGMENTS) as venue,
        Client(venue.client_config()) as client,
    ):
        client.call(instrument())
        with WatchedRecorder(journal, log_folder, aeron_dir, "--snapshot-every", "1000") as recorder:
            first_id = 1
            for count in (1, 2, 3):
                send_all(client, flow(first_id, 2_000, first_id=first_id))
                first_id += 2_000
                wait_for(lambda count=count: len(scan(journal).snapshots) >= count)
            recorder.kill()
            recorder.start()
            assert recorder.wait_for("recorder started")["seq"] >= 1_000
            send_all(client, flow(first_id, 2_000, first_id=first_id))
            end_seq = venue.stop()["seq"]
            wait_for(lambda: recorder.logged("caught up"))
            with EventLog(log_folder) as events:
                wait_for(lambda: events.next_seq - 1 == end_seq)
            result = recorder.stop()
    state = journal_state(journal)
    assert {name: f"{result[name]}" for name in STATE_KEYS} == {name: f"{state[name]}" for name in STATE_KEYS}
    assert np.array_equal(logged(log_folder), replayed_events(journal))
