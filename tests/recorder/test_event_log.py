"""The event log: its content, its indexes, and recovery from damage."""

import os
import resource
import shutil
from pathlib import Path

import numpy as np
import pytest

from seriatim.client import Client
from seriatim.engine import EVENT, Accepted
from seriatim.engine.events import InstrumentDefined
from seriatim.journal import EventLogDamaged, EventLogMismatch, HistoryTruncated, JournalFull, JournalLocked
from seriatim.journal.format.layout import segment_path
from seriatim.recorder.event_log import NO_EVENTS, EventLog, EventLogWriter, Record, encode_record
from seriatim.recorder.event_log.layout import segments
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS, flow, instrument, replayed, send_all
from tests.recorder.recorder_help import damage_segment, logged, make_journal, record_once, replayed_events

COMPARED_COLUMNS = ["seq", "time_ns", "number", "index", "kind", "session"]
COMPARED_COLUMNS += ["order_id", "cl_ord_id", "price", "quantity", "leaves"]


def test_the_log_holds_every_event_of_the_journal_in_order(recorded: Path):
    rows = logged(recorded / "log")
    assert len(segments(recorded / "log")) >= 4  # whether a fifth begins depends on the node's block boundaries
    assert np.array_equal(rows, replayed_events(recorded / "journal"))
    positions = rows["seq"].astype(object) * 2**32 + rows["index"]
    assert (np.diff(positions) > 0).all()


@pytest.mark.system
def test_of_command_returns_the_events_that_the_client_received(tmp_path: Path):
    journal, log = tmp_path / "journal", tmp_path / "log"
    with SupervisedNode(journal, options=SMALL_SEGMENTS) as venue, Client(venue.client_config()) as client:
        client.call(instrument())
        received = send_all(client, flow(3, 5_000))
        session = client.session
        venue.stop()
    record_once(journal, log)
    with EventLog(log) as events:
        for number in (2, 3, 700, 4_999, 5_001):
            selected = received[received["number"] == number]
            assert len(selected)
            assert (
                events.of_command(session, number).rows[COMPARED_COLUMNS].tolist()
                == selected[COMPARED_COLUMNS].tolist()
            )


def test_every_command_of_every_session_is_found(recorded: Path):
    rows = logged(recorded / "log")
    with EventLog(recorded / "log") as events:
        for session in (1, 2):
            selected = rows[rows["session"] == session]
            for number in range(1, 20_002, 997):
                assert np.array_equal(events.of_command(session, number).rows, selected[selected["number"] == number])
        with pytest.warns(UserWarning, match="last is 20121"):
            assert not len(events.of_command(1, 999_999))
        with pytest.warns(UserWarning, match="session 99 .*command 1 .*none"):
            assert not len(events.of_command(99, 1))


def test_a_range_is_inclusive_and_objects_match_rows(recorded: Path):
    with EventLog(recorded / "log") as events:
        batches = list(events.range(3, 5_000))
        rows = np.concatenate([batch.rows for batch in batches])
        all_events = logged(recorded / "log")
        assert np.array_equal(rows, all_events[(all_events["seq"] >= 3) & (all_events["seq"] <= 5_000)])
        first, second = batches[0].objects()[0], events.of_command(1, 2).objects()[0]
    assert isinstance(first.event, InstrumentDefined)
    assert (first.event.instrument.symbol, str(first.event.instrument.tick_size)) == ("OAK", "0.01")
    assert isinstance(second.event, Accepted)
    assert (second.seq, second.number, second.index) == (4, 2, 0)


@pytest.mark.system
@pytest.mark.parametrize("position", [0, -2, -1])
def test_a_flipped_bit_is_detected_and_the_log_is_rebuilt_with_a_warning(copied: Path, position: int):
    log = copied / "log"
    expected, damaged_seq = logged(log), segments(log)[position]
    damage_segment(log, damaged_seq)
    with pytest.raises(EventLogDamaged, match="checksum"):
        logged(log)
    _, log_lines = record_once(copied / "journal", log)
    assert [line["from_seq"] for line in log_lines if "event log damaged" in line["event"]] == [damaged_seq]
    assert np.array_equal(logged(log), expected)


