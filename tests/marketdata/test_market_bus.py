"""Real nodes, publishers and receivers: late joiners, crashes, slow consumers and malformed requests."""

import os
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pytest

from seriatim._common.limits import DRIVER_SETTINGS
from seriatim._common.ports import free_ports
from seriatim.aeron import Aeron, MediaDriver
from seriatim.client import Client
from seriatim.engine import NewOrder, ReduceOrder, SetPhase
from seriatim.errors import FeedChanged, NoAnswer, NodeFailed
from seriatim.marketdata import Indication, Receiver, UpdateKind
from seriatim.marketdata.outbox import publisher_channel
from seriatim.marketdata.settings import MARKET_STREAM, REQUEST_STREAM
from seriatim.marketdata.snapshot_cycle import SnapshotCycle
from seriatim.schemas import MarketRequest, MarketRequestKind, Side, TradingPhase
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.services import PublisherProcess
from tests.bus.bus_help import SMALL_SEGMENTS, instrument
from tests.marketdata.market_help import (
    Listener,
    LossyBooks,
    PublishingVenue,
    assert_same,
    lines_of,
    market,
    publisher_counters,
    wait_for_old_streams,
)
from tests.waiting import TIMEOUT_S, wait_for


def routes(port: int) -> dict[str, tuple[tuple[str, ...], str, str]]:
    """Return, by transport: the publisher's options, a receiver's channel, and its request channel."""
    requests = f"aeron:udp?endpoint=127.0.0.1:{port + 1}"
    unicast = f"aeron:udp?endpoint=127.0.0.1:{port}"
    group = f"aeron:udp?endpoint=224.20.30.43:{port}|interface=127.0.0.1"
    control = f"aeron:udp?control=127.0.0.1:{port}|control-mode=dynamic"
    allow_remote = ("--listen-beyond-loopback",)
    return {
        "ipc": ((), "aeron:ipc", "aeron:ipc"),
        "unicast": (("--channel", unicast, "--requests", requests), unicast, requests),
        "mdc": (("--channel", control, "--requests", requests), f"{control}|endpoint=127.0.0.1:0", requests),
        "multicast": (("--channel", group, "--requests", requests, *allow_remote), group, requests),
    }


@contextmanager
def venue_and_receiver(name: str, folder: Path, aeron_dir: str) -> Iterator[tuple[PublishingVenue, Receiver]]:
    """Start a venue and a receiver that use this transport."""
    options, channel, requests = routes(free_ports(1, width=2)[0])[name]
    with (
        market(folder, aeron_dir, *options) as venue,
        Receiver(channel, requests=requests, aeron_dir=aeron_dir) as receiver,
    ):
        yield venue, receiver


@pytest.mark.system
@pytest.mark.parametrize("name", ["ipc", "unicast", "mdc", "multicast"])
def test_the_book_matches_the_engines_on_every_transport(name: str, tmp_path: Path, aeron_dir: str):
    with venue_and_receiver(name, tmp_path, aeron_dir) as (venue, receiver):
        receiver.wait_until_current()
        for seed in range(3):
            venue.trade(2_000, seed)
            venue.check(receiver)
        terms = receiver.terms(1)
        assert terms is not None
        assert terms.symbol == "OAK"
        assert receiver.instruments == [1]


@pytest.mark.system
def test_a_late_joiner_has_the_book_at_once_and_misses_nothing_after(tmp_path: Path, aeron_dir: str):
    with market(tmp_path, aeron_dir, "--snapshot-interval", "3600") as venue:
        venue.trade(3_000)
        venue.next_number()
        with Receiver(aeron_dir=aeron_dir) as receiver:
            receiver.wait_until_current(TIMEOUT_S)
            venue.check(receiver)
            assert receiver.feed_state.counts["snapshots"] == 1
            venue.trade(1_000, seed=2)
            venue.check(receiver)
            assert receiver.feed_state.counts["gaps"] == 0


