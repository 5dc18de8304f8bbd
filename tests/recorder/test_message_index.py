"""The message index gives the same messages and replies as a scan of the log, and costs only a reader's own."""

import random
import struct
import tarfile
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pytest

from seriatim import SequencedMessage, schemas, subscribe
from seriatim._core.bus import Selection, encode
from seriatim._core.session_index import RecordIndex
from seriatim.engine import EVENT, EventKind
from seriatim.journal import EventLogDamaged
from seriatim.journal.format.block import crc32c
from seriatim.journal.format.layout import segment_path
from seriatim.recorder.event_log import NO_EVENTS, EventLogWriter, Record, encode_record, examine
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.event_log.message_index import RECORDS_PER_STEP, ReplySearch
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.event_log.reader import CommittedLog
from seriatim.recorder.event_log.writer import record_entries
from seriatim.recorder.follow.messages import select_items
from seriatim.recorder.follow.sources import LogSource
from seriatim.recorder.truncation.archive import archive_segment
from tests.files import flip_all
from tests.io_counts import counting_io
from tests.recorder.subscriber_help import take
from tests.waiting import wait_for

CLUSTER_ID = b"a" * 16
GOLDEN = Path(__file__).parents[1] / "golden" / "event-log-2-messages.txz"
SENDER, ATTRIBUTION = 7, b"\x02\x07\x04desk\x00"
TWINS = "topic-1371838", "topic-2000402"
"""Topics with the same checksum."""
TOPICS = {"busy": 200, "calm": 20, "rare": 1, TWINS[0]: 5, TWINS[1]: 5}
RECIPIENTS = 1, 2, 4_097, 2**31 + 1, 2**32 - 1


class Sent(NamedTuple):
    """A command of the log. Without a topic it is an order."""

    seq: int
    topic: str = ""
    reply_to: int = 0
    recipient: int = 0
    is_acked: bool = True

    @property
    def payload(self) -> bytes:
        return b"<%d>" % self.seq

    @property
    def message(self) -> SequencedMessage:
        return SequencedMessage(self.seq, 10 * self.seq, self.topic, self.payload, SENDER, "desk", self.reply_to)


def random_records(seed: int, sizes: Iterable[int]) -> list[list[Sent]]:
    """Some records have only orders. A reply may be early, late or repeated."""
    rng, seq, records = random.Random(seed), 1, []
    for size in sizes:
        share, record = rng.choice([0, *[0.8] * 40]), []
        for at in range(seq, seq + size):
            topic = rng.choices(list(TOPICS), list(TOPICS.values()))[0] if rng.random() < share else ""
            reply = max(at - rng.choice([-1, 1, 2, 9, 300]), 1), rng.choice(RECIPIENTS)
            record.append(Sent(at, topic, *(reply if topic and rng.random() < 0.3 else (0, 0)), rng.random() < 0.9))
        records.append(record)
        seq += size
    return records


def append(writer: EventLogWriter, records: list[list[Sent]], per_commit: int, *, is_indexed: bool = True) -> None:
    for count, record in enumerate(records, 1):
        first, last, rows, commands = record[0].seq, record[-1].seq, np.zeros(len(record), EVENT), []
        rows["seq"] = rows["number"] = [each.seq for each in record]
        rows["time_ns"], rows["session"] = 10 * rows["seq"], SENDER
        rows["kind"] = [EventKind.ADMINISTERED if each.is_acked else EventKind.REJECTED for each in record]
        for each in (each for each in record if each.topic):
            body = encode(each.topic, each.payload, each.reply_to, each.recipient)
            commands += struct.pack("<QII", each.seq, len(body), SENDER), body, bytes(-len(body) % 8)
        epoch, stored = 1 + (first > 200), b"".join(commands)
        data = encode_record(Record(first, first, last + 1, 10 * last, 9, epoch, 0, NO_EVENTS), rows, np.zeros(0))
        entries = record_entries(first, data, (), (), (), commands=stored, attribution=ATTRIBUTION)
        index = RecordIndex((first, last + 1), epoch, rows, [(SENDER, first)], [], stored) if is_indexed else None
        writer._append_entries(first, entries + (index.request_entries() if index else []), index)
        if count % per_commit == 0:
            writer.commit()
    writer.commit()


