"""Every reader of a damaged log gets all its data or `EventLogDamaged`, and the log's writer rebuilds what it can."""

import os
import random
import struct
import tarfile
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import numpy as np
import pytest

from seriatim._core.session_index import RecordIndex
from seriatim.config import RecorderConfig
from seriatim.engine import EVENT, EventKind
from seriatim.journal import EventLogDamaged
from seriatim.journal.format.layout import scan, segment_path
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.marketdata.public_log import PublicLog
from seriatim.recorder import Recorder
from seriatim.recorder.event_log import NO_EVENTS, EventLog, EventLogWriter, Record, encode_record, examine
from seriatim.recorder.event_log.checkpoints import session_checkpoint, session_entries
from seriatim.recorder.event_log.entries import SegmentFile
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.event_log.reader import CommittedLog
from seriatim.tools.commands.journal.snapshot import write_snapshot
from tests.files import file_contents, flip
from tests.recorder.recorder_help import caught_up, damage_segment, logged, make_journal, record_once, remove_segments
from tests.tiers import short_and_long
from tests.waiting import wait_for

PAGE_BYTES = os.sysconf("SC_PAGE_SIZE")
CLUSTER_ID, RECORDS, SESSIONS = b"a" * 16, 24, (3, 70)


def append(writer: EventLogWriter, number: int, version: int = 1) -> None:
    """Append a record of two seqs, with an event for each session. Every eighth needs overflow pages."""
    seq, rows = 2 * number - 1, np.zeros(2 if number % 8 else 40, EVENT)
    rows["seq"], rows["number"], rows["kind"], rows["session"][:2] = seq, number, EventKind.ACCEPTED, SESSIONS
    record = encode_record(Record(number, seq, seq + 2, 5, 9, 1, 0, NO_EVENTS), rows, np.zeros(0))
    index = [(session, number) for session in SESSIONS]
    checkpoints = [] if number % 6 else session_entries(seq + 1, [(3, number, b"state %d" % number)])
    keys = index if version == 1 else ()
    writer.append(seq, record, keys, keys, [(seq + 1, 9, number)], attribution=b"%d" % seq, checkpoints=checkpoints)
    if version == 2:
        writer._append_entries(seq, [], RecordIndex((seq, seq + 2), 1, rows, index, [], b""))


def write(folder: Path, numbers: range = range(1, RECORDS + 1), version: int = 1) -> Path:
    """Commit in steps, so that the file also has outdated pages. Return the segment."""
    with EventLogWriter(folder, cluster_id=CLUSTER_ID, segment_bytes=1 << 20) as writer:
        for number in numbers:
            append(writer, number, version)
            if number % 2 == 0:
                writer.commit()
    return segment_path(folder, 1)


def history(log: EventLog, session: int, event: int) -> list[tuple[int, int]]:
    found = []
    while (batch := log.session_events(session, event, 1_000)) is not None:
        found += [pair for pair in enumerate(batch.rows["seq"].tolist(), batch.first_event) if pair[0] >= event]
        event = batch.next_event
    return found


def records(log: EventLog) -> Iterator[Record]:
    seq = 1
    while (record := log.with_attribution(seq)) is not None:
        yield record
        seq = record.next_seq


QUERIES: list[Callable[[EventLog], object]] = [
    lambda log: log.next_seq,
    lambda log: [row for batch in log.range(1, 999) for row in batch.rows.tolist()],
    lambda log: b"".join(record.events.attribution for record in records(log)),
    lambda log: [command for record in records(log) for command in log.with_commands(record.first_seq)[1]],
    lambda log: history(log, 3, 1),
    lambda log: history(log, 70, RECORDS),
    lambda log: [log.of_command(3, number).rows["seq"].tolist() for number in (1, 13, RECORDS)],
    lambda log: [session_checkpoint(log, 3, event) for event in (6, 13, RECORDS)],
]


def answers(folder: Path) -> dict[int, object]:
    """The result of each query that does not raise `EventLogDamaged`."""
    results = {}
    with CommittedLog(folder) as log:
        for slot, query in enumerate(QUERIES):
            with suppress(EventLogDamaged):
                results[slot] = query(log)
    return results


def structure_offsets(data: bytes) -> Iterator[int]:
    """The bytes of meta pages, page headers, node headers and keys, and the first of each value."""
    for start in range(0, len(data), PAGE_BYTES):
        number, _, flags, lower = struct.unpack_from("<QHHH", data, start)
        has_nodes = number == start // PAGE_BYTES and flags in (1, 2)
        yield from range(start, start + (lower if has_nodes else 152 if start < 2 * PAGE_BYTES else 16))
        for node in struct.unpack_from(f"<{(lower - 16) // 2}H", data, start + 16) if has_nodes else ():
            yield from range(start + node, start + min(node + 30, PAGE_BYTES))


