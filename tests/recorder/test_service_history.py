"""A recorder passes the table of services on, and keeps the history that they need although no copy runs."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from seriatim._common.log import Log
from seriatim.client import Client
from seriatim.config import ClientConfig, RecorderConfig
from seriatim.journal.format.layout import scan
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.bounds import journal_start
from seriatim.journal.storage.claims import Claim, place_claim, readers, service_claim_name, service_claims
from seriatim.recorder import Recorder
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.event_log.writer import SEGMENT_BYTES_MIN
from seriatim.recorder.service_lookup import journal_table, local_table
from seriatim.recorder.service_table import ServiceEntry, ServiceTable
from seriatim.recorder.truncation import log_retention
from seriatim.recorder.truncation import service_claims as claims_module
from seriatim.recorder.truncation import truncate as truncate_module
from seriatim.recorder.truncation.service_claims import GRACE_S, ServiceClaims
from seriatim.recorder.truncation.truncate import truncate
from seriatim.tools.commands.journal.restore import restore
from seriatim.tools.commands.journal.snapshot import write_snapshot
from tests.bus.bus_help import flow, instrument, send_all
from tests.recorder import service_records as records
from tests.recorder.recorder_help import node_without_ticks, run_journal, short_segments
from tests.venue import ThreadedVenue
from tests.waiting import wait_for

pytestmark = pytest.mark.system

log = Log("seriatim.test")

CLAIM = "service-x@"


@contextmanager
def epoch(journal: Path) -> Iterator[Client]:
    """Add a segment and a snapshot to a journal, and yield a client with the session of the service `x`."""
    with node_without_ticks(journal) as client, Client(client.config, name="service:x") as service:
        client.call(instrument())
        for part in np.array_split(flow(0, 1_000), 4):
            send_all(client, part)
        yield service
    write_snapshot(journal)


@pytest.fixture(scope="module")
def original(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A journal of eight segments. The service starts in the second, and stores its state in the third."""
    journal = tmp_path_factory.mktemp("services") / "journal"
    for number in range(1, 9):
        with epoch(journal) as service:
            if number in (2, 3):
                records.start(service)
            if number == 3:
                records.store_state(service)
        if number == 2:  # keeps that snapshot
            place_claim(journal, "test", scan(journal).snapshots[-1])
    (journal / "test.claim").unlink()
    return journal


