"""The venue of `seriatim up` with the instruments OAK and ELM, and its clients."""

import json
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import numpy as np

from seriatim import Client
from seriatim._common.ports import free_ports
from seriatim.cluster.clients import venue_config
from seriatim.engine import COMMAND, CommandKind, OrdType, Side, TimeInForce
from seriatim.gateways.fix.client import FixClient
from seriatim.marketdata import Receiver
from seriatim.venue.supervisor.driver import fresh_aeron_dir
from tests.command_line import SERIATIM
from tests.tools.processes import children
from tests.waiting import TIMEOUT_S

OAK, ELM = 1, 2
INSTRUMENTS = "".join(f"[instrument.{name}]\ntick-size = 1\nlot-size = 1\n" for name in ("OAK", "ELM"))
PORTS = "http", "http-market-data", "fix", "fix-market-data"


@dataclass(frozen=True)
class Venue:
    folder: Path
    aeron_dir: str
    ports: dict[str, int]
    api_key: str
    pid: int

    @property
    def cluster_file(self) -> Path | None:
        return path if (path := self.folder / "cluster.toml").exists() else None

    def client(self, **identity) -> Client:
        key = {"key_file": self.folder / "operator.key"} if self.cluster_file else {}
        return Client(venue_config(self.cluster_file, aeron_dir=self.aeron_dir, timeout_s=TIMEOUT_S, **key), **identity)

    def receiver(self) -> Receiver:
        return Receiver(aeron_dir=self.aeron_dir, cluster=self.cluster_file)

    def request(self, method: str, path: str, body: Any = None, statuses: tuple[int, ...] = (200, 201)) -> Any:
        """Send a request on a new connection, and return the JSON of its response."""
        with closing(HTTPConnection("127.0.0.1", self.ports["http"], timeout=TIMEOUT_S)) as connection:
            connection.request(method, path, body and json.dumps(body), {"Authorization": f"Bearer {self.api_key}"})
            response = connection.getresponse()
            assert response.status in statuses, response.read()
            return json.load(response)

    def firm(self, sender: str, port: str = "fix") -> FixClient:
        settings = {"target": "SERIATIM", "heartbeat_s": 600, "timeout_s": TIMEOUT_S}
        return FixClient("127.0.0.1", self.ports[port], sender=sender, **settings)

    def recorder_pids(self) -> list[int]:
        return [pid for pid in children(self.pid) if "recorder" in Path(f"/proc/{pid}/cmdline").read_text().split("\0")]


@contextmanager
def running_venue(folder: Path, nodes: int, *options: str, tables: str = "") -> Iterator[Venue]:
    (folder / "venue.toml").write_text(INSTRUMENTS + tables)
    aeron_dir, ports = fresh_aeron_dir(), dict(zip(PORTS, free_ports(len(PORTS)), strict=True))
    addresses = [f"--{name}=127.0.0.1:{port}" for name, port in ports.items()]
    command = [*SERIATIM, "up", folder, f"--nodes={nodes}", f"--aeron-dir={aeron_dir}", "--json", *addresses, *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield Venue(folder, aeron_dir, ports, json.loads(process.stdout.readline())["key"], process.pid)
        finally:
            process.send_signal(signal.SIGINT)
            try:
                process.wait(TIMEOUT_S)
            finally:
                process.kill()
                shutil.rmtree(aeron_dir, ignore_errors=True)


def crossing_orders(count: int) -> np.ndarray:
    """Pairs of orders in OAK that trade with each other."""
    rows = np.zeros(count, COMMAND)
    rows["kind"], rows["instrument"], rows["quantity"], rows["price"] = CommandKind.NEW_ORDER, OAK, 1, 5_000
    rows["ord_type"], rows["time_in_force"] = OrdType.LIMIT, TimeInForce.GOOD_TILL_CANCEL
    rows["cl_ord_id"], rows["side"][::2], rows["side"][1::2] = np.arange(1, count + 1), Side.BUY, Side.SELL
    return rows


def send_all(client: Client, rows: np.ndarray) -> None:
    """Send rows and wait for their responses."""
    sent, target = 0, client.next_number - 1 + len(rows)
    while client.answered < target:
        sent += client.send(rows[sent:])
        if not len(client.poll()) and client.answered < target:
            deadline = time.monotonic() + TIMEOUT_S
            client.wait(TIMEOUT_S)
            assert time.monotonic() < deadline, "new credit must end the wait"
