"""Every reader refuses a journal that has lost a segment, and destroys nothing."""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest
from click.testing import CliRunner

import seriatim
from seriatim.client import Client
from seriatim.config import RecorderConfig
from seriatim.errors import PositionGone
from seriatim.journal import EventLogMismatch, JournalDamaged, JournalReader
from seriatim.journal.format.layout import scan, segment_path, snapshot_path
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.claims import readers
from seriatim.journal.storage.meta import Meta, copy_meta
from seriatim.marketdata import JournalBooks, Publisher, PublisherConfig
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.claim import LogClaim
from seriatim.recorder.recorder import Recorder
from seriatim.tools.commands import admin, book, journal, trades
from seriatim.tools.commands.journal.inspect import journal_info
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS, instrument
from tests.files import file_contents
from tests.recorder.recorder_help import logged, make_journal, record_once, replayed_events, run_journal, started

POSITIONS = pytest.mark.parametrize("position", [0, 1, -1], ids=["oldest", "middle", "newest"])


def lose_segment(folder: Path, position: int) -> Path:
    """Delete the journal's segment at this position, and return the journal's directory."""
    path = folder / "journal"
    segment_path(path, scan(path).segments[position]).unlink()
    return path


@POSITIONS
def test_every_reader_refuses_an_incomplete_journal_and_changes_nothing(venue_folder: Path, position: int):
    path, no_driver = lose_segment(venue_folder, position), str(venue_folder / "no-driver")
    before = file_contents(venue_folder)
    for command, *arguments in (
        (journal.command, "dump", path, "--count", 1),
        (journal.command, "state", path),
        (journal.command, "snapshot", path),
        (journal.command, "snapshot", path, venue_folder / "snapshot", "--at", 1),
        (journal.command, "backup", path, venue_folder / "copy"),
        (journal.command, "truncate", path),
        (journal.command, "skip", 1, path),
        (trades.command, path, "--once", "--json"),
        (book.command, path, "--once"),
        (admin.command, "show", path),
    ):
        result = CliRunner().invoke(command, [str(argument) for argument in arguments])
        assert isinstance(result.exception, JournalDamaged), (arguments, result.output)
    for open_reader in (
        Recorder(RecorderConfig(journal=path, log=venue_folder / "log", aeron_dir=no_driver)).start,
        Publisher(PublisherConfig(journal=path, log=venue_folder / "public", aeron_dir=no_driver)).start,
        lambda: seriatim.follow(journal=path),
        lambda: seriatim.follow(content="events", journal=path),
        lambda: JournalBooks(path),
    ):
        with pytest.raises(JournalDamaged, match="missing"):
            open_reader()
    assert file_contents(venue_folder) == before


@pytest.mark.system
@POSITIONS
def test_a_salvage_shows_all_messages_that_are_left(venue_folder: Path, position: int):
    segments = json.loads(run_journal("info", venue_folder / "journal", "--json"))["segments"]
    segments.pop(position)
    lines = run_journal("dump", lose_segment(venue_folder, position), "--salvage", "--raw", "--json").splitlines()
    remaining_seqs = [seq for segment in segments for seq in range(segment["first_seq"], segment["last_seq"] + 1)]
    assert [json.loads(line)["seq"] for line in lines] == remaining_seqs


@pytest.mark.system
def test_a_venue_continues_from_a_salvage_with_a_snapshot_after_the_gap(venue_folder: Path):
    intact_state = json.loads(run_journal("state", venue_folder / "journal", "--json"))
    run_journal("backup", lose_segment(venue_folder, 1), venue_folder / "copy", "--salvage")
    assert json.loads(run_journal("state", venue_folder / "copy", "--json"))["state_hash"] == intact_state["state_hash"]
    assert started(venue_folder / "copy")[0]["seq"] > intact_state["seq"]


def test_a_salvage_ignores_snapshots_that_do_not_load(venue_folder: Path):
    path = venue_folder / "journal"
    gap = scan(path).segments[1]
    for index in scan(path).snapshots:
        snapshot_path(path, index).write_bytes(snapshot_path(path, index).read_bytes()[:-10])
    run_journal("backup", lose_segment(venue_folder, 1), venue_folder / "copy", "--salvage")
    assert json.loads(run_journal("state", venue_folder / "copy", "--json"))["index"] == gap - 1


