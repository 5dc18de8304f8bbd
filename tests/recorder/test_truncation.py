"""Truncation of a journal: its conditions, and its effect on readers."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from seriatim._common.log import Log
from seriatim.config import RetentionPolicy
from seriatim.errors import PositionGone
from seriatim.journal import HistoryTruncated, verify
from seriatim.journal.format.layout import scan, snapshot_path
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.bounds import journal_start
from seriatim.journal.storage.claims import Claim, readers
from seriatim.metrics._activity import Activity
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.follow import follow
from seriatim.recorder.truncation import truncate as truncation
from seriatim.recorder.truncation.truncate import truncate
from seriatim.tools.commands.journal import command as journal_commands
from seriatim.tools.commands.journal.state import journal_state
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS, has_logged
from tests.command_line import error_of, output_of, run_main
from tests.files import flip
from tests.recorder.recorder_help import (
    damage_segment,
    logged,
    record_once,
    replayed_events,
    run_journal,
    started,
    take_until,
)
from tests.waiting import wait_for

STATE_KEYS = ("seq", "outcome_hash", "state_hash")
log = Log("seriatim.test")


@pytest.mark.system
def test_every_reader_handles_a_truncated_journal_or_reports_it(venue_folder: Path):
    journal = venue_folder / "journal"
    initial_state, events = journal_state(journal), replayed_events(journal)
    oldest = scan(journal).snapshots[0]
    outcome = truncate(journal, log, RetentionPolicy(0, archive=venue_folder / "archive"))
    assert outcome.removed > 0
    assert outcome.first_index == scan(journal).segments[0] <= oldest + 1
    assert verify(journal).is_intact
    for state in (journal_state(journal), journal_state(venue_folder / "archive")):
        assert [state[name] for name in STATE_KEYS] == [initial_state[name] for name in STATE_KEYS]
    assert f"{journal_start(journal)}" in run_journal("dump", journal, "--count", 1, "--ticks")
    assert json.loads(run_journal("verify", journal, "--json"))["whole"]
    run_journal("info", journal)

    state, _ = started(journal)
    assert state["seq"] > initial_state["seq"]
    middle = initial_state["seq"] - 100
    with follow(middle, "events", journal=journal) as follower:
        assert np.array_equal(take_until(follower, initial_state["seq"]), events[events["seq"] >= middle])
    for open_reader in (lambda: follow(1, "events", journal=journal), lambda: follow(1, journal=journal)):
        with pytest.raises(PositionGone, match=str(journal_start(journal))):
            open_reader()

    with pytest.raises(PositionGone) as gone:
        follow(journal_start(journal) - 1, "events", journal=journal)
    lines = list(map(json.loads, run_journal("dump", journal, "--events", "--json", "--count", 50).splitlines()))
    dumped_seqs = [line["seq"] for line in lines if "event" in line]
    assert lines[0]["seq"] == gone.value.seq
    assert dumped_seqs == [seq for seq in events["seq"] if gone.value.seq <= seq < gone.value.seq + 50] != []

    result, log_lines = record_once(journal, venue_folder / "log")  # resumes
    assert (result["state_hash"], log_lines[0]["event"]) == (state["state_hash"], "recorder started")
    assert np.array_equal(logged(venue_folder / "log")[: len(events)], events)
    result, _ = record_once(journal, venue_folder / "new log")  # begins where the journal does
    assert result["state_hash"] == state["state_hash"]
    with EventLog(venue_folder / "new log") as late:
        assert late.first_seq > 1
        rows = logged(venue_folder / "new log", late.first_seq)
        assert np.array_equal(rows, logged(venue_folder / "log", late.first_seq))

    for index in scan(journal).snapshots:
        snapshot_path(journal, index).unlink()
    with pytest.raises(HistoryTruncated, match="missing segments"):
        journal_state(journal)
    backup(journal, venue_folder / "archive")
    assert journal_state(venue_folder / "archive")["state_hash"] == state["state_hash"]


@pytest.mark.system
def test_every_journal_command_works_on_a_truncated_journal(venue_folder: Path):
    journal, snapshot, copy = venue_folder / "journal", venue_folder / "snapshot", venue_folder / "copy"
    expected, names = journal_state(journal), set()

    def run(name: str, *arguments: object) -> dict[str, Any]:
        names.add(name)
        return json.loads(run_journal(name, *arguments, "--json").splitlines()[0])

    first_seq = run("truncate", journal)["first_seq"]
    assert run("info", journal)["first_seq"] == first_seq > 1
    assert run("verify", journal)["whole"]
    for options in ((), ("--raw",), ("--salvage",), ("--events",)):
        assert run("dump", journal, "--count", 1, *options)["seq"] == first_seq
    assert run("snapshot", journal, snapshot, "--at", first_seq)["seq"] >= first_seq
    assert run("snapshot", journal)["state_hash"] == expected["state_hash"]
    run("backup", journal, copy)
    run("backup", journal, venue_folder / "salvaged", "--salvage")
    assert run("restore", copy, venue_folder / "restored")["seq"] == expected["seq"]
    for arguments in ((journal, "--from", snapshot), (venue_folder / "salvaged",), (venue_folder / "restored",)):
        assert run("state", *arguments)["state_hash"] == expected["state_hash"]
    last = run("sql", journal, "SELECT max(order_id) AS id, max(seq) AS seq FROM order_events WHERE kind = 'accepted'")
    assert run("order", journal, last["id"], "--by", "order-id")["events"][0]["seq"] == last["seq"]
    assert run("plot", journal, venue_folder / "plot.png")["intervals"]
    assert "what was truncated" in error_of("journal", "report", journal)  # a partial day would look complete
    run("diff", journal, copy)
    (program := venue_folder / "idle_strategy.py").write_text("async def main(): ...\n")
    assert run("backtest", journal, program)["hash"]
    output_of("keygen", "--seal", key := venue_folder / "seal.key")
    run("seal", journal, seal := venue_folder / "day.seal", "--signing-key", key)
    assert run("verify", journal, "--seal", seal, "--public-key", f"{key}.pub")["seal_holds"]
    assert "nothing to skip" in error_of("journal", "skip", first_seq, journal)
    assert set(journal_commands.commands) - names == {"report", "skip", "import", "play"}  # refused, or need input
    for arguments in (("snapshot", journal, snapshot, "--at", 1), ("dump", journal, "--from-seq", 1)):
        assert str(first_seq) in error_of("journal", *arguments)


def test_needed_segments_stay_and_the_reason_is_reported(venue_folder: Path, monkeypatch: pytest.MonkeyPatch):
    journal = venue_folder / "journal"
    segments = scan(journal).segments

    def held_by() -> str:
        result = truncate(journal, log)
        assert (result.removed, scan(journal).segments) == (0, segments)
        return result.held_by

    assert truncate(journal, log, RetentionPolicy(1 << 40)).held_by == ""
    (recorder,) = readers(journal)
    recorder.path.unlink()
    assert "no event log holds" in held_by()
    with Claim(journal, "recorder", venue_folder / "nowhere") as claim:
        claim.advance(1 << 40)
    assert "is missing" in held_by()
    (reader,) = readers(journal)
    reader.path.unlink()
    with Claim(journal, "recorder", venue_folder / "log") as claim:
        claim.advance(1 << 40)
        with Claim(journal, "ledger", lapses=False):
            assert "ledger, which is running, has read it up to block 0" in held_by()
        dead_claim = Claim(journal, "publisher", venue_folder / "public")
        dead_claim.close()
        monkeypatch.setattr(truncation, "is_nearly_full", lambda _: True)
        assert "ledger, which is not running" in held_by()
        assert {reader.name for reader in readers(journal)} == {"ledger", claim.path.stem}
        run_journal("truncate", journal, "--release", "ledger")
    assert scan(journal).segments != segments


def test_a_flipped_bit_in_the_event_log_prevents_truncation(venue_folder: Path):
    journal = venue_folder / "journal"
    damage_segment(venue_folder / "log", 1)
    result = truncate(journal, log)
    assert result.removed == 0
    assert "does not cover" in result.held_by


@pytest.mark.system
def test_a_node_truncates_its_journal_and_logs_it(venue_folder: Path):
    journal = venue_folder / "journal"
    initial_state = journal_state(journal)
    with SupervisedNode(
        journal, options=(*SMALL_SEGMENTS, "--keep", "0", "--archive", str(venue_folder / "archive"))
    ) as venue:
        wait_for(lambda: has_logged(venue, '"journal truncated"'))
        wait_for(lambda: Activity(venue.aeron_dir).sample()["retention"].get("journal"))
        state = venue.stop()
    assert scan(journal).segments[0] > 1
    assert journal_state(journal)["state_hash"] == state["state_hash"]
    assert journal_state(venue_folder / "archive")["seq"] >= initial_state["seq"]


@pytest.mark.system
def test_a_manual_truncation_leaves_no_gap_in_a_running_nodes_archive(venue_folder: Path):
    journal, archive = venue_folder / "journal", venue_folder / "archive"
    Claim(journal, "retired").close()
    with SupervisedNode(journal, options=(*SMALL_SEGMENTS, "--keep", "1", "--archive", str(archive))) as venue:
        wait_for(lambda: Activity(venue.aeron_dir).sample()["retention"].get("journal"))
        result = json.loads(run_journal("truncate", journal, "--release", "retired", "--json"))
        assert (result["removed"], list(result["held_bytes"])[-1]) == (0, "archive")
        venue.stop()
    Claim(journal, "archive").close()  # as after a power cut
    assert truncate(journal, log).removed


def test_nothing_is_removed_before_it_is_archived(venue_folder: Path, monkeypatch: pytest.MonkeyPatch):
    journal, archive = venue_folder / "journal", venue_folder / "archive"
    segments = scan(journal).segments
    with monkeypatch.context() as patch:  # as if the later blocks were written and read after the backup
        patch.setattr(truncation, "backup", lambda *paths: replace(backup(*paths), last_index=segments[1] - 1))
        result = truncate(journal, log, RetentionPolicy(0, archive=archive))
    assert (result.removed, list(result.held_bytes)) == (1, ["archive"])
    assert truncate(journal, log, RetentionPolicy(0, archive=archive)).removed > 0
    assert scan(archive).segments == segments


def test_backup_and_verify_fail_if_no_node_can_start_on_the_copy(venue_folder: Path):
    journal, copy = venue_folder / "journal", venue_folder / "copy"
    assert truncate(journal, log).removed
    oldest, *newer = (snapshot_path(journal, index) for index in scan(journal).snapshots)
    for path in newer:
        flip(path, 100)
    problems = json.loads(run_main("journal", "verify", journal, "--json").stdout)["problems"]
    assert [problem.split()[0] for problem in problems] == [path.name for path in newer]
    flip(oldest, 100)
    assert "no valid snapshot" in error_of("journal", "backup", journal, copy)
    verified = run_main("journal", "verify", copy, "--json")
    assert (verified.returncode, "no valid snapshot" in verified.stdout) == (1, True)
