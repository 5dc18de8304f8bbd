"""A venue as seen through one of its gateways, and helpers for FIX clients."""

import json
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from click.testing import CliRunner

from seriatim.errors import Disconnected
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message
from seriatim.schemas import Decimal
from seriatim.tools.main import cli
from seriatim.tools.testing.node_process import LIVENESS_S
from seriatim.venue.supervisor.services import SMALL_LOG, GatewayProcess
from tests.bus.bus_help import instrument
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

CENT, ONE = Decimal(mantissa=1, exponent=-2), Decimal(mantissa=1, exponent=0)
BUY, SELL = 1, 2
TIME = "20261224-10:00:00"
"""TransactTime (60) of every order."""
LONG_LOOKUP_PROGRAM = (
    "import gc; gc.disable(); from seriatim.gateways.fix import instrument_lookup; "
    f"instrument_lookup.TIMEOUT_S = {TIMEOUT_S}; from seriatim.__main__ import main; main()"
)
"""`seriatim` with a longer timeout for instrument lookups. By default a FIX gateway rejects a new symbol if its
recorder stalls for two seconds.
"""


class LongTimeoutClient(FixClient):
    """A client with timeouts long enough for a stalled venue: a timed-out logout leaves reports unconfirmed."""

    def __init__(self, host: str, port: int, *, timeout_s: float = TIMEOUT_S, **settings: Any) -> None:
        super().__init__(host, port, timeout_s=timeout_s, **settings)

    def receive(self, timeout_s: float = TIMEOUT_S) -> Message:
        return super().receive(timeout_s)

    def log_out(self, timeout_s: float = TIMEOUT_S) -> list[Message]:
        return super().log_out(timeout_s)


class Deployment:
    """A running venue, and the one of its gateways that a test talks to."""

    def __init__(self, venue: Venue, gateway: GatewayProcess) -> None:
        self.venue, self.gateway, self.node, self.recorder = venue, gateway, venue.node, venue.recorder
        self.folder, self.aeron_dir, self.operator = venue.folder, venue.aeron_dir, venue.client

    @contextmanager
    def another_gateway(self, *options: str, protocol: str = "fix") -> Iterator["Deployment"]:
        """Start another gateway, and yield the venue as seen through it."""
        with GatewayProcess(self.aeron_dir, *options, protocol=protocol) as gateway:
            yield Deployment(self.venue, gateway)

    def crash_gateway(self) -> None:
        """Kill the gateway and start it again."""
        self.gateway.kill()
        self.gateway.start()

    def status(self) -> dict[str, Any]:
        """Return the FIX gateway's entry in `seriatim gateway status`, which omits a gateway while it is stalled."""

        def entry() -> dict[str, Any] | None:
            lines = CliRunner().invoke(cli, ["gateway", "status", "--json"]).stdout.splitlines()
            return next((each for each in map(json.loads, lines) if each["ports"] == [self.gateway.port]), None)

        return wait_for(entry)

    def client_status(self, name: str) -> dict[str, str]:
        """Return a client's part of `status`."""
        return self.status()["clients"].get(name, {"state": "unknown", "why": ""})

    def client(self, sender: str = "DESK", **settings: object) -> FixClient:
        return LongTimeoutClient("127.0.0.1", self.gateway.port, sender=sender, target="SERIATIM", **settings)

    def define(self, number: int, symbol: str) -> None:
        self.venue.administer(instrument(number, symbol))

    def buy(self, price: str) -> None:
        """Buy one lot as the firm BUYER, and log out to confirm receipt of the reports."""
        with self.client("BUYER", timeout_s=TIMEOUT_S) as buyer:
            buyer.send("D", order("buys", BUY, 1, price))
            while buyer.receive(TIMEOUT_S).get(39) != "2":
                pass
            buyer.log_out(TIMEOUT_S)


@contextmanager
def deployed(
    folder: Path, *options: str, logic_version: int | None = None, protocol: str = "fix", **parts: Any
) -> Iterator[Deployment]:
    """Start a venue with a recorder and a gateway, which gets `options`. `parts` are other arguments of `Venue`."""
    pinned = () if logic_version is None else ("--logic-version", str(logic_version))
    defaults = {"node": ("--segment-mib", "4", *pinned), "recorder": SMALL_LOG, protocol: options}
    if protocol != "fix":  # the tests of FIX stall the node for longer
        defaults["liveness_s"] = LIVENESS_S
    venue = Venue(folder, separate_driver=True, **defaults | parts)
    if venue.fix:
        venue.fix.command[1:3] = "-c", LONG_LOOKUP_PROGRAM
    with venue:
        yield Deployment(venue, venue.processes[protocol])


def order(cl_ord_id: str, side: int, quantity: int, price: str, symbol: str = "OAK") -> dict[int, object]:
    return {11: cl_ord_id, 55: symbol, 54: side, 38: quantity, 40: 2, 44: price, 60: TIME}


def request(client: FixClient, kind: str, fields: dict[int, Any]) -> Message:
    client.send(kind, fields)
    return client.receive(TIMEOUT_S)


def self_signed(folder: Path, name: str, address: str = "127.0.0.1") -> None:
    """Write a certificate for this address or host, and its key: NAME.pem and NAME.key."""
    kind = "IP" if address[0].isdigit() else "DNS"
    command = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", f"{name}.key"]
    arguments = ["-out", f"{name}.pem", "-subj", f"/CN={name}"]
    for extension in (f"subjectAltName={kind}:{address}", "basicConstraints=critical,CA:FALSE"):
        arguments += ["-addext", extension]
    subprocess.run([*command, *arguments], cwd=folder, check=True, capture_output=True, timeout=TIMEOUT_S)


def log_on(client: FixClient) -> None:
    """Log on, with retries: the node takes a few seconds to notice that the previous gateway is gone."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        try:
            return client.log_on()
        except Disconnected:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.2)
