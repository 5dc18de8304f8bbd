"""The public log holds every packet by number, and is rebuilt from the journal after any damage."""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest

from seriatim.journal import EventLogMismatch, JournalReader
from seriatim.journal.format.layout import scan
from seriatim.marketdata import Books, MarketReplica, PublicLog
from seriatim.marketdata.publisher import Publisher
from seriatim.marketdata.settings import PublisherConfig
from seriatim.recorder.event_log import EventLog
from tests.command_line import output_of
from tests.files import file_contents
from tests.recorder.recorder_help import make_journal, record_once
from tests.waiting import wait_for


@pytest.fixture(scope="module")
def journal(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Two epochs of trading."""
    folder = tmp_path_factory.mktemp("public") / "journal"
    make_journal(folder, 12_000, starts=2)
    return folder


def publish_once(journal: Path, log: Path) -> dict:
    """Build or repair the log. Return the command's JSON output."""
    options = "--aeron-dir", log / "no-driver", "--segment-mib", 1, "--once", "--json"
    return json.loads(output_of("marketdata", journal, "--log", log, *options))


def packets_in(log: PublicLog, from_number: int, to_number: int) -> tuple[bytes, int]:
    """Return all packets of a range, and the number after them."""
    data = b""
    while from_number < to_number:
        packets = log.packets(from_number, to_number)
        if not len(packets):
            break
        ends = packets.offsets + packets.lengths
        data += b"".join(packets.data[start:end].tobytes() for start, end in zip(packets.offsets, ends, strict=True))
        from_number = packets.next_number
    return data, from_number


def test_the_log_holds_every_packet_by_number(journal: Path, tmp_path: Path):
    messages = publish_once(journal, tmp_path / "log")["messages_public"]
    with MarketReplica(int.from_bytes(cluster_of(journal)[:8], "little")) as market, JournalReader(journal) as reader:
        published = []
        for block in reader:
            packets = market.apply_with_packets(block.data)
            ends = packets.offsets + packets.lengths
            published += [packets.data[start:end].tobytes() for start, end in zip(packets.offsets, ends, strict=True)]
        assert market.next_number == messages + 1
    with PublicLog(tmp_path / "log") as log:
        assert packets_in(log, 1, messages + 1) == (b"".join(published), messages + 1)
        books, rng = Books(), np.random.default_rng(3)
        for _ in range(200):
            middle = rng.integers(2, messages)
            packets = log.packets(int(middle), int(middle) + 1)
            assert len(packets) == 1
            assert packets.next_number == middle + 1
            books.take(packets.data, packets.offsets, packets.lengths)
        assert not len(log.packets(messages + 1, messages + 9))


def cluster_of(journal: Path) -> bytes:
    """Return the cluster id of a journal."""
    with JournalReader(journal) as reader:
        return reader.meta.cluster_id


@pytest.mark.system
@pytest.mark.parametrize("damage", ["flip", "cut", "delete", "all"])
def test_any_damage_is_repaired_with_the_same_numbers(damage: str, journal: Path, tmp_path: Path):
    log = tmp_path / "log"
    messages = publish_once(journal, log)["messages_public"]
    with PublicLog(log) as reader:
        before = packets_in(reader, 1, messages + 1)
    segments = sorted(log.glob("*.lmdb"))
    assert len(segments) > 2
    middle = segments[len(segments) // 2]
    if damage == "flip":
        data = bytearray(middle.read_bytes())
        for index in range(40_000, 200_000, 4_096):
            data[index] ^= 0xFF
        middle.write_bytes(data)
    elif damage == "cut":
        middle.write_bytes(middle.read_bytes()[:50_000])
    elif damage == "delete":
        middle.unlink()
    else:
        for path in log.iterdir():
            path.unlink()
    assert publish_once(journal, log)["messages_public"] == messages
    with PublicLog(log) as reader:
        assert packets_in(reader, 1, messages + 1) == before


def test_each_reader_refuses_a_log_that_is_not_of_its_kind(journal: Path, tmp_path: Path):
    publish_once(journal, tmp_path / "log")
    with pytest.raises(EventLogMismatch):
        EventLog(tmp_path / "log")
    with pytest.raises(EventLogMismatch):
        PublicLog(tmp_path / "none")


@pytest.mark.system
@pytest.mark.parametrize("has_log_json", [True, False], ids=["log.json", "no log.json"])
def test_a_log_of_the_other_kind_is_refused_and_left_as_it_was(journal: Path, tmp_path: Path, has_log_json: bool):
    public, events = tmp_path / "public", tmp_path / "events"
    publish_once(journal, public)
    record_once(journal, events)
    for log, build in ((public, record_once), (events, publish_once)):
        if not has_log_json:
            (log / "log.json").unlink()
        before = file_contents(log, "-lock")
        with pytest.raises(AssertionError, match="another kind" if has_log_json else "not those of an event log"):
            build(journal, log)
        assert file_contents(log, "-lock") == before


def test_the_journal_may_be_the_current_directory(journal: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(shutil.copytree(journal, tmp_path / "journal"))
    output_of("marketdata", ".", "--once", "--aeron-dir", tmp_path / "no-driver")
    with PublicLog(tmp_path / "journal-public") as log:
        assert len(log.packets(1, 2))


@pytest.mark.system
def test_a_publisher_resumes_from_its_snapshot_with_the_same_numbers(journal: Path, tmp_path: Path):
    growing, log, rebuilt_log = tmp_path / "journal", tmp_path / "log", tmp_path / "whole"
    shutil.copytree(journal, growing)
    config = PublisherConfig(journal=growing, log=log, aeron_dir=str(tmp_path / "no-driver"), snapshot_every=1)
    with Publisher(config) as publisher:
        publisher.catch_up()
        wait_for(lambda: (publisher.do_work(), scan(log).snapshots)[1])
        number = publisher.next_number
    make_journal(growing, 2_000)
    with Publisher(config) as publisher:
        assert publisher._snapshot_seq > 0
        assert publisher.next_number == number
        publisher.catch_up()
        assert 0 < publisher.recorded < 5_000
        messages = publisher.next_number - 1
    assert publish_once(growing, rebuilt_log)["messages_public"] == messages
    with PublicLog(log) as resumed, PublicLog(rebuilt_log) as rebuilt:
        assert packets_in(resumed, 1, messages + 1) == packets_in(rebuilt, 1, messages + 1)
