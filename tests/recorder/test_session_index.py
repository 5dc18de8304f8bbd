"""The session index of format 2 gives the same events as a scan of the log, and costs only a session's own."""

import random
import struct
import tarfile
from collections import Counter
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pytest

from seriatim._core.session_index import RecordIndex
from seriatim.engine import EVENT, EventKind
from seriatim.journal import EventLogDamaged
from seriatim.journal.format.layout import segment_path
from seriatim.recorder.event_log import NO_EVENTS, EventLogWriter, Record, encode_record, examine
from seriatim.recorder.event_log.layout import read_meta, segments
from seriatim.recorder.event_log.reader import CommittedLog
from seriatim.recorder.event_log.session_commands import answered_commands
from seriatim.recorder.event_log.session_events import session_events
from seriatim.recorder.event_log.writer import record_entries
from seriatim.recorder.truncation.archive import archive_segment
from tests.files import flip_all
from tests.io_counts import counting_io

CLUSTER_ID = b"a" * 16
GOLDEN = Path(__file__).parents[1] / "golden" / "event-log-2.txz"
SESSIONS = {1: 200, 2: 20, 70: 20, 4_000: 1, 2**32 - 1: 5}
"""The weight of each session. One is so quiet that whole windows lack it."""


class Content(NamedTuple):
    """A record, and the input of its index."""

    seqs: tuple[int, int]
    epoch: int
    rows: np.ndarray
    first_events: list[tuple[int, int]]
    eventless: list[tuple[int, int, int]]
    commands: bytes


