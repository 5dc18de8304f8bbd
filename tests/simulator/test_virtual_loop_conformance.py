"""The event loop in virtual time under the less common uses of asyncio, and beside other libraries."""

import asyncio
import gc
import math
import os
import queue
import socket
import ssl
import sys
import time
import uuid
import weakref
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextvars import ContextVar

import anyio
import numpy as np
import pytest

from seriatim import AsyncClient, Client
from seriatim.engine import COMMAND, CancelOrder, NewOrder, Side
from seriatim.errors import ConcurrentUse, NotSimulated
from seriatim.simulator import SimulatedVenue
from seriatim.simulator.loop import scheduler, tasks

pytestmark = pytest.mark.seriatim(faults=())
NUMBERS = list(range(30))
VARIABLE = ContextVar("variable")


def run(program):
    with SimulatedVenue(faults=(), timing="production") as venue:
        return venue.run_async(program)


@pytest.mark.usefixtures("simulated_venue")
async def test_the_order_of_awaitables_does_not_depend_on_their_addresses():
    assert [await it for it in asyncio.as_completed([asyncio.sleep(1, number) for number in NUMBERS])] == NUMBERS
    done, _ = await asyncio.wait([asyncio.gather(asyncio.sleep(1, number)) for number in NUMBERS])
    assert [it.result()[0] for it in done] == [done.pop().result()[0] for _ in NUMBERS] == NUMBERS


def test_generators_are_closed_in_order():
    async def generate(number):
        try:
            yield
        finally:
            closed.append(number)

    async def program():
        for generator in generators:
            await anext(generator)

    closed, generators = [], [generate(number) for number in NUMBERS]
    run(program())
    assert closed == NUMBERS


def test_names_do_not_depend_on_earlier_runs():
    async def program():
        return asyncio.current_task().get_name(), getattr(uuid, "uuid7", uuid.uuid4)()

    assert run(program()) == run(program())


@pytest.mark.usefixtures("simulated_venue")
async def test_the_deadlines_of_anyio_expire_on_time(simulated_venue):
    start_ns = simulated_venue.now_ns
    for _ in range(20):
        with anyio.move_on_after(0.1):
            await asyncio.sleep(sys.float_info.max)
    assert 0 <= simulated_venue.now_ns - start_ns - 2 * 10**9 <= 20


@pytest.mark.usefixtures("simulated_venue")
async def test_no_way_to_poll_stops_the_clock_in_silence(monkeypatch):
    def poll():
        loop.call_later(0, poll)

    loop = asyncio.get_running_loop()
    poll()
    await asyncio.sleep(0.1)
    with pytest.raises(queue.Empty):
        queue.Queue().get(timeout=0.001)
    monkeypatch.setattr(scheduler, "READS_MAX", 100)
    with pytest.raises(NotSimulated, match="busy loop"):
        _ = [loop.time() for _ in range(200)]


@pytest.mark.parametrize("where", ["task", "factory", "callback"])
@pytest.mark.parametrize(("error", "limit_s"), [(KeyError, 6), (pytest.fail.Exception, 2)])
def test_an_unretrieved_error_ends_a_program_that_still_waits(monkeypatch, where, error, limit_s):
    def fail():
        raise error

    async def work():
        fail()

    async def program():
        loop = asyncio.get_running_loop()
        if where == "factory":
            loop.set_task_factory(lambda loop, coroutine, **options: asyncio.Task(coroutine, loop=loop, **options))
        _ = loop.call_soon(fail) if where == "callback" else loop.create_task(work())
        ends.append(await asyncio.sleep(limit_s))

    ends = []
    monkeypatch.setattr(tasks, "UNTIMED_S_MAX", 5)
    with pytest.raises(error):
        run(program())
    assert not ends


async def test_the_clocks_of_posix_are_virtual(simulated_venue):
    assert time.clock_gettime_ns(time.CLOCK_REALTIME) == simulated_venue.now_ns
    assert (time.clock_gettime(time.CLOCK_MONOTONIC), time.asctime()) == (time.monotonic(), time.ctime())


@pytest.mark.system
def test_a_connected_client_does_not_send_to_its_live_venue(node_process):
    async def program():
        for send, *arguments in (
            (client.submit, NewOrder(1, 1, Side.BUY, 1, 100)),
            (client.send, np.zeros(0, COMMAND)),
            (client.publish, "topic", b""),
            (client.publish_many, "topic", [b""]),
        ):
            with pytest.raises(NotSimulated, match="real venue"):
                send(*arguments)

    with node_process.client() as client:
        run(program())
        with pytest.raises(NotSimulated, match="real venue"):
            run(asyncio.to_thread(client.publish, "topic", b""))
        client.publish("topic", b"")


