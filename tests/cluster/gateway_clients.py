"""Clients that trade through the gateways as the guides describe, and a check of each against the journal.

They only buy, and each order has a unique quantity. A seller on the bus fills their orders, even during outages.
"""

import json
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from threading import Event, Lock
from typing import Any, Self

import numpy as np
from websockets.exceptions import WebSocketException
from websockets.sync.client import connect

from seriatim.client import Client
from seriatim.engine import EventKind
from seriatim.gateways.fix.client import FixClient
from seriatim.schemas import Side, TimeInForce
from seriatim.tools.traders.base import Order
from seriatim.tools.traders.http import HttpTrader
from seriatim.tools.traders.retrying_http import RetryingHttpClient
from tests.bus.bus_help import order
from tests.cluster import steady_flow
from tests.cluster.gateway_venue import GatewayVenue, Site
from tests.gateways.deployment import order as fix_order
from tests.gateways.firms import QuickFixThreaded
from tests.gateways.fix.market_data import entries
from tests.gateways.http_venue import KEYS, HttpClient
from tests.gateways.market_venue import open_socket
from tests.waiting import TIMEOUT_S, wait_for

PAUSE_S = 0.02
IN_FLIGHT_MAX = 100
"""QuickFIX reads nothing while it resends, so with a long backlog it would time out on a busy machine."""
PRICE, PRICE_TICKS = "100", 10_000

Fill = tuple[int, int]
"""An order id and a quantity."""


def journal_orders(events: np.ndarray, quantities: Sequence[int]) -> tuple[dict[int, int], list[Fill]]:
    """Return the order ids by quantity, and the fills in sequence. Each order must have been accepted once, and
    filled, not cancelled.
    """
    is_accepted = (events["kind"] == EventKind.ACCEPTED) & (events["side"] == Side.BUY)
    accepted = events[is_accepted & np.isin(events["quantity"], quantities)]
    assert sorted(accepted["quantity"].tolist()) == sorted(quantities)
    is_fill = (events["kind"] == EventKind.FILLED) & np.isin(events["contra_order_id"], accepted["order_id"])
    fills = events[is_fill][["contra_order_id", "quantity"]].tolist()
    assert sum(quantity for _, quantity in fills) == sum(quantities)
    return dict(accepted[["quantity", "order_id"]].tolist()), fills


class FixBuyer:
    """Stock QuickFIX with a failover host. It keeps sending, up to `IN_FLIGHT_MAX`, even while it is logged off."""

    def __init__(self, folder: Path, ports: Sequence[int], sender: str, heartbeat_s: int = 30) -> None:
        second_host = {"SocketConnectHost1": "127.0.0.1", "SocketConnectPort1": ports[1]}
        self.firm = QuickFixThreaded(folder, ports[0], sender, HeartBtInt=heartbeat_s, **second_host)
        self.sent: list[int] = []
        self._lock, self._counted, self._acks = Lock(), 0, 0

    def acknowledged(self) -> int:
        """Reads only new messages: polling all of them would keep the GIL from QuickFIX's callbacks."""
        with self._lock:
            for message in self.firm.inbound[self._counted :]:
                assert message.get(150) != "8", str(message)
                self._acks += message.get(150) == "0"
                self._counted += 1
            return self._acks

    def logons(self) -> int:
        """The number of `Logon` messages that this buyer has sent."""
        return sum(message.kind == "A" for message in list(self.firm.outbound))

    def trade(self, stopped: Event) -> None:
        while not stopped.wait(PAUSE_S):
            if len(self.sent) - self.acknowledged() < IN_FLIGHT_MAX:
                self.sent.append(next(steady_flow.quantities))
                self.firm.send("D", fix_order(str(self.sent[-1]), 1, self.sent[-1], PRICE))

    def check(self, events: np.ndarray) -> None:
        ids, fills = journal_orders(events, self.sent)
        wait_for(lambda: len(self.firm.reports()) >= len(ids) + len(fills))
        reports = self.firm.reports()
        assert [(int(r[38]), int(r[37])) for r in reports if r[150] == "0"] == list(ids.items())
        assert [(int(r[37]), int(r[32])) for r in reports if r[150] != "0"] == fills
        numbers = [report.number for report in reports]
        assert numbers == sorted(set(numbers))
        messages = [*self.firm.inbound, *self.firm.outbound]
        assert [str(message) for message in messages if "Y" in (message.get(141), message.get(97))] == []
        assert self.firm.rejects() == []