@pytest.mark.system
@pytest.mark.parametrize("state", ["shorter", "another history", "shorter, and the log is damaged"])
def test_after_a_restore_the_events_that_the_journal_lacks_are_set_aside(tmp_path: Path, state: str):
    path, log, restored = tmp_path / "journal", tmp_path / "log", tmp_path / "restored"
    make_journal(path, 100)
    backup(path, restored)
    make_journal(path, 100 if "damaged" not in state else 12_000)
    record_once(path, log)
    last_event = logged(log)[-1:]
    if "damaged" in state:
        assert len(scan(log).segments) > 1
        segment_path(log, 1).write_bytes(b"")
    shutil.rmtree(path)
    if state == "another history":
        make_journal(restored, 300)
    _, log_lines = record_once(restored, log)
    assert np.array_equal(logged(log), replayed_events(restored))
    (quarantine,) = (Path(line["folder"]) for line in log_lines if "set aside" in line["event"])
    assert np.array_equal(logged(quarantine, scan(quarantine).segments[-1])[-1:], last_event)
    record_once(restored, log)


def recover(path: Path, log: Path) -> None:
    """Run a recorder until it has caught up with the journal at `path`."""
    with Recorder(RecorderConfig(journal=path, log=log, aeron_dir=str(log / "no-driver"))) as recorder:
        recorder.catch_up()


def test_a_log_that_begins_later_is_set_aside_even_if_the_journal_covers_it(venue_folder: Path):
    path, archive, log = venue_folder / "journal", venue_folder / "archive", venue_folder / "late"
    run_journal("truncate", path, "--archive", archive)
    recover(path, log)
    first_seq = scan(log).segments[0]
    events = logged(log, first_seq)
    recover(archive, log)
    assert np.array_equal(logged(log / "set-aside-0001", first_seq), events)
    assert np.array_equal(logged(log), replayed_events(archive))


@pytest.mark.system
def test_divergence_is_detected_after_a_snapshot_with_more_blocks_and_fewer_commands(tmp_path: Path):
    path, log, restored = tmp_path / "journal", tmp_path / "log", tmp_path / "restored"
    make_journal(path, 2_000)
    recover(path, log)
    lost = logged(log)
    restored.mkdir()
    with Meta(path) as meta:
        copy_meta(meta, restored, first_segment=1, newest_segment=0, committed_index=0)
    with SupervisedNode(restored, options=SMALL_SEGMENTS) as venue, Client(venue.client_config()) as client:
        for _ in range(journal_info(path).last_index):
            client.call(instrument())
        venue.stop()
    run_journal("snapshot", restored)
    assert scan(restored).snapshots[0] > journal_info(path).last_index
    assert journal_info(restored).last_seq < journal_info(path).last_seq
    recover(restored, log)
    assert np.array_equal(logged(log), replayed_events(restored))
    assert np.array_equal(logged(log / "set-aside-0001"), lost)


@pytest.mark.system
def test_after_a_restore_of_a_truncated_journal_only_the_lost_end_is_set_aside(venue_folder: Path):
    path, restored, log = venue_folder / "journal", venue_folder / "restored", venue_folder / "one segment"
    recover(path, log)
    run_journal("truncate", path)
    backup(path, restored)
    first_lost_seq = journal_info(restored).last_seq + 1
    make_journal(path, 100)
    recover(path, log)
    events = logged(log)
    is_lost = events["seq"] >= first_lost_seq
    lost_session = int(events["session"][-1])
    with LogClaim(log, "sink") as claim:
        claim.advance(int(events["seq"][-1]))

    without_snapshots = Path(shutil.copytree(restored, venue_folder / "late snapshot"))
    started(without_snapshots)
    run_journal("snapshot", without_snapshots)
    for index in scan(without_snapshots).snapshots[:-1]:
        snapshot_path(without_snapshots, index).unlink()
    with pytest.raises((EventLogMismatch, PositionGone), match=r"pecify a new directory"):
        recover(without_snapshots, log)
    assert np.array_equal(logged(log), events)

    recover(restored, log)
    assert np.array_equal(logged(log), events[~is_lost])
    assert np.array_equal(logged(log / "set-aside-0001", first_lost_seq), events[is_lost])
    assert readers(log)[0].claimed.index < first_lost_seq
    with EventLog(log) as kept, EventLog(log / "set-aside-0001") as lost:
        assert kept.session_events(lost_session, 1) is None
        assert lost.session_events(lost_session, 1) is not None
    make_journal(restored, 100)
    recover(restored, log)
    assert len(logged(log)) == len(events)


def test_a_new_log_begins_with_the_oldest_snapshot_that_loads(venue_folder: Path):
    path = venue_folder / "journal"
    run_journal("truncate", path)
    oldest, next_oldest, _ = scan(path).snapshots
    snapshot_path(path, oldest).write_bytes(b"")
    recover(path, venue_folder / "new")
    with JournalReader(path) as reader:
        reader.seek(next_oldest + 1)
        assert scan(venue_folder / "new").segments[0] == reader.step().first_seq