def random_records(seed: int, sizes: Iterable[int]) -> list[Content]:
    """Orders, trades, self-trades, and commands whose events are about other sessions."""
    rng, numbers, events, seq, records = random.Random(seed), Counter(), Counter(), 1, []
    for size in sizes:
        rows, eventless, commands, first_seq = [], [], b"", seq
        for _ in range(size):
            sender, other, *makers = rng.choices(list(SESSIONS), list(SESSIONS.values()), k=2 + rng.randrange(3))
            numbers[sender] += 1
            owner = other if rng.random() < 0.2 else sender
            number = numbers[sender] if owner == sender else 0
            eventless += [] if number else [(seq, sender, numbers[sender])]
            rows += [(seq, number, owner, it, EventKind.FILLED if it else EventKind.ACCEPTED) for it in (0, *makers)]
            commands += struct.pack("<QII8s", seq, 8, 0, b"11=%05d" % seq) if rng.random() < 0.5 else b""
            seq += 1
        array = np.zeros(len(rows), EVENT)
        array[["seq", "number", "session", "contra_session", "kind"]] = rows
        array["price"] = 10**12 + array["seq"]
        counts = {session: len(session_events(array, eventless, session)) for session in SESSIONS}
        first_events = [(session, events[session] + 1) for session, count in counts.items() if count]
        events.update(counts)
        records.append(Content((first_seq, seq), 1 + len(records) // 25, array, first_events, eventless, commands))
    return records


def append(writer: EventLogWriter, records: list[Content], per_commit: int, *, version: int = 2) -> None:
    for count, each in enumerate(records, 1):
        seq, own = each.seqs[0], each.rows[each.rows["number"] > 0][::-1]
        data = encode_record(Record(seq, *each.seqs, 5, 9, each.epoch, 0, NO_EVENTS), each.rows, np.zeros(0))
        if version == 1:
            sessions = dict(own[["session", "number"]].tolist()).items()
            writer.append(seq, data, sessions, each.first_events, each.eventless, kept=each.commands)
        else:
            entries = record_entries(seq, data, (), (), each.eventless, commands=each.commands, attribution=b"")
            writer._append_entries(seq, entries, RecordIndex(*each))
        if count % per_commit == 0:
            writer.commit()
    writer.commit()


def check(folder: Path, records: list[Content]) -> None:
    """Assert that the log has exactly these records' events, by event number and by command."""
    assert not any(end.problem for end in examine(folder))
    with CommittedLog(folder) as log:
        for session in SESSIONS:
            expected = {}
            for each in (each for each in records if session in dict(each.first_events)):
                rows, first = session_events(each.rows, each.eventless, session), dict(each.first_events)[session]
                batch = log.session_events(session, first + len(rows) - 1)
                assert (batch.first_event, batch.rows.tobytes()) == (first, rows.tobytes())
                assert batch.commands == answered_commands(each.commands, rows)[1]
                expected |= {event: (each.epoch, row) for event, row in enumerate(rows.tolist(), first)}
                for row in each.rows[(each.rows["session"] == session) & (each.rows["number"] > 0)][-1:]:
                    assert set(log.of_command(session, row["number"]).rows["seq"]) == {row["seq"]}
            found, event = {}, min(expected, default=1)
            while (batch := log.session_events(session, event, 100_000)) is not None:
                found |= {at: (batch.epoch, row) for at, row in enumerate(batch.rows.tolist(), batch.first_event)}
                event = batch.next_event
            assert found == expected


@pytest.mark.parametrize(("sizes", "per_commit"), [([3] * 120, 1), ([100] * 40, 13), ([2_000, 1, 2_000], 3)])
def test_lookups_agree_with_a_scan_across_windows_chunks_segments_and_restarts(tmp_path: Path, sizes, per_commit):
    records = random_records(len(sizes), sizes)
    for part in records[:-2], records[-2:]:
        with EventLogWriter(tmp_path, cluster_id=CLUSTER_ID, segment_bytes=1 << 20) as writer:
            append(writer, part, per_commit)
    check(tmp_path, records)


def write_both_formats(folder: Path) -> list[Content]:
    """This wrote the golden file."""
    records = random_records(1, [20] * 12)
    with EventLogWriter(folder, cluster_id=CLUSTER_ID, segment_bytes=1 << 20) as writer:
        for version, part in enumerate((records[:4], records[4:]), 1):
            append(writer, part, 3, version=version)
            assert read_meta(folder)["format"] == version
    return records


def test_a_log_and_its_archive_change_their_format_with_the_first_anchor(tmp_path: Path):
    records = write_both_formats(tmp_path / "log")
    archive_segment(tmp_path / "log", 1, tmp_path / "archive", CLUSTER_ID, EVENT)
    for folder in tmp_path.iterdir():
        with EventLogWriter(folder, cluster_id=CLUSTER_ID) as writer:
            assert (writer.emptied, read_meta(folder)["format"]) == (False, 2)
        check(folder, records)


@pytest.mark.parametrize("damage", [Path.unlink, lambda path: flip_all(path, b"row_bytes")])
def test_a_rewritten_description_keeps_the_format(tmp_path: Path, damage):
    write_both_formats(tmp_path)
    damage(tmp_path / "log.json")
    with EventLogWriter(tmp_path, cluster_id=CLUSTER_ID) as writer:
        assert (writer.emptied, read_meta(tmp_path)["format"]) == (False, 2)


def test_the_golden_log_of_format_2(tmp_path: Path):
    with tarfile.open(GOLDEN) as archive:
        for member in archive:
            (tmp_path / member.name).write_bytes(archive.extractfile(member).read())
    check(tmp_path, random_records(1, [20] * 12))


def test_both_parts_of_a_commit_that_is_cut_keep_their_index(tmp_path: Path):
    records, other = random_records(2, [10] * 20), random_records(2, [10] * 7 + [4] * 9)
    with EventLogWriter(tmp_path, cluster_id=CLUSTER_ID) as writer:
        append(writer, records, 5)
        check(writer.set_aside(records[7].seqs[0]), records[7:])
        check(tmp_path, records[:7])
        append(writer, other[7:], 5)
    check(tmp_path, other)


@pytest.mark.parametrize("part", ["row", "command"])
def test_a_damaged_row_or_command_is_noticed_without_reading_its_record(tmp_path: Path, part: str):
    records = write_both_formats(tmp_path)
    seq = int.from_bytes(records[-1].commands[:8], "little")
    flip_all(segment_path(tmp_path, 1), struct.pack("<q", 10**12 + seq) if part == "row" else b"11=%05d" % seq)
    with CommittedLog(tmp_path) as log, pytest.raises(EventLogDamaged, match="checksum"):
        [log.session_events(*first) for first in records[-1].first_events]


def taking_turns(sessions: int, orders: int) -> list[Content]:
    rows = np.zeros(orders, EVENT)
    rows["seq"], rows["kind"] = 1 + np.arange(orders), EventKind.ACCEPTED
    rows["number"], rows["session"] = np.add(np.divmod(np.arange(orders), sessions), 1)
    return [
        Content((1 + at, 501 + at), 1, part, part[["session", "number"]][:sessions].tolist(), [], b"")
        for at in range(0, orders, 500)
        for part in [rows[at : at + 500]]
    ]


@pytest.mark.parametrize("sessions", [2, 200, 10_000])
def test_bytes_and_system_calls_follow_the_events_and_not_the_sessions(tmp_path: Path, sessions: int):
    orders = 240_000
    with EventLogWriter(tmp_path, cluster_id=CLUSTER_ID) as writer, counting_io() as written:
        append(writer, taking_turns(sessions, orders), 60)
    assert segments(tmp_path) == [1]
    assert written["wchar"] / orders < 1.25 * EVENT.itemsize
    assert written["rchar"] / orders < 8
    assert (written["syscr"] + written["syscw"]) / orders < 0.005
    with CommittedLog(tmp_path) as log, counting_io() as read:
        events = len(log.session_events(2, 1, 1 << 30).rows)
    assert events == orders // sessions
    assert read["rchar"] < 150_000 + 2.5 * EVENT.itemsize * events
    assert read["syscr"] < 150 + events
