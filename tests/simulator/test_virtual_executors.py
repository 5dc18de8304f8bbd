"""`asyncio.to_thread` and the executors of `concurrent.futures` in virtual time."""

import asyncio
import inspect
import os
import queue
import random
import signal
import threading
import time
from concurrent import futures
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import suppress
from contextvars import ContextVar
from decimal import Decimal
from multiprocessing.pool import ThreadPool

import pytest

from seriatim import AsyncClient, Client
from seriatim.engine import Filled, Instrument, NewOrder, Side
from seriatim.errors import NoAnswer, NotSimulated
from seriatim.simulator import SimulatedVenue
from seriatim.simulator.loop import locks, runner, scheduler, virtual_thread
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.seriatim(faults=(), timing="production")
virtual = pytest.mark.usefixtures("simulated_venue")
OAK = Instrument(1, "OAK", Decimal("0.01"), Decimal(1))
VARIABLE = ContextVar("variable")


@pytest.fixture
def short_stalls(monkeypatch):
    monkeypatch.setattr(virtual_thread, "STALL_S", 0.2)


def run(program):
    with SimulatedVenue(faults=(), timing="production") as venue:
        return venue.run_async(program)


def nap(seconds):
    time.sleep(seconds)
    return seconds


def stopwatch():
    start_ns = time.time_ns()
    return lambda: (time.time_ns() - start_ns) / 1e9


@virtual
async def test_a_sleep_in_a_thread_takes_virtual_time_while_tasks_run():
    async def tick():
        for _ in range(3):
            await asyncio.sleep(2)
            seen.append(("task", elapsed()))

    def work():
        time.sleep(5)
        seen.append(("thread", elapsed()))

    seen, elapsed = [], stopwatch()
    await asyncio.gather(tick(), asyncio.to_thread(work))
    assert seen == [("task", 2), ("task", 4), ("thread", 5), ("task", 6)]


@virtual
async def test_a_function_gets_the_context_and_its_error_reaches_the_caller():
    VARIABLE.set(7)
    assert await asyncio.to_thread(VARIABLE.get) == 7
    with pytest.raises(LookupError):
        await asyncio.get_running_loop().run_in_executor(None, VARIABLE.get)
    with pytest.raises(RuntimeError, match="no running event loop"):
        await asyncio.to_thread(asyncio.get_running_loop)


@virtual
async def test_a_timeout_cancels_a_queued_call_but_not_a_running_one():
    loop, done, elapsed = asyncio.get_running_loop(), [], stopwatch()
    loop.set_default_executor(ThreadPoolExecutor(1))
    calls = [asyncio.to_thread(lambda number=number: done.append((number, nap(2)))) for number in range(2)]
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(asyncio.gather(*calls), 1)
    await loop.shutdown_default_executor()
    assert (done, elapsed()) == ([(0, 2)], 2)


@virtual
@pytest.mark.parametrize("kind", [ThreadPoolExecutor, ProcessPoolExecutor])
async def test_the_blocking_methods_of_an_executor_take_virtual_time(kind):
    elapsed = stopwatch()
    with kind(2) as pool:
        assert (list(pool.map(nap, [3, 1, 1], timeout=4)), elapsed()) == ([3, 1, 1], 3)
        assert [it.result() for it in futures.as_completed([pool.submit(nap, 2), pool.submit(nap, 1)])] == [1, 2]
        with pytest.raises(TimeoutError):
            (slow := pool.submit(nap, 2)).result(0.5)
        assert (elapsed(), await asyncio.wrap_future(slow), elapsed()) == (5.5, 2, 7)
        pool.submit(nap, 1)
    assert elapsed() == 8
    with pytest.raises(RuntimeError, match="after shutdown"):
        pool.submit(int)


def test_the_order_of_futures_does_not_depend_on_their_addresses():
    async def program():
        with ThreadPoolExecutor(3) as pool:
            return list(futures.as_completed([pool.submit(int, number) for number in range(30)]))

    first, second = run(program()), run(program())
    assert [it.result() for it in first] == [it.result() for it in second]


@virtual
async def test_a_process_pool_exchanges_pickles():
    with ProcessPoolExecutor(1) as pool:
        pool.submit(list.clear, numbers := [1]).result()
        assert numbers == [1]
        assert "local object" in str(pool.submit(lambda: 0).exception())


@virtual
async def test_a_worker_of_a_process_pool_may_set_a_signal_handler():
    before = signal.getsignal(signal.SIGINT)
    with ProcessPoolExecutor(1, initializer=signal.signal, initargs=(signal.SIGINT, signal.SIG_IGN)) as pool:
        assert pool.submit(abs, -1).result() == 1
    assert signal.getsignal(signal.SIGINT) == before