@pytest.mark.system
def test_an_auction_publishes_its_indicative_price_and_its_result(tmp_path: Path, aeron_dir: str):
    with market(tmp_path, aeron_dir) as venue, Receiver(aeron_dir=aeron_dir) as receiver:
        kinds: list[int] = []

        def wait_for_indication(*expected: int) -> None:
            def matches() -> bool:
                kinds.extend(receiver.poll()["kind"].tolist())
                statistics = receiver.statistics(1)
                return statistics is not None and statistics.indication == (Indication(*expected) if expected else None)

            wait_for(matches)

        receiver.wait_until_current()
        venue.client.call(SetPhase(TradingPhase.OPENING_AUCTION, 1))
        venue.client.call(NewOrder(1, 1, Side.BUY, 30, 101, display_quantity=10))
        venue.client.call(NewOrder(2, 1, Side.SELL, 12, 100))
        wait_for_indication(101, 12, 18)
        venue.client.call(ReduceOrder(1, 20))  # reduces only the hidden quantity
        wait_for_indication(100, 10, -2)
        with Receiver(aeron_dir=aeron_dir) as late:
            late.wait_until_current()
            statistics = late.statistics(1)
            assert statistics is not None
            assert (statistics.phase, statistics.indication) == (TradingPhase.OPENING_AUCTION, Indication(100, 10, -2))
        venue.client.call(SetPhase(TradingPhase.CONTINUOUS, 1))
        wait_for_indication()
        wait_for(lambda: kinds.extend(receiver.poll()["kind"].tolist()) or UpdateKind.AUCTION_RESULT in kinds)
        statistics = receiver.statistics(1)
        assert statistics is not None
        assert (statistics.last, statistics.volume, statistics.phase) == (100, 10, TradingPhase.CONTINUOUS)
        assert receiver.orders(1, Side.SELL)["shown"].tolist() == [2]


@pytest.mark.system
def test_the_snapshot_cycle_suffices_without_a_request_channel(tmp_path: Path, aeron_dir: str):
    port = free_port()
    channel = f"aeron:udp?endpoint=127.0.0.1:{port}"
    with market(tmp_path, aeron_dir, "--channel", channel, "--snapshot-interval", "0.2") as venue:
        venue.trade(3_000)
        with Receiver(channel, aeron_dir=aeron_dir) as receiver:
            venue.check(receiver)
            assert receiver.requests_sent == 0


@pytest.mark.system
@pytest.mark.parametrize("uri", ["aeron:ipc", "aeron:udp?endpoint={}", "aeron:udp?control={}|control-mode=dynamic"])
def test_a_current_receiver_leaves_the_snapshot_cycle_and_returns_if_its_requests_fail(
    tmp_path: Path, aeron_dir: str, uri: str
):
    address, unserved = (f"127.0.0.1:{port}" for port in free_ports(2))
    channel, books = uri.format(address), LossyBooks()

    def packets_per_s() -> float:
        before, started_at = publisher_counters(aeron_dir)["packets sent"], time.monotonic()
        wait_for(lambda: receiver.poll() is not None and time.monotonic() > started_at + 1.5)
        return (publisher_counters(aeron_dir)["packets sent"] - before) / (time.monotonic() - started_at)

    with (
        market(tmp_path, aeron_dir, "--channel", channel, "--snapshot-interval", "0.02") as venue,
        Receiver(channel, requests=f"aeron:udp?endpoint={unserved}", aeron_dir=aeron_dir, books=books) as receiver,
    ):
        venue.trade(3_000)
        venue.check(receiver)
        wait_for(lambda: packets_per_s() < 20)  # heartbeats
        books.loses_next = True
        venue.trade(100, seed=2)
        venue.check(receiver)
        assert receiver.feed_state.counts["skipped"] > 0


@pytest.mark.smoke
def test_a_publisher_that_is_killed_resumes_with_the_next_number(tmp_path: Path, aeron_dir: str):
    with market(tmp_path, aeron_dir) as venue, Receiver(aeron_dir=aeron_dir) as receiver:
        venue.check(receiver)  # the listing comes as a message or in a snapshot, whichever process is faster
        listener, first = Listener(receiver), receiver.feed_state.next_number
        for seed in range(4):
            venue.trade(1_500, seed)
            venue.publisher.kill()
            venue.trade(1_500, seed + 10)  # these are not published live
            venue.publisher.start()
            number = venue.next_number()
            wait_for(lambda number=number: listener.poll() and receiver.feed_state.next_number == number)
        published = np.concatenate(listener.numbers)
        assert np.array_equal(published, np.arange(first, first + len(published)))
        assert_same(receiver.books, venue.engine)
        assert receiver.feed_state.counts["skipped"] == 0


