"""Books are current only while the feed keeps up with the journal. The publisher runs in the test's thread."""

import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path
from unittest.mock import patch

import pytest

from seriatim._core.http_market import MarketGateway
from seriatim.aeron import Aeron
from seriatim.errors import NoAnswer
from seriatim.journal.storage.sync_marker import IN_SYNC_S, mark_in_sync
from seriatim.marketdata import Publisher, PublisherChannels, PublisherConfig, Receiver
from seriatim.marketdata.journal_probe import JournalProbe
from seriatim.marketdata.settings import MARKET_STREAM
from seriatim.schemas import MarketPacket
from seriatim.venue.supervisor.helpers import free_port
from tests.marketdata.market_help import LAG_MAX_S, publisher_counters
from tests.recorder.live_venue import live_venue
from tests.recorder.recorder_help import make_journal
from tests.waiting import wait_for

pytestmark = pytest.mark.system


@dataclass
class Feed:
    """Two publishers of one journal, and a receiver of both."""

    journal: Path
    publishers: list[Publisher]
    receiver: Receiver

    def run_until(self, condition: Callable[[], object], count: int = 1) -> None:
        """Run the receiver and the first `count` publishers until `condition` holds."""

        def do_work() -> object:
            for publisher in self.publishers[:count]:
                publisher.do_work()
            self.receiver.poll()
            return condition()

        wait_for(do_work)

    def outlast_the_limit(self, count: int = 1) -> None:
        """Wait until the receiver has been current for longer than any one report can make it."""
        stale_at = [time.monotonic()]

        def has_lasted() -> bool:
            if not self.receiver.is_current:
                stale_at.append(time.monotonic())
            return time.monotonic() > stale_at[-1] + 2 * LAG_MAX_S

        self.run_until(has_lasted, count)


