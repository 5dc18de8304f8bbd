"""One receiver with two UDP publishers. The publishers run in the test's thread, so the test decides which to poll."""

import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any
from unittest.mock import patch

import numpy as np
import pytest

from seriatim.cluster.admin.init import init_cluster
from seriatim.errors import ConfigError, FeedChanged
from seriatim.journal import JournalReader
from seriatim.journal.member import MEMBER_WAL_BYTES_MIN
from seriatim.marketdata import (
    Books,
    MarketReplica,
    Publisher,
    PublisherChannels,
    PublisherConfig,
    Receiver,
)
from seriatim.marketdata.price_history import HistoryReceiver
from seriatim.marketdata.replica import find_packets
from seriatim.marketdata.request_service import RequestService
from seriatim.marketdata.settings import feed_of
from seriatim.schemas import Side
from seriatim.venue.supervisor.helpers import free_port
from tests.command_line import run_main
from tests.recorder.recorder_help import make_journal
from tests.waiting import wait_for

GIVE_UP_S = 3.0


@pytest.fixture(scope="module")
def journal(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("several") / "journal"
    make_journal(folder, 3_000)
    return folder


@pytest.fixture
def publishers(journal: Path, tmp_path: Path, aeron_dir: str) -> Iterator[list[Publisher]]:
    own = Path(shutil.copytree(journal, tmp_path / "journal"))
    with ExitStack() as stack:
        running = []
        for name in ("first", "second"):
            config = PublisherConfig(
                journal=own,
                log=tmp_path / name,
                aeron_dir=aeron_dir,
                channels=(f"aeron:udp?control=127.0.0.1:{free_port()}|control-mode=dynamic",),
                requests=(f"aeron:udp?endpoint=127.0.0.1:{free_port()}",),
                segment_bytes=1 << 20,
            )
            running.append(stack.enter_context(Publisher(config)))
            running[-1].catch_up()
        yield running


def channels_of(publishers: list[Publisher]) -> list[PublisherChannels]:
    return [PublisherChannels(*each.config.channels, *each.config.requests) for each in publishers]


def run_until(condition: Callable[[], object], receiver: Receiver, *publishers: Publisher) -> list[int]:
    """Poll the publishers and the receiver until `condition` holds. Return the message numbers received."""
    numbers: list[int] = []

    def do_work() -> object:
        for publisher in publishers:
            publisher.do_work()
        numbers.extend(receiver.poll()["number"].tolist())
        return condition()

    wait_for(do_work)
    return numbers


def early_books(journal: Path) -> Books:
    """The books of a receiver that has missed all but the first messages."""
    books = Books()
    with JournalReader(journal) as reader, MarketReplica(feed_of(reader.meta.cluster_id)) as market:
        for block in reader:
            if market.next_number < 100:
                packets = market.apply_with_packets(block.data)
                books.take(packets.data, packets.offsets, packets.lengths)
    books.updates()
    return books


@pytest.mark.system
@pytest.mark.parametrize("failing", [0, 1])
@pytest.mark.parametrize("fault", ["refuses", "ignores"])
def test_a_gap_is_filled_by_the_other_publisher_if_one_fails(
    publishers: list[Publisher], journal: Path, aeron_dir: str, fault: str, failing: int
):
    books, channels, good = early_books(journal), channels_of(publishers), publishers[1 - failing]
    first_missing = books.feed_state.next_number
    if fault == "refuses":
        publishers[failing].packets = lambda *numbers: find_packets(np.zeros(0, np.uint8), *numbers)  # a truncated log
    else:
        channels[failing] = PublisherChannels(channels[failing].channel, f"aeron:udp?endpoint=127.0.0.1:{free_port()}")
    with Receiver(publishers=channels, books=books, aeron_dir=aeron_dir) as receiver:
        # A gap is skipped at once if the only publisher seen so far refuses it, so none serves before both are seen.
        with patch.object(RequestService, "poll", return_value=False):
            run_until(lambda: receiver.live_publishers == 2, receiver, *publishers)
        numbers = run_until(lambda: receiver.is_current, receiver, *publishers)
        assert numbers == list(range(first_missing, good.next_number))
        assert receiver.feed_state.counts["skipped"] == 0


@pytest.mark.system
def test_a_gap_is_kept_while_no_publisher_is_live(publishers: list[Publisher], journal: Path, aeron_dir: str):
    books, (first, second) = early_books(journal), channels_of(publishers)
    first_missing = books.feed_state.next_number
    with Receiver(publishers=[first, second], books=books, aeron_dir=aeron_dir) as receiver:
        run_until(lambda: receiver.feed_state.gap, receiver, publishers[0])
        deadline = time.monotonic() + GIVE_UP_S + 0.5
        run_until(lambda: time.monotonic() > deadline, receiver)
        numbers = run_until(lambda: receiver.is_current, receiver, publishers[1])
        assert numbers == list(range(first_missing, publishers[1].next_number))


def test_snapshots_and_bars_come_from_the_publisher_that_works(publishers: list[Publisher], aeron_dir: str):
    refused = PublisherChannels(f"aeron:udp?endpoint=127.0.0.1:{free_port()}|interface=127.0.0.1/99")
    with pytest.raises(ConfigError, match="cannot be received"):
        Receiver(publishers=[refused], aeron_dir=aeron_dir)
    with HistoryReceiver(publishers=[refused, *channels_of(publishers)], aeron_dir=aeron_dir) as receiver:
        run_until(receiver.poll_history, receiver, publishers[1])
        run_until(lambda: receiver.is_current and receiver.live_publishers == 1, receiver, publishers[1])
        assert len(receiver.orders(1, Side.BUY))


@pytest.mark.system
def test_a_receiver_follows_its_cluster_file_to_another_publisher(
    publishers: list[Publisher], aeron_dir: str, tmp_path: Path
):
    file = init_cluster(tmp_path / "cluster", segment_bytes=2 << 20, wal_bytes=MEMBER_WAL_BYTES_MIN)
    text = file.read_text()

    def list_in_file(*publishers: Publisher) -> None:
        new_text = text
        for member, each in enumerate(channels_of(list(publishers)), 1):
            keys = f'market-channel = "{each.channel}"\nmarket-requests = "{each.requests}"\n'
            new_text = new_text.replace(f"[member.{member}]\n", f"[member.{member}]\n{keys}")
        file.write_text(new_text)

    list_in_file(publishers[0])
    with Receiver(cluster=file, aeron_dir=aeron_dir) as receiver:
        run_until(lambda: receiver.is_current, receiver, *publishers)
        list_in_file(*publishers)
        run_until(lambda: receiver.live_publishers == 2, receiver, *publishers)
        list_in_file(publishers[1])
        run_until(lambda: receiver.live_publishers == 1, receiver, *publishers)
        run_until(lambda: not receiver.is_current, receiver, publishers[0])
        run_until(lambda: receiver.is_current, receiver, publishers[1])
        assert receiver.feed_state.counts["snapshots"] == 1


@pytest.mark.system
def test_a_publisher_of_another_feed_is_ignored_until_it_is_the_only_one(publishers: list[Publisher], aeron_dir: str):
    own, other = publishers
    other._market.begin_feed(time.time_ns())
    with Receiver(publishers=channels_of(publishers), aeron_dir=aeron_dir) as receiver:
        run_until(lambda: receiver.live_publishers, receiver, own)

        def ignores_the_other() -> bool:
            """A pause of this thread silences both publishers, and the other's packet may be the first after it."""
            own.do_work()
            other.do_work()
            with suppress(FeedChanged):
                receiver.poll()
            return receiver.is_current and receiver.feed_state.counts["foreign"] > 2 and receiver.live_publishers == 1

        wait_for(ignores_the_other)
        assert receiver.feed_state.next_number == own.next_number
        with pytest.raises(FeedChanged):
            run_until(lambda: False, receiver, other)


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"publishers": []}, "at least one"),
        ({"publishers": ["aeron:ipc"]}, "PublisherChannels"),
        ({"publishers": [PublisherChannels("aeron:ipc")] * 2}, "twice"),
        ({"publishers": [PublisherChannels("ipc")]}, "a channel looks like"),
        ({"cluster": "cluster.toml", "requests": "aeron:ipc"}, "in one way only"),
        ({"cluster": 3}, "cluster file"),
    ],
)
def test_invalid_publisher_settings_are_reported(settings: dict[str, Any], message: str):
    with pytest.raises(ConfigError, match=message):
        Receiver(**settings)


def test_commands_report_missing_or_conflicting_cluster_settings(journal: Path, tmp_path: Path):
    file = init_cluster(tmp_path, segment_bytes=2 << 20, wal_bytes=MEMBER_WAL_BYTES_MIN)
    for arguments, message in (
        (("book",), "names no publisher"),
        (("trades", journal), "omit JOURNAL"),
        (("marketdata", tmp_path / "member-2/journal"), "names no publisher for member 2"),
        (("marketdata", journal), "does not belong to a member"),
        (("sink", "parquet", "--to", tmp_path / "tables"), "names no recorder"),
        (("sink", "parquet", "--to", tmp_path / "tables", "--take-back"), "without --rollback"),
        (("sink", "parquet", tmp_path, "--to", tmp_path / "tables"), "omit LOG"),
    ):
        result = run_main(*arguments, "--cluster", file)
        assert result.returncode
        assert message in " ".join(result.stderr.split())
