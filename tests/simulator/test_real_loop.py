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
import asyncio, os, socket, subprocess, sys, threading, time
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


def run_pytest(directory: Path, source: str) -> tuple[dict[str, str], str]:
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
    ]
    environment = {**os.environ, "PYTEST_ADDOPTS": ""}
    result = subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True, check=False)
    return dict(re.findall(r"^test_it.py::test_(\w+)\S* ([A-Z]+)", result.stdout, re.MULTILINE)), result.stdout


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

async def test_thread_of_a_fixture(simulated_venue, late_event):
    assert late_event.is_set() or asyncio.get_running_loop().__class__.__module__.startswith("asyncio")

async def test_process(any_venue):
    assert await (await asyncio.create_subprocess_exec(sys.executable, "-V")).wait() == 0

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
