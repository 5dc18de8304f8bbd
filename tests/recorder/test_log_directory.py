"""Which directories a recorder accepts for its event log, and what it reports if the directory disappears."""

import json
import os
import shutil
import signal
from collections.abc import Callable
from pathlib import Path

import numpy as np
import pytest

from seriatim.config import RecorderConfig
from seriatim.errors import ConfigError
from seriatim.journal import EventLogMismatch, JournalFailed, NotAJournal
from seriatim.journal.errors import EventLogDamaged
from seriatim.journal.format.layout import segment_path
from seriatim.journal.storage.bounds import journal_end
from seriatim.recorder import Recorder
from seriatim.recorder.event_log import EventLog, EventLogWriter
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.event_log.quarantine import set_aside
from tests.command_line import run_main
from tests.files import file_contents
from tests.recorder.recorder_help import WatchedRecorder, logged, record_once, replayed_events
from tests.waiting import wait_for


def startup_error(journal: Path, log: Path) -> str:
    """The error output of a recorder that refuses to start."""
    with pytest.raises(AssertionError) as error:
        record_once(journal, log)
    return str(error.value)


@pytest.mark.parametrize("name", ["thesis.new", "notes.lmdb.new", "spare-0001.lmdb", "running", "photo.jpg"])
def test_a_foreign_directory_is_left_unchanged(tmp_path: Path, name: str):
    folder = tmp_path / "taken"
    folder.mkdir()
    (folder / name).write_text("dear")
    with pytest.raises(EventLogMismatch, match=f"'{name}'.* not part of"):
        EventLogWriter(folder, cluster_id=b"a" * 16)
    assert file_contents(folder, "-lock") == {name: b"dear"}


def test_a_log_whose_name_is_not_utf_8_is_not_created(tmp_path: Path):
    with pytest.raises(NotAJournal, match="is not UTF-8"):
        EventLogWriter(tmp_path / os.fsdecode(b"bad\xff"), cluster_id=b"a" * 16)
    assert not list(tmp_path.iterdir())


def test_unfinished_files_of_a_crashed_recorder_are_cleaned_up(tmp_path: Path):
    folder = tmp_path / "log"
    folder.mkdir()
    for name in ("log.json.new", f"{1:020d}.lmdb.new"):
        (folder / name).write_text("half")
    with EventLogWriter(folder, cluster_id=b"a" * 16):
        assert {path.name for path in folder.iterdir()} == {"log.json", "writer.lock"}


def test_journal_segments_are_not_mistaken_for_event_log_segments(recorded: Path, tmp_path: Path):
    other = Path(shutil.copytree(recorded / "journal", tmp_path / "other"))
    for path in (
        *other.glob("meta.lmdb*"),
        *other.glob("spare-*"),
        *other.glob("*.claim"),
        other / "running",
        other / "writer.lock",
    ):
        path.unlink(missing_ok=True)
    before = file_contents(other, "-lock")
    assert "not those of" in startup_error(recorded / "journal", other)
    assert file_contents(other, "-lock") == before


@pytest.mark.system
def test_a_lost_log_json_is_recreated_and_the_segments_are_kept(copied: Path):
    first = segment_path(copied / "log", 1)
    before = first.stat().st_ino
    (copied / "log" / "log.json").unlink()
    record_once(copied / "journal", copied / "log")
    assert first.stat().st_ino == before
    assert np.array_equal(logged(copied / "log"), replayed_events(copied / "journal"))


def test_a_log_in_another_format_is_rebuilt_only_from_an_untruncated_journal(copied: Path):
    folder, cluster_id = copied / "log", read_cluster_id(copied / "log")
    meta = json.loads((folder / "log.json").read_text())
    (folder / "log.json").write_text(json.dumps({**meta, "row": [*meta["row"], "mood"]}))
    before = file_contents(folder)
    with pytest.raises(EventLogMismatch, match="in another release's format"):
        EventLogWriter(folder, cluster_id=cluster_id, can_remake=False)
    assert file_contents(folder) == before
    _, log_lines = record_once(copied / "journal", folder)
    assert any("of another release, rebuilt" in line["event"] for line in log_lines)
    assert json.loads((folder / "log.json").read_text()) == meta
    quarantined = file_contents(folder / "set-aside-0001")
    assert all(quarantined[name] == data for name, data in before.items() if name.endswith((".lmdb", "log.json")))


def test_the_metadata_of_a_log_that_is_set_aside_is_flushed(copied: Path, monkeypatch: pytest.MonkeyPatch):
    flushed = set[int]()
    monkeypatch.setattr("os.fsync", lambda fd: flushed.add(os.fstat(fd).st_ino))
    target = set_aside(copied / "log", 0)
    assert target is not None
    assert (target / "log.json").stat().st_ino in flushed


