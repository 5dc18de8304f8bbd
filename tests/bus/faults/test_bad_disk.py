"""Disk failures and corrupt journals produce an actionable error, never silent data loss."""

import errno
import shutil
import time
from pathlib import Path

import pytest

from seriatim.client import Client
from seriatim.engine import EventKind
from seriatim.errors import NodeFailed, OutcomeUnknown
from seriatim.journal import JournalDamaged, JournalReader
from seriatim.journal.format.layout import scan, segment_path
from tests.bus.bus_help import counters, flow, instrument, order, popen, send_all, small_node, stamped
from tests.bus.failing_disk import failing_disk
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


@pytest.mark.smoke
@pytest.mark.parametrize("number", [errno.EIO, errno.EROFS], ids=["input/output error", "read-only file system"])
def test_a_disk_failure_stops_the_node_and_keeps_acknowledged_commands(journal: Path, aeron_dir: str, number: int):
    trigger = journal.with_name("fail")
    environment = failing_disk(journal, trigger)
    with small_node(journal, aeron_dir, environment=environment) as venue:
        with Client(venue.client_config(timeout_s=TIMEOUT_S)) as client:
            client.call(instrument())
            send_all(client, flow(1, 2_000))
            answered = client.answered
            trigger.with_suffix(".new").write_text(str(number))
            trigger.with_suffix(".new").rename(trigger)
            client.submit(order(1_000_000))
            assert popen(venue).wait(TIMEOUT_S) == 1
            assert "failed" in venue.last_log_line()
            assert "Check the disk" in venue.last_log_line()
            assert [command.number for command in stamped(journal)][:answered] == list(range(1, answered + 1))
            with pytest.raises(NodeFailed):
                venue.start()  # the disk is still failing
            trigger.unlink()
            venue.start()
            client.wait_all()
            assert client.call(order(1_000_001))["kind"].tolist() == [EventKind.ACCEPTED]
        venue.stop()
    assert [command.number for command in stamped(journal)] == list(range(1, answered + 3))


@pytest.mark.parametrize("low_latency", [False, True])
def test_orders_are_stamped_as_they_arrive_while_a_write_hangs(journal: Path, low_latency: bool):
    trigger = journal.with_name("hang")
    with small_node(journal, low_latency=low_latency, environment=failing_disk(journal, trigger)) as venue:
        config = venue.client_config(timeout_s=TIMEOUT_S)
        with Client(config) as first, Client(config) as second:
            senders = [first, second, first, second, second, first]
            trigger.touch()
            try:
                for count, client in enumerate(senders, 1):
                    client.submit(order(count))
                    wait_for(lambda count=count: counters(venue.aeron_dir)["commands"] == count)
                assert len(first.poll()) == 0
            finally:
                trigger.unlink()
            first.wait_all()
            assert [command.session for command in stamped(journal)] == [client.session for client in senders]


def test_sigterm_ends_the_intake_while_a_write_hangs(journal: Path):
    def is_ignored() -> bool:
        client.submit(order(client.next_number))
        time.sleep(0.2)
        return counters(venue.aeron_dir)["commands"] < client.next_number - 5

    trigger = journal.with_name("hang")
    with small_node(journal, environment=failing_disk(journal, trigger)) as venue:
        with pytest.raises(OutcomeUnknown), Client(venue.client_config(reconnect_s=0)) as client:  # noqa: PT012
            trigger.touch()
            try:
                client.submit(order(1))
                wait_for(lambda: counters(venue.aeron_dir)["commands"] == 1)
                popen(venue).terminate()
                wait_for(is_ignored)
            finally:
                trigger.unlink()
        assert popen(venue).wait(TIMEOUT_S) == 0


@pytest.fixture(scope="module")
def written_journal(tmp_path_factory: pytest.TempPathFactory, aeron_dir: str) -> Path:
    """A journal written over three node starts."""
    journal = tmp_path_factory.mktemp("written") / "journal"
    for start in range(3):
        with small_node(journal, aeron_dir) as venue:
            with Client(venue.client_config(timeout_s=TIMEOUT_S)) as client:
                client.call(instrument())
                send_all(client, flow(start, 200))
            venue.stop()
    return journal


@pytest.fixture
def segments(written_journal: Path, journal: Path) -> list[int]:
    """Copy the written journal to `journal`, and return the first block index of each segment."""
    return scan(shutil.copytree(written_journal, journal)).segments


@pytest.mark.parametrize(
    ("position", "message"),
    [
        (0, r"0001\.lmdb.*first segment.*missing"),
        (1, "are missing from"),
        (-1, "newest segment.*missing"),
    ],
    ids=["first", "middle", "newest"],
)
def test_a_node_refuses_to_start_if_a_segment_is_missing(
    journal: Path, aeron_dir: str, segments: list[int], position: int, message: str
):
    assert len(segments) >= 3
    segment = segment_path(journal, segments[position])
    moved = journal.with_name("away")
    segment.rename(moved)
    with pytest.raises(NodeFailed, match=message), small_node(journal, aeron_dir):
        pass
    moved.rename(segment)
    with small_node(journal, aeron_dir) as venue:
        venue.stop()


def test_a_node_refuses_to_start_on_a_flipped_bit_and_earlier_blocks_stay_readable(
    journal: Path, aeron_dir: str, segments: list[int]
):
    path = segment_path(journal, segments[1])
    with JournalReader(journal) as reader:
        damaged = next(bytes(block.data) for block in reader if block.index == segments[1] + 2)
    header = damaged[:88]
    flipped = bytes([*header[:60], header[60] ^ 4, *header[61:]])
    path.write_bytes(path.read_bytes().replace(header, flipped))  # LMDB may keep an older copy of the page
    with pytest.raises(NodeFailed, match=rf"{path.name}.*Run `seriatim journal verify`"):
        small_node(journal, aeron_dir).__enter__()
    with JournalReader(journal) as reader:
        for index in range(1, segments[1] + 2):
            block = reader.step()
            assert block is not None
            assert block.index == index
        with pytest.raises(JournalDamaged, match="checksum"):
            reader.step()