@pytest.mark.system
def test_a_publisher_without_its_log_rebuilds_it_with_the_same_numbers(tmp_path: Path, aeron_dir: str):
    with market(tmp_path, aeron_dir) as venue, Receiver(aeron_dir=aeron_dir) as receiver:
        venue.trade(2_000)
        venue.check(receiver)
        before = receiver.feed_state.next_number
        venue.publisher.kill()
        for path in venue.publisher.log_folder.iterdir():
            path.unlink()
        venue.publisher.start()
        assert venue.next_number() == before
        venue.trade(500, seed=2)
        venue.check(receiver)
        assert receiver.feed_state.counts["skipped"] == 0


@pytest.mark.system
def test_a_slow_consumer_delays_no_other_receiver_and_recovers(tmp_path: Path, aeron_dir: str):
    with market(tmp_path, aeron_dir) as venue, ExitStack() as stack:
        slow, fast = (stack.enter_context(Receiver(aeron_dir=aeron_dir)) for _ in range(2))
        slow.wait_until_current()
        fast.wait_until_current()
        trade_until(venue, fast, 160_000)  # a term buffer holds half of that
        venue.check(fast)
        venue.check(slow)


@pytest.mark.parametrize("uri", ["aeron:ipc?term-length=64k", "aeron:udp?term-length=64k|endpoint=127.0.0.1:{port}"])
def test_a_stalled_subscriber_is_evicted_and_rejoins_whatever_its_driver_s_timeouts(uri: str):
    uri, hour_ns = uri.format(port=free_port()), 3_600 * 10**9
    timeouts = {"untethered_window_limit_timeout_ns": hour_ns, "untethered_resting_timeout_ns": hour_ns}
    with MediaDriver(**DRIVER_SETTINGS, **timeouts) as driver, Aeron(driver) as aeron:
        stalled, reading = (Receiver(uri, aeron_dir=driver.dir) for _ in range(2))
        publication = aeron.add_exclusive_publication(publisher_channel(uri), MARKET_STREAM)

        def send_and_read() -> int:
            position = publication.offer(bytes(1_000))
            reading.poll()
            return position

        with stalled, reading:
            wait_for(lambda: send_and_read() > 256 << 10 and lines_of(stalled)[0].is_evicted)
            wait_for(lambda: [send_and_read(), stalled.poll(), stalled.feed_state.counts["malformed"]][-1])


def test_the_first_snapshot_cycle_runs_at_once_and_reads_no_book_without_a_subscriber(aeron_dir: str):
    with Aeron(aeron_dir) as aeron:
        cycle = SnapshotCycle(aeron.add_exclusive_publication("aeron:ipc?term-length=64k", 1), 2 * time.monotonic())
        assert not cycle.poll(SimpleNamespace(listed=1))
    assert cycle.done == 1


def trade_until(venue: PublishingVenue, fast: Receiver, messages: int) -> None:
    """Trade until the receiver `fast` reaches message number `messages`."""
    seed = 100
    while fast.feed_state.next_number < messages:
        venue.trade(4_000, seed)
        seed += 1
        for _ in range(20):
            fast.poll()


@pytest.mark.system
def test_garbage_and_endless_requests_harm_neither_publisher_nor_receivers(tmp_path: Path, aeron_dir: str):
    with market(tmp_path, aeron_dir) as venue, Receiver(aeron_dir=aeron_dir) as receiver, Aeron(aeron_dir) as aeron:
        receiver.wait_until_current()
        publication = aeron.add_exclusive_publication("aeron:ipc", REQUEST_STREAM)
        wait_for(lambda: publication.is_connected)
        valid = request(stream=4_711, count=2**32 - 2)
        channels = ("aeron:udp?endpoint=0.0.0.0:9", "aeron-spy:aeron:udp?endpoint=127.0.0.1:9", "nonsense", "")
        malformed = [os.urandom(length) for length in (0, 1, 7, 8, 60, 1_000)]
        malformed += [valid[:prefix_bytes] for prefix_bytes in range(0, len(valid), 5)]
        malformed += [request(channel=channel) for channel in channels]
        malformed += [request(version=9), request(number=2**64 - 2, stream=4_712), request(count=0), *[valid] * 500]
        for message in malformed:
            wait_for(lambda message=message: publication.offer(message) >= 0)
            receiver.poll()
        venue.trade(3_000)
        venue.check(receiver)
        assert publisher_counters(aeron_dir)["requesters"] <= 64


