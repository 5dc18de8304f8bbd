"""`async def` tests that use threads or sockets beside `simulated_venue`: they run, and reach no live venue."""

import os
import re
import socket
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest

from seriatim._transport.sandbox import port_owner

HEAD = """
import asyncio, concurrent.futures, multiprocessing, os, queue, socket, subprocess, sys, threading, time
import pytest
from seriatim import AsyncClient, Client, ClientConfig

pytestmark = pytest.mark.anyio

@pytest.fixture(scope="module")
def anyio_backend():
    return "asyncio"

def use_a_thread(work=int):
    (thread := threading.Thread(target=work)).start()
    thread.join()
"""


def run_pytest(directory: Path, source: str, *options: str) -> tuple[dict[str, str], str]:
    """Return the outcome of each test, and the output."""
    (directory / "test_it.py").write_text(HEAD + source)
    unused = "cacheprovider", "hypothesispytest", "timeout", "xdist", "xdist.looponfail"
    command = [
        sys.executable,
        "-m",
        "pytest",
        "-v",
        "--tb=short",
        "--seriatim-shrink",
        "0",
        *(f"-pno:{name}" for name in unused),
        *options,
    ]
    environment = {**os.environ, "PYTEST_ADDOPTS": ""}
    result = subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True, check=False)
    return dict(
        re.findall(r"^test_it.py::(?:\w+::)?test_(\w+)\S* ([A-Z]+)", result.stdout, re.MULTILINE)
    ), result.stdout


BESIDE_THE_VENUE = """
async def echo(reader, writer):
    writer.write(await reader.read(2))
    writer.close()

async def ask(port):
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(b"hi")
    assert await reader.read() == b"hi"
    writer.close()

@pytest.fixture
async def server():
    async with await asyncio.start_server(echo, "127.0.0.1") as started:
        yield started.sockets[0].getsockname()[1]

@pytest.fixture
def late_event():
    (timer := threading.Timer(1, (event := threading.Event()).set)).start()
    yield event
    timer.join()

@pytest.fixture(params=["simulated_venue"])
def any_venue(request):
    return request.getfixturevalue(request.param)

async def test_server(simulated_venue, server):
    await ask(server)
    with pytest.raises(Exception, match="production"):
        simulated_venue.run_async(None)

async def test_thread(simulated_venue):
    use_a_thread(lambda: simulated_venue.client().publish("topic", b""))
    assert simulated_venue.subscribe().receive(0).topic == "topic"

async def test_swallowed_refusal(simulated_venue):
    done = await asyncio.gather(asyncio.get_running_loop().getaddrinfo("127.0.0.1", 1), return_exceptions=True)
    assert isinstance(done[0], list)

async def test_real_time_in_an_executor(simulated_venue):
    assert abs(await asyncio.to_thread(time.time) - os.stat("test_it.py").st_mtime) < 3_600

async def test_plain_call_in_an_executor(simulated_venue):
    await asyncio.to_thread(int)
    assert not simulated_venue._timing.is_production

async def test_thread_of_a_fixture(simulated_venue, late_event):
    assert late_event.is_set() or asyncio.get_running_loop().__class__.__module__.startswith("asyncio")

async def test_process(any_venue):
    assert await (await asyncio.create_subprocess_exec(sys.executable, "-V")).wait() == 0

@pytest.fixture
def child():
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
        yield process

async def test_process_of_a_fixture(simulated_venue, child):
    assert not simulated_venue._timing.is_production

async def test_process_with_an_environment(simulated_venue):
    subprocess.run([sys.executable, "-V"], env={}, check=True)

@pytest.mark.parametrize("orders", [{"oak": [1, 2]}])
async def test_changed_parameter(simulated_venue, orders):
    last = orders["oak"].pop()
    use_a_thread()
    assert last == 2

async def test_skip_after_a_refusal(simulated_venue):
    try:
        socket.create_server(("127.0.0.1", 0)).close()
    except Exception:
        pytest.skip("no loopback")

@pytest.fixture(scope="module")
def jobs():
    def work():
        while job := jobs.get():
            time.sleep(0.05)
            job()
    jobs = queue.Queue()
    (thread := threading.Thread(target=work)).start()
    yield jobs
    jobs.put(None)
    thread.join()

async def test_thread_of_a_module(simulated_venue, jobs):
    loop, done = asyncio.get_running_loop(), asyncio.Event()
    jobs.put(lambda: loop.call_soon_threadsafe(done.set))
    await asyncio.wait_for(done.wait(), 5)

async def test_older_thread_of_a_module(simulated_venue, jobs):
    await test_thread_of_a_module(simulated_venue, jobs)

class TestSharedLoop:
    @pytest.fixture(scope="class")
    @staticmethod
    async def worker():
        async def work():
            while True:
                replies.put_nowait(await asyncio.to_thread(abs, await requests.get()))
        requests, replies = asyncio.Queue(), asyncio.Queue()
        task = asyncio.create_task(work())
        yield requests, replies
        task.cancel()

    async def test_task_of_a_class(self, simulated_venue, worker):
        worker[0].put_nowait(-1)
        assert await asyncio.wait_for(worker[1].get(), 5) == 1

    async def test_older_task_of_a_class(self, simulated_venue, worker):
        await self.test_task_of_a_class(simulated_venue, worker)

async def test_own_node(simulated_venue, node_process):
    with node_process.client() as client:
        client.publish("topic", b"")
    assert simulated_venue.subscribe().receive(0) is None

async def test_virtual_time(simulated_venue):
    async with AsyncClient() as client:
        await asyncio.to_thread(time.sleep, 5)
        await client.publish("topic", b"")
    assert simulated_venue.subscribe().receive(0).topic == "topic"

async def test_fails_in_virtual_time(simulated_venue):
    simulated_venue.run_async(None) if simulated_venue._timing.is_production else None

async def test_fails_with_a_program_and_an_executor(simulated_venue):
    async with AsyncClient():
        await asyncio.to_thread(int)
    assert not simulated_venue._timing.is_production

async def test_fails_with_a_program(simulated_venue):
    if simulated_venue._timing.is_production:
        Client()
        use_a_thread()

@pytest.mark.seriatim(timing="production")
async def test_fails_with_a_timing(simulated_venue):
    use_a_thread()

async def test_fails_on_the_real_loop(simulated_venue):
    use_a_thread()
    raise KeyError("its own error")
"""