def read(log: CommittedLog, selection: Selection, seq: int, after: LogPosition | None = None) -> Iterator[tuple]:
    """Yield each batch's messages, and the position after it."""
    source = LogSource(log, seq, 0, after, with_messages=True, selection=selection)
    while (batch := source.poll()) is not None:
        yield select_items(batch, selection, events=False), source.read_position
    source.close()


def look_up(log: CommittedLog, requests: Iterable[tuple[int, int]]) -> dict[tuple[int, int], int]:
    """The seq of each frame."""
    search = ReplySearch(log, requests)
    assert any(search.step() for _ in range(1_000))
    return {request: schemas.decode(frame).seq for request, frame in search.frames.items()}


def check(folder: Path, records: list[list[Sent]]) -> None:
    """Assert that the log has exactly these records' messages, by topic, by recipient and by request."""
    assert not any(end.problem for end in examine(folder))
    rng, first, last = random.Random(1), records[0][0].seq, records[-1][-1].seq
    acked = [each for record in records for each in record if each.topic and each.is_acked]
    selections = [*(([topic], 0) for topic in TOPICS), (list(TOPICS), 1), (["rare", "none"], 2**32 - 1), ([], 4_097)]
    with CommittedLog(folder) as log:
        for topics, recipient in selections:
            own = [it for it in acked if (it.recipient == recipient if it.recipient else it.topic in topics)]
            for seq in first, rng.randint(first, last):
                batches = list(read(log, Selection(topics, recipient), seq))
                assert [each for items, _ in batches for each in items] == [it.message for it in own if it.seq >= seq]
                assert (batches[-1][1].seq, batches[-1][1].time_ns) == (last, 10 * last)
            after = rng.choice(batches)[1]
            resumed = [
                it.seq for items, _ in read(log, Selection(topics, recipient), after.seq + 1, after) for it in items
            ]
            assert resumed == [it.seq for it in own if it.seq > after.seq]
        replies = {(it.reply_to, it.recipient): it.seq for it in reversed(acked) if 0 < it.reply_to < it.seq}
        for count in 1, 1, 64, 400:
            requests = {(rng.randint(max(first - 5, 1), last + 5), rng.choice(RECIPIENTS)) for _ in range(count)}
            expected = {it: 0 if it[0] < first else replies[it] for it in requests if it in replies or it[0] < first}
            assert look_up(log, requests) == expected


def test_the_twin_topics_collide():
    assert crc32c(0, TWINS[0].encode()) == crc32c(0, TWINS[1].encode())


@pytest.mark.parametrize(("sizes", "per_commit"), [([3] * 300, 1), ([100] * 60, 13), ([2_000, 1, 2_000], 3)])
def test_reads_agree_with_a_scan_across_formats_windows_chunks_segments_and_restarts(tmp_path: Path, sizes, per_commit):
    records = random_records(len(sizes), [20, 20, *sizes])
    for number, part in enumerate((records[:2], records[2:-2], records[-2:])):
        with EventLogWriter(tmp_path, cluster_id=CLUSTER_ID, segment_bytes=1 << 20) as writer:
            append(writer, part, per_commit, is_indexed=number > 0)
    check(tmp_path, records)


def write_both_formats(folder: Path) -> list[list[Sent]]:
    """This wrote the golden file."""
    records = random_records(1, [30] * 12)
    with EventLogWriter(folder, cluster_id=CLUSTER_ID, segment_bytes=1 << 20) as writer:
        append(writer, records[:4], 3, is_indexed=False)
        append(writer, records[4:], 3)
    return records


def test_the_golden_log_with_messages(tmp_path: Path):
    with tarfile.open(GOLDEN) as archive:
        for member in archive:
            (tmp_path / member.name).write_bytes(archive.extractfile(member).read())
    check(tmp_path, random_records(1, [30] * 12))