@pytest.fixture(scope="module")
def journal(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("lag") / "journal"
    make_journal(folder, 500)
    return folder


@pytest.fixture
def feed(journal: Path, tmp_path: Path, aeron_dir: str) -> Iterator[Feed]:
    own = Path(shutil.copytree(journal, tmp_path / "journal"))
    with ExitStack() as stack:
        publishers, channels = [], []
        for name in ("first", "second"):
            channel, requests = (f"aeron:udp?endpoint=127.0.0.1:{free_port()}" for _ in range(2))
            config = PublisherConfig(
                journal=own, log=tmp_path / name, aeron_dir=aeron_dir, channels=(channel,), requests=(requests,)
            )
            publishers.append(stack.enter_context(Publisher(config)))
            publishers[-1].catch_up()
            channels.append(PublisherChannels(channel, requests))
        feed = Feed(own, publishers, stack.enter_context(Receiver(publishers=channels, aeron_dir=aeron_dir)))
        feed.run_until(lambda: feed.receiver.is_current)
        yield feed


def test_an_idle_venue_is_current_however_old_its_last_command(feed: Feed):
    feed.outlast_the_limit()
    assert time.time_ns() - feed.receiver.feed_state.time_ns > LAG_MAX_S * 1e9


def test_books_are_not_current_while_late_messages_keep_arriving(feed: Feed):
    receiver, follower = feed.receiver, feed.publishers[0]._follower
    with closing(MarketGateway(None, None, [], 1)) as gateway:
        gateway.set_books(receiver.books.native())
        feed.run_until(lambda: gateway.book(b"OAK", 1))
        make_journal(feed.journal, 300, starts=4)
        read_at = [0.0]

        def read_slowly(**_: bool) -> bool:
            if time.monotonic() > read_at[-1] + LAG_MAX_S / 4:
                read_at.append(time.monotonic())
                follower.read_journal(follower.index + 1)
            return False

        with patch.object(follower, "do_work", read_slowly):
            feed.run_until(lambda: len(read_at) > 6 and receiver.books.is_all_current and not receiver.is_silent)
            assert receiver.lag_s >= LAG_MAX_S
            assert not receiver.is_current
            assert gateway.book(b"OAK", 1) is None

            def reason() -> str:
                with pytest.raises(NoAnswer) as raised:
                    receiver.wait_until_current(0)
                return str(raised.value)

            feed.run_until(lambda: "lags" in reason())
        feed.run_until(lambda: receiver.is_current and gateway.book(b"OAK", 1))
        assert receiver.feed_state.next_number == feed.publishers[0].next_number


def test_a_publisher_whose_follower_hangs_exports_its_lag_and_falls_silent(feed: Feed, aeron_dir: str):
    feed.publishers.pop().close()
    with patch.object(feed.publishers[0]._follower, "do_work", return_value=False):
        feed.outlast_the_limit()  # it has missed nothing yet
        make_journal(feed.journal, 100)
        started_at = time.monotonic()
        feed.run_until(lambda: time.monotonic() > started_at + 2 * LAG_MAX_S and feed.receiver.is_silent)
        assert not feed.receiver.is_current
        feed.run_until(lambda: publisher_counters(aeron_dir)["feed lag ns"] >= LAG_MAX_S * 1e9)
    feed.run_until(lambda: feed.receiver.is_current and publisher_counters(aeron_dir)["feed lag ns"] < LAG_MAX_S * 1e9)


def test_a_receiver_goes_by_the_freshest_publisher(feed: Feed):
    with patch.object(feed.publishers[0]._follower, "do_work", return_value=False):
        make_journal(feed.journal, 100)
        feed.outlast_the_limit(count=2)
    assert feed.receiver.feed_state.next_number == feed.publishers[1].next_number > feed.publishers[0].next_number


def test_a_member_that_trails_its_cluster_lags_although_its_journal_is_published(feed: Feed):
    publisher = feed.publishers[0]
    publisher._probe = JournalProbe(feed.journal, publisher._output, is_member=True)
    feed.run_until(lambda: not feed.receiver.is_current)
    for _ in range(2):
        mark_in_sync(feed.journal)
        next_at = time.monotonic() + 0.9 * IN_SYNC_S  # it reaches each of the leader's reports only this much later
        feed.run_until(lambda next_at=next_at: time.monotonic() > next_at)
    assert feed.receiver.lag_s >= LAG_MAX_S
    feed.run_until(lambda: mark_in_sync(feed.journal) or feed.receiver.is_current)


def test_the_first_mark_of_a_member_proves_nothing(feed: Feed):
    publisher = feed.publishers[0]
    publisher._probe = JournalProbe(feed.journal, publisher._output, is_member=True)
    feed.run_until(lambda: not feed.receiver.is_current)
    mark_in_sync(feed.journal)
    probed_at = time.monotonic() + 0.2
    feed.run_until(lambda: time.monotonic() > probed_at)
    assert feed.receiver.lag_s >= LAG_MAX_S


def test_heartbeats_that_waited_for_a_paused_receiver_do_not_make_it_current(feed: Feed):
    feed.outlast_the_limit()
    publisher, sent_until = feed.publishers[0], time.monotonic() + 0.5
    wait_for(lambda: publisher.do_work() is None or time.monotonic() > sent_until)
    time.sleep(LAG_MAX_S)
    feed.receiver.poll()
    assert not feed.receiver.is_silent
    assert not feed.receiver.is_current


def test_a_released_publisher_is_current_while_it_sends(aeron_dir: str):
    channel = f"aeron:udp?endpoint=127.0.0.1:{free_port()}"
    heartbeat = bytearray(MarketPacket(feed=1, first_number=1, instruments=0, count=0, body_length=0).encode())
    heartbeat[6] = 7  # the schema version of release 0.4
    with Aeron(aeron_dir) as aeron, Receiver(channel, aeron_dir=aeron_dir) as receiver:
        publication = aeron.add_exclusive_publication(channel, MARKET_STREAM)
        wait_for(lambda: [publication.offer(bytes(heartbeat)), receiver.poll(), receiver.is_current][-1])


def test_books_are_not_current_while_the_recorder_that_executes_for_the_publisher_hangs(tmp_path: Path, aeron_dir: str):
    """As while it waits for a forked child, after the node has lapped its native thread."""
    with live_venue(tmp_path, aeron_dir) as venue, Receiver(aeron_dir=aeron_dir) as receiver:
        venue.await_books(receiver)
        with venue.python_held():
            venue.recorder._follower.agent.interrupt()
            wait_for(venue.recorder._follower._following.done)
            venue.trade(1, 100)
            wait_for(lambda: [receiver.poll(), not receiver.is_current][-1])
        venue.await_books(receiver)