@pytest.mark.system
def test_a_test_with_threads_or_sockets_gets_the_real_loop_and_no_other_does(tmp_path: Path):
    outcomes, output = run_pytest(tmp_path, BESIDE_THE_VENUE)
    names = re.findall(r"def test_(\w+)", BESIDE_THE_VENUE)
    assert outcomes == {name: "FAILED" if name.startswith("fails") else "PASSED" for name in names}, output
    assert "KeyError: 'its own error'" in output


@pytest.mark.system
def test_a_rerun_reports_the_failure_that_it_replaces_even_if_warnings_are_errors(tmp_path: Path):
    source = """
async def test_it(simulated_venue):
    await asyncio.to_thread(time.sleep, 0.001)
    assert not simulated_venue._timing.is_production, "too slow"
"""
    of_editable_install = "ignore::pytest.PytestAssertRewriteWarning"
    outcomes, output = run_pytest(tmp_path, source, "-W", "error", "-W", of_editable_install)
    assert outcomes == {"it": "PASSED"}, output
    assert re.search(r"PytestWarning: .*too slow\n.*timing=.*1 passed, 1 warning", output, re.DOTALL), output


TOWARDS_A_LIVE_VENUE = """
CONFIG = ClientConfig(aeron_dir={aeron_dir!r})
CHILD = "import seriatim as s; c = s.Client(s.ClientConfig(aeron_dir=%r)); c.connect()" % CONFIG.aeron_dir

async def test_client(simulated_venue):
    use_a_thread()
    async with AsyncClient(CONFIG):
        pass

async def test_client_in_a_thread(simulated_venue):
    use_a_thread(lambda: Client(CONFIG).connect())

@pytest.mark.seriatim(timing="fast")
async def test_fast_timing(simulated_venue):
    Client(CONFIG).connect()

async def test_late_request(request):
    request.getfixturevalue("simulated_venue")
    Client(CONFIG).connect()

async def test_gateway(simulated_venue):
    await asyncio.open_connection("localhost", {port})

@pytest.mark.parametrize("anyio_backend", [("asyncio", dict(use_uvloop=True))])
async def test_gateway_with_uvloop(simulated_venue, anyio_backend):
    await asyncio.open_connection("127.0.0.1", {port})

async def test_child(simulated_venue):
    subprocess.run([sys.executable, "-c", CHILD], check=True)

async def test_child_with_an_environment(simulated_venue):
    subprocess.run([sys.executable, "-c", CHILD], env=dict(), check=True)

async def test_fork(simulated_venue):
    if not (pid := os.fork()):
        try:
            Client(CONFIG).connect()
            os._exit(0)
        finally:
            os._exit(1)
    assert os.waitpid(pid, 0)[1] == 0

@pytest.fixture(scope="class")
def connection():
    with socket.create_connection(("127.0.0.1", {port})) as connected:
        yield connected

@pytest.fixture(scope="class")
def client():
    with Client(CONFIG) as connected:
        yield connected

async def test_older_connection(simulated_venue, connection):
    connection.send(b"8=FIX")

async def test_older_client(simulated_venue, client):
    client.publish("topic", b"")
"""


