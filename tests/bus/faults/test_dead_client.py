"""A client that dies between claiming and writing buffer space leaves a stream that the driver never closes.

The node closes the connection itself, which frees its slot and triggers cancel on disconnect.
"""

import subprocess
import sys
from pathlib import Path

import pytest

from seriatim.client import Client
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.node import UDP_INGRESS
from tests.bus.bus_help import counters, external_driver, instrument, small_node
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

DYING_PROGRAM = """
import mmap, os, signal, struct, sys
from pathlib import Path
from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.engine import CancelOn, ConfigureSession, NewOrder, Side

aeron_dir, ingress, key = sys.argv[1:]
with Client(ClientConfig(aeron_dir=aeron_dir, ingress=ingress, key=key.encode())) as client:
    client.call(ConfigureSession(CancelOn.DISCONNECT))
    client.call(NewOrder(1, 1, Side.BUY, 10, 100))
    mapped = {line.split()[-1] for line in open("/proc/self/maps") if "/publications/" in line}
    requests = min(map(Path, mapped), key=lambda path: int(path.stem))  # added before the node's responses
    with requests.open("r+b") as file, mmap.mmap(file.fileno(), 0) as log:
        meta = len(log) - META_BYTES
        (terms,) = struct.unpack_from("<i", log, meta + 24)
        tail = meta + 8 * (terms % 3)
        struct.pack_into("<q", log, tail, struct.unpack_from("<q", log, tail)[0] + 64)
        os.kill(os.getpid(), signal.SIGKILL)
""".replace("META_BYTES", "4096")
"""A client that performs only the first step of `aeron_exclusive_publication_offer`: advancing the term tail."""


@pytest.mark.parametrize("over", ["ipc", "udp"])
def test_a_client_that_dies_during_a_claim_is_disconnected_and_its_orders_are_cancelled(over: str, tmp_path: Path):
    udp = UDP_INGRESS.format(port=free_port())
    with (
        external_driver(image_liveness_timeout_ns=2_000_000_000) as driver,
        small_node(tmp_path / "journal", driver, "--ingress", udp) as venue,
    ):
        with Client(venue.client_config()) as client:
            client.call(instrument())
        ingress = udp if over == "udp" else venue.ingress
        result = subprocess.run(
            [sys.executable, "-c", DYING_PROGRAM, driver, ingress, venue.key.decode()], timeout=TIMEOUT_S, check=False
        )
        assert result.returncode == -9
        wait_for(lambda: counters(driver)["live orders"] == 1)
        wait_for(lambda: counters(driver)["connections"] == 0)
        wait_for(lambda: counters(driver)["live orders"] == 0)
        with Client(venue.client_config()) as client:
            assert client.session == 3