def request(
    number: int = 1, count: int = 10, channel: str = "aeron:ipc", stream: int = 4_713, version: int = 1
) -> bytes:
    """Encode a request whose response no one reads."""
    return MarketRequest(
        correlation_id=1,
        from_number=number,
        count=count,
        instrument=None,
        response_stream=stream,
        protocol_version=version,
        kind=MarketRequestKind.MESSAGES,
        response_channel=channel,
    ).encode()


@pytest.mark.system
def test_wait_until_current_polls_even_if_already_current(tmp_path: Path, aeron_dir: str):
    with market(tmp_path, aeron_dir) as venue, Receiver(aeron_dir=aeron_dir) as receiver:

        def was_current_without_the_last_order() -> bool:
            """False if a stall of the machine has let the books go stale first."""
            venue.check(receiver)
            before = receiver.feed_state.next_number
            venue.trade(10, seed=venue.next_id)
            number, was_current = venue.next_number(), receiver.is_current
            receiver.wait_until_current()
            assert receiver.feed_state.next_number == number or not was_current
            return was_current and number > before

        wait_for(was_current_without_the_last_order)


@pytest.mark.system
def test_a_receiver_is_not_current_when_the_feed_is_silent(tmp_path: Path, aeron_dir: str):
    with ExitStack() as stack:
        venue = stack.enter_context(market(tmp_path, aeron_dir))
        receiver = stack.enter_context(Receiver(aeron_dir=aeron_dir))
        venue.trade(100)
        venue.check(receiver)
        venue.publisher.kill()
        wait_for(lambda: receiver.poll() is not None and receiver.is_silent)
        assert not receiver.is_current


@pytest.mark.system
def test_a_receiver_raises_when_another_venues_feed_replaces_its_own(tmp_path: Path, aeron_dir: str):
    with market(tmp_path / "one", aeron_dir) as venue, Receiver(aeron_dir=aeron_dir) as receiver:
        venue.trade(100)
        venue.check(receiver)
        venue.publisher.kill()
        venue.client.close()
        venue.venue.stop()
        with SupervisedNode(tmp_path / "two" / "journal", aeron_dir=aeron_dir, options=SMALL_SEGMENTS) as other:
            with Client(other.client_config()) as client:
                client.call(instrument())
            with PublisherProcess(other.journal, tmp_path / "two" / "public", aeron_dir), pytest.raises(FeedChanged):
                wait_for(lambda: len(receiver.poll()))


@pytest.mark.system
def test_without_a_publisher_nothing_becomes_current(aeron_dir: str):
    wait_for_old_streams(aeron_dir)
    message_pattern = r"^no market data was received on aeron:ipc \(waited 0.3 s\)$"
    with Receiver(aeron_dir=aeron_dir) as receiver, pytest.raises(NoAnswer, match=message_pattern):
        receiver.wait_until_current(0.3)


@pytest.mark.system
def test_a_second_publisher_on_a_channel_is_refused(tmp_path: Path, aeron_dir: str):
    with market(tmp_path, aeron_dir) as venue:
        second = PublisherProcess(venue.venue.journal, tmp_path / "second", aeron_dir)
        with pytest.raises(Exception, match="market data on aeron:ipc"), second:
            pass


def test_a_publisher_that_closes_stderr_after_an_error_does_not_count_as_started(tmp_path: Path):
    second = PublisherProcess(tmp_path, tmp_path, "")
    script = "import os, time; os.write(2, b'taken\\n'); os.close(2); time.sleep(5)"
    second.command = [sys.executable, "-c", script]
    with pytest.raises(NodeFailed, match="did not start: taken"), second:
        pass


@pytest.mark.system
def test_the_feed_uses_the_documented_stream_id(tmp_path: Path, aeron_dir: str):
    with market(tmp_path, aeron_dir), Aeron(aeron_dir) as aeron:
        subscription = aeron.add_subscription("aeron:ipc?tether=false", MARKET_STREAM)
        wait_for(lambda: subscription.image_count == 1)
