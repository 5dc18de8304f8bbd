"""A node, a recorder and a FIX gateway for tests."""

import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from seriatim.client import administer
from seriatim.errors import Disconnected
from seriatim.gateways.fix.client import FixClient
from seriatim.schemas import Decimal, DefineInstrument
from seriatim.tools.supervisor.services import GatewayProcess, RecorderProcess
from seriatim.tools.testing import NodeProcess

CENT, ONE = Decimal(mantissa=1, exponent=-2), Decimal(mantissa=1, exponent=0)
TIME = "20261224-10:00:00"


class Deployment:
    """A running node, recorder and gateway."""

    def __init__(self, node: NodeProcess, gateway: GatewayProcess, recorder: RecorderProcess) -> None:
        self.node, self.gateway, self.recorder = node, gateway, recorder

    def client(self, sender: str = "DESK", **settings: object) -> FixClient:
        return FixClient("127.0.0.1", self.gateway.port, sender=sender, target="SERIATIM", **settings)

    def define(self, number: int, symbol: str) -> None:
        with self.node.client() as operator:
            administer(operator, DefineInstrument(instrument=number, symbol=symbol, tick_size=CENT, lot_size=ONE))


@contextmanager
def fix_venue(folder: Path, *options: str) -> Iterator[Deployment]:
    """Start a venue with the instrument OAK. `options` are passed to the gateway."""
    with NodeProcess(folder) as node:
        assert node.venue is not None
        aeron_dir = node.venue.aeron_dir
        with (
            RecorderProcess(node.journal, folder / "log", aeron_dir=aeron_dir) as recorder,
            GatewayProcess(aeron_dir, *options) as gateway,
        ):
            deployment = Deployment(node, gateway, recorder)
            deployment.define(1, "OAK")
            yield deployment


def order(cl_ord_id: str, side: int, quantity: int, price: str, symbol: str = "OAK") -> dict[int, object]:
    return {11: cl_ord_id, 55: symbol, 54: side, 38: quantity, 40: 2, 44: price, 60: TIME}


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
