"""A receiver that is not polled stays out of the others' way, and afterwards gets every message."""

import signal
import time
from contextlib import ExitStack
from pathlib import Path

import numpy as np
import pytest

from seriatim.aeron import Aeron, CncFile, MessageBatch
from seriatim.errors import ConfigError
from seriatim.marketdata import Receiver, requester
from seriatim.marketdata.outbox import RESTING_TIMEOUT_NS, open_stream, outbox_of
from seriatim.marketdata.settings import MARKET_STREAM, MESSAGES_PER_REQUEST_MAX
from seriatim.venue.supervisor.helpers import free_port
from tests.marketdata.market_help import Listener, PublishingVenue, lines_of, market
from tests.waiting import wait_for

PAGE = MESSAGES_PER_REQUEST_MAX
SUBSCRIBER_POSITION_TYPE_ID = 4


@pytest.mark.parametrize("gap_max", [-1, 1.5, True])
def test_an_invalid_gap_max_is_named(gap_max: int):
    with pytest.raises(ConfigError, match="gap_max"):
        Receiver(gap_max=gap_max)


def subscribers(aeron_dir: str) -> int:
    """The number of positions that the driver keeps in the feed's window."""
    with CncFile(aeron_dir) as file:
        # A label: sub-pos: registration session stream channel
        positions = file.counters.find(SUBSCRIBER_POSITION_TYPE_ID)
        return sum(each.label.split()[3] == str(MARKET_STREAM) for each in positions)


def trade_until_evicted(venue: PublishingVenue, idle: Receiver, reading: Receiver) -> None:
    def is_evicted() -> bool:
        venue.trade(1_000, seed=venue.next_id)
        reading.poll()
        return lines_of(idle)[0].is_evicted

    wait_for(is_evicted)
    venue.check(reading)


@pytest.mark.system
@pytest.mark.parametrize("uri", ["aeron:ipc?term-length=256k", "aeron:udp?term-length=256k|endpoint=127.0.0.1:{}"])
def test_an_idle_receiver_is_evicted_once_and_then_gets_every_message(uri: str, tmp_path: Path, aeron_dir: str):
    channel = uri.format(free_port())
    with market(tmp_path, aeron_dir, "--channel", channel) as venue, ExitStack() as stack:
        idle, reading = (
            stack.enter_context(Receiver(channel, requests="aeron:ipc", aeron_dir=aeron_dir)) for _ in range(2)
        )
        venue.check(reading)
        wait_for((listener := Listener(idle)).poll)
        for _ in range(2):
            trade_until_evicted(venue, idle, reading)
            time.sleep(2 * RESTING_TIMEOUT_NS / 1e9)
            assert subscribers(aeron_dir) == 1
            assert not idle.is_current
            listener.check_complete(venue)


@pytest.mark.system
def test_an_overrun_receiver_replaces_its_line_before_aeron_times_it_out(tmp_path: Path, aeron_dir: str):
    channel = f"aeron:udp?term-length=1m|control=127.0.0.1:{free_port()}|control-mode=dynamic"
    with market(tmp_path, aeron_dir, "--channel", channel) as venue, ExitStack() as stack:
        paused, reading = (
            stack.enter_context(Receiver(channel, requests="aeron:ipc", aeron_dir=aeron_dir)) for _ in range(2)
        )
        venue.check(reading)
        wait_for((listener := Listener(paused)).poll)
        while reading.feed_state.next_number < 30_000:
            venue.trade(1_000, seed=venue.next_id)
            venue.check(reading)
        (line,), was_connected = lines_of(paused), []

        def is_replaced() -> bool:
            was_connected.append(not lines_of(paused)[0].is_evicted)
            listener.poll()
            return line.serial not in [each.serial for each in lines_of(paused)]

        wait_for(is_replaced)
        assert was_connected[-1]
        listener.check_complete(venue)


@pytest.mark.system
def test_a_line_that_is_only_silent_is_kept(tmp_path: Path, aeron_dir: str):
    channel = f"aeron:udp?control=127.0.0.1:{free_port()}|control-mode=dynamic"
    with (
        market(tmp_path, aeron_dir, "--channel", channel) as venue,
        Receiver(channel, requests="aeron:ipc", aeron_dir=aeron_dir) as receiver,
    ):
        (line,) = lines_of(receiver)
        venue.trade(5_000)
        venue.check(receiver)
        venue.publisher.process.send_signal(signal.SIGSTOP)
        wait_for(lambda: receiver.poll() is None or receiver.is_silent)
        venue.publisher.process.send_signal(signal.SIGCONT)
        assert [each.serial for each in lines_of(receiver)] == [line.serial]


def miss_messages(venue: PublishingVenue, commands: int) -> None:
    venue.publisher.kill()
    venue.trade(commands)
    venue.publisher.start()


@pytest.mark.system
def test_a_gap_of_many_pages_is_filled_although_the_receiver_pauses(tmp_path: Path, aeron_dir: str):
    with market(tmp_path, aeron_dir) as venue, ExitStack() as stack:
        complete, impatient = (stack.enter_context(Receiver(aeron_dir=aeron_dir, gap_max=n)) for n in (None, PAGE))
        venue.trade(100)
        venue.check(impatient)
        venue.check(complete)
        listener, first = Listener(complete), complete.feed_state.next_number
        miss_messages(venue, 300_000)
        assert venue.next_number() > first + 2 * PAGE
        wait_for(lambda: listener.poll() is None or complete.feed_state.next_number > first + PAGE)
        time.sleep(requester.STALLED_S + 0.5)
        listener.check_complete(venue)
        assert max(map(len, listener.numbers)) < PAGE
        venue.check(impatient)
        assert impatient.feed_state.counts["skipped"] == 1


def test_the_publisher_drops_nothing_while_a_subscriber_holds_up_a_fast_feed(aeron_dir: str):
    count, length, batch = 30_000, 1_000, MessageBatch()  # 100 MB/s, for the 300 ms until an eviction
    with Aeron(aeron_dir) as aeron, ExitStack() as stack:
        subscription = aeron.add_subscription("aeron:ipc", 77)
        outbox = outbox_of(stream := open_stream(aeron, stack, "aeron:ipc", 77))
        wait_for(lambda: stream.is_connected)
        for _ in range(count):
            outbox.send(np.zeros(length, np.uint8), np.zeros(1, np.uint64), np.full(1, length, np.uint64))
        received = []
        wait_for(lambda: received.append(subscription.poll_batch(batch)) or (outbox.flush() and not received[-1]))
        assert (outbox.dropped, outbox.sent) == (0, count)
