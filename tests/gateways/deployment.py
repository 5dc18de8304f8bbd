"""A node, a recorder and a gateway for tests."""

import json
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from seriatim.client import administer
from seriatim.errors import Disconnected
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message
from seriatim.schemas import Decimal, DefineInstrument
from seriatim.tools.supervisor.services import GatewayProcess, PublisherProcess, RecorderProcess
from seriatim.tools.testing import NodeProcess
from seriatim.tools.testing.node_process import OPTIONS
from tests.bus.bus_help import run_command

CENT, ONE = Decimal(mantissa=1, exponent=-2), Decimal(mantissa=1, exponent=0)
BUY, SELL = 1, 2
TIME = "20261224-10:00:00"
"""TransactTime (60) of every order."""


class Deployment:
    """A running node, recorder and gateway."""

    def __init__(self, node: NodeProcess, gateway: GatewayProcess, recorder: RecorderProcess) -> None:
        self.node, self.gateway, self.recorder = node, gateway, recorder
        assert node.venue is not None
        self.aeron_dir = node.venue.aeron_dir

    @contextmanager
    def another_gateway(self, *options: str, protocol: str = "fix") -> Iterator["Deployment"]:
        """Start another gateway, and yield the venue as seen through it."""
        with GatewayProcess(self.aeron_dir, *options, protocol=protocol) as gateway:
            yield Deployment(self.node, gateway, self.recorder)

    def publisher(self) -> PublisherProcess:
        """Return a market data publisher, not yet started."""
        return PublisherProcess(self.node.journal, self.node.folder / "public", self.aeron_dir)

    def crash_gateway(self) -> None:
        """Kill the gateway and start it again."""
        self.gateway.kill()
        self.gateway.start()

    def status(self) -> dict[str, Any]:
        """Return the FIX gateway's entry in `seriatim gateway status`."""
        gateways = map(json.loads, run_command("gateway", "status", "--json").splitlines())
        return next(gateway for gateway in gateways if gateway["ports"] == [self.gateway.port])

    def client_status(self, name: str) -> dict[str, str]:
        """Return a client's part of `status`."""
        return self.status()["clients"].get(name, {"state": "unknown", "why": ""})

    def client(self, sender: str = "DESK", **settings: object) -> FixClient:
        return FixClient("127.0.0.1", self.gateway.port, sender=sender, target="SERIATIM", **settings)

    def define(self, number: int, symbol: str) -> None:
        with self.node.client() as operator:
            administer(operator, DefineInstrument(instrument=number, symbol=symbol, tick_size=CENT, lot_size=ONE))

    def buy(self, price: str) -> None:
        """Buy one lot for another firm, which confirms its reports."""
        with self.client("BUYER", timeout_s=60) as buyer:
            buyer.send("D", order("buys", BUY, 1, price))
            while buyer.receive(60).get(39) != "2":
                pass
            buyer.log_out(60)


@contextmanager
def deployed(
    folder: Path,
    *options: str,
    logic_version: int | None = None,
    protocol: str = "fix",
    recorder_options: Sequence[str] = (),
) -> Iterator[Deployment]:
    """Start a venue with the instrument OAK. `options` are passed to the gateway, by default a FIX gateway."""
    pinned = () if logic_version is None else ("--logic-version", str(logic_version))
    with NodeProcess(folder, options=(*OPTIONS, *pinned)) as node:
        assert node.venue is not None
        aeron_dir = node.venue.aeron_dir
        with (
            RecorderProcess(node.journal, folder / "log", aeron_dir=aeron_dir, options=recorder_options) as recorder,
            GatewayProcess(aeron_dir, *options, protocol=protocol) as gateway,
        ):
            deployment = Deployment(node, gateway, recorder)
            deployment.define(1, "OAK")
            yield deployment


def order(cl_ord_id: str, side: int, quantity: int, price: str, symbol: str = "OAK") -> dict[int, object]:
    return {11: cl_ord_id, 55: symbol, 54: side, 38: quantity, 40: 2, 44: price, 60: TIME}


def request(client: FixClient, kind: str, fields: dict[int, Any]) -> Message:
    client.send(kind, fields)
    return client.receive(60)


def self_signed(folder: Path, name: str, address: str = "127.0.0.1") -> None:
    """Write a certificate for this address or host, and its key: NAME.pem and NAME.key."""
    kind = "IP" if address[0].isdigit() else "DNS"
    command = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", f"{name}.key"]
    arguments = ["-out", f"{name}.pem", "-subj", f"/CN={name}"]
    for extension in (f"subjectAltName={kind}:{address}", "basicConstraints=critical,CA:FALSE"):
        arguments += ["-addext", extension]
    subprocess.run([*command, *arguments], cwd=folder, check=True, capture_output=True, timeout=60)


def log_on(client: FixClient) -> None:
    """Log on, with retries: the node takes a few seconds to notice that the previous gateway is gone."""
    deadline = time.monotonic() + 30
    while True:
        try:
            return client.log_on()
        except Disconnected:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.2)