def test_an_archive_keeps_the_index(tmp_path: Path):
    records = write_both_formats(tmp_path / "log")
    archive_segment(tmp_path / "log", 1, tmp_path / "archive", CLUSTER_ID, EVENT)
    check(tmp_path / "archive", records)


def test_both_parts_of_a_commit_that_is_cut_keep_their_index(tmp_path: Path):
    records, other = random_records(2, [30] * 20), random_records(2, [30] * 7 + [4] * 9)
    with EventLogWriter(tmp_path, cluster_id=CLUSTER_ID) as writer:
        append(writer, records, 5)
        check(writer.set_aside(records[7][0].seq), records[7:])
        check(tmp_path, records[:7])
        append(writer, other[7:], 5)
    check(tmp_path, other)


@pytest.mark.parametrize("part", ["payload", "anchor", "chunk", "request"])
def test_damage_is_reported_and_hides_no_message(tmp_path: Path, part: str):
    records = [[Sent(1, "topic"), *map(Sent, range(2, 9)), Sent(9, "topic", 5, 1)]]
    with EventLogWriter(tmp_path, cluster_id=CLUSTER_ID, segment_bytes=1 << 20) as writer:
        append(writer, records, 1)
    bucket, one = struct.pack(">I", crc32c(0, b"topic") >> 20), struct.pack(">Q", 1)
    parts = {"payload": b"<1>", "anchor": bucket + one, "chunk": b"p" + one, "request": one + (1 << 5).to_bytes(16)}
    flip_all(segment_path(tmp_path, 1), parts[part])
    assert any(end.problem for end in examine(tmp_path))
    with CommittedLog(tmp_path) as log, pytest.raises(EventLogDamaged):
        look_up(log, [(5, 1)]) if part == "request" else list(read(log, Selection(["topic"], 0), 1))


def test_misaddressed_replies_lengthen_a_search_but_none_of_its_steps(tmp_path: Path):
    last = 3 * RECORDS_PER_STEP
    records = [[Sent(1, "echo")], *([Sent(seq, "echo", 1, 2 if seq < last else 1)] for seq in range(2, last + 2))]
    with EventLogWriter(tmp_path, cluster_id=CLUSTER_ID) as writer:
        append(writer, records, 100)
    with CommittedLog(tmp_path) as log:
        assert not ReplySearch(log, [(1, 1)]).step()
        assert look_up(log, [(1, 1)]) == {(1, 1): last}


def flood(count: int, topics: int) -> list[list[Sent]]:
    """Requests that are answered at once, except the first; and ten messages on the topic `rare`."""

    def command(seq: int) -> Sent:
        if seq % (count // 10) == 1:
            return Sent(seq, "rare")
        return Sent(seq, f"flood {seq // 2 % topics}", *((seq - 1, 1) if seq % 2 == 0 and seq > 2 else (0, 0)))

    return [list(map(command, range(first, first + 250))) for first in range(1, count, 250)]


@pytest.mark.parametrize("topics", [1, 50_000])
def test_bytes_follow_a_readers_own_messages_and_not_the_log(tmp_path: Path, topics: int):
    count = 100_000
    with EventLogWriter(tmp_path, cluster_id=CLUSTER_ID) as writer, counting_io() as written:
        append(writer, flood(count, topics), 40)
    assert segments(tmp_path) == [1]
    assert written["wchar"] / count < 1.25 * (EVENT.itemsize + 64)
    with subscribe("rare", start=1_000, log=tmp_path) as subscription:
        with counting_io() as subscribed:
            assert [message.seq for message in take(subscription, 9)] == list(range(1, count, count // 10))[1:]
        wait_for(lambda: subscription.receive(0) is None and subscription.position.seq == count)
    assert subscribed["rchar"] < written["wchar"] / 50
    for request, expected in ((1, 1), {}), ((3, 1), {(3, 1): 4}):
        with CommittedLog(tmp_path) as log, counting_io() as searched:
            assert look_up(log, [request]) == expected
        assert searched["rchar"] < 150_000