@pytest.mark.system
@pytest.mark.parametrize("kind", [ThreadPoolExecutor, ProcessPoolExecutor])
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_client_in_an_older_executor_reaches_the_simulated_venue_whatever_it_names(node_process, kind):
    async def program():
        return await asyncio.get_running_loop().run_in_executor(pool, publish, live.config)

    with kind(1) as pool:
        pool.submit(int).result()
        with node_process.client() as live, SimulatedVenue(faults=(), timing="production") as venue:
            venue.run_async(program())
            assert venue.subscribe().receive(0).topic == "simulated"
            with node_process.client() as next_client:
                assert next_client.session == live.session + 1


def publish(config):
    with Client(config) as client:
        client.publish("simulated", b"")


@pytest.mark.parametrize(
    "send",
    [
        lambda connection: connection.send(b"8=FIX"),
        lambda connection: connection.sendall(b"8=FIX"),
        lambda connection: os.sendfile(connection.fileno(), 0, 0, 1),
        lambda connection: os.write(connection.fileno(), b"8=FIX"),
        lambda connection: connection.makefile("wb", buffering=0).write(b"8=FIX"),
    ],
)
def test_a_connection_from_before_the_program_carries_nothing(send):
    async def program():
        send(connection)

    with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()) as connection:
        with pytest.raises(NotSimulated, match="real connection"):
            run(program())
        connection.send(b"later")
        with server.accept()[0] as accepted:
            assert accepted.recv(100) == b"later"


def test_a_tls_connection_from_before_the_program_carries_nothing():
    async def program():
        connection.send(b"POST")

    with socket.create_server(("127.0.0.1", 0)) as server:
        plain, context = socket.create_connection(server.getsockname()), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        connection = context.wrap_socket(plain, server_hostname="venue", do_handshake_on_connect=False)
        with connection, pytest.raises(NotSimulated, match="real connection"):
            run(program())


def test_sendmsg_is_refused():
    async def program():
        own.sendmsg([b""], [], 0, own.getsockname())

    with socket.socket(type=socket.SOCK_DGRAM) as own:
        own.bind(("127.0.0.1", 0))
        with pytest.raises(NotSimulated):
            run(program())


def test_each_run_sees_the_context_of_its_caller():
    async def read():
        return VARIABLE.get()

    with SimulatedVenue(faults=(), timing="production") as venue:
        for value in range(2):
            VARIABLE.set(value)
            assert venue.run_async(read()) == value


@pytest.mark.anyio
@pytest.mark.parametrize("anyio_backend", ["asyncio"])
@pytest.mark.seriatim(timing="fast")
async def test_fast_timing_leaves_a_test_on_the_loop_of_another_plugin(simulated_venue):
    assert await asyncio.to_thread(int) == simulated_venue.check().live_orders


@pytest.mark.usefixtures("simulated_venue")
@pytest.mark.parametrize("is_debug", [False, True])
async def test_handles_are_those_of_asyncio(is_debug):
    loop, calls, errors = asyncio.get_running_loop(), [], []
    loop.set_debug(is_debug)
    loop.set_exception_handler(lambda _, context: errors.append(context))
    VARIABLE.set("scheduled")
    soon = loop.call_soon(lambda *arguments: calls.append((VARIABLE.get(), *arguments)), 1, 2, 3)
    later, failing = loop.call_later(2, calls.append, "later"), loop.call_later(1, divmod, 1, 0)
    loop.call_soon(calls.append, "cancelled").cancel()
    loop.call_later(math.inf, calls.append, "never")
    VARIABLE.set("changed")
    assert (type(soon), type(later), later.when()) == (asyncio.Handle, asyncio.TimerHandle, loop.time() + 2)
    assert ("created at" in repr(soon)) == is_debug
    await asyncio.sleep(3)
    assert calls == [("scheduled", 1, 2, 3), "later"]
    assert [(type(each["exception"]), each["handle"]) for each in errors] == [(ZeroDivisionError, failing)]
    with pytest.raises(ValueError, match="NaN"):
        loop.call_later(math.nan, print)


def test_a_finalizer_may_schedule_a_callback_and_a_closed_loop_is_freed():
    class Finalized:
        def __del__(self):
            asyncio.get_running_loop().call_soon(calls.append, "finalized")

    async def program():
        loop = asyncio.get_running_loop()
        for _ in range(2_000):
            timer = loop.call_later(9, print)
            timer.cancel()
            timer._repr = Finalized()  # lives as long as the loop keeps the timer
        del timer
        loop.call_later(99, print, loop)
        await asyncio.sleep(10)
        return weakref.ref(loop)

    calls = []
    loop = run(program())
    assert len(calls) == 2_000
    gc.collect()
    assert loop() is None


@pytest.mark.usefixtures("simulated_venue")
async def test_the_client_of_a_suspended_loop_is_refused():
    async with AsyncClient() as client:
        await client.submit(CancelOrder(1))
        with pytest.raises(ConcurrentUse):
            run(client.submit(CancelOrder(2)))
