"""The retention policy: by size and by age, on the journal and the derived logs, with holds and archives."""

import json
import os
import shutil
import threading
from contextlib import closing
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from seriatim._common.log import Log
from seriatim.config import IPC, NodeConfig, RecorderConfig, RetentionPolicy
from seriatim.engine import EVENT
from seriatim.errors import ConfigError
from seriatim.journal import HistoryTruncated, JournalReader, Meta
from seriatim.journal.format.layout import scan, segment_path, snapshot_path
from seriatim.journal.maintenance.backup import backup, segment_snapshots
from seriatim.journal.storage.claims import readers
from seriatim.journal.storage.lock import WriterLock
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.marketdata import Publisher, PublisherConfig
from seriatim.metrics._activity import Activity
from seriatim.recorder import Recorder
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.claim import LogClaim
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.event_log.quarantine import set_aside
from seriatim.recorder.event_log.segment_file import record_header
from seriatim.recorder.event_log.writer import SEGMENT_BYTES_MIN
from seriatim.recorder.follow import follow
from seriatim.recorder.ledger import LedgerReplica
from seriatim.recorder.truncation import log_retention
from seriatim.recorder.truncation.archive import archive_segment
from seriatim.recorder.truncation.holds import Hold
from seriatim.recorder.truncation.truncate import truncate
from seriatim.recorder.truncation.worker import JsonLogger, truncate_once
from seriatim.sequencer.node.retention import RetentionSettings
from seriatim.sequencer.recovery.snapshot_store import loadable_snapshots, restore_replica
from seriatim.sinks.parquet import ParquetStore
from seriatim.sinks.store import StoreUnavailable
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.tools.commands.metrics import CounterCollector
from seriatim.tools.commands.top import view
from seriatim.tools.output.tables import console
from seriatim.venue.plan import plan_components
from seriatim.venue.settings_files import api_key
from seriatim.venue.supervisor.venue import SupervisedVenue
from tests.bus.bus_help import replayed
from tests.files import open_files
from tests.recorder.recorder_help import (
    logged,
    make_journal,
    record_once,
    recorder_counters,
    replayed_events,
    run_journal,
    short_segments,
    take_until,
)
from tests.sinks.sink_thread import sink_thread
from tests.small_disk import on_a_small_disk
from tests.venue import RecorderThread
from tests.waiting import TIMEOUT_S, wait_for

log = Log("seriatim.test")


