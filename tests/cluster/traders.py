"""Traders that keep orders in flight through each kind of client, and record when each order is accepted."""

import itertools
import ssl
import time
from abc import ABC, abstractmethod
from collections import Counter
from contextlib import suppress
from threading import Event
from typing import Any

import numpy as np

from seriatim.client import Client, Link
from seriatim.config import ClientConfig
from seriatim.engine import EventKind
from seriatim.errors import NoAnswer
from seriatim.gateways.fix.client import FixClient
from tests.bus.bus_help import order
from tests.gateways.deployment import order as fix_order
from tests.gateways.http_venue import HttpClient
from tests.waiting import TIMEOUT_S

IN_FLIGHT = 20
POLL_S = 0.02
_quantities = itertools.count(1)
"""Each order has its own quantity, which identifies it in the event log whatever the protocol."""


class Trader(ABC):
    """Sends buy orders, which never trade."""

    def __init__(self) -> None:
        self.sent: list[int] = []
        self.accepted: Counter[int] = Counter()
        self.longest_gap_s = 0.0
        self._accepted_at = 0.0

    def run(self, stopped: Event, aborted: Event, pause_s: float = 0.0) -> None:
        """Trade until `stopped` is set and every order is accepted. `pause_s` limits the rate."""
        while not aborted.wait(pause_s) and not (stopped.is_set() and self.accepted.total() >= len(self.sent)):
            while not stopped.is_set() and len(self.sent) - self.accepted.total() < IN_FLIGHT:
                self.sent.append(next(_quantities))
                self._send(self.sent[-1])
            if quantities := self._receive():
                now = time.monotonic()
                self.longest_gap_s = max(self.longest_gap_s, now - (self._accepted_at or now))
                self._accepted_at = now
                self.accepted.update(quantities)
        self._close()

    @abstractmethod
    def _send(self, quantity: int) -> None: ...

    @abstractmethod
    def _receive(self) -> list[int]: ...

    @abstractmethod
    def _close(self) -> None: ...


def accepted_quantities(events: np.ndarray) -> list[int]:
    assert set(events["kind"].tolist()) <= {EventKind.ACCEPTED, EventKind.OUTCOME}, events
    return events["quantity"][events["kind"] == EventKind.ACCEPTED].tolist()


class ClientTrader(Trader):
    def __init__(self, config: ClientConfig) -> None:
        super().__init__()
        self.client = Client(config)
        self.client.connect()
        self.session = self.client.session

    def _send(self, quantity: int) -> None:
        self.client.submit(order(quantity, quantity=quantity))

    def _receive(self) -> list[int]:
        self.client.wait(POLL_S)
        return accepted_quantities(self.client.poll())

    def _close(self) -> None:
        self.client.close()


class LinkTrader(Trader):
    """Trades on three sessions of one link.

    With `polls_first`, the first session's `poll` detects the failover, and `ready` must log the others on again.
    """

    def __init__(self, config: ClientConfig, *, polls_first: bool = False) -> None:
        super().__init__()
        self._link, self._polls_first = Link(config), polls_first
        self._link.connect()
        self._sessions = self._link.sessions(3)

    def _send(self, quantity: int) -> None:
        self._sessions[len(self.sent) % 3].submit(order(quantity, quantity=quantity))

    def _receive(self) -> list[int]:
        batches = []
        if self._polls_first:
            self._sessions[0].wait(POLL_S)
            batches.append(self._sessions[0].poll())
        batches += [session.poll() for session in self._link.ready(0.0 if self._polls_first else POLL_S)]
        return [quantity for events in batches for quantity in accepted_quantities(events)]

    def _close(self) -> None:
        self._link.close()


class FixTrader(Trader):
    def __init__(self, port: int, sender: str, **options: Any) -> None:
        super().__init__()
        self._client = FixClient("127.0.0.1", port, sender=sender, target="SERIATIM", timeout_s=TIMEOUT_S, **options)
        self._client.log_on()

    def _send(self, quantity: int) -> None:
        self._client.send("D", fix_order(f"order-{quantity}", 1, quantity, "100"))

    def _receive(self) -> list[int]:
        with suppress(NoAnswer):
            report = self._client.receive(POLL_S)
            assert (report.kind, report[150]) == ("8", "0"), report
            return [int(report[38])]
        return []

    def _close(self) -> None:
        self._client.log_out()


class HttpTrader(Trader):
    """Sends one request at a time, and retries it with the same idempotency key after a 429, 503 or 504."""

    def __init__(self, port: int, tls: ssl.SSLContext | None = None) -> None:
        super().__init__()
        self._client = HttpClient(port, tls=tls, timeout_s=TIMEOUT_S)

    def _send(self, quantity: int) -> None:
        pass

    def _receive(self) -> list[int]:
        quantity = self.sent[self.accepted.total()]
        response = self._client.order("buy", quantity, "100", headers={"Idempotency-Key": str(quantity)})
        if response.status in (429, 503, 504):
            time.sleep(POLL_S)
            return []
        assert response.status == 201, response
        return [int(response.body["quantity"])]

    def _close(self) -> None:
        pass
