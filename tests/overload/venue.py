"""The venue of `seriatim up` with the instruments OAK and ELM, and its clients."""

import json
import time
from contextlib import closing
from functools import cached_property
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import numpy as np

from seriatim import Client
from seriatim.engine import COMMAND, CommandKind, OrdType, Side, TimeInForce
from seriatim.gateways.fix.client import FixClient
from seriatim.marketdata import Receiver
from tests.venue import Up
from tests.waiting import TIMEOUT_S

OAK, ELM = 1, 2
INSTRUMENTS = "".join(f"[instrument.{name}]\ntick-size = 1\nlot-size = 1\n" for name in ("OAK", "ELM"))


class LoadedVenue(Up):
    """`tables` are added to its venue file."""

    def __init__(self, folder: Path, nodes: int, *options: str, tables: str = "") -> None:
        (folder / "venue.toml").write_text(INSTRUMENTS + tables)
        super().__init__(folder, f"--nodes={nodes}", *options)

    @cached_property
    def api_key(self) -> str:
        return self.locations["key"]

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
