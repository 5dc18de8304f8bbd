"""The format and the directory of a service's snapshots."""

import hashlib
import os
from pathlib import Path

import pytest
from structlog.testing import capture_logs

from seriatim.errors import SnapshotRefused
from seriatim.recorder.event_log.position import LogPosition
from seriatim.services._execution.outputs import Outputs
from seriatim.services._execution.snapshot_format import ServiceId, ServiceSnapshot, decode_snapshot, encode_snapshot
from seriatim.services._execution.timers import Timer
from seriatim.services._process.snapshot_store import SnapshotStore
from seriatim.services._process.snapshotter import Snapshotter
from seriatim.services._protocol.machine import ServiceMachine
from tests.services.hosted import Tally

GOLDEN = Path(__file__).parents[1] / "golden/service-1.snapshot"
SERVICE = ServiceId("risk", "alice")
SNAPSHOT = ServiceSnapshot(
    position=LogPosition("ab" * 16, 90, 2, 1_800_000_000_000_000_001, 3),
    version=1,
    data=b"\0state\xff",
    session=7,
    timers=[Timer(2**63 - 1, 80, "clôture")],
    logged=41,
    pending=Outputs([b"\1first", b"\2second"], [88, 90]),
)


def at(minute: int, version: int = 1, journal_id: str = "ab" * 16) -> ServiceSnapshot:
    return SNAPSHOT._replace(position=LogPosition(journal_id, minute, 1, minute * 60 * 10**9), version=version)


def minutes(store: SnapshotStore) -> list[int]:
    return [snapshot.position.seq for _, snapshot in store.load(1)]


def test_the_golden_file_is_read_and_written():
    assert decode_snapshot(GOLDEN.read_bytes()) == (SERVICE, SNAPSHOT)
    assert encode_snapshot(SERVICE, SNAPSHOT) == GOLDEN.read_bytes()


def test_the_golden_file_of_format_2_is_read_and_written():
    exchanges = {"turns": [[70, 2, 9]], "exchanges": [[71, 70, 9]]}
    snapshot = SNAPSHOT._replace(logic_version=3, repeating=((Timer(11, 85, "beat"), 10**9),), exchanges=exchanges)
    content = GOLDEN.with_name("service-2.snapshot").read_bytes()
    assert decode_snapshot(content) == (SERVICE, snapshot)
    assert encode_snapshot(SERVICE, snapshot) == content


def test_any_changed_or_missing_byte_is_noticed():
    content = GOLDEN.read_bytes()
    for index, byte in enumerate(content):
        for damaged in (content[:index], content[:index] + bytes([byte ^ 1]) + content[index + 1 :]):
            with pytest.raises(SnapshotRefused):
                decode_snapshot(damaged)


def test_unusable_files_are_skipped_with_one_warning_each(tmp_path: Path):
    store = SnapshotStore(tmp_path, SERVICE)
    store.save(at(1))
    store.save(at(2)).write_bytes(GOLDEN.read_bytes()[:-1])
    store.save(at(3, version=2))
    SnapshotStore(tmp_path, ServiceId("risk", "bob")).save(at(4))
    newer = GOLDEN.read_bytes()[:-32].replace(b"SRVC\1", b"SRVC\3")
    store.save(at(5)).write_bytes(newer + hashlib.sha256(newer).digest())
    with capture_logs() as logs:
        assert minutes(store) == minutes(store) == [1]
    for line, cause in zip(logs, ("format 3", "of bob", "snapshot_version 2", "damaged"), strict=True):
        assert cause in line["reason"]


def test_copies_keep_the_newest_files_and_the_first_of_two_hours_and_days(tmp_path: Path):
    stores = [SnapshotStore(tmp_path, SERVICE) for _ in range(2)]
    for index, minute in enumerate((1, 1440, 1500, 2880, 2940, 3000, 3001, *range(3060, 3066))):
        stores[index % 2].save(at(minute))
    assert minutes(stores[0]) == [3065, 3064, 3063, 3060, 3000, 2880, 1440]
    assert stores[0].needed_seq(at(3065)) == 3063


def test_a_copy_removes_neither_its_starting_point_nor_files_of_another_version_or_venue(tmp_path: Path):
    store = SnapshotStore(tmp_path, SERVICE)
    store.save(at(1))
    store.restored = store.save(at(2))
    kept = [store.restored, store.save(at(3, version=2)), store.save(at(4, journal_id="cd" * 16))]
    (draft := store.folder / ".1.snapshot.abcd").touch()
    os.utime(draft, (0, 0))
    for minute in range(5, 10):
        store.save(at(minute))
    assert all(map(Path.exists, kept))
    assert not draft.exists()


@pytest.mark.parametrize("name", ["..", "/a/b"])
def test_a_name_cannot_leave_the_directory(tmp_path: Path, name: str):
    assert SnapshotStore(tmp_path, ServiceId(name, "")).folder.resolve().parent == tmp_path.resolve()


@pytest.mark.parametrize("is_confirmed", [False, True])
def test_a_snapshot_is_written_only_once_the_log_confirms_its_outputs(tmp_path: Path, is_confirmed: bool):
    machine, store = ServiceMachine(Tally(), *SERVICE), SnapshotStore(tmp_path, SERVICE)
    with Snapshotter(machine, store, 0, None) as snapshotter:
        machine.restore(SNAPSHOT._replace(data=b"{}"))
        snapshotter.poll()
        if is_confirmed:
            machine.outputs.confirm(SNAPSHOT.pending, [42, 43])
        snapshotter.poll()
    assert minutes(store) == [90] * is_confirmed


def test_copies_that_start_together_do_not_pause_for_their_snapshots_together(tmp_path: Path):
    machine, store = ServiceMachine(Tally(), *SERVICE), SnapshotStore(tmp_path, SERVICE)
    due_at = [Snapshotter(machine, store, 60, None)._due_at for _ in range(50)]
    assert max(due_at) - min(due_at) > 10
