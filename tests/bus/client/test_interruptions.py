"""Signals, cancellations, forks and closes at random moments: every event still arrives once and in order."""

import asyncio
import os
import random
import signal
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from itertools import count

import numpy as np
import pytest

from seriatim.client import AsyncClient, Client, Link
from seriatim.config import IPC, ClientConfig
from seriatim.engine import COMMAND, CommandKind, EventArray, EventKind, NewOrder, OrdType, Side, TimeInForce
from seriatim.errors import Disconnected, UsedAfterFork
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS, instrument, send_all
from tests.venue import Venue
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system

INTERRUPTIONS = 3_000
INSTRUMENTS = count(1)


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory, aeron_dir: str) -> Iterator[SupervisedNode]:
    parts = {"node": ("--durability", "relaxed"), "recorder": SMALL_SEGMENTS}
    with Venue(tmp_path_factory.mktemp("interruptions"), aeron_dir=aeron_dir, listing=(), **parts) as venue:
        yield venue.node


@pytest.fixture
def config(node: SupervisedNode) -> ClientConfig:
    return node.client_config(recorder=IPC, timeout_s=TIMEOUT_S)


@pytest.fixture
def book(config: ClientConfig) -> int:
    """The id of an instrument that no other test trades."""
    with Client(config) as operator:
        operator.call(instrument(number := next(INSTRUMENTS)))
    return number


def crossing_order(book: int, cl_ord_id: int) -> NewOrder:
    """Build a buy for an odd id and a matching sell for an even id, so that calls also cause passive fills."""
    return NewOrder(cl_ord_id, book, Side.BUY if cl_ord_id % 2 else Side.SELL, 1, 100)


def keys(batches: list[EventArray]) -> list[tuple[int, int, int]]:
    return [key for rows in batches for key in rows[["seq", "index", "order_id"]].tolist()]


def check_stream(
    config: ClientConfig, session: int, poll_batches: list[EventArray], call_batches: list[EventArray]
) -> None:
    """Assert that each recorded event was returned once, by a call or a poll, and that polls kept the order."""
    with Client(config, session=session, last_event=0) as replayer:
        last = replayer.orders().last_event.number
        recorded = keys(list(replayer.events(until=lambda _: replayer.last_event.number == last)))
    from_calls = keys(call_batches)
    assert sorted(from_calls + keys(poll_batches)) == sorted(recorded)
    taken = set(from_calls)
    assert keys(poll_batches) == [key for key in recorded if key not in taken]


class Interrupted(BaseException):
    pass


@contextmanager
def random_signals(handler: Callable[..., None]) -> Iterator[None]:
    """Run `handler` at random moments. A child sends the signals, because a thread would need the GIL for that."""
    previous, parent = signal.signal(signal.SIGUSR1, handler), os.getpid()
    if (child := os.fork()) == 0:
        while os.getppid() == parent:
            time.sleep(random.uniform(0, 0.0004))
            os.kill(parent, signal.SIGUSR1)
        os._exit(0)
    try:
        yield
    finally:
        os.kill(child, signal.SIGKILL)
        os.waitpid(child, 0)
        signal.signal(signal.SIGUSR1, previous)


def test_interrupts_forks_and_closes_lose_no_event(config: ClientConfig, book: int):
    rng, ids = random.Random(1), count(1)
    poll_batches, call_batches, interruptions, is_armed = [], [], 0, False

    def interrupt(*_: object) -> None:
        nonlocal is_armed
        if is_armed:
            is_armed = False
            raise Interrupted

    with Client(config) as client, random_signals(interrupt):
        while interruptions < INTERRUPTIONS:
            order, action, own, others = crossing_order(book, next(ids)), rng.random(), None, None
            try:
                is_armed = True
                if action < 0.6:
                    own = client.call(order)
                elif action < 0.7:
                    client.submit(order)
                    others = client.wait_all()
                else:
                    others = client.poll(1 + int(action * 1_000) % 4)
                is_armed = False
            except Interrupted:
                interruptions += 1
                if interruptions % 500 == 0:
                    client.close()
                    client.connect()
                elif interruptions % 500 == 250:
                    check_unusable_in_a_child(client)
            call_batches += [] if own is None else [own]
            poll_batches += [] if others is None else [others]
        call_batches.append(client.call(crossing_order(book, next(ids))))
        poll_batches += client.events(timeout_s=0.2)
    check_stream(config, client.session, poll_batches, call_batches)


def check_unusable_in_a_child(client: Client) -> None:
    if (child := os.fork()) == 0:
        code = 1
        try:
            client.close()
            client.poll()
        except UsedAfterFork:
            code = 0
        finally:
            os._exit(code)
    assert os.waitpid(child, 0)[1] == 0


def test_a_forked_child_of_a_link_exits_cleanly(config: ClientConfig):
    with Link(config) as link:
        session = link.session()
        link.fileno()
        if (child := os.fork()) == 0:
            try:
                link.close()
                del link, session
            finally:
                os._exit(0)
        assert os.waitpid(child, 0)[1] == 0
        assert len(session.call(NewOrder(1, 0, Side.BUY, 1, 100))) == 1


