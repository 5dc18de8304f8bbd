"""A client of the HTTP gateway that sends random requests and checks every response against its model."""

import json
import socket
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, suppress
from dataclasses import asdict, replace
from http.client import parse_headers
from typing import Any

from tests.gateways.http_venue import KEYS
from tests.gateways.model.book import TICK_SIZES, Book, Order
from tests.gateways.model.choices import MID_PRICE, RECENT, Choices
from tests.gateways.model.history import RETRY_S, TIMEOUT_S, History, Mismatch, Stalled
from tests.gateways.model.http_model import HttpModel, Request, contains, serial_order

Response = tuple[int, Any]
QUOTES = 60
"""The number of orders that `start_over` places."""
NOT_EXECUTED, UNKNOWN = 503, 504
SUMMARY_FIELDS = "id", "status", "instrument", "side", "price", "quantity", "filled", "error", "orders"


class HttpTrader:
    """A trader with one API key."""

    def __init__(self, name: str, port: int, book: Book, choices: Choices, history: History) -> None:
        self._name, self._port, self._choices, self._history = name, port, choices, history
        self._book, self._model = book, HttpModel(book)
        self._key_count = 0
        self._executions_read = self._last_execution = 0

    def trade(self) -> None:
        """Send a chain of requests on one connection, mostly about one order."""
        orders, choices = self._model.orders, self._choices
        chain, order = [], None
        for _ in range(choices.chain_length()):
            if orders and (order is None or choices.random() < 0.4):
                order = choices.order(orders)
            chain.append(self._new_order() if order is None or choices.random() < 0.5 else self._request_about(order))
        self._run(chain)

    def trade_across(self, interrupt: Callable[[], None]) -> None:
        """Send an order with an Idempotency-Key, call `interrupt`, and retry the order until it has a response."""
        self._catch_up()
        request = Request("POST", terms=self._choices.new_terms(), key=self._new_key())
        with self._connect([request]):
            interrupt()
        self._check(request, self._retry(request))

    def misprice(self) -> None:
        """Send a series of orders between two ticks, like a bot with a rounding error."""
        terms = self._choices.new_terms()
        terms = replace(terms, price=terms.price + TICK_SIZES[terms.instrument] / 10)
        self._run([Request("POST", terms=terms)] * self._choices.randint(5, 40))

    def wind_down(self, cancels_all: bool) -> None:
        """Trade for the last time before a restart."""
        if self._choices.uses("refusals"):
            self.misprice()
        self._run([self._new_order() for _ in range(RECENT)])
        if cancels_all:
            self._run([Request("DELETE")])

    def start_over(self) -> None:
        """Quote many prices after a restart, then cancel or change the first and last orders from before it."""
        old = self._model.orders[:RECENT] + self._model.orders[-RECENT:]
        terms = replace(self._choices.new_terms(), side="sell", time_in_force="gtc")
        self._run([Request("POST", terms=replace(terms, price=MID_PRICE + 10 + level)) for level in range(QUOTES)])
        self._run([self._change(order) if self._choices.random() < 0.5 else Request("DELETE", order) for order in old])
        self._run([Request("GET"), Request("DELETE")])

    def race(self) -> None:
        """Change and cancel one order on several connections at once.

        None of the prices trades and the order is finally cancelled, so the rest of the run does not depend on the
        winner.
        """
        self._catch_up()
        choices = self._choices
        if not (live := [order for order in self._model.orders if order.is_live]):
            return
        order = choices.choice(live)
        requests = [Request("DELETE", order) for _ in range(choices.randint(0, 2))]
        for distance in range(1, choices.randint(3, 4)):
            price = MID_PRICE - distance if order.terms.side == "buy" else MID_PRICE + distance
            requests.append(self._patch(order, {"price": price, "quantity": 20 + distance}))
        choices.shuffle(requests)
        with ExitStack() as stack:
            connections = [stack.enter_context(self._connect([])) for _ in requests]
            for connection, request in zip(connections, requests, strict=True):
                connection.sendall(self._encode(request))
            responses = [next(responses_of(connection)) for connection in connections]
        race = [pair for pair in zip(requests, responses, strict=True) if self._was_executed(*pair, "races")]
        race.append((Request("GET", order), self._retry(Request("GET", order))))
        self._was_executed(*race[-1])
        serial = serial_order(*zip(*race, strict=True))
        if serial is None:
            raise Mismatch(f"no serial order of {self._name}'s racing requests explains their responses", [order])
        self._history.checked["HTTP race"] += 1
        for request in serial:
            self._model.send(request)
        self._run([Request("DELETE", order)])

    def finish(self) -> None:
        """Check the live orders and the executions."""
        self._run([Request("GET")])

    def _new_order(self) -> Request:
        choices, terms = self._choices, self._choices.new_terms()
        if self._model.keyed and choices.uses("reused-ids", 0.1):
            key = choices.choice(list(self._model.keyed))
            return choices.choice((self._model.keyed[key][0], Request("POST", terms=terms, key=key)))
        if choices.uses("refusals", 0.1):
            terms = replace(terms, instrument="FIR") if choices.random() < 0.1 else choices.invalid(terms)
        name = choices.choice("ABC") if choices.uses("client-order-ids", 0.25) else ""
        return Request(
            "POST", terms=terms, key=self._new_key() if choices.random() < 0.25 else "", client_order_id=name
        )

    def _new_key(self) -> str:
        self._key_count += 1
        return f"k{self._key_count}"

    def _request_about(self, order: Order) -> Request:
        choices = self._choices
        method = choices.choice(("PATCH", "PATCH", "DELETE", "GET"))
        if method != "PATCH" and choices.random() < 0.1:
            return Request(method)
        if choices.random() < 0.1:  # perhaps another trader's
            order = choices.choice([*self._book.queue("OAK", order.terms.side), order])
        return self._change(order) if method == "PATCH" else Request(method, order)

    def _change(self, order: Order) -> Request:
        terms = self._choices.amended(replace(order.terms, price=MID_PRICE, quantity=10))
        if self._choices.uses("refusals", 0.1):
            terms = self._choices.invalid(terms)
        return self._patch(order, {"price": terms.price, "quantity": terms.quantity})

    def _patch(self, order: Order, changes: dict[str, Any]) -> Request:
        if self._choices.uses("partial-patch", 0.5):
            del changes[self._choices.choice(list(changes))]
        return Request("PATCH", order, changes=changes)

    def _run(self, chain: Sequence[Request]) -> None:
        self._catch_up()
        for part in [chain] if self._choices.uses("pipelining") else [[request] for request in chain]:
            with self._connect(part) as connection:
                for request, response in zip(part, responses_of(connection), strict=False):
                    self._check(request, response)

    def _check(self, request: Request, response: Response) -> None:
        if response[0] in (NOT_EXECUTED, UNKNOWN):
            self._was_executed(request, response)
            return
        expected, (_, body) = self._model.send(request), response
        shown_id = body.get("id") if isinstance(body, dict) else None
        orders = [expected.order, *(order for order in self._model.orders if order.order_id == shown_id)]
        if expected.outcome == "mass cancel":
            self._history.add_context(self._line(request, response), self._model.orders)
        else:
            self._history.add(self._line(request, response), orders)
        if not expected.matches(*response):
            expectation = f"({expected.outcome}) {min(expected.statuses)} {json.dumps(expected.body, default=str)}"
            raise Mismatch(
                f"{self._name} expected {expectation}\nand received {response[0]} {json.dumps(body)}", orders
            )
        self._history.checked[f"HTTP {expected.outcome}"] += 1
        if expected.outcome == "POST":
            expected.order.order_id = shown_id

    def _was_executed(self, request: Request, response: Response, note: str = "") -> bool:
        """Record a response without checking it; return False for 503 (not executed), which is always allowed."""
        self._history.add(f"{self._line(request, response)} {note}", [request.order])
        if response[0] == UNKNOWN:
            raise Stalled(self._line(request, response))
        return response[0] != NOT_EXECUTED

    def _catch_up(self) -> None:
        """Wait until the gateway serves this key and shows all its trades, some of which other traders caused."""
        fills, deadline = self._model.executions[self._executions_read :], time.monotonic() + TIMEOUT_S
        expected = [{"order_id": order.order_id, "price": price, "quantity": str(lots)} for order, price, lots in fills]
        while True:
            _, actual = self._retry(f"/executions?after={self._last_execution}")
            if len(actual) >= len(expected) or time.monotonic() >= deadline:
                break
            time.sleep(RETRY_S)
        by_order = (
            sorted(actual, key=lambda execution: execution["order_id"]),
            sorted(expected, key=lambda execution: execution["order_id"]),
        )
        if not contains(*by_order):
            text = f"{self._name} expected the executions {json.dumps(expected, default=str)}\nand received {actual}"
            raise Mismatch(text, [order for order, _, _ in fills])
        for order, price, lots in fills:
            self._history.add(f"{self._name} has an execution of order {order.order_id}: {lots} at {price}", [order])
        self._history.checked["HTTP execution"] += len(fills)
        self._executions_read += len(fills)
        self._last_execution = max((execution["number"] for execution in actual), default=self._last_execution)

    def _retry(self, request: Request | str) -> Response:
        """Retry an idempotent request until it has a definite response."""
        deadline = time.monotonic() + TIMEOUT_S
        while time.monotonic() < deadline:
            with suppress(ConnectionError), self._connect([request]) as connection:
                if (response := next(responses_of(connection)))[0] not in (NOT_EXECUTED, UNKNOWN):
                    return response
            time.sleep(RETRY_S)
        raise Mismatch(f"{self._name} had no definite response to {request} within {TIMEOUT_S} s")

    def _connect(self, chain: Sequence[Request | str]) -> socket.socket:
        connection = socket.create_connection(("127.0.0.1", self._port), TIMEOUT_S)
        connection.sendall(b"".join(map(self._encode, chain)))
        return connection

    def _encode(self, request: Request | str) -> bytes:
        """Encode a request, or a GET of a path."""
        start, body, key = (f"GET {request}", "", "") if isinstance(request, str) else (*parts(request), request.key)
        lines = [f"{start} HTTP/1.1", "Host: localhost", f"Authorization: Bearer {KEYS[self._name]}"]
        lines += [f"Idempotency-Key: {key}"] if key else []
        return "\r\n".join([*lines, f"Content-Length: {len(body)}", "", body]).encode()

    def _line(self, request: Request, response: Response) -> str:
        status, body = response
        fields = body if isinstance(body, dict) else {"orders": len(body)}
        summary = " ".join(f"{name}={fields[name]}" for name in SUMMARY_FIELDS if name in fields)
        return " ".join(filter(None, [self._name, *parts(request), request.key, f"-> {status} {summary}"]))


def parts(request: Request) -> tuple[str, str]:
    """The method with the path, and the body."""
    fields = asdict(request.terms) if request.terms else request.changes
    fields = fields | ({"client_order_id": request.client_order_id} if request.client_order_id else {})
    path = f"/orders/{request.order.order_id}" if request.order else "/orders"
    return f"{request.method} {path}", json.dumps(fields, default=str, separators=(",", ":")) if fields else ""


def responses_of(connection: socket.socket) -> Iterator[Response]:
    """The responses on a connection. Raises ConnectionError at its end."""
    with connection.makefile("rb") as stream:
        while line := stream.readline():
            yield int(line.split()[1]), json.loads(stream.read(int(parse_headers(stream)["Content-Length"])))
    raise ConnectionError("the gateway closed the connection")
