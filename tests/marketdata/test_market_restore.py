"""Market data after a truncation or a restore: the books are exact, and no receiver mixes two histories."""

import json
import shutil
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from seriatim import Client, ClientConfig, Node
from seriatim.errors import FeedChanged, PositionGone
from seriatim.journal.format.layout import scan
from seriatim.journal.maintenance.backup import backup
from seriatim.marketdata import Books, JournalBooks, MarketReplica, PublicLog, Publisher, PublisherConfig, Receiver
from seriatim.marketdata.requester import respond
from seriatim.marketdata.settings import PROTOCOL_VERSION
from seriatim.recorder.event_log.layout import segments
from seriatim.schemas import MarketRequest, MarketRequestEnd, MarketRequestKind, Side, decode
from seriatim.tools.drill.book_checker import digest_of_books
from tests.bus.bus_help import flow, instrument, order, run_command, send_all, small_config
from tests.marketdata.market_help import wait_for_old_streams
from tests.recorder.recorder_help import remove_segments, short_segments
from tests.waiting import TIMEOUT_S, wait_for

NEW_FEED_MIN = 10**15
"""Message numbers are below this in the original feed, and above it in a new feed."""


def trade(journal: Path, aeron_dir: str, commands: int = 200) -> None:
    """Start a node, which begins a segment, and trade."""
    config = ClientConfig(aeron_dir=aeron_dir, timeout_s=TIMEOUT_S)
    with Node(small_config(journal, aeron_dir)), Client(config) as client:
        client.call(instrument())
        send_all(client, flow(1, commands))
        client.call(order(commands + 1, Side.BUY, price=1))


@pytest.fixture(scope="module")
def days(tmp_path_factory: pytest.TempPathFactory, aeron_dir: str) -> Path:
    """`journal` has six segments and a snapshot after the second. `early` is a plain copy after the first segment,
    `copy` a plain copy after the third, and `backup` a backup after the third.
    """
    folder = tmp_path_factory.mktemp("days")
    journal = folder / "journal"
    trade(journal, aeron_dir)
    shutil.copytree(journal, folder / "early")
    trade(journal, aeron_dir)
    run_command("journal", "snapshot", journal)
    trade(journal, aeron_dir)
    shutil.copytree(journal, folder / "copy")
    backup(journal, folder / "backup")
    for _ in range(3):
        trade(journal, aeron_dir, 3_000)
    return folder


@pytest.fixture
def journal(tmp_path: Path) -> Path:
    return tmp_path / "journal"


def replace_journal(source: Path, journal: Path, *, is_truncated: bool = False) -> None:
    """Replace the journal with a copy of `source`, optionally without the segments before its snapshot."""
    shutil.rmtree(journal, ignore_errors=True)
    shutil.copytree(source, journal)
    if is_truncated:
        remove_segments(journal, len(scan(journal).segments) - 1)


def publisher_of(journal: Path, aeron_dir: str = "", **settings: Any) -> Publisher:
    aeron_dir = aeron_dir or str(journal / "no-driver")
    return Publisher(PublisherConfig(journal=journal, log=journal.with_name("public"), aeron_dir=aeron_dir, **settings))


def publish_once(journal: Path, **settings: Any) -> tuple[int, int]:
    """Catch up, check the books of the publisher's snapshots, and return its feed id and its next number."""
    with publisher_of(journal, **settings) as publisher:
        publisher.catch_up()
        wait_for(lambda: (publisher.do_work(), not settings.get("snapshot_every") or publisher.snapshots.taken)[1])
        market, books = publisher._market, Books()
        for packets in (market.heartbeat(), market.snapshot(0)):
            books.take(packets.data, packets.offsets, packets.lengths)
        assert digest_of_books(books, 1) == digest_of(journal)
        return market.feed, publisher.next_number


def digest_of(journal: Path) -> Any:
    with JournalBooks(journal) as market:
        while not market.has_caught_up:
            market.poll()
        assert market.books.is_all_current
        return digest_of_books(market.books, 1)


@contextmanager
def publishing(journal: Path, aeron_dir: str) -> Iterator[Publisher]:
    stopped = threading.Event()
    with publisher_of(journal, aeron_dir) as publisher:
        thread = threading.Thread(target=publisher.run, args=(stopped.is_set,))
        thread.start()
        try:
            yield publisher
        finally:
            stopped.set()
            thread.join()


def test_book_and_trades_begin_at_a_truncated_journals_snapshot(days: Path, journal: Path):
    replace_journal(days / "copy", journal, is_truncated=True)
    assert digest_of(journal) == digest_of(days / "copy")
    whole, short = (run_command("trades", path, "--once", "--json").splitlines() for path in (days / "copy", journal))
    assert 0 < len(short) < len(whole)
    assert short == whole[-len(short) :]
    book = json.loads(run_command("book", journal, "--once", "--json"))
    assert (book["last"], book["trades"]) == (json.loads(whole[-1])["price"], len(short))