@pytest.fixture
def journal(original: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(claims_module, "GRACE_S", 0.0)
    monkeypatch.setattr(log_retention, "INTERVAL_S", 3_600.0)
    return Path(shutil.copytree(original, tmp_path / "journal"))


@pytest.fixture
def state_seq(original: Path) -> int:
    return journal_table(original, b"").entries[0].state_seq


def config(journal: Path, name: str = "log", **settings: Any) -> RecorderConfig:
    paths = {"journal": journal, "log": journal.with_name(name), "aeron_dir": str(journal.with_name("no-driver"))}
    return RecorderConfig(segment_bytes=SEGMENT_BYTES_MIN, **paths, **settings)


def record(journal: Path, name: str = "log") -> int:
    """Record the journal, and truncate it and the event log as far as possible. Return the log's first seq."""
    with short_segments(200), Recorder(config(journal, name, keep_bytes=0)) as recorder:
        for index in scan(journal).segments:  # a commit begins at most one segment
            if index - 1 > recorder.state.index:
                while recorder._follower.read_journal(index - 1):  # each call ends at a deadline
                    pass
                recorder._try_to_commit()
        recorder.catch_up()
        recorder.truncate_log()
    truncate(journal, log)
    return segments(journal.with_name(name))[0]


def claimed(journal: Path) -> list[list[str]]:
    return [list(service_claims(folder)) for folder in (journal, journal.with_name("log"))]


def test_the_table_is_kept_beside_the_log_and_replaced_only_for_a_starting_copy(tmp_path: Path, aeron_dir: str):
    folder = tmp_path / "log"
    assert local_table(folder) == ServiceTable()
    with ThreadedVenue(tmp_path, aeron_dir), Client(ClientConfig(aeron_dir=aeron_dir), name="service:x") as service:
        seq = records.start(service)
        wait_for(lambda: [entry.start_seq for entry in local_table(folder).entries] == [seq])
        state_seq = records.store_state(service)
        table = wait_for(lambda: (it := local_table(folder)).entries[0].state_seq == state_seq and it)
        records.settle(service, state_seq + 1)
    assert local_table(folder) == table
    assert (folder / "services.json").stat().st_mode == (folder / "log.json").stat().st_mode
    (folder / "services.json").write_text("[1")
    assert local_table(folder) == ServiceTable()


def test_a_table_that_cannot_be_written_stops_no_recorder(journal: Path, state_seq: int):
    with Recorder(config(journal)) as recorder:
        (obstacle := journal.with_name("log") / "services.json.new").mkdir()
        recorder.catch_up()
        assert not local_table(obstacle.parent).entries
        obstacle.rmdir()
    assert local_table(obstacle.parent).entries[0].state_seq == state_seq


def test_a_log_has_no_file_that_an_earlier_release_would_refuse_before_the_upgrade(tmp_path: Path):
    with node_without_ticks(tmp_path / "journal", logic_version=8) as client:
        client.call(instrument())
    with Recorder(config(tmp_path / "journal")) as recorder:
        recorder.catch_up()
    assert not (tmp_path / "log" / "services.json").exists()


def test_both_logs_keep_the_state_and_a_lost_event_log_is_rebuilt_with_it(journal: Path, state_seq: int):
    third = scan(journal).segments[2]
    with Recorder(config(journal)) as recorder:
        recorder.catch_up()
    shutil.rmtree(journal.with_name("log"))
    assert 1 < record(journal) <= state_seq
    assert scan(journal).segments[0] == third
    shutil.rmtree(journal.with_name("log"))
    assert record(journal) == journal_start(journal) <= state_seq
    assert service_claims(journal.with_name("log")) == {CLAIM: state_seq - 1}


def test_a_recorder_that_has_not_reached_a_services_start_keeps_what_the_journals_claim_needs(
    journal: Path, state_seq: int
):
    record(journal)
    claims = ServiceClaims(journal, journal.with_name("log"), 1, ServiceTable())
    claims.update(ServiceTable(), 0.0, is_current=False)
    assert [(hold.name, hold.first_needed) for hold in claims.holds()] == [(CLAIM, journal_start(journal))]
    assert journal_start(journal) <= state_seq
    claims.update(ServiceTable(), 0.0, is_current=True)
    assert (claims.holds(), claimed(journal)) == ([], [[], []])


def test_a_replaced_state_stays_for_a_copy_that_is_fetching_it(journal: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(claims_module, "GRACE_S", GRACE_S)
    (folder := journal.with_name("log")).mkdir()
    claims, kept = ServiceClaims(journal, folder, 1, ServiceTable()), []
    for now, seq in (0, 10), (1, 20), (2, 30), (1 + GRACE_S, 30), (2 + GRACE_S, 30):
        claims.update(ServiceTable(40, (ServiceEntry("x", "", version=1, state_seq=seq),)), now, is_current=True)
        kept.append(service_claims(folder)[CLAIM] + 1)
    assert kept == [10, 10, 10, 20, 30]


@pytest.mark.parametrize("cause", ["released", "lapsed"])
def test_a_claim_that_has_ended_returns_only_with_the_next_state(
    journal: Path, state_seq: int, cause: str, monkeypatch: pytest.MonkeyPatch
):
    record(journal)
    with monkeypatch.context() as patch:
        if cause == "released":
            run_journal("truncate", journal, "--release", CLAIM)
        else:
            patch.setattr(log_retention, "lacks_space", lambda *_: True)
            patch.setattr(truncate_module, "lacks_space", lambda *_: True)
            record(journal)
    assert min(record(journal), journal_start(journal)) > state_seq
    assert claimed(journal) == [[], []]
    shutil.rmtree(journal.with_name("log"))
    record(journal)
    assert claimed(journal) == [[], []], "the history is gone"
    with epoch(journal) as service:
        records.start(service)
        records.store_state(service)
    record(journal)
    assert claimed(journal) == [[CLAIM], [CLAIM]]


def test_a_retired_service_holds_nothing_and_stopped_copies_lose_their_own_claims(journal: Path, state_seq: int):
    record(journal)
    folder, names = journal.with_name("log"), ["service-x-0000000a", "service-x-y-0000000b", "service-x-0000000c"]
    for name in names[:2]:
        Claim(folder, name).close()
    with epoch(journal) as service:
        records.retire(service, "x")
    with Claim(folder, names[2]):
        record(journal)
    assert {reader.name for reader in readers(folder)} == set(names[1:])
    assert (claimed(journal), journal_start(journal) > state_seq) == ([[], []], True)


def test_a_backup_has_the_claims_and_a_partial_restore_keeps_the_state(journal: Path, state_seq: int):
    record(journal)
    backup(journal, copy := journal.with_name("copy"))
    assert service_claims(copy) == service_claims(journal)
    (copy / f"{CLAIM}.claim").unlink()  # a restore goes by the log
    restore(copy, restored := journal.with_name("restored"), keep_bytes=0)
    assert service_claims(restored) == service_claims(journal)
    assert record(restored, "restored-log") <= state_seq


def test_the_names_of_claims_are_distinct_file_names():
    pairs = [("a", ""), ("a", "b"), ("a@b", ""), ("a@", "b"), ("a", "@b"), ("../a", "/"), ("é" * 28, "/" * 16)]
    names = {service_claim_name(*pair) for pair in pairs}
    assert len(names) == len(pairs)
    assert all("/" not in name and len(name) < 245 for name in names)