class HttpBuyer:
    """Sends one request at a time. After a failure it retries at the other gateway, and moves its stream there."""

    def __init__(self, ports: Sequence[int], timeout_s: float = TIMEOUT_S) -> None:
        self._timeout_s, gateways = timeout_s, [("127.0.0.1", port) for port in ports]
        self._client = RetryingHttpClient(gateways, KEYS["alice"], timeout_s=timeout_s, retry_for_s=TIMEOUT_S)
        self.sent: list[int] = []
        self.ids: dict[int, int] = {}
        self.failures = self._client.failures
        self.fills: list[Fill] = []
        self.streams = 0
        self.has_snapshot = False

    @property
    def port(self) -> int:
        return self._client.port

    def acknowledged(self) -> int:
        return len(self.ids)

    def trade(self, stopped: Event) -> None:
        trader = HttpTrader(self._client)
        trader.on_accepted = lambda order_id, quantity: self.ids.update({quantity: order_id})
        while not stopped.wait(PAUSE_S):
            self.sent.append(next(steady_flow.quantities))
            trader.send([Order(Side.BUY, self.sent[-1])])

    def listen(self, stopped: Event) -> None:
        query, headers = "", {"Authorization": f"Bearer {KEYS['alice']}"}
        while not stopped.wait(PAUSE_S):
            port = self.port
            url = f"ws://127.0.0.1:{port}/stream{query}"
            with (
                suppress(OSError, WebSocketException),
                connect(
                    url, additional_headers=headers, proxy=None, open_timeout=self._timeout_s, close_timeout=0
                ) as stream,
            ):
                self.streams += 1
                while port == self.port and not stopped.is_set():
                    with suppress(TimeoutError):
                        query = self._on_message(json.loads(stream.recv(PAUSE_S)))

    def _on_message(self, message: dict[str, Any]) -> str:
        assert not message.get("executions_skipped")
        self.fills += [(execution["order_id"], int(execution["quantity"])) for execution in message["executions"]]
        self.has_snapshot = True
        return f"?cursor={message['cursor']}"

    def check(self, events: np.ndarray) -> None:
        ids, fills = journal_orders(events, self.sent)
        assert self.ids == ids
        wait_for(lambda: len(self.fills) >= len(fills))
        assert self.fills == fills


class FixSubscriber(FixClient):
    """Collects the quantities of an instrument's trades."""

    def __init__(self, site: Site, symbol: str) -> None:
        super().__init__("127.0.0.1", site.fix_market_port, sender="WATCHER", target="SERIATIM", timeout_s=TIMEOUT_S)
        self._request = [(262, 1), (263, 1), (264, 0), (265, 1), (267, 2), (269, 0), (269, 2), (146, 1), (55, symbol)]
        self.trades: list[int] = []

    def __enter__(self) -> Self:
        self.log_on()
        self.send("V", self._request)
        while (message := self.receive(TIMEOUT_S)).get(269) != "0":
            if message.kind == "Y":  # the feed has yet to list the instrument
                self.send("V", self._request)
        return self

    def read_until(self, quantity: int) -> None:
        while quantity not in self.trades:
            if (message := self.receive(TIMEOUT_S)).kind == "X":
                self.trades += [int(entry[271]) for entry in entries(message) if entry[269] == "2"]


class WebSubscriber(ExitStack):
    """Collects the quantities of an instrument's trades over a WebSocket, resuming after trade number `after`."""

    def __init__(self, site: Site, symbol: str, after: int = 0) -> None:
        super().__init__()
        web = HttpClient(site.http.port)
        wait_for(lambda: web.request("GET", f"/instruments/{symbol}/book").body.get("bids"))
        self._socket = self.enter_context(open_socket(site.http_market_port, "/", "viewer"))
        self._socket.send(json.dumps({"subscribe": [symbol], "after": {symbol: after} if after else {}}))
        self.trades: list[int] = []
        self.numbers: list[int] = []
        assert self._receive()["whole"]

    def _receive(self) -> dict[str, Any]:
        message = json.loads(self._socket.recv(TIMEOUT_S))
        self.trades += [int(trade["quantity"]) for trade in message.get("trades", [])]
        self.numbers += [trade["number"] for trade in message.get("trades", [])]
        return message

    def read_until(self, quantity: int) -> None:
        while quantity not in self.trades:
            self._receive()


class Trading:
    """The running buyers and seller."""

    def __init__(self, fix: FixBuyer, http: HttpBuyer) -> None:
        self.buyers = fix, http
        self.runs: list[Future[None]] = []

    def wait(self, condition: Callable[[], bool]) -> None:
        """Wait for a condition, re-raising the error of any client that fails."""
        wait_for(lambda: any(run.done() and run.result() for run in self.runs) or condition())

    def await_new_orders(self) -> None:
        """Wait until each buyer has an ack for an order sent after this call."""
        counts = [(buyer, len(buyer.sent)) for buyer in self.buyers]
        self.wait(lambda: all(buyer.acknowledged() > count for buyer, count in counts))


def sell_all(seller: Client) -> int:
    """Fill every live order, and return the command's seq."""
    sweep = order(seller.next_number, Side.SELL, PRICE_TICKS, 10**9, time_in_force=TimeInForce.IMMEDIATE_OR_CANCEL)
    return int(seller.call(sweep)["seq"][0])


@contextmanager
def trading(venue: GatewayVenue, fix: FixBuyer, http: HttpBuyer) -> Iterator[Trading]:
    """Trade while the block runs, and a little before and after it. Then check the clients against the journal."""
    stopped, checked, state = Event(), Event(), Trading(fix, http)
    with venue.client() as seller, fix.firm, ThreadPoolExecutor(4) as pool, ExitStack() as stack:
        stack.callback(checked.set)
        stack.callback(stopped.set)
        first_seq = sell_all(seller) + 1

        def sell() -> None:
            while not stopped.wait(3 * PAUSE_S):
                sell_all(seller)

        state.runs.append(pool.submit(http.listen, checked))
        state.wait(lambda: http.has_snapshot)
        traders = [pool.submit(fix.trade, stopped), pool.submit(http.trade, stopped), pool.submit(sell)]
        state.runs += traders
        state.await_new_orders()
        yield state
        state.await_new_orders()
        stopped.set()
        state.wait(lambda: all(run.done() for run in traders) and fix.acknowledged() >= len(fix.sent))
        events = venue.journal_events(first_seq, sell_all(seller))
        fix.check(events)
        http.check(events)
