"""Market data and followers in event loops: nothing is lost to a cancellation, and the loop never blocks."""

import asyncio
import os
import random
import select
import threading
import time
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any
from unittest.mock import patch

import numpy as np
import pytest

from seriatim import follow, follow_async
from seriatim.aeron import AeronError, CncFile
from seriatim.engine import CancelOrder
from seriatim.errors import ConfigError, Disconnected, NoAnswer, UsedAfterFork
from seriatim.journal import JournalClosed
from seriatim.marketdata import AsyncReceiver, Receiver, UpdateKind
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.services import RecorderProcess
from tests.bus.bus_help import suspended
from tests.marketdata.market_help import HEARTBEAT_TYPE_ID, UNKNOWN_ORDER_ID, PublishingVenue, assert_same, market
from tests.waiting import TIMEOUT_S, wait_for


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PublishingVenue]:
    folder = tmp_path_factory.mktemp("feeds")
    with (
        market(folder, None) as venue,
        RecorderProcess(venue.venue.journal, folder / "log", aeron_dir=venue.venue.aeron_dir),
    ):
        yield venue


def last_seq(venue: PublishingVenue) -> int:
    return int(venue.client.call(CancelOrder(UNKNOWN_ORDER_ID))["seq"][-1])


def trade_in_bursts(venue: PublishingVenue) -> None:
    for seed in range(40):
        venue.trade(10, seed)


async def collect_with_cancellations(iterator: AsyncIterator[Any], is_done: Callable[[list[Any]], bool]) -> list[Any]:
    """Collect items while waits time out, or are cancelled, at random moments."""
    items, rng = [], random.Random(1)
    async with asyncio.timeout(TIMEOUT_S):
        while not is_done(items):
            with suppress(TimeoutError):
                async with asyncio.timeout(rng.choice([0, 1e-4, 2e-3])):
                    items.append(await anext(iterator))
            task = asyncio.ensure_future(anext(iterator))
            for _ in range(rng.randrange(6)):
                await asyncio.sleep(0)
            task.cancel()
            await asyncio.wait([task])
            if not task.cancelled():
                items.append(task.result())
    return items


def worker_threads() -> list[threading.Thread]:
    names = "seriatim-receiver_", "seriatim-follower_"
    return [thread for thread in threading.enumerate() if thread.name.startswith(names)]


async def check_receives_everything(receiver: AsyncReceiver, venue: PublishingVenue, trade: Callable[[], None]) -> None:
    def trade_to_the_end() -> int:
        trade()
        return venue.next_number()

    await receiver.wait_until_current(TIMEOUT_S)
    first, end = receiver.feed_state.next_number, asyncio.create_task(asyncio.to_thread(trade_to_the_end))
    batches = await collect_with_cancellations(
        receiver, lambda _: end.done() and receiver.feed_state.next_number == end.result()
    )
    updates = np.concatenate(batches)
    assert updates["number"][updates["kind"] != UpdateKind.SNAPSHOT].tolist() == list(range(first, end.result()))
    assert_same(receiver.books, venue.engine)


def test_a_receiver_loses_no_update_to_cancellations(venue: PublishingVenue):
    async def main() -> None:
        async with AsyncReceiver(aeron_dir=venue.venue.aeron_dir) as receiver:
            await check_receives_everything(receiver, venue, lambda: trade_in_bursts(venue))

    asyncio.run(main())


def test_a_receiver_yields_one_empty_batch_when_the_feed_falls_silent(venue: PublishingVenue):
    async def main() -> None:
        async with asyncio.timeout(TIMEOUT_S), AsyncReceiver(aeron_dir=venue.venue.aeron_dir) as receiver:
            await receiver.wait_until_current(TIMEOUT_S)
            with suspended(venue.publisher):
                while len(await anext(receiver)):
                    pass
                assert not receiver.is_current
                with pytest.raises(TimeoutError):
                    await asyncio.wait_for(anext(receiver), 0.1)

    asyncio.run(main())


@pytest.mark.parametrize("source", ["journal", "channel"])
def test_a_follower_loses_no_command_to_cancellations(venue: PublishingVenue, source: str):
    settings = {"journal": venue.venue.journal} if source == "journal" else {"channel": "aeron:ipc"}

    async def main() -> None:
        first = last_seq(venue)
        async with follow_async(first, aeron_dir=venue.venue.aeron_dir, **settings) as follower:
            assert follower.next_seq == first
            trading = asyncio.create_task(asyncio.to_thread(trade_in_bursts, venue))
            items = await collect_with_cancellations(follower.objects(), lambda items: len(items) > 400)
            assert [item.seq for item in items] == list(range(first, first + len(items)))
            assert follower.next_seq > items[-1].seq
            await trading

    asyncio.run(main())


@pytest.mark.system
def test_a_receiver_reports_a_lost_driver_and_reconnects_off_the_loop(tmp_path: Path):
    def has_client() -> bool:
        with suppress(AeronError, OSError), CncFile(venue.venue.aeron_dir) as file:
            return any("seriatim-receiver" in counter.label for counter in file.counters.find(HEARTBEAT_TYPE_ID))
        return False

    async def main() -> None:
        async with asyncio.timeout(2 * TIMEOUT_S), AsyncReceiver(aeron_dir=venue.venue.aeron_dir) as receiver:
            await receiver.wait_until_current(TIMEOUT_S)
            venue.venue.kill()  # and its embedded driver
            assert len(await anext(receiver)) == 0
            assert not receiver.is_current
            venue.venue.start()
            wait_for(has_client)  # the loop is blocked meanwhile
            await check_receives_everything(receiver, venue, lambda: trade_in_bursts(venue))

    with market(tmp_path, None) as venue:
        asyncio.run(main())