def test_a_truncated_journal_without_a_valid_snapshot_is_refused(days: Path, journal: Path):
    replace_journal(days / "copy", journal, is_truncated=True)
    for path in journal.glob("*.snapshot"):
        path.write_bytes(path.read_bytes()[:-1])
    for start in (lambda: JournalBooks(journal), publisher_of(journal).start):
        with pytest.raises(PositionGone, match="without a valid snapshot"):
            start()


@pytest.mark.system
@pytest.mark.parametrize("logged", [None, "early", "copy"])
def test_a_publisher_without_a_snapshot_begins_one_new_feed(days: Path, journal: Path, logged: str | None):
    if logged:
        replace_journal(days / logged, journal)
        assert publish_once(journal)[1] < NEW_FEED_MIN
    replace_journal(days / "copy", journal, is_truncated=True)
    feed, number = publish_once(journal)
    assert NEW_FEED_MIN < number < 2**53
    assert publish_once(journal) == (feed, number)
    assert any(journal.with_name("public").glob("set-aside-*")) == (logged == "early")


@pytest.mark.system
@pytest.mark.parametrize("is_truncated", [False, True])
def test_messages_lost_in_a_restore_are_set_aside(days: Path, journal: Path, is_truncated: bool):
    replace_journal(days / "journal", journal)
    old_feed, old_number = publish_once(journal, snapshot_every=8_000)
    replace_journal(days / "copy", journal, is_truncated=is_truncated)
    feed, number = publish_once(journal)
    assert (feed != old_feed, number > old_number) == (True, True)
    assert publish_once(journal) == (feed, number)
    public = journal.with_name("public")
    with PublicLog(public) as kept, PublicLog(public / "set-aside-0001") as lost:
        assert (kept.first_seq, kept.next_seq, lost.next_number) == (1, lost.first_seq, old_number)


@pytest.mark.system
def test_a_new_feed_continues_without_its_log(days: Path, journal: Path):
    replace_journal(days / "journal", journal)
    publish_once(journal)
    replace_journal(days / "copy", journal)
    position = publish_once(journal)
    for path in journal.with_name("public").glob("*.lmdb*"):
        path.unlink()
    assert publish_once(journal) == position


def test_numbers_do_not_fall_back_if_the_new_feeds_snapshot_is_lost(days: Path, journal: Path):
    replace_journal(days / "copy", journal, is_truncated=True)
    number = publish_once(journal)[1]
    replace_journal(days / "copy", journal)
    for path in journal.with_name("public").glob("*.snapshot"):
        path.unlink()
    assert publish_once(journal)[1] >= number


def test_a_request_for_removed_messages_is_refused_as_gone(days: Path, journal: Path):
    replace_journal(days / "journal", journal)
    with publisher_of(journal, segment_bytes=256 << 10, keep_bytes=0) as publisher, MarketReplica(1) as unused:
        with short_segments(1):
            publisher.catch_up()
        publisher.truncate_log()
        assert segments(publisher.config.log)[0] > 1
        for number, reason in ((1, MarketRequestEnd.GONE), (publisher.next_number - 1, MarketRequestEnd.DONE)):
            request = MarketRequest(
                correlation_id=1, from_number=number, count=1, instrument=None, response_stream=1,
                protocol_version=PROTOCOL_VERSION, kind=MarketRequestKind.MESSAGES, response_channel="",
            )  # fmt: skip
            *_, ended = respond(request, publisher, unused)
            assert decode(ended.data.tobytes()).as_dict()["reason"] == reason
        history = publisher._market.price_history()
    with publisher_of(journal, segment_bytes=256 << 10, keep_bytes=0) as publisher:
        assert publisher._market.price_history() == history


@pytest.mark.system
@pytest.mark.parametrize(("source", "commands"), [("backup", 200), ("copy", 100), ("copy", 200), ("copy", 400)])
def test_a_receiver_learns_of_a_restore_although_the_public_log_is_lost(
    days: Path, journal: Path, aeron_dir: str, source: str, commands: int
):
    """A plain copy has the same feed id. Its publisher is behind the receiver, level with it, or ahead."""
    replace_journal(days / "copy", journal)
    trade(journal, aeron_dir)
    wait_for_old_streams(aeron_dir)
    with Receiver(aeron_dir=aeron_dir) as receiver:
        with publishing(journal, aeron_dir):
            receiver.wait_until_current(TIMEOUT_S)
        applied, number = receiver.feed_state.counts["applied"], receiver.feed_state.next_number
        shutil.rmtree(journal.with_name("public"))
        replace_journal(days / source, journal)
        trade(journal, aeron_dir, commands)
        with publishing(journal, aeron_dir) as publisher:
            with pytest.raises(FeedChanged, match="restored"):
                wait_for(lambda: len(receiver.poll()))
            assert (receiver.is_current, receiver.feed_state.counts["applied"]) == (False, applied)
            assert (publisher.next_number > NEW_FEED_MIN) == (source == "backup")
            assert (publisher.next_number == number) == ((source, commands) == ("copy", 200))
            with Receiver(aeron_dir=aeron_dir) as fresh:
                wait_for(lambda: (fresh.poll(), fresh.is_current)[1])
                assert digest_of_books(fresh.books, 1) == digest_of(journal)