@pytest.mark.system
def test_no_test_of_a_simulated_venue_reaches_a_live_one(tmp_path: Path, node_process):
    """This process is the live gateway: it listens, and is a client of the media driver."""
    with node_process.client() as own, socket.create_server(("127.0.0.1", 0)) as gateway:
        source = TOWARDS_A_LIVE_VENUE.format(aeron_dir=own.config.aeron_dir, port=gateway.getsockname()[1])
        outcomes, output = run_pytest(tmp_path, source)
        assert outcomes == dict.fromkeys(re.findall(r"def test_(\w+)", source), "FAILED"), output
        with node_process.client() as next_client:
            assert next_client.session <= own.session + 3, "only the fixture has logged on, once for each loop"
        gateway.setblocking(False)
        with suppress(BlockingIOError):
            while True:
                with gateway.accept()[0] as connection:
                    assert connection.recv(1) == b""


BEYOND_THE_TEST = """
from seriatim.errors import NotSimulated

def is_refused(_=None):
    try:
        with Client(ClientConfig(aeron_dir={aeron_dir!r})):
            return False
    except NotSimulated:
        return True

@pytest.fixture(scope="module")
def pools():
    context = multiprocessing.get_context("fork")
    with context.Pool(1) as pool, concurrent.futures.ProcessPoolExecutor(1, context) as executor:
        assert not executor.submit(is_refused).result()
        yield pool, executor

@pytest.mark.seriatim(timing="fast")
async def test_older_pools(simulated_venue, pools):
    assert pools[0].apply(is_refused) and pools[0].map(is_refused, [0]) == [True]
    assert pools[1].submit(is_refused).result()

def test_pools_afterwards(pools):
    assert not pools[0].apply(is_refused) and not pools[1].submit(is_refused).result()

GO, RESULTS = threading.Event(), queue.Queue()

@pytest.mark.seriatim(timing="fast")
async def test_leaves_a_thread(simulated_venue):
    threading.Thread(target=lambda: (GO.wait(), use_a_thread(lambda: RESULTS.put(is_refused())))).start()

def test_thread_afterwards():
    GO.set()
    assert RESULTS.get(timeout=60) and not is_refused()

@pytest.fixture(scope="module")
async def shared_loop():
    yield []

@pytest.mark.seriatim(timing="fast")
async def test_leaves_a_task(simulated_venue, shared_loop):
    async def bot():
        await go.wait()
        return is_refused()
    shared_loop += (go := asyncio.Event()), asyncio.create_task(bot())

async def test_task_afterwards(shared_loop):
    shared_loop[0].set()
    assert await shared_loop[1] and not is_refused()
"""


@pytest.mark.system
def test_the_code_that_a_test_hands_to_others_reaches_no_live_venue(tmp_path: Path, node_process):
    with node_process.client() as own:
        outcomes, output = run_pytest(tmp_path, source := BEYOND_THE_TEST.format(aeron_dir=own.config.aeron_dir))
    assert outcomes == dict.fromkeys(re.findall(r"def test_(\w+)", source), "PASSED"), output


@pytest.mark.parametrize("host", ["127.0.0.1", ""])
def test_the_owner_of_a_port_is_found(host: str):
    with socket.create_server((host, 0)) as server:
        port = server.getsockname()[1]
        assert port_owner("tcp", "localhost", port, os.getpid()) == "test"
        assert port_owner("tcp", "localhost", port, os.getppid()) == "test"
        with subprocess.Popen(["sleep", "60"], pass_fds=[server.fileno()]) as other:
            server.close()
            assert port_owner("tcp", "127.0.0.1", port, -1) == "other"
            other.kill()
    assert port_owner("tcp", "127.0.0.1", port, os.getpid()) == "nobody"
