"""A receiver that is not polled stays out of the others' way, and afterwards gets every message."""

import signal
import time
from contextlib import ExitStack
from pathlib import Path

import numpy as np
import pytest

from seriatim.aeron import Aeron, CncFile, MessageBatch
from seriatim.errors import ConfigError
from seriatim.marketdata import Receiver, recovery, requester, streams
from seriatim.marketdata.line import Line
from seriatim.marketdata.outbox import RESTING_TIMEOUT_NS, open_stream, outbox_of
from seriatim.marketdata.rejoin import DELAY_MAX_S, DELAY_MIN_S, PAUSE_S, STEADY_S, RejoinPolicy
from seriatim.marketdata.settings import MARKET_STREAM
from seriatim.venue.supervisor.helpers import free_port
from tests.marketdata.market_help import Listener, PublishingVenue, market
from tests.waiting import wait_for

PAGE = 10_000
SUBSCRIBER_POSITION_TYPE_ID = 4


def seconds_until_rejoin(policy: RejoinPolicy, now: float, poll_interval_s: float) -> float:
    polls = 0
    while not policy.try_rejoin(now + polls * poll_interval_s):
        policy.on_poll(now + polls * poll_interval_s, is_evicted=True)
        polls += 1
    return polls * poll_interval_s


def test_a_program_that_keeps_pausing_rejoins_ever_later_unless_it_polls_steadily():
    policy, now, delays = RejoinPolicy(), 1_000.0, []
    assert not policy.try_rejoin(now)
    for _ in range(8):
        delays.append(seconds_until_rejoin(policy, now, 0.5))
        now += delays[-1] + 1
    assert delays == [1, 2, 4, 8, 16, 32, DELAY_MAX_S, DELAY_MAX_S]
    assert STEADY_S <= seconds_until_rejoin(policy, now, PAUSE_S / 2) < STEADY_S + PAUSE_S
    assert seconds_until_rejoin(policy, now + 2 * DELAY_MAX_S, 0.5) == DELAY_MIN_S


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
        return idle._streams.lines[0]._messages.closed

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
        (line,), was_connected = paused._streams.lines, []

        def is_replaced() -> bool:
            was_connected.append(not line.is_evicted)
            listener.poll()
            return line not in paused._streams.lines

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
        (line,) = receiver._streams.lines
        venue.trade(5_000)
        venue.check(receiver)
        venue.publisher.process.send_signal(signal.SIGSTOP)
        wait_for(lambda: receiver.poll() is None or receiver.is_silent)
        venue.publisher.process.send_signal(signal.SIGCONT)
        assert receiver._streams.lines == [line]


def miss_messages(venue: PublishingVenue, commands: int) -> None:
    venue.publisher.kill()
    venue.trade(commands)
    venue.publisher.start()


@pytest.mark.system
def test_a_gap_of_many_pages_is_filled_although_the_receiver_pauses(
    tmp_path: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(recovery, "MESSAGES_PER_REQUEST_MAX", PAGE)
    with market(tmp_path, aeron_dir) as venue, ExitStack() as stack:
        complete, impatient = (stack.enter_context(Receiver(aeron_dir=aeron_dir, gap_max=n)) for n in (None, PAGE))
        venue.trade(100)
        venue.check(impatient)
        venue.check(complete)
        listener, first = Listener(complete), complete.feed_state.next_number
        miss_messages(venue, 40_000)
        assert venue.next_number() > first + 5 * PAGE
        wait_for(lambda: listener.poll() is None or complete.feed_state.next_number > first + PAGE)
        time.sleep(max(recovery.GIVE_UP_S, requester.STALLED_S) + 0.5)
        listener.check_complete(venue)
        assert max(map(len, listener.numbers)) < 3 * PAGE
        venue.check(impatient)
        assert impatient.feed_state.counts["skipped"] == 1


@pytest.mark.system
def test_a_receiver_outwaits_a_publisher_that_drops_its_requests(tmp_path: Path, aeron_dir: str, monkeypatch):
    monkeypatch.setattr(recovery, "GIVE_UP_S", 0.5)
    with market(tmp_path, aeron_dir) as venue, Receiver(aeron_dir=aeron_dir) as receiver:
        venue.trade(100)
        venue.check(receiver)
        listener = Listener(receiver)
        with monkeypatch.context() as dropping:
            dropping.setattr(Line, "request", lambda *_: True)
            miss_messages(venue, 100)
            wait_for(lambda: listener.poll() is None or receiver.feed_state.gap)
            deadline = time.monotonic() + 3 * recovery.GIVE_UP_S
            wait_for(lambda: listener.poll() is None or time.monotonic() > deadline)
        listener.check_complete(venue)


@pytest.mark.system
def test_the_packets_beyond_a_filled_gap_are_applied_over_many_polls(tmp_path: Path, aeron_dir: str, monkeypatch):
    monkeypatch.setattr(streams, "DRAIN_PACKETS_MAX", 10)
    with market(tmp_path, aeron_dir) as venue, Receiver(aeron_dir=aeron_dir) as receiver:
        venue.trade(100)
        venue.check(receiver)
        listener, snapshots = Listener(receiver), receiver.feed_state.counts["snapshots"]
        with monkeypatch.context() as dropping:
            dropping.setattr(Line, "request", lambda *_: True)
            miss_messages(venue, 100)
            wait_for(lambda: listener.poll() is None or receiver.feed_state.gap)
            venue.trade(5_000)
            end = venue.next_number()
            wait_for(lambda: listener.poll() is None or receiver._streams.lines[0].next_number == end)
        wait_for(listener.poll)
        assert (receiver.feed_state.next_number, receiver.feed_state.counts["snapshots"]) == (end, snapshots)
        assert max(map(len, listener.numbers)) < 1_000
        listener.check_complete(venue)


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