@pytest.mark.parametrize("damage", ["cut", "overwritten", "pages", "gone", "beginning gone", "empty folder"])
def test_any_damage_is_rebuilt(copied: Path, damage: str):
    log = copied / "log"
    expected, path = logged(log), segment_path(log, segments(log)[2])
    match damage:
        case "cut":
            os.truncate(path, 4096)
        case "overwritten":
            path.write_bytes(b"no database" * 1000)
        case "pages":
            data = bytearray(path.read_bytes())
            data[8192:] = os.urandom(len(data) - 8192)  # after LMDB's meta pages
            path.write_bytes(data)
        case "gone":
            path.unlink()
        case "beginning gone":
            segment_path(log, 1).unlink()
        case _:
            shutil.rmtree(log)
    _, log_lines = record_once(copied / "journal", log)
    assert damage == "empty folder" or any("event log damaged" in line["event"] for line in log_lines)
    assert np.array_equal(logged(log), expected)


def test_the_log_of_another_journal_is_refused_and_left_alone(copied: Path, tmp_path: Path):
    make_journal(tmp_path / "other", commands=10)
    before = logged(copied / "log")
    with pytest.raises(AssertionError, match="another journal"):
        record_once(tmp_path / "other", copied / "log")
    assert np.array_equal(logged(copied / "log"), before)


@pytest.mark.system
def test_the_recorder_ends_where_a_replay_does(recorded: Path, tmp_path: Path):
    result, _ = record_once(recorded / "journal", tmp_path / "log")
    state = replayed(recorded / "journal")
    assert result["state_hash"] == f"{state.state_hash:016x}"
    assert result["catching_up"]["commands"] == state.seq


def test_a_second_writer_and_a_foreign_directory_are_refused(tmp_path: Path):
    with EventLogWriter(tmp_path / "log", cluster_id=b"a" * 16), pytest.raises(JournalLocked):
        EventLogWriter(tmp_path / "log", cluster_id=b"a" * 16)
    with pytest.raises(EventLogMismatch, match="another journal"):
        EventLogWriter(tmp_path / "log", cluster_id=b"b" * 16)
    (tmp_path / "taken").mkdir()
    (tmp_path / "taken" / "letter.txt").write_text("dear")
    with pytest.raises(EventLogMismatch, match="not part of"):
        EventLogWriter(tmp_path / "taken", cluster_id=b"a" * 16)
    with pytest.raises(EventLogMismatch, match="no event log"):
        EventLog(tmp_path / "nowhere")


def test_a_record_larger_than_a_segment_fits_and_is_visible_on_commit(tmp_path: Path):
    rows = np.zeros(20_000, EVENT)
    rows["seq"], rows["index"], rows["session"], rows["number"] = 1, np.arange(20_000), 7, 3
    writer = EventLogWriter(tmp_path / "log", cluster_id=b"a" * 16, segment_bytes=1 << 18)
    with writer, EventLog(tmp_path / "log") as reader:
        assert reader.at(1) is None
        assert reader.next_seq == 1
        writer.append(1, encode_record(Record(1, 1, 2, 5, 9, 1, 0, NO_EVENTS), rows, np.zeros(0)), [(7, 3)])
        assert reader.at(1) is None  # not committed
        writer.commit()
        assert len(reader.of_command(7, 3)) == 20_000
        assert reader.next_seq == 2
        small = rows[:1].copy()
        small["seq"], small["number"] = 2, 4
        writer.append(2, encode_record(Record(2, 2, 3, 6, 9, 1, 0, NO_EVENTS), small, np.zeros(0)), [(7, 4)])
        writer.commit()
        assert reader.of_command(7, 4).rows["seq"].tolist() == [2]


def test_a_truncated_log_reports_its_first_seq(copied: Path):
    first, second = segments(copied / "log")[:2]
    segment_path(copied / "log", first).unlink()
    with EventLog(copied / "log") as events:
        with pytest.raises(HistoryTruncated) as raised:
            events.at(1)
        assert raised.value.first_index == second


@pytest.mark.parametrize("records", [1, 5])
def test_a_full_disk_keeps_records_pending(tmp_path: Path, records: int):
    """Simulated by a file size limit that falls within the last record."""
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    rows = np.zeros(10_000, EVENT)
    with EventLogWriter(tmp_path / "log", cluster_id=b"a" * 16) as writer:
        for seq in range(1, records + 1):
            writer.commit()
            writer.append(seq, encode_record(Record(seq, seq, seq + 1, 5, 9, 1, 0, NO_EVENTS), rows, np.zeros(0)), [])
        limit_bytes = (2 * records - 1) * rows.nbytes // 2
        resource.setrlimit(resource.RLIMIT_FSIZE, (limit_bytes, limits[1]))
        try:
            with pytest.raises(JournalFull):
                writer.commit()
        finally:
            resource.setrlimit(resource.RLIMIT_FSIZE, limits)
        writer.commit()
        with EventLog(tmp_path / "log") as reader:
            record = reader.at(records)
            assert record is not None
            assert len(record.events) == 10_000
