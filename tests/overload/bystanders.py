"""Light clients that trade, log on and read over Python, HTTP and FIX, and time each action."""

import itertools
import select
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial

from seriatim.engine import EventKind, NewOrder, Side
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message
from tests.gateways.deployment import TIME, order
from tests.overload.venue import ELM, LoadedVenue
from tests.waiting import TIMEOUT_S

Levels = list[tuple[int, int]]
"""Price and quantity of each bid, best first."""
RESTING = 5
"""Orders that each bystander keeps in the book."""


class Bystanders:
    """All of them bid in ELM. Each action is for one thread at a time, and checks its response."""

    def __init__(self, venue: LoadedVenue, stack: ExitStack) -> None:
        self._venue, self._ids, self._markers = venue, itertools.count(100), itertools.count(1_000)
        self._trader, self._marker, self._seller = (stack.enter_context(venue.client()) for _ in range(3))
        self._firm, self._watcher = venue.firm("DESK"), venue.firm("WATCHER", "fix-market-data")
        self._visitor = venue.firm("VISITOR")
        self._receiver = stack.enter_context(venue.receiver())
        stack.enter_context(self._firm)
        stack.enter_context(self._watcher)
        for number in range(1, RESTING + 1):
            self._trader.call(NewOrder(number, ELM, Side.BUY, quantity=1, price=number))
            self._post(price=str(10 + number))
            self._ask(self._firm, "D", order(f"resting {number}", 1, 1, str(20 + number), "ELM") | {59: 1}, "8")
        self._receiver.wait_until_current(TIMEOUT_S)
        self._receiver_lock, self._is_over = threading.Lock(), threading.Event()
        stack.enter_context(ThreadPoolExecutor(1)).submit(self._receive)
        stack.callback(self._is_over.set)

    @property
    def actions(self) -> dict[str, list[tuple[str, Callable[[], object]]]]:
        """The actions of each thread, with their names."""
        return {
            "Python": [("Python order", self.python_order), ("Python read", self.python_orders)],
            "HTTP": [("HTTP order", self.http_order), ("HTTP read", self.http_orders)],
            "FIX": [("FIX order", self.fix_order), ("FIX read", self.fix_orders)],
            "logons": [("Python logon", self.python_logon), ("FIX logon", self.fix_logon)],
            "market data": [(f"{name} book", partial(self.await_new_bid, name)) for name in self.views],
        }

    def python_order(self) -> None:
        events = self._trader.call(NewOrder(next(self._ids), ELM, Side.BUY, quantity=1, price=1, time_in_force=3))
        assert events["kind"][0] == EventKind.ACCEPTED

    def python_orders(self) -> None:
        assert len(self._trader.orders().orders) == RESTING

    def http_order(self) -> None:
        self._post(price="1", time_in_force="ioc")

    def http_orders(self) -> None:
        assert len(self._venue.request("GET", "/orders")) == RESTING

    def fix_order(self) -> None:
        assert self._ask(self._firm, "D", order(str(next(self._ids)), 1, 1, "1", "ELM") | {59: 3}, "8")[39] == "0"
        assert self._firm.receive(TIMEOUT_S)[39] == "4"

    def fix_orders(self) -> None:
        reports = [self._ask(self._firm, "AF", {584: next(self._ids), 585: 7}, "8")]
        while reports[-1].get(912) != "Y":
            reports.append(self._firm.receive(TIMEOUT_S))
        assert len(reports) == RESTING

    def python_logon(self) -> None:
        with self._venue.client(name="visitor") as client:
            client.orders()

    def fix_logon(self) -> None:
        """Log on and trade. Its last order was filled while it was away, so the gateway needs the recorder."""
        with self._visitor as firm:
            name = str(next(self._ids))
            firm.send("D", {11: name, 55: "OAK", 54: 1, 38: 1, 40: 2, 44: "9", 59: 1, 60: TIME})
            while firm.receive(TIMEOUT_S).get(11) != name:
                pass
        self._seller.call(NewOrder(next(self._ids), 1, Side.SELL, quantity=1, price=9, time_in_force=3))

    def await_new_bid(self, *names: str) -> None:
        """Raise the best bid, and wait until these views show that."""
        price, deadline = next(self._markers), time.monotonic() + TIMEOUT_S
        self._marker.call(NewOrder(price, ELM, Side.BUY, quantity=1, price=price))
        for name in names:
            while self.views[name](1) != [(price, 1)]:
                assert time.monotonic() < deadline
                time.sleep(0.005)

    @property
    def views(self) -> dict[str, Callable[[int], Levels]]:
        """Each view's best bids in ELM, up to a depth."""
        return {"receiver": self._receiver_bids, "HTTP": self._http_bids, "FIX": self._fix_bids}

    def _receive(self) -> None:
        while not self._is_over.is_set():
            select.select([self._receiver], [], [], 0.1)
            with self._receiver_lock:
                self._receiver.poll()
            time.sleep(0.001)  # lets the other threads take the lock

    def _receiver_bids(self, depth: int) -> Levels:
        with self._receiver_lock:
            levels = self._receiver.levels(ELM, Side.BUY, depth)
        return [(int(row["price"]), int(row["quantity"])) for row in levels]

    def _http_bids(self, depth: int) -> Levels:
        book = self._venue.request("GET", f"/instruments/ELM/book?depth={depth}", statuses=(200, 503))  # withdrawn
        return [(int(price), int(quantity)) for price, quantity in book.get("bids", ())]

    def _fix_bids(self, depth: int) -> Levels:
        request = [(262, next(self._ids)), (263, 0), (264, depth), (267, 1), (269, 0), (146, 1), (55, "ELM")]
        self._watcher.send("V", request)
        fields = self._watcher.receive(TIMEOUT_S).fields
        return list(
            zip(*([int(value) for tag, value in fields if tag == wanted] for wanted in (270, 271)), strict=True)
        )

    def _post(self, **terms: str) -> None:
        self._venue.request("POST", "/orders", {"instrument": "ELM", "side": "buy", "quantity": 1, **terms})

    @staticmethod
    def _ask(firm: FixClient, kind: str, fields: dict[int, object], expected: str) -> Message:
        firm.send(kind, fields)
        response = firm.receive(TIMEOUT_S)
        assert response.kind == expected, response
        return response