@virtual
async def test_each_worker_is_initialized_once():
    def work(_):
        local.calls += nap(1)
        return local.calls

    local = threading.local()
    with ThreadPoolExecutor(2, initializer=setattr, initargs=(local, "calls", 0)) as pool:
        assert list(pool.map(work, range(4))) == [1, 1, 2, 2]
    with ThreadPoolExecutor(initializer=[].pop) as pool, pytest.raises(futures.BrokenExecutor):
        pool.submit(int).result()


@pytest.mark.parametrize("kind", [ThreadPoolExecutor, pytest.param(ProcessPoolExecutor, marks=pytest.mark.system)])
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_an_executor_from_before_the_program_is_virtual_only_within_it(kind):
    async def program():
        with pytest.raises(NotSimulated, match="real worker"):
            inspect.unwrap(kind.submit)(pool, int)
        return await asyncio.get_running_loop().run_in_executor(pool, time.time) - time.time()

    with kind(1) as pool:
        before = pool.submit(time.time).result()
        assert run(program()) == run(program()) == 0
        assert before <= pool.submit(time.time).result() <= time.time()


def test_the_idle_threads_of_anyio_are_refused(monkeypatch):
    class WorkerThreadPool:
        def submit(self): ...

    async def program():
        WorkerThreadPool().submit()

    monkeypatch.setattr("anyio._backends._asyncio.WorkerThreadPool", WorkerThreadPool, raising=False)
    with pytest.raises(NotSimulated, match="anyio"):
        run(program())


def test_a_pool_of_multiprocessing_is_refused():
    async def program():
        pool.apply(int)

    with ThreadPool(1) as pool, pytest.raises(NotSimulated, match="ProcessPoolExecutor"):
        run(program())


@virtual
@pytest.mark.parametrize("kind", [threading.Lock, threading.RLock, threading.Semaphore, threading.Condition])
async def test_threads_take_turns_at_a_lock(kind):
    def work():
        with lock:
            time.sleep(1)
            return elapsed()

    lock, elapsed = kind(), stopwatch()
    with lock:
        workers = asyncio.gather(asyncio.to_thread(work), asyncio.to_thread(work))
        await asyncio.sleep(1)
    assert await workers == [2, 3]


@virtual
async def test_a_condition_is_retaken_when_its_notifier_lets_go():
    def wait():
        with condition:
            return condition.wait(), elapsed()

    def notify():
        with condition:
            condition.notify()
            time.sleep(1)

    condition, elapsed = threading.Condition(), stopwatch()
    assert await asyncio.gather(asyncio.to_thread(wait), asyncio.to_thread(notify)) == [(True, 1), None]


@virtual
@pytest.mark.parametrize("kind", [queue.Queue, queue.SimpleQueue])
async def test_a_thread_waits_for_a_queue(kind):
    def consume():
        first = items.get(), elapsed()
        with pytest.raises(queue.Empty):
            items.get(timeout=2)
        return first, elapsed()

    items, elapsed = kind(), stopwatch()
    asyncio.get_running_loop().call_later(1, items.put, "item")
    assert await asyncio.to_thread(consume) == (("item", 1), 3)


@pytest.mark.parametrize("beside", ["nothing", "a virtual thread", "a real thread"])
def test_a_timed_wait_of_the_loop_takes_its_virtual_time(monkeypatch, beside):
    async def program():
        if beside == "a virtual thread":
            asyncio.get_running_loop().run_in_executor(None, nap, 10)
        (lock := threading.Lock()).acquire()
        elapsed = stopwatch()
        assert (threading.Event().wait(2), elapsed()) == (False, 2)
        assert (lock.acquire(timeout=1), elapsed()) == (False, 3)
        for items in queue.SimpleQueue(), queue.Queue():
            with pytest.raises(queue.Empty):
                items.get(timeout=1)
        assert elapsed() == pytest.approx(5)

    monkeypatch.setattr(locks, "REAL_WAITS_S", 0.01)
    with ThreadPoolExecutor(1) as pool:
        if beside == "a real thread":
            pool.submit(int)
        run(program())


def test_a_real_thread_ends_a_timed_wait_in_no_virtual_time():
    async def program():
        elapsed = stopwatch()
        asked.set()
        return answered.wait(TIMEOUT_S), elapsed()

    asked, answered = threading.Event(), threading.Event()
    with ThreadPoolExecutor(1) as pool:
        pool.submit(lambda: (asked.wait(TIMEOUT_S), answered.set()))
        assert run(program()) == (True, 0)


def test_a_call_from_a_real_thread_fails_the_run_but_not_that_thread():
    async def program():
        loops.put(asyncio.get_running_loop())
        call.result()

    loops = queue.Queue()
    with ThreadPoolExecutor(1) as pool:
        call = pool.submit(lambda: loops.get(timeout=TIMEOUT_S).call_soon_threadsafe(int))
        with pytest.raises(NotSimulated, match="real thread"):
            run(program())
    assert call.exception() is None