def test_cancellations_lose_no_event(config: ClientConfig, book: int):
    rng, ids = random.Random(2), count(1)
    poll_batches, call_batches, cancellations = [], [], 0

    async def call(client: AsyncClient) -> None:
        order = crossing_order(book, next(ids))
        own = await client.call(order)
        assert own["cl_ord_id"].tolist() == [order.cl_ord_id] * len(own) != []
        call_batches.append(own)

    async def read(client: AsyncClient) -> None:
        async for batch in client.events():
            poll_batches.append(batch)

    async def run() -> int:
        nonlocal cancellations
        async with AsyncClient(config) as client:
            while cancellations < INTERRUPTIONS or not call_batches:
                tasks = [asyncio.create_task(work(client)) for work in (read, *[call] * 8)]
                for task in rng.sample(tasks, len(tasks)):
                    for _ in range(rng.randrange(3)):
                        await asyncio.sleep(0)
                    task.cancel()
                results = await asyncio.gather(*tasks, return_exceptions=True)
                assert {type(result) for result in results} <= {asyncio.CancelledError, type(None)}
                cancellations += sum(result is not None for result in results)
            await call(client)
            poll_batches.extend([batch async for batch in client.events(timeout_s=0.2)])
            return client.session

    check_stream(config, asyncio.run(run()), poll_batches, call_batches)
    assert len(call_batches) > 1


def test_iteration_gives_typed_events_beside_calls_and_ends_at_close(config: ClientConfig, book: int):
    async def run() -> list[str]:
        async with AsyncClient(config) as client:
            iteration = asyncio.create_task(names(client))
            await client.submit(crossing_order(book, 1))
            await client.call(crossing_order(book, 2))
            with pytest.raises(TimeoutError):  # a task that is always answered at once can still be cancelled
                await asyncio.wait_for(keep_calling(client), 0.05)
            await client.wait_all()
        return await asyncio.wait_for(iteration, TIMEOUT_S)

    async def keep_calling(client: AsyncClient) -> None:
        while True:
            await client.call(NewOrder(3, 0, Side.BUY, 1, 100))

    async def names(client: AsyncClient) -> list[str]:
        return [type(event).__name__ async for event in client]

    assert asyncio.run(run())[:2] == ["Accepted", "Filled"]


def test_threads_and_signal_handlers_each_get_their_own_responses(config: ClientConfig, book: int):
    ids, handled = count(1), []

    def trade(client: Client, calls: int) -> None:
        for cl_ord_id in (next(ids) for _ in range(calls)):
            assert set(client.call(crossing_order(book, cl_ord_id))["cl_ord_id"].tolist()) == {cl_ord_id}
            assert client.answered < client.next_number

    def interrupt(client: Client) -> None:
        trade(client, 500)
        while len(handled) < 20:
            seen = len(handled)
            os.kill(os.getpid(), signal.SIGUSR1)
            while len(handled) == seen:
                trade(client, 1)

    with Client(config) as client, ThreadPoolExecutor() as pool:
        previous = signal.signal(signal.SIGUSR1, lambda *_: handled.append(trade(client, 1)))
        try:
            others = pool.submit(trade, client, 500), pool.submit(interrupt, client)
            while not all(other.done() for other in others):
                trade(client, 1)
        finally:
            signal.signal(signal.SIGUSR1, previous)
        assert [other.exception() for other in others] == [None, None]


def test_closing_ends_another_threads_wait(config: ClientConfig):
    with Client(config) as client, ThreadPoolExecutor() as pool:
        waiting = pool.submit(client.wait, 600.0)
        client.close()
        assert isinstance(waiting.exception(60), Disconnected)


def sells(book: int, number: int) -> np.ndarray:
    rows = np.zeros(number, COMMAND)
    rows["kind"], rows["instrument"], rows["side"] = CommandKind.NEW_ORDER, book, Side.SELL
    rows["ord_type"], rows["time_in_force"] = OrdType.LIMIT, TimeInForce.GOOD_TILL_CANCEL
    rows["cl_ord_id"], rows["price"], rows["quantity"] = np.arange(1, number + 1), 100, 1
    return rows


def test_a_call_after_an_absence_keeps_the_missed_fills_for_poll(config: ClientConfig, book: int):
    fills = 40_000
    with Client(config) as taker:
        with Client(config) as maker:
            send_all(maker, sells(book, fills))
        taker.call(NewOrder(1, book, Side.BUY, fills, 100))
    maker.connect()
    with closing(maker):
        assert maker.call(NewOrder(1, book, Side.BUY, 1, 1))["kind"].tolist() == [EventKind.ACCEPTED]
        assert maker.last_event.number == fills
        assert maker.poll(2 * fills)["cl_ord_id"].tolist() == list(range(1, fills + 1))
        assert maker.last_event.number == 2 * fills + 1