@pytest.fixture(params=["receiver", "follower"])
def open_feed(request: pytest.FixtureRequest, venue: PublishingVenue) -> Callable[..., Any]:
    """Creates either kind of feed, with no history to read."""

    def create(aeron_dir: str = venue.venue.aeron_dir) -> Any:
        if request.param == "receiver":
            return AsyncReceiver(aeron_dir=aeron_dir)
        return follow_async(last_seq(venue) + 1, channel="aeron:ipc", aeron_dir=aeron_dir)

    return create


def test_closing_ends_the_iteration_of_other_tasks(open_feed: Callable[..., Any]):
    async def drain(feed: AsyncIterator[Any]) -> None:
        async for _ in feed:
            pass

    async def main() -> None:
        async with open_feed() as feed:
            tasks = [asyncio.create_task(drain(feed)) for _ in range(2)]
            assert not (await asyncio.wait(tasks, timeout=0.05))[0]
        await asyncio.wait_for(asyncio.gather(*tasks), TIMEOUT_S)
        await feed.close()

    asyncio.run(main())
    wait_for(lambda: not worker_threads())


def test_a_feed_that_is_cancelled_while_it_opens_is_closed(open_feed: Callable[..., Any]):
    async def main() -> None:
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0), feed:
                pass

    feed = open_feed()
    asyncio.run(main())
    wait_for(lambda: not worker_threads())


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_a_forked_child_gets_an_error_and_leaves_the_feed_open(open_feed: Callable[..., Any]):
    def step(awaitable: Any) -> type[BaseException] | None:
        try:
            awaitable.send(None)
        except BaseException as error:
            return type(error)
        return None

    async def main() -> None:
        async with open_feed() as feed:
            if not (child := os.fork()):
                os._exit((step(anext(feed)), step(feed.close())) != (UsedAfterFork, StopIteration))
            assert os.waitpid(child, 0)[1] == 0

    asyncio.run(main())


def test_configuration_errors_are_raised_on_entering_the_context(tmp_path: Path):
    async def main() -> None:
        for feed in (AsyncReceiver(aeron_dir=str(tmp_path)), follow_async(0, journal=tmp_path)):
            with pytest.raises(ConfigError, match=r"no media driver|from_seq"):
                async with feed:
                    pass

    asyncio.run(main())


def test_waiting_for_a_silent_feed_times_out_with_the_reason(venue: PublishingVenue):
    async def main() -> None:
        channel = f"aeron:udp?endpoint=127.0.0.1:{free_port()}"
        async with AsyncReceiver(channel, aeron_dir=venue.venue.aeron_dir) as receiver:
            with pytest.raises(NoAnswer, match="no market data"):
                await receiver.wait_until_current(0.01)

    asyncio.run(main())


def test_idle_receivers_are_polled_only_for_heartbeats_and_snapshots(venue: PublishingVenue):
    async def async_polls() -> int:
        async with AsyncReceiver(aeron_dir=venue.venue.aeron_dir) as receiver:
            await receiver.wait_until_current(TIMEOUT_S)
            with patch.object(receiver.books, "updates", wraps=receiver.books.updates) as polls, suppress(TimeoutError):
                await asyncio.wait_for(anext(receiver), 0.5)
            return polls.call_count

    assert asyncio.run(async_polls()) < 50
    with Receiver(aeron_dir=venue.venue.aeron_dir) as receiver:
        receiver.wait_until_current(TIMEOUT_S)
        polls, deadline = 0, time.monotonic() + 0.5
        while time.monotonic() < deadline:
            polls += len(select.select([receiver], [], [], TIMEOUT_S)[0])
            receiver.poll()
        assert polls < 50


def poll_when_readable(feed: Any, is_done: Callable[[], bool]) -> None:
    def step() -> bool:
        assert select.select([feed], [], [], TIMEOUT_S)[0]
        feed.poll()
        return is_done()

    wait_for(step)


def test_a_select_loop_reads_both_feeds_and_sleeps_while_they_are_idle(venue: PublishingVenue):
    with Receiver(aeron_dir=venue.venue.aeron_dir) as receiver, follow(journal=venue.venue.journal) as follower:
        descriptors = receiver.fileno(), follower.fileno()
        venue.trade(100)
        number, seq = venue.next_number(), last_seq(venue)
        poll_when_readable(receiver, lambda: receiver.is_current and receiver.feed_state.next_number == number)
        poll_when_readable(follower, lambda: follower.next_seq > seq)
        assert_same(receiver.books, venue.engine)
        for feed in (receiver, follower):
            poll_when_readable(feed, lambda feed=feed: not select.select([feed], [], [], 0)[0])
    for descriptor, feed in zip(descriptors, (receiver, follower), strict=True):
        with suppress(FileNotFoundError):
            assert "anon_inode" not in str(Path(f"/proc/self/fd/{descriptor}").readlink())
        with pytest.raises((Disconnected, JournalClosed)):
            feed.fileno()
