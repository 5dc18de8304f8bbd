"""A venue in one network namespace, and its HTTP gateway and the sinks' databases in another, joined by a link with
fault injection.
"""

import random
import ssl
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Protocol

from seriatim.config import IPC
from seriatim.tools.network.namespaces import Network
from seriatim.tools.network.switch import ALL_UDP, PacketFault
from seriatim.tools.testing.node_process import LIVENESS_S
from seriatim.venue.supervisor.driver import SupervisedDriver
from seriatim.venue.supervisor.services import SMALL_LOG, GatewayProcess
from tests.gateways.deployment import Deployment, self_signed
from tests.gateways.http_venue import write_http_config
from tests.gateways.networks import DESK, DESK_HOST, VENUE
from tests.venue import Venue

INGRESS, RECORDER = (f"aeron:udp?endpoint={VENUE}:{port}" for port in (9301, 9302))
CUT, DEGRADED, RESET = PacketFault(lost=1.0), PacketFault(lost=0.2, delay_s=0.01, swapped=0.2), PacketFault(reset=1.0)
OUTAGES_S = 0.1, 0.5, 2.0, 6.0


class Victim(Protocol):
    """A component that the crash test kills and restarts."""

    def kill(self) -> None: ...

    def start(self) -> None: ...


class RemoteProcess:
    """A process that restarts on the desk's machine."""

    def __init__(self, victim: Victim, network: Network) -> None:
        self._victim, self._network = victim, network

    def kill(self) -> None:
        self._victim.kill()

    def start(self) -> None:
        with self._network.inside(DESK_HOST):
            self._victim.start()


class FaultyRoute:
    """The traffic to one TCP port, or all UDP traffic. `kill` cuts or degrades it, or resets its connections."""

    def __init__(self, network: Network, port: int, seed: int) -> None:
        self._network, self._port, self._random = network, port, random.Random(seed)
        self._faults = (CUT, DEGRADED) if port == ALL_UDP else (CUT, DEGRADED, RESET)

    def kill(self) -> None:
        self._network.inject(self._port, self._random.choice(self._faults))

    def start(self) -> None:
        """Restore the link after a random outage."""
        time.sleep(self._random.choice(OUTAGES_S))
        self._network.inject(self._port, PacketFault())


@contextmanager
def split_venue(folder: Path, network: Network) -> Iterator[tuple[Deployment, ssl.SSLContext]]:
    """Run a venue with the instrument OAK in this thread's network namespace, and its gateway at the desk. Yield
    it with the TLS context for that gateway's clients.
    """
    allow_remote = "--listen-beyond-loopback"
    node = "--segment-mib", "4", "--ingress", INGRESS, allow_remote
    recorder = *SMALL_LOG, "--serve", IPC, "--serve", RECORDER, allow_remote
    venue = Venue(folder, node=node, recorder=recorder, separate_driver=True, liveness_s=LIVENESS_S)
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
        key-file = "{venue.key_file}"
        """,
    )
    launcher = network.launcher(DESK_HOST)
    driver = venue.add("desk's driver", SupervisedDriver(liveness_s=LIVENESS_S), launcher)
    gateway = GatewayProcess(driver.aeron_dir, "--config", str(config), protocol="http", host=DESK)
    venue.add("http", gateway, launcher)
    with venue:
        yield Deployment(venue, gateway), ssl.create_default_context(cafile=folder / "gateway.pem")
