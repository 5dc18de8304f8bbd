"""A venue in one network namespace, and its HTTP gateway and the sinks' databases in another, joined by a link with
fault injection.
"""

import random
import ssl
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Protocol

from seriatim.config import IPC
from seriatim.tools.testing import NodeProcess
from seriatim.tools.testing.node_process import LIVENESS_S, OPTIONS
from seriatim.venue.supervisor.driver import supervised_driver
from seriatim.venue.supervisor.services import GatewayProcess, RecorderProcess
from tests.gateways.deployment import Deployment, self_signed
from tests.gateways.faulty_link import ALL_UDP, Fault
from tests.gateways.http_venue import HttpClient, write_http_config
from tests.gateways.networks import DESK, VENUE, Cable, inside

INGRESS, RECORDER = (f"aeron:udp?endpoint={VENUE}:{port}" for port in (9301, 9302))
CUT, DEGRADED, RESET = Fault(lost=1.0), Fault(lost=0.2, delay_s=0.01, swapped=0.2), Fault(reset=1.0)
OUTAGES_S = 0.1, 0.5, 2.0, 6.0


class Victim(Protocol):
    """A component that the crash test kills and restarts."""

    def kill(self) -> None: ...

    def start(self) -> None: ...


class RemoteProcess:
    """A process that restarts in another network namespace."""

    def __init__(self, victim: Victim, machine: tuple[str, ...]) -> None:
        self._victim, self._machine = victim, machine

    def kill(self) -> None:
        self._victim.kill()

    def start(self) -> None:
        with inside(self._machine):
            self._victim.start()


class FaultyRoute:
    """The traffic to one TCP port, or all UDP traffic. `kill` cuts or degrades it, or resets its connections."""

    def __init__(self, cable: Cable, port: int, seed: int) -> None:
        self._cable, self._port, self._random = cable, port, random.Random(seed)
        self._faults = (CUT, DEGRADED) if port == ALL_UDP else (CUT, DEGRADED, RESET)

    def kill(self) -> None:
        self._cable.inject(self._port, self._random.choice(self._faults))

    def start(self) -> None:
        """Restore the link after a random outage."""
        time.sleep(self._random.choice(OUTAGES_S))
        self._cable.inject(self._port, Fault())


@contextmanager
def split_venue(folder: Path, other: tuple[str, ...]) -> Iterator[tuple[Deployment, HttpClient]]:
    """Run a venue with the instrument OAK in this thread's network namespace, and its gateway in `other`."""
    allow_remote = "--listen-beyond-loopback"
    with ExitStack() as stack:
        node = stack.enter_context(NodeProcess(folder, options=(*OPTIONS, "--ingress", INGRESS, allow_remote)))
        assert node.venue is not None
        aeron_dir, key = node.venue.aeron_dir, str(node.venue.key_file)
        options = "--serve", IPC, "--serve", RECORDER, allow_remote, "--key-file", key
        recorder = RecorderProcess(node.journal, folder / "log", aeron_dir=aeron_dir, options=options)
        stack.enter_context(recorder)
        self_signed(folder, "gateway", DESK)
        config = write_http_config(
            folder,
            f"""
            listen-beyond-loopback = true
            tls = {{ certificate = "gateway.pem", key = "gateway.key" }}
            [venue]
            ingress = "{INGRESS}"
            egress = "aeron:udp?endpoint={DESK}:0"
            recorder = "{RECORDER}"
            key-file = "{key}"
            """,
        )
        with inside(other):
            driver = stack.enter_context(supervised_driver(liveness_s=LIVENESS_S))
            gateway = GatewayProcess(driver, "--config", str(config), protocol="http", host=DESK)
            stack.enter_context(gateway)
        deployment = Deployment(node, gateway, recorder)
        deployment.define(1, "OAK")
        yield deployment, HttpClient(gateway.port, DESK, ssl.create_default_context(cafile=folder / "gateway.pem"))
