"""The event loop in virtual time: its clocks, its repeatability, its guards, and the clients that run on it."""

import asyncio
import multiprocessing
import os
import random
import signal
import socket
import subprocess
import sys
import threading
import time
import uuid
from concurrent.futures import Executor
from contextlib import closing
from datetime import UTC, date, datetime
from decimal import Decimal
from functools import partial
from time import monotonic

import numpy as np
import pytest

from seriatim import AsyncClient, Client, ClientConfig, Link, Service, follow_async, subscribe, subscribe_async
from seriatim.aeron import Aeron
from seriatim.client import fetch_instruments
from seriatim.engine import Accepted, Instrument, NewOrder, Side
from seriatim.errors import ConfigError, Disconnected, NoAnswer, NotSimulated, OutcomeUnknown
from seriatim.marketdata import AsyncReceiver, Receiver, UpdateKind
from seriatim.simulator import SimulatedVenue

pytestmark = pytest.mark.seriatim(nodes=3, faults=())
OAK = Instrument(1, "OAK", Decimal("0.01"), Decimal(1))


@pytest.fixture
def venue():
    with SimulatedVenue(faults=(), timing="production") as created:
        yield created


@pytest.fixture
async def client():
    async with AsyncClient() as connected:
        await connected.call(OAK)
        yield connected


async def test_every_clock_is_virtual_even_if_it_was_imported_before(simulated_venue):
    start_ns, start_s = simulated_venue.now_ns, monotonic()
    for _ in range(30):
        await asyncio.sleep(0.1)
    time.sleep(2)
    assert time.time_ns() == simulated_venue.now_ns == start_ns + 5 * 10**9
    assert monotonic() == time.perf_counter() == asyncio.get_running_loop().time() == start_s + 5
    assert datetime.now(tz=UTC) == datetime.now().astimezone() == datetime.fromtimestamp(time.time(), UTC)
    assert date.today().isoformat() == time.strftime("%F") == time.strftime("%F", time.localtime(time.time()))
    assert (time.gmtime(), time.gmtime(0).tm_year) == (time.gmtime(time.time()), 1970)


def test_other_threads_and_later_code_keep_real_time(venue):
    before, seen, asked = time.time(), [], threading.Event()
    other = threading.Thread(target=lambda: (asked.wait(), seen.append(time.time())))
    other.start()

    async def program():
        asked.set()
        other.join()
        return time.time()

    assert venue.run_async(program()) < before <= seen[0] <= time.time()


@pytest.mark.usefixtures("simulated_venue")
async def test_equal_timers_fire_in_order_and_cancelled_ones_are_freed():
    loop, fired = asyncio.get_running_loop(), []
    for number in range(50):
        loop.call_later(1, fired.append, number)
    for _ in range(10_000):
        loop.call_later(9, fired.append, None).cancel()
    assert loop._timer_count < 2_000
    await asyncio.sleep(10)
    assert fired == list(range(50))


def test_a_seed_repeats_randomness_and_the_order_of_sets_of_tasks():
    async def program():
        async with AsyncClient() as client:
            await client.call(OAK)
            done, _ = await asyncio.wait([asyncio.create_task(asyncio.sleep(1, number)) for number in range(1, 40)])
            for task in done:
                await asyncio.sleep(random.random() * np.random.rand())
                await client.call(NewOrder(task.result(), 1, Side.BUY, 1, 100), key=uuid.uuid4().hex)
        return os.urandom(16), done

    def run(seed):
        with SimulatedVenue(seed, nodes=3, timing="production") as venue:
            return venue.run_async(program()), venue.order, venue.timeline()

    state = random.getstate()
    first, second, other = run(1), run(1), run(2)
    assert first[1:] == second[1:] != other[1:]
    assert first[0][0] != second[0][0]
    assert random.getstate() == state


def run_second_loop():
    with closing(asyncio.new_event_loop()) as loop:
        loop.run_until_complete(loop.create_future())