def read_cluster_id(log: Path) -> bytes:
    return bytes.fromhex(json.loads((log / "log.json").read_text())["cluster"])


def test_a_log_inside_the_journals_directory_is_refused(recorded: Path):
    for log in (recorded / "journal" / "log", recorded / "journal" / "a" / "log"):
        with pytest.raises(ConfigError, match="inside the journal"):
            RecorderConfig(journal=recorded / "journal", log=log)
    RecorderConfig(journal=recorded / "journal", log=recorded / "journal-log")


def test_an_event_log_is_refused_as_a_journal(recorded: Path, tmp_path: Path):
    log = recorded / "log"
    assert f"no journal in {log}" in startup_error(log, tmp_path / "new")
    assert not (tmp_path / "new").exists()


def test_a_directory_that_cannot_be_created_is_named(tmp_path: Path):
    (tmp_path / "file").write_text("")
    for folder in (tmp_path / "file", tmp_path / "file" / "log"):
        with pytest.raises(EventLogMismatch, match=f"{folder} is not a directory"):
            EventLogWriter(folder, cluster_id=b"a" * 16)
    with pytest.raises(JournalFailed, match=r"event log .*/proc/nowhere"):
        EventLogWriter(Path("/proc/nowhere"), cluster_id=b"a" * 16)


@pytest.mark.system
@pytest.mark.parametrize("damage", ["deleted", "replaced", "folder moved"])
def test_removing_the_log_stops_a_running_recorder_with_a_clear_error(copied: Path, aeron_dir: str, damage: str):
    journal, log = copied / "journal", copied / "log"
    with WatchedRecorder(journal, log, aeron_dir) as recorder:
        recorder.wait_for("caught up")
        path = segment_path(log, segments(log)[-1])
        match damage:
            case "deleted":
                path.unlink()
            case "replaced":
                shutil.copy(path, log.with_name("copy"))
                os.replace(log.with_name("copy"), path)
            case _:
                log.rename(log.with_name("away"))
        assert f"{path} was moved" in recorder.failure()
        if damage == "folder moved":
            log.with_name("away").rename(log)
        recorder.start()
        recorder.wait_for("caught up")
        recorder.stop()
    assert np.array_equal(logged(log), replayed_events(journal))


def test_a_moved_log_is_reported_as_such_if_the_replay_service_notices_first(
    copied: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch
):
    config = RecorderConfig(journal=copied / "journal", log=copied / "log", aeron_dir=aeron_dir)
    close_removed_segments = EventLog.close_removed_segments

    def move_first(log: EventLog) -> None:
        config.log.rename(copied / "away")
        close_removed_segments(log)

    monkeypatch.setattr(EventLog, "close_removed_segments", move_first)
    with pytest.raises(EventLogDamaged, match="moved, deleted"), Recorder(config) as recorder:
        recorder.run(lambda: not config.log.exists())


@pytest.mark.system
def test_removing_the_journal_stops_a_running_recorder_with_a_clear_error(copied: Path, aeron_dir: str):
    with WatchedRecorder(copied / "journal", copied / "log", aeron_dir) as recorder:
        recorder.wait_for("caught up")
        (copied / "journal").rename(copied / "away")
        assert f"{copied / 'journal'} was moved or deleted" in recorder.failure()


@pytest.mark.system
def test_a_resuming_recorder_logs_only_json(copied: Path):
    with WatchedRecorder(copied / "journal", copied / "log", str(copied / "no-driver"), "--once") as recorder:
        recorder.wait()
    assert all("level" in line for line in recorder.log_lines), recorder.log_lines


def test_an_interrupted_recorder_does_not_report_that_it_has_caught_up(
    recorded: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    journal, catch_up = recorded / "journal", Recorder.catch_up

    def interrupt_after_one_cycle(recorder: Recorder, stopped: Callable[[], bool]) -> None:
        def is_stopped() -> bool:
            if not recorder.recorded:
                return stopped()
            signal.raise_signal(signal.SIGTERM)
            return wait_for(stopped)

        catch_up(recorder, is_stopped)

    monkeypatch.setattr(Recorder, "catch_up", interrupt_after_one_cycle)
    options = "--aeron-dir", tmp_path / "no-driver", "--segment-mib", 1, "--json"
    completed = run_main("recorder", journal, tmp_path / "log", *options)
    assert completed.returncode == 0, completed.stderr
    assert 0 < json.loads(completed.stdout)["catching_up"]["commands"] < journal_end(journal)
    assert "recorder started" in completed.stderr
    assert "caught up" not in completed.stderr