@virtual
@pytest.mark.usefixtures("short_stalls")
async def test_a_thread_calls_back_into_the_loop():
    def work():
        loop.call_soon_threadsafe(called.set)
        return asyncio.run_coroutine_threadsafe(asyncio.sleep(2, "slept"), loop).result(), elapsed()

    loop, called, elapsed = asyncio.get_running_loop(), asyncio.Event(), stopwatch()
    assert await asyncio.gather(asyncio.to_thread(work), called.wait()) == [("slept", 2), True]
    with ThreadPoolExecutor() as pool:
        with pytest.raises(NoAnswer, match="wrap_future"):
            (blocked := pool.submit(work)).result()
        await asyncio.wrap_future(blocked)


@virtual
async def test_a_thread_that_polls_lets_time_pass(monkeypatch):
    def poll():
        while not is_done.is_set():
            time.sleep(0)

    monkeypatch.setattr(scheduler, "SPINS_MAX", 10)
    asyncio.get_running_loop().call_later(0.01, (is_done := threading.Event()).set)
    await asyncio.to_thread(poll)


async def test_a_blocking_client_in_a_thread_waits_while_tasks_and_threads_trade(simulated_venue):
    def buy(number):
        buyer.call(NewOrder(number, 1, Side.BUY, 1, 100))
        return type(next(buyer.events()).typed()[0]), int(elapsed())

    async with AsyncClient() as seller:
        await seller.call(OAK)
        with Client() as buyer:
            elapsed, buyers = stopwatch(), asyncio.gather(asyncio.to_thread(buy, 1), asyncio.to_thread(buy, 2))
            for number in 1, 2:
                await asyncio.sleep(1)
                await seller.call(NewOrder(number, 1, Side.SELL, 1, 100))
            assert sorted(await buyers, key=str) == [(Filled, 1), (Filled, 2)]
    assert (await asyncio.to_thread(simulated_venue.check)).live_orders == 0


async def test_a_thread_runs_during_a_blocking_call_of_the_loop(simulated_venue):
    def sell():
        time.sleep(1)
        simulated_venue.client().call(NewOrder(1, 1, Side.SELL, 1, 100))

    with Client() as buyer, ThreadPoolExecutor() as pool:
        buyer.call(OAK)
        buyer.call(NewOrder(1, 1, Side.BUY, 1, 100))
        pool.submit(sell)
        assert buyer.wait(2)


def test_a_seed_repeats_threads_that_trade_through_faults():
    def trade(number):
        with Client() as client:
            for order in range(1, 6):
                time.sleep(random.random() / 2)
                client.call(NewOrder(order, 1, Side.BUY if number % 2 else Side.SELL, 1, 100))
        return time.time_ns()

    async def program():
        async with AsyncClient() as client:
            await client.call(OAK)
        return await asyncio.gather(*(asyncio.to_thread(trade, number) for number in range(4)))

    def outcome(seed):
        with SimulatedVenue(seed, nodes=3, timing="production") as venue:
            return venue.run_async(program()), venue.check(), venue.timeline()

    assert outcome(1) == outcome(1) != outcome(2)


def test_the_end_waits_for_functions_and_then_cancels_them(monkeypatch):
    def work(wait):
        try:
            wait()
        finally:
            ends.append(elapsed[0]())

    async def program():
        elapsed.append(stopwatch())
        for wait in lambda: nap(1), lambda: nap(9), threading.Event().wait:
            asyncio.get_running_loop().run_in_executor(None, work, wait)

    ends, elapsed, threads = [], [], set(threading.enumerate())
    monkeypatch.setattr(runner, "THREADS_END_S", 2)
    run(program())
    assert ends == [1, 2, 2]
    assert set(threading.enumerate()) <= threads


def test_a_function_that_ignores_its_cancellation_fails_the_run():
    def stubborn():
        while True:
            with suppress(BaseException):
                threading.Event().wait()

    async def program():
        asyncio.get_running_loop().run_in_executor(None, stubborn)

    with pytest.raises(NoAnswer, match="CancelledError"):
        run(program())


@virtual
async def test_the_workers_of_dropped_executors_end():
    before = threading.active_count()
    for _ in range(20):
        await asyncio.get_running_loop().run_in_executor(ThreadPoolExecutor(1), int)
    assert threading.active_count() <= before + 2


@pytest.mark.usefixtures("short_stalls")
def test_a_thread_that_waits_for_the_real_world_is_refused():
    def read():
        return os.read(reader, 1)

    reader, writer = os.pipe()
    try:
        with pytest.raises(NotSimulated, match=r"real world in a thread, as at .*test_virtual_executors"):
            run(asyncio.to_thread(read))
    finally:
        os.close(writer)
        os.close(reader)
