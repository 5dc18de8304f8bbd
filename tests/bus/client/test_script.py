"""Using a node from a simple script."""

import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from seriatim import Client, Node, NodeConfig, Recorder
from seriatim.errors import ConfigError
from seriatim.journal.storage.lock import is_marked_running
from seriatim.marketdata import Publisher
from seriatim.venue.supervisor.services import RecorderProcess
from tests.bus.bus_help import small_node
from tests.waiting import TIMEOUT_S

NEVER_STOPS_NODE = """
import os, sys
from pathlib import Path
from seriatim import Client, Node, NodeConfig
from tests.bus.bus_help import instrument

node = Node(NodeConfig(journal=Path(sys.argv[1]), segment_bytes=2 << 20))
node.start()
client = Client()
client.connect()
client.call(instrument())
if sys.argv[2] == "fork" and not os.fork():
    sys.exit()
"""


@pytest.mark.system
@pytest.mark.parametrize("ends", ["plainly", "fork"])
def test_a_script_that_does_not_stop_its_node_exits_and_stops_it_cleanly(journal: Path, ends: str):
    environment = {**os.environ, "AERON_DIR": f"/dev/shm/seriatim-script-{os.getpid()}"}
    command = [sys.executable, "-c", NEVER_STOPS_NODE, str(journal), ends]
    result = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert (result.returncode, result.stderr) == (0, "")
    assert result.stdout.count("node stopped") == 1
    assert not is_marked_running(journal)
    assert not Path(environment["AERON_DIR"]).exists()


def test_a_directory_is_enough_to_configure_a_node():
    assert Node("folder").config.journal == Node(Path("folder")).config.journal == Path("folder")


@pytest.mark.parametrize(
    ("make", "given"),
    [
        (Node, 7),
        (Node, None),
        (Client, "aeron:ipc"),
        (Client, NodeConfig(journal=Path("x"))),
        (Recorder, "x"),
        (Publisher, "x"),
    ],
)
def test_settings_of_the_wrong_type_are_refused_at_once(make: Any, given: Any):
    with pytest.raises(ConfigError, match=r"type \w+Config"):
        make(given)


CLOSES_AFTER_ITS_STREAMS = """
import atexit, sys
from contextlib import suppress
from pathlib import Path

def close():
    zeroes = [bytearray(size) for size in range(8, 2_048, 8) for _ in range(200)]  # overwrites freed memory
    if sys.argv[2].startswith("call"):
        with suppress(Disconnected):
            client.call(NewOrder(1, 1, Side.BUY, quantity=1, price=1))
    client.close()
    print("closed")

atexit.register(close)  # before the import, so it runs after the Aeron clients have closed

from seriatim import Client, ClientConfig, Link, Node, NodeConfig
from seriatim.engine import NewOrder, Side
from seriatim.errors import Disconnected

node = Node(NodeConfig(journal=Path(sys.argv[1]), segment_bytes=2 << 20))
node.start()
config = ClientConfig(reconnect_s=0.1)
client = Link(config) if sys.argv[2].endswith("link") else Client(config)
client.connect()
if sys.argv[2].endswith("link"):
    link, client = client, client.session()
if sys.argv[2] == "failed reconnect":
    node.stop()
    try:
        list(client.events(timeout_s=30))
    except Disconnected:
        atexit.unregister(close)
        close()
"""


@pytest.mark.system
@pytest.mark.parametrize("case", ["failed reconnect", "call on client", "call on link"])
def test_a_session_does_not_touch_streams_that_are_already_freed(journal: Path, case: str):
    environment = {**os.environ, "AERON_DIR": f"/dev/shm/seriatim-script-{os.getpid()}", "PYTHONMALLOC": "malloc"}
    command = [sys.executable, "-c", CLOSES_AFTER_ITS_STREAMS, str(journal), case]
    result = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert result.returncode == 0, result.stderr
    assert "closed" in result.stdout.splitlines()


EXITS_DURING_A_NATIVE_CALL = """
import sys, threading, time

from seriatim import ClientConfig, Link
from seriatim.gateways.fix import FixConfig, FixGateway
from seriatim.gateways.fix.client import FixClient

config = ClientConfig(aeron_dir=sys.argv[1], timeout_s=30)
if sys.argv[2] == "link":
    link = Link(config)
    link.connect()
    threading.Thread(target=link.ready, args=(60,), daemon=True).start()
    time.sleep(0.05)
else:
    gateway = FixGateway(FixConfig(venue=config, listen=("127.0.0.1:0",))).__enter__()
    threading.Thread(target=gateway.run, args=(lambda: False,), daemon=True).start()
    FixClient("127.0.0.1", gateway.ports[0], sender="DESK", target="SERIATIM", timeout_s=30).log_on()
"""


@pytest.mark.system
def test_a_program_exits_cleanly_while_a_daemon_thread_is_in_a_native_call(journal: Path, aeron_dir: str):
    with (
        small_node(journal, aeron_dir),
        RecorderProcess(journal, journal.with_name("log"), aeron_dir=aeron_dir),
    ):
        for case in ("link", "fix gateway"):
            command = [sys.executable, "-c", EXITS_DURING_A_NATIVE_CALL, aeron_dir, case]
            result = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
            assert (result.returncode, "panicked" in result.stderr) == (0, False), (case, result.stderr)