@pytest.fixture(scope="module")
def long_lived(long_lived: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The `long_lived` fixture of conftest.py with a fifth journal segment, long enough for a log of many segments."""
    folder = Path(shutil.copytree(long_lived, tmp_path_factory.mktemp("longer") / "venue"))
    make_journal(folder / "journal", 12_000)
    readers(folder / "journal")[0].path.unlink()
    record_once(folder / "journal", folder / "log")
    return folder


def settings(folder: Path, **policy: Any) -> dict[str, Any]:
    """The settings of a recorder or publisher whose log has many small segments."""
    paths = {"journal": folder / "journal", "log": folder / "small", "aeron_dir": str(folder / "no-driver")}
    return {**paths, "segment_bytes": SEGMENT_BYTES_MIN, **policy}


def record(folder: Path, kind: type[Recorder] = Recorder, **policy: Any) -> list[int]:
    """Record the journal, truncate the log, and return its segments."""
    with short_segments(3_000), kind(RecorderConfig(**settings(folder, **policy))) as recorder:
        recorder.catch_up()
        recorder.truncate_log()
    return segments(folder / "small")


@pytest.mark.system
def test_a_log_is_truncated_when_either_limit_is_reached_and_is_not_rebuilt_on_restart(venue_folder: Path):
    folder, archive = venue_folder / "small", venue_folder / "archive"
    first_seqs = record(venue_folder)
    assert len(first_seqs) >= 5
    after_first = sum(used_bytes(segment_path(folder, first)) for first in first_seqs[1:])
    ends_ns = [header.time_ns for first in first_seqs if (header := record_header(folder, first))]
    age_of_second = ends_ns[-1] - ends_ns[1]
    assert record(venue_folder, keep_bytes=after_first + 1, archive=archive) == first_seqs
    assert record(venue_folder, keep_bytes=after_first, keep_ns=1 << 60, archive=archive) == first_seqs[1:]
    assert record(venue_folder, keep_ns=age_of_second + 1, archive=archive) == first_seqs[1:]
    assert record(venue_folder, keep_bytes=1 << 40, keep_ns=age_of_second, archive=archive) == first_seqs[2:]
    assert record(venue_folder, keep_bytes=0, archive=archive) == first_seqs[-2:]
    assert record(venue_folder) == first_seqs[-2:]
    both = np.concatenate([logged(archive), logged(folder, first_seqs[-2])])
    assert np.array_equal(both, replayed_events(venue_folder / "journal"))
    assert truncate(venue_folder / "journal", log).removed  # although the log has lost these events


def test_the_public_log_has_the_same_policy(venue_folder: Path):
    with short_segments(3_000), Publisher(PublisherConfig(**settings(venue_folder))) as publisher:
        publisher.catch_up()
    first_seqs, archive = segments(venue_folder / "small"), venue_folder / "archive"
    with Publisher(PublisherConfig(**settings(venue_folder, keep_bytes=0, archive=archive))) as publisher:
        publisher.truncate_log()
    assert (segments(archive), segments(venue_folder / "small")) == (first_seqs[:-2], first_seqs[-2:])
    assert segments(archive)


def test_claims_and_holds_keep_segments_until_they_are_released_or_lapse(
    venue_folder: Path, monkeypatch: pytest.MonkeyPatch
):
    first_seqs = record(venue_folder)

    class HoldingRecorder(Recorder):
        def _holds(self) -> list[Hold]:
            return [Hold("resend", first_seqs[2], "it is not confirmed", lapses=True)]

    with LogClaim(venue_folder / "small", "sink", "a database") as claim, LogClaim(venue_folder / "small", "dead"):
        claim.advance(first_seqs[1] - 1)
    assert record(venue_folder, keep_bytes=0) == first_seqs
    run_journal("truncate", venue_folder / "journal", "--keep", 1, "--release", "dead")
    assert record(venue_folder, keep_bytes=0) == first_seqs
    with LogClaim(venue_folder / "small", "sink", "a database") as claim:
        claim.advance(first_seqs[1])
        assert record(venue_folder, keep_bytes=0) == first_seqs[1:]
        claim.advance(first_seqs[-1])
        assert record(venue_folder, HoldingRecorder, keep_bytes=0) == first_seqs[2:]
        claim.advance(first_seqs[2])
        monkeypatch.setattr(log_retention, "lacks_space", lambda *_: True)
        assert record(venue_folder, keep_bytes=0) == first_seqs[2:]
    assert record(venue_folder, HoldingRecorder, keep_bytes=0) == first_seqs[-2:]
    assert not readers(venue_folder / "small")


@pytest.mark.system
def test_holds_are_searched_in_the_background_and_only_for_a_segment_in_excess(venue_folder: Path):
    threads: list[threading.Thread] = []

    class SearchingRecorder(Recorder):
        def _holds(self) -> list[Hold]:
            threads.append(threading.current_thread())
            return super()._holds()

    first_seqs = record(venue_folder, SearchingRecorder, keep_bytes=1 << 40)
    assert not threads
    with SearchingRecorder(RecorderConfig(**settings(venue_folder, keep_bytes=0))) as recorder:
        wait_for(lambda: [recorder.do_work(), segments(venue_folder / "small") == first_seqs[-2:]][1])
    assert threads
    assert threading.current_thread() not in threads


def test_a_claim_that_holds_nothing_back_does_not_lapse(venue_folder: Path, monkeypatch: pytest.MonkeyPatch):
    """The stopped recorder's claim is the only evidence that an event log exists."""
    monkeypatch.setattr("seriatim.recorder.truncation.truncate.is_nearly_full", lambda _: True)
    assert truncate(venue_folder / "journal", log).removed


@pytest.mark.system
def test_a_claim_holds_everything_after_a_restore_to_before_the_log(venue_folder: Path):
    """A stopped sink needs the state at the backup's end to undo the later events."""
    first_seqs, folder = record(venue_folder, keep_bytes=0), venue_folder / "small"
    with LogClaim(folder, "sink") as claim:
        claim.advance(first_seqs[-1])
    set_aside(folder, first_seqs[0])
    assert record(venue_folder, keep_bytes=0)[0] == 1


@pytest.mark.system
def test_top_and_the_metrics_name_the_holders(venue_folder: Path):
    first_seqs, folder, archive = record(venue_folder), venue_folder / "small", venue_folder / "archive"
    sizes = [used_bytes(segment_path(folder, first)) for first in first_seqs]
    archive.mkdir()
    (archive / "thesis.txt").touch()
    config = RecorderConfig(**settings(venue_folder, keep_bytes=0, archive=archive))
    with LogClaim(folder, "ledger") as claim, RecorderThread(config):
        claim.advance(first_seqs[1])
        activity = Activity(config.aeron_dir)
        held = {"ledger": sum(sizes[1:-2]), "archive": sum(sizes[:-2])}
        wait_for(
            lambda: activity.sample()["retention"] == {"event log": {"kept_bytes": sum(sizes), "held_bytes": held}}
        )
        with console.capture() as printed:
            console.print(view(activity.sample()))
        assert "held back by ledger" in printed.get()
        (metric,) = (metric for metric in CounterCollector(config.aeron_dir).collect() if "held" in metric.name)
        assert metric.name == "seriatim_retention_held_bytes"
        assert {sample.labels["holder"]: sample.value for sample in metric.samples} == held
        (archive / "thesis.txt").unlink()
        wait_for(lambda: segments(folder) == first_seqs[1:])
    assert activity.sample()["retention"] == {}


def test_a_reader_notices_segments_that_are_removed_after_its_scan(venue_folder: Path, monkeypatch: pytest.MonkeyPatch):
    first_seqs = record(venue_folder)
    with EventLog(venue_folder / "small") as events:
        record(venue_folder, keep_bytes=0)
        with pytest.raises(HistoryTruncated):
            list(events.range(1, 10))
        monkeypatch.setattr("seriatim.recorder.event_log.reader.segments", lambda _: first_seqs)
        assert (events.record_of_command(1, 1), events.session_events(1, 1)) == (None, None)
        assert events.first_after_epoch(0) == first_seqs[-2]


def open_removed_segments(folder: Path) -> list[str]:
    return [target for target in open_files(folder).values() if target.endswith("(deleted)")]


@pytest.mark.system
def test_a_sink_closes_removed_segments_while_its_store_is_down(venue_folder: Path):
    first_seqs, folder, tables = record(venue_folder), venue_folder / "small", venue_folder / "tables"

    def open_once(journal: str) -> ParquetStore:
        if (venue_folder / "away").exists():
            raise StoreUnavailable("it is down")
        return ParquetStore(tables, journal)

    with sink_thread(folder, open_once) as sink:
        wait_for(lambda: (sink.metric("seq") or 0) >= first_seqs[-1])
        tables.rename(venue_folder / "away")
        wait_for(lambda: sink.logged("cannot write to the store"))
        for first in first_seqs[:-2]:
            segment_path(folder, first).unlink()
        wait_for(lambda: not open_removed_segments(folder))


def test_a_new_snapshot_removes_abandoned_snapshot_files(venue_folder: Path):
    journal = venue_folder / "journal"
    abandoned, in_progress = (Path(f"{snapshot_path(journal, 1)}.{pid}.new") for pid in (1, 2))
    abandoned.touch()
    in_progress.touch()
    os.utime(abandoned, (0, 0))
    write_snapshot(journal)
    assert scan(journal).unfinished == [in_progress]


@pytest.mark.system
def test_a_recorder_closes_the_segments_that_it_removes(venue_folder: Path, aeron_dir: str):
    first_seqs, folder = record(venue_folder), venue_folder / "small"
    config = RecorderConfig(**settings(venue_folder, keep_bytes=0, aeron_dir=aeron_dir))
    with LogClaim(folder, "ledger") as claim, RecorderThread(config):
        with follow(1, "events", channel=IPC, aeron_dir=aeron_dir, timeout_s=TIMEOUT_S) as follower:
            take_until(follower, first_seqs[-1])
        wait_for(lambda: recorder_counters(aeron_dir)["followers"] == 0)
        claim.advance(first_seqs[-1])
        wait_for(lambda: segments(folder) == first_seqs[-2:] and not open_removed_segments(folder))


def test_archived_segments_are_set_aside_when_another_log_replaces_them(venue_folder: Path):
    archive, other = venue_folder / "archive", venue_folder / "other-log"
    make_journal(venue_folder / "other-journal", 100)
    record_once(venue_folder / "other-journal", other)
    record(venue_folder, keep_bytes=0, archive=archive)
    archived = logged(archive)
    with Meta(venue_folder / "journal") as meta:
        for _ in range(2):  # as after a crash before the segment was removed
            archive_segment(other, 1, archive, meta.cluster_id, EVENT)
    (quarantine,) = archive.glob("set-aside-*")
    assert np.array_equal(logged(quarantine), archived)
    assert np.array_equal(logged(archive), logged(other))


def test_a_journal_is_truncated_by_age_and_its_archive_has_a_snapshot_per_segment(venue_folder: Path):
    journal, archive = venue_folder / "journal", venue_folder / "archive"
    first_indices = scan(journal).segments
    for index in scan(journal).snapshots[:-1]:
        snapshot_path(journal, index).unlink()
    with JournalReader(journal) as reader:
        times_ns = {block.index: block.time_ns for block in reader}
        reader.seek(first_indices[-1])
        write_snapshot(journal, at_seq=next(iter(reader)).first_seq)
    age_days = (max(times_ns.values()) - times_ns[first_indices[1] - 1]) / (86_400 * 1e9)
    for share, removed in ((1.001, 0), (0.999, 1), (0, 2)):
        options = "--keep-days", share * age_days, "--archive", archive, "--json"
        assert json.loads(run_journal("truncate", journal, *options))["removed"] == removed
    backup(journal, archive)
    assert [segment_snapshots(archive)[first] + 1 for first in first_indices[1:3]] == first_indices[1:3]
    assert list(loadable_snapshots(archive, log)) == scan(archive).snapshots
    with JournalReader(archive) as reader:
        for index in scan(archive).snapshots:
            with restore_replica(reader, b"", log, LedgerReplica, last_index=index) as replica:
                assert replica.ledger is not None, "without one, `journal snapshot --at` replays from block 1"


def test_a_journal_whose_archive_fails_is_reported_as_held_back(venue_folder: Path, capsys: pytest.CaptureFixture[str]):
    settings = RetentionSettings(str(venue_folder / "journal"), 0, None, str(venue_folder / "log"), "")
    truncate_once(settings, JsonLogger())
    warning, usage = map(json.loads, capsys.readouterr().out.splitlines())
    assert "not a copy" in warning["error"]
    assert list(usage["held_bytes"]) == ["error"]


def test_an_archive_that_another_process_writes_to_is_reported(venue_folder: Path, capsys: pytest.CaptureFixture[str]):
    journal, archive = venue_folder / "journal", venue_folder / "archive"
    backup(journal, archive)
    with closing(WriterLock(archive)):
        truncate_once(RetentionSettings(str(journal), 0, None, str(archive), ""), JsonLogger())
    warning, usage = map(json.loads, capsys.readouterr().out.splitlines())
    assert f"is writing to {archive}" in warning["error"]
    assert list(usage["held_bytes"]) == ["error"]


def test_a_restore_can_leave_out_the_beginning_of_its_backup(venue_folder: Path):
    journal, copy = venue_folder / "journal", venue_folder / "copy"
    backup(journal, copy)
    whole, expected = scan(copy), replayed(copy)
    run_journal("restore", copy, journal, "--keep", 0)
    assert (scan(journal).segments, scan(journal).snapshots) == (whole.segments[3:], whole.snapshots[-2:])
    assert record_once(journal, venue_folder / "log")[0]["seq"] == expected.seq
    assert backup(journal, copy).last_index == expected.index
    run_journal("restore", copy, journal, "--keep", 1)
    assert scan(journal).segments == whole.segments


ON_A_FULL_DISK = """
import contextlib, shutil, sys
from pathlib import Path
from seriatim import Recorder, RecorderConfig
from seriatim.recorder.event_log.layout import read_start, segments
from tests.command_line import error_of

journal, log, disk = map(Path, sys.argv[1:])
shutil.copytree(log, disk / "log")
settings = {"journal": journal, "aeron_dir": str(disk / "none"), "keep_bytes": 0}
with (
    Recorder(RecorderConfig(log=disk / "log", **settings)) as recorder,
    Recorder(RecorderConfig(log=log, archive=disk / "archive", **settings)) as archiving,
):
    with contextlib.suppress(OSError):
        (disk / "filler").write_bytes(bytes(17 << 20))
    assert "no space" in error_of("journal", "backup", journal, disk / "copy")
    assert "with --keep" in error_of("journal", "restore", journal, disk / "restored")
    first_seqs = segments(log)
    archiving.truncate_log()
    assert segments(log) == first_seqs
    recorder.truncate_log()
    assert read_start(disk / "log") == segments(disk / "log")[0] == first_seqs[-2] > 1
    (disk / "filler").unlink()
    archiving.truncate_log()
    assert segments(disk / "archive") == first_seqs[:-2]
"""


@pytest.mark.system
def test_on_a_full_disk_a_log_is_truncated_and_copies_wait_for_space(venue_folder: Path):
    record(venue_folder)
    disk = venue_folder / "disk"
    disk.mkdir()
    paths = venue_folder / "journal", venue_folder / "small", disk
    completed = on_a_small_disk(disk, "-c", ON_A_FULL_DISK, *map(str, paths))
    assert completed.returncode == 0, completed.stderr


def test_backups_logs_archives_and_tables_may_have_a_volume_of_their_own(venue_folder: Path):
    for name in ("copy", "small", "archive", "tables"):
        (venue_folder / name / "lost+found").mkdir(parents=True)
    backup(venue_folder / "journal", venue_folder / "copy")
    assert record(venue_folder, keep_bytes=0, archive=venue_folder / "archive")[0] > 1
    ParquetStore(venue_folder / "tables", "a journal").close()


def test_an_archive_needs_a_limit_and_a_directory_of_its_own(tmp_path: Path):
    for archive in (tmp_path, tmp_path / "archive"):
        with pytest.raises(ConfigError, match="of its own"):
            NodeConfig(journal=tmp_path, keep_ns=1, archive=archive)
    for kind in (RecorderConfig, PublisherConfig):
        with pytest.raises(ConfigError, match="needs keep_bytes"):
            kind(**settings(tmp_path, archive=tmp_path / "archive"))
        with pytest.raises(ConfigError, match="of its own"):
            kind(**settings(tmp_path, keep_bytes=0, archive=tmp_path / "small" / "archive"))


def test_an_archive_inside_an_existing_journal_is_accepted_with_a_warning(tmp_path: Path):
    (tmp_path / "meta.lmdb").touch()
    archive = tmp_path / "archive"
    policy = NodeConfig(journal=tmp_path, keep_ns=1, archive=archive).retention
    assert str(archive) in policy.check_journal(tmp_path)
    assert policy.check_journal(tmp_path / "journal") is None


def test_up_passes_the_policy_to_each_writer(tmp_path: Path):
    api_key(tmp_path)
    policy = RetentionPolicy(1 << 29, 43_200 * 10**9, Path("old"))
    venue = SupervisedVenue(tmp_path, str(tmp_path / "driver"))
    components = plan_components(venue, (None, None), (None, None), retention=policy)
    commands = {component.name: " ".join(component.supervised.command) for component in components}
    for name, archive in (("node", "journal"), ("recorder", "log"), ("recorder", "public")):
        assert f"--segment-mib=64 --keep=0.5 --keep-days=0.5 --archive=old/{archive} " in f"{commands[name]} "