def call_into_second_loop():
    with closing(asyncio.new_event_loop()) as loop, closing(asyncio.sleep(0)) as coroutine:
        asyncio.run_coroutine_threadsafe(coroutine, loop)


@pytest.mark.parametrize(
    "attempt",
    [
        lambda _: threading.Thread(target=int).start(),
        lambda _: asyncio.to_thread(threading.Thread(target=int).start),
        lambda _: asyncio.to_thread(run_second_loop),
        lambda _: call_into_second_loop(),
        lambda _: asyncio.get_running_loop().run_in_executor(Executor(), int),
        lambda _: multiprocessing.get_context("spawn").Process(target=int).start(),
        lambda listener: asyncio.to_thread(listener.accept),
        lambda _: subprocess.run([sys.executable, "-V"], check=True),
        lambda _: asyncio.create_subprocess_exec(sys.executable, "-V"),
        lambda listener: socket.create_connection(listener.getsockname()),
        lambda listener: asyncio.open_connection(*listener.getsockname()),
        lambda listener: asyncio.get_running_loop().add_reader(listener.fileno(), int),
        lambda _: asyncio.start_server(print, "127.0.0.1"),
        lambda _: Link().connect(),
        lambda _: Receiver(),
        lambda _: subscribe(),
        lambda _: Aeron(),
    ],
)
def test_the_real_world_is_refused(venue, attempt):
    async def program():
        await attempt(listener)

    with socket.create_server(("127.0.0.1", 0)) as listener, pytest.raises(NotSimulated):
        venue.run_async(program())


@pytest.mark.parametrize("create", [AsyncClient, AsyncReceiver, follow_async, subscribe_async])
def test_an_object_from_before_the_program_does_not_reach_a_live_venue(venue, create):
    with pytest.raises(NotSimulated, match="inside the coroutine"):
        venue.run_async(create().__aenter__())


def test_an_error_that_nobody_awaited_fails_the_run_even_after_a_cancel(venue):
    async def fail():
        raise KeyError

    async def program(awaits):
        task = asyncio.create_task(fail())
        await asyncio.sleep(1)
        task.cancel()
        if awaits:
            await asyncio.gather(task, return_exceptions=True)

    venue.run_async(program(True))
    with pytest.raises(KeyError):
        venue.run_async(program(False))


def test_a_program_that_hangs_is_told_where(venue):
    async def stuck():
        await asyncio.Event().wait()

    with pytest.raises(NoAnswer, match=r"stuck waits at .*test_virtual_loop"):
        venue.run_async(stuck())