def check_damaged(folder: Path, expected: dict[int, object], damage: object) -> bool:
    """Assert that no answer is wrong, and that the examination finds what a reader does. Return True if one did."""
    found = answers(folder)
    assert found == {slot: expected[slot] for slot in found}, damage
    assert found == expected or examine(folder)[-1].problem, damage
    return found != expected


@pytest.mark.timeout(900)
@short_and_long("flips", 100, 3_000)
@pytest.mark.parametrize("version", [1, 2])
def test_a_flipped_bit_changes_no_answer(tmp_path: Path, flips: int, version: int):
    path, rng, noticed = write(tmp_path, version=version), random.Random(flips), 0
    expected = answers(tmp_path)
    assert (len(expected), len(expected[4])) == (len(QUERIES), RECORDS)
    for offset in rng.choices(list(structure_offsets(path.read_bytes()[: used_bytes(path)])), k=flips):
        flip(path, offset, mask := 1 << rng.randrange(8))
        noticed += check_damaged(tmp_path, expected, (offset, mask))
        flip(path, offset, mask)
    assert noticed > flips / 10


def test_a_link_to_an_outdated_page_is_damage(tmp_path: Path):
    path, expected = write(tmp_path), answers(tmp_path)
    root_offset, transaction_offset = 128, 144
    for offset in root_offset, transaction_offset, PAGE_BYTES + root_offset, PAGE_BYTES + transaction_offset:
        for mask in range(1, 32) if offset % PAGE_BYTES == root_offset else (2,):
            flip(path, offset, mask)
            check_damaged(tmp_path, expected, (offset, mask))
            flip(path, offset, mask)


@pytest.mark.parametrize("size_bytes", [0, 100, PAGE_BYTES, 3 * PAGE_BYTES])
def test_a_file_that_is_cut_short_is_damage_also_where_it_is_open(tmp_path: Path, size_bytes: int):
    path = write(tmp_path)
    with CommittedLog(tmp_path) as log, EventLogWriter(tmp_path, cluster_id=CLUSTER_ID) as writer:
        writer.enter()
        append(writer, RECORDS + 1)
        assert log.next_seq
        os.truncate(path, size_bytes)
        for use in writer.commit, lambda: list(log.range(1, 999)):
            with pytest.raises(EventLogDamaged, match=path.name):
                use()
    assert answers(tmp_path) == {}


@short_and_long("flips", 30, 1_000)
def test_a_writer_refuses_a_damaged_segment_or_continues_it_correctly(tmp_path: Path, flips: int):
    path, rng, more, refused = write(tmp_path), random.Random(flips), range(RECORDS + 1, RECORDS + 5), 0
    intact = path.read_bytes()[: used_bytes(path)]
    write(tmp_path, more)
    expected, offsets = answers(tmp_path), list(structure_offsets(intact))
    headers = [offset for offset in offsets if offset % PAGE_BYTES < 16 or offset < 2 * PAGE_BYTES]
    for offset in rng.choices(offsets, k=flips // 2) + rng.choices(headers, k=flips // 2):
        with path.open("r+b") as file:
            file.write(intact)
        flip(path, offset, mask := 1 << rng.randrange(8))
        try:
            write(tmp_path, more)
        except EventLogDamaged:
            refused += 1
            assert examine(tmp_path)[-1].problem
        else:
            check_damaged(tmp_path, expected, (offset, mask))
    assert refused


def test_records_of_releases_without_checksums_mix_with_new_ones(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    write(tmp_path / "new")
    for first in 1, 9, 17:
        with monkeypatch.context() as patch:
            if first != 9:
                patch.setattr(SegmentFile, "checksum_entries", lambda *_: [])
            write(tmp_path / "mixed", range(first, first + 8))
    assert answers(tmp_path / "mixed") == answers(tmp_path / "new")
    assert examine(tmp_path / "mixed") == examine(tmp_path / "new")


def test_the_golden_log_has_valid_checksums(tmp_path: Path):
    (tmp_path / "golden").mkdir()
    with tarfile.open(Path(__file__).parents[1] / "golden" / "event-log.txz") as archive:
        for member in archive:
            (tmp_path / "golden" / member.name).write_bytes(archive.extractfile(member).read())
    write(tmp_path / "new")
    assert answers(tmp_path / "golden") == answers(tmp_path / "new")
    stored = []
    for name in "golden", "new":
        with SegmentFile(segment_path(tmp_path / name, 1)) as file, file.reading() as entries:
            stored.append([entry for entry in entries.entries(b"z", b"{", 1 << 20) if entry[0][-1]])
    assert stored[0] == stored[1] != []  # group 0 depends on the schema version in a record's header


@pytest.mark.parametrize("text", ["{", "cluster", "6161", "128", "price"])
def test_a_flipped_bit_in_log_json_is_repaired_without_a_rebuild(tmp_path: Path, text: str):
    write(tmp_path)
    before, path = file_contents(tmp_path), tmp_path / "log.json"
    flip(path, path.read_text().index(text), 2)
    if text != "6161":  # a reader does not know the journal's id
        with pytest.raises(EventLogDamaged, match=r"log\.json"):
            EventLog(tmp_path)
    EventLogWriter(tmp_path, cluster_id=CLUSTER_ID, can_remake=False).close()
    assert file_contents(tmp_path) == before


def test_a_recorder_that_cannot_commit_to_a_damaged_segment_sets_it_aside(copied: Path):
    journal, log = copied / "journal", copied / "log"
    expected = logged(log)
    segment_path(log, segments(log)[-1]).unlink()
    with pytest.raises(EventLogDamaged, match="rebuilds it from seq"):  # noqa: PT012, SIM117
        with Recorder(RecorderConfig(journal=journal, log=log, aeron_dir=str(copied / "no-driver"))) as recorder:
            os.truncate(segment_path(log, segments(log)[-1]), 3 * PAGE_BYTES)
            recorder.catch_up()
    record_once(journal, log)
    assert np.array_equal(logged(log), expected)


@pytest.mark.system
@pytest.mark.parametrize("is_missing", [False, True])
def test_damage_before_the_newest_snapshot_is_rebuilt(copied: Path, is_missing: bool):
    journal, log = copied / "journal", copied / "log"
    expected, seq = logged(log), segments(log)[-2]
    write_snapshot(journal)
    segment_path(log, seq).unlink() if is_missing else damage_segment(log, seq)
    record_once(journal, log)
    assert np.array_equal(logged(log), expected)


@pytest.mark.system
@pytest.mark.parametrize("position", [0, -1])
def test_a_segment_that_a_truncated_journal_cannot_rebuild_is_kept_and_the_log_continues(copied: Path, position: int):
    journal, log = copied / "journal", copied / "log"
    with EventLog(log) as events:
        seq, rebuildable_seq = segments(log)[position], events.next_seq
    for _ in range(2):
        write_snapshot(journal)
        make_journal(journal, 100)
    record_once(journal, log)
    expected = logged(log, rebuildable_seq)
    remove_segments(journal, 2)
    assert len(scan(journal).snapshots) == 2
    os.truncate(segment_path(log, seq), 5 * PAGE_BYTES)
    kept = {first: segment_path(log, first).read_bytes() for first in segments(log) if first < rebuildable_seq}
    for _ in range(2):
        _, lines = record_once(journal, log)
        assert [line["from_seq"] for line in lines if line["level"] == "error"] == [seq]
        assert np.array_equal(logged(log, rebuildable_seq), expected)
        assert kept == {first: segment_path(log, first).read_bytes() for first in kept}
    if position == 0:
        record_once(journal, log, "--keep-days", "0.00000001")
        assert seq not in segments(log)


@pytest.mark.system
@pytest.mark.parametrize(("name", "reader"), [("log", EventLog), ("public", PublicLog)])
def test_a_running_service_rebuilds_the_damage_that_a_local_reader_meets(
    copied: Path, aeron_dir: str, name: str, reader: type[EventLog]
):
    with caught_up(copied / "journal", copied / "log", aeron_dir, "--marketdata", f"--log {copied}/public") as service:
        event = f"{reader.service_name} caught up"
        service.wait_for(event)
        service.wait_for("shares the recorder's replica")
        with reader(copied / name) as log:
            expected = log.at(1).events.rows[:1].tolist(), log.next_seq
            os.truncate(segment_path(copied / name, 1), 0)
            with pytest.raises(EventLogDamaged):
                log.at(1)
            wait_for(lambda: len(service.logged(event)) == 2)
            assert (log.at(1).events.rows[:1].tolist(), log.next_seq) == expected
        service.stop()


def test_a_wrong_page_count_in_the_free_list_is_damage(tmp_path: Path):
    with EventLogWriter(tmp_path, cluster_id=bytes(16), segment_bytes=32 << 20) as writer:
        for seq in range(1, 104):  # each commit frees so many pages that their list needs an overflow page
            rows, sessions = np.zeros(2, EVENT), [(session, seq) for session in range(1, 301)]
            rows["seq"] = seq
            record = encode_record(Record(seq, seq, seq + 1, 5, 9, 1, 0, NO_EVENTS), rows, np.zeros(0))
            writer.append(seq, record, sessions, sessions)
            if seq >= 100:
                writer.commit()
    assert examine(tmp_path)[-1].problem is None
    data = bytearray(segment_path(tmp_path, 1).read_bytes())
    for start in range(2 * 4096, len(data), 4096):
        if struct.unpack_from("<Q2xH", data, start) == (start // 4096, 4):  # an overflow page
            data[start + 13] ^= 0x10
    segment_path(tmp_path, 1).write_bytes(data)
    assert examine(tmp_path)[-1].problem is not None