def test_ctrl_c_lets_the_program_clean_up(venue, request):
    request.addfinalizer(
        partial(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
    )

    async def interrupt():
        signal.raise_signal(signal.SIGINT)
        steps.append("the task's step is completed")

    steps = []

    async def program():
        async with AsyncClient() as client, asyncio.TaskGroup() as tasks:
            tasks.create_task(interrupt())
            try:
                await asyncio.sleep(5)
            finally:
                await client.publish("bye", b"")

    with pytest.raises(KeyboardInterrupt):
        venue.run_async(program())
    assert venue.subscribe().receive(0).topic == "bye"
    assert steps


def test_it_runs_inside_another_event_loop_as_in_a_notebook(venue):
    async def cell():
        return venue.run_async(asyncio.sleep(60, 1)) + await asyncio.sleep(0, 2)

    assert asyncio.run(cell()) == 3


def test_fast_timing_and_a_function_are_refused(venue):
    with SimulatedVenue() as fast, pytest.raises(ConfigError, match="production"):
        fast.run_async(None)
    with pytest.raises(ConfigError, match="coroutine"):
        venue.run_async(asyncio.sleep)


@pytest.mark.usefixtures("simulated_venue")
async def test_a_program_that_polls_makes_progress(client):
    await client.submit(NewOrder(1, 1, Side.BUY, 1, 100))
    while not len(events := client.poll()):
        await asyncio.sleep(0)
    assert isinstance(events.typed()[0], Accepted)


async def test_tasks_run_during_a_blocking_call_of_the_venue(client, simulated_venue):
    simulated_venue.pause(simulated_venue.leader())
    call = asyncio.create_task(asyncio.wait_for(client.call(NewOrder(1, 1, Side.BUY, 1, 100)), 0.25))
    simulated_venue.leader()
    assert isinstance(call.exception(), TimeoutError)
    assert simulated_venue.check().live_orders == 1


async def test_a_client_keeps_its_own_timeouts(simulated_venue):
    async with AsyncClient(ClientConfig(timeout_s=2, reconnect_s=3)) as client:
        for member in simulated_venue.members:
            simulated_venue.kill(member)
        start_s = monotonic()
        with pytest.raises((OutcomeUnknown, Disconnected)):
            await client.call(OAK)
        assert 2 <= monotonic() - start_s <= 5.1


@pytest.mark.usefixtures("simulated_venue")
async def test_a_late_receiver_gets_a_snapshot_and_ends_at_close(client):
    async def kinds():
        return [kind async for updates in feed for kind in updates["kind"].tolist()]

    await client.call(NewOrder(1, 1, Side.BUY, 1, 100))
    async with AsyncReceiver() as feed:
        reader = asyncio.create_task(kinds())
        await client.call(NewOrder(2, 1, Side.BUY, 2, 100))
        assert feed.is_current
        assert feed.orders(1, Side.BUY)["shown"].tolist() == [1, 2]
    assert await reader == [UpdateKind.SNAPSHOT, UpdateKind.ORDER_ADDED, UpdateKind.LEVEL_CHANGED]


@pytest.mark.parametrize("content", ["order", "events"])
async def test_a_follower_continues_after_its_position_through_a_failover(client, simulated_venue, content):
    async def read(count, after=None):
        async with follow_async(content=content, after=after, journal="anywhere") as follower:
            objects = follower.objects()
            return [await anext(objects) for _ in range(count)], follower.position

    live = asyncio.create_task(read(12))
    simulated_venue.kill_leader()
    for number in range(1, 13):
        await client.call(NewOrder(number, 1, Side.BUY if number % 2 else Side.SELL, 1, 100))
    items, _ = await live
    for count in range(1, 12):
        first, position = await read(count)
        assert first + (await read(12 - count, position))[0] == items


async def test_queries_subscriptions_and_requests(client, simulated_venue):
    class Echo(Service):
        topics = ("echo",)

        def on_message(self, message):
            if message.topic == "echo":
                self.reply(message, message.payload)

    simulated_venue.service(Echo)
    await client.call(NewOrder(7, 1, Side.BUY, 1, 100))
    assert (await client.orders()).orders["cl_ord_id"].tolist() == [7]
    assert list(await asyncio.to_thread(fetch_instruments, client.config)) == [OAK]
    assert (await client.request("echo", b"old")).payload == b"old"
    with pytest.raises(NoAnswer, match="service"):
        await client.request("other", b"", timeout_s=1)
    async with subscribe_async("echo", start="now") as messages:
        assert await messages.receive(1) is None
        with Client() as blocking:
            blocking.publish("echo", b"new")
        assert (await anext(messages)).payload == b"new"


@pytest.mark.usefixtures("simulated_venue", "client")
async def test_a_receiver_is_current_only_while_it_is_read():
    async with AsyncReceiver() as feed:
        await feed.wait_until_current()
        reader = asyncio.create_task(asyncio.wait_for(anext(feed), 4))
        await asyncio.sleep(3)
        assert feed.is_current
        with pytest.raises(TimeoutError):
            await reader
        assert feed.is_current
        await asyncio.sleep(2.1)
        assert (feed.is_current, feed.live_publishers) == (False, 0)
        await feed.poll()
        assert feed.is_current


@pytest.mark.usefixtures("simulated_venue", "client")
async def test_a_blocking_client_queries_its_orders():
    with Client() as blocking:
        blocking.call(NewOrder(7, 1, Side.BUY, 1, 100))
        assert blocking.orders().orders["cl_ord_id"].tolist() == [7]
