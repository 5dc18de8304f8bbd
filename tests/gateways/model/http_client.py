"""A client of the HTTP gateway that sends random requests and checks every response against its model."""

import json
import socket
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, suppress
from dataclasses import asdict, replace
from decimal import Decimal
from http.client import parse_headers
from typing import Any
from urllib.parse import urlencode

from websockets.exceptions import ConnectionClosed

from tests.gateways.http_venue import KEYS
from tests.gateways.market_venue import open_socket
from tests.gateways.model.book import TICK_SIZES, Book, Order
from tests.gateways.model.choices import MID_PRICE, RECENT, Choices
from tests.gateways.model.history import RETRY_S, History, Mismatch, Stalled
from tests.gateways.model.http_model import HttpModel, Request, contains, serial_order, view
from tests.waiting import TIMEOUT_S

Response = tuple[int, Any]
QUOTES = 60
"""The number of orders that `start_over` places."""
NOT_EXECUTED, UNKNOWN = 503, 504
SUMMARY_FIELDS = "id", "status", "instrument", "side", "price", "quantity", "filled", "error", "orders"


class ModelHttpClient:
    """A trader with one API key."""

    def __init__(self, name: str, port: int, book: Book, choices: Choices, history: History) -> None:
        self._name, self._port, self._choices, self._history = name, port, choices, history
        self._book, self._model = book, HttpModel(book)
        self._key_count = 0
        self._executions_read = self._last_execution = 0

    def trade(self) -> None:
        """Send a chain of requests on one connection, mostly about one order."""
        self._run(self._chain())

    def trade_on_socket(self) -> None:
        """Send a chain over the WebSocket, as a list and then one by one, without waiting for responses."""
        self._catch_up()
        chain = [request for request in self._chain() if request.method != "GET"]
        requests = [socket_request(index, request) for index, request in enumerate(chain)]
        split, cancels = self._choices.randint(0, len(chain)), self._choices.uses("cancel-on-disconnect", 0.15)
        messages = list(filter(None, [requests[:split], *requests[split:]]))
        try:
            with open_socket(self._port, "/trade" + "?cancel_on_disconnect=0" * cancels, self._name) as client:
                client.recv(TIMEOUT_S)
                for message in messages:
                    client.send(json.dumps(message, default=str))
                responses = [json.loads(client.recv(TIMEOUT_S)) for _ in messages]
        except ConnectionClosed as error:
            raise Stalled(f"{self._name}'s WebSocket was closed: {error}") from error
        responses = [*responses[0], *responses[1:]] if split else responses
        if [response["id"] for response in responses] != list(range(len(chain))):
            raise Mismatch(f"{self._name} sent {messages}\nand received {responses}")
        for request, response in zip(chain, responses, strict=True):
            self._check(request, (response["status"], response.get("order") or response.get("problem") or response))
        self._history.checked["HTTP WebSocket request"] += len(chain)
        if cancels:
            self._await_cancel_on_disconnect()

    def _await_cancel_on_disconnect(self) -> None:
        self._history.add_context(f"{self._name} disconnects, which cancels its orders", self._model.orders)
        self._history.checked["HTTP cancel on disconnect"] += self._model.send(Request("DELETE")).body["orders"]
        deadline = time.monotonic() + TIMEOUT_S
        while self._retry("/orders")[1] and time.monotonic() < deadline:
            time.sleep(RETRY_S)
        self._run([Request("GET")])

    def check_history(self) -> None:
        """Check the closed orders and the executions under random filters, and the positions."""
        self._catch_up()
        model, choices = self._model, self._choices
        options = {"instrument": list(TICK_SIZES), "side": ["buy", "sell"], "client_order_id": "ABC"}
        filters = {name: choices.choice(values) for name, values in options.items() if choices.random() < 0.3}
        status = choices.choice(({}, {"status": "filled"}, {"status": "cancelled"}))
        closed = [
            view(order) for order in model.orders if not order.is_live and contains(view(order), filters | status)
        ]
        fills = [
            {"order_id": order.order_id, "price": price, "quantity": str(lots)}
            for order, price, lots in sorted(model.executions, key=lambda fill: fill[0].order_id)
            if contains(view(order), filters)
        ]
        for kind, query, expected in (("orders", filters | status, closed), ("executions", filters, fills)):
            actual = self._search(kind, query | {"limit": len(expected) // choices.randint(1, 3) % 1_000 + 1})
            times = [entry.get("end_time", entry["time"]) for entry in actual]
            actual.sort(key=lambda entry: entry.get("order_id") or entry["id"])
            if times != sorted(times) or not contains(actual, expected):
                raise Mismatch(f"{self._name} expected the {kind} {expected} for {query}\nand received {actual}")
            self._history.checked["HTTP history"] += len(expected)
        shown = {position["instrument"]: position for position in self._retry("/positions")[1]}
        for symbol, position in model.positions().items():
            for name, value in zip(("quantity", "average_price", "realized_profit"), position, strict=True):
                if abs(Decimal(shown[symbol].get(name, 0)) - value) > Decimal("1e-6"):
                    raise Mismatch(f"{self._name} expected the {name} {value} and received {shown[symbol]}")
            self._history.checked["HTTP position"] += 1

    def _search(self, kind: str, query: dict[str, Any]) -> list[dict[str, Any]]:
        """Read all pages in either direction, and return their entries, oldest first."""
        entries, sort = [], self._choices.choice(("newest", "oldest"))
        while query.get("page", "") is not None:
            _, page = self._retry(f"/history/{kind}?sort={sort}&{urlencode(query)}")
            entries, query = entries + page[kind], query | {"page": page["next_page"]}
        return entries if sort == "oldest" else entries[::-1]

    def _chain(self) -> list[Request]:
        orders, choices = self._model.orders, self._choices
        chain, order = [], None
        for _ in range(choices.chain_length()):
            if orders and (order is None or choices.random() < 0.4):
                order = choices.order(orders)
            chain.append(self._new_order() if order is None or choices.random() < 0.5 else self._request_about(order))
        return chain

    def trade_across(self, interrupt: Callable[[], None]) -> None:
        """Send an order with an Idempotency-Key, call `interrupt`, and retry the order until it has a response."""
        self._catch_up()
        request = Request("POST", terms=self._choices.new_terms(), key=self._new_key())
        with self._connect([request]):
            interrupt()
        self._check(request, self._retry(request))

    def misprice(self) -> None:
        """Send a series of orders with an off-tick price, like a bot with a rounding error."""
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
        """After a restart, quote many prices, then cancel or change the oldest and newest pre-restart orders."""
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
        """Check the live orders, the executions and the history."""
        self._run([Request("GET")])
        if self._choices.uses("history"):
            self.check_history()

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
        # The two sides of a self-trade may come in either order, which affects the average price.
        by_id = {order.order_id: order for order, _, _ in fills}
        in_order = [(by_id[each["order_id"]], Decimal(each["price"]), int(each["quantity"])) for each in actual]
        self._model.executions[self._executions_read :] = in_order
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
    """Return "METHOD /path" and the JSON body."""
    fields = asdict(request.terms) if request.terms else request.changes
    fields = fields | ({"client_order_id": request.client_order_id} if request.client_order_id else {})
    path = f"/orders/{request.order.order_id}" if request.order else "/orders"
    return f"{request.method} {path}", json.dumps(fields, default=str, separators=(",", ":")) if fields else ""


def socket_request(index: int, request: Request) -> dict[str, Any]:
    """Convert a request to its WebSocket form."""
    if request.terms:
        key = {"idempotency_key": request.key} if request.key else {}
        return {"id": index, "op": "place", "order": json.loads(parts(request)[1]), **key}
    if request.order is None:
        return {"id": index, "op": "cancel_all"}
    fields = {"op": "change", "change": request.changes} if request.changes else {"op": "cancel"}
    return {"id": index, "order_id": request.order.order_id, **fields}


def responses_of(connection: socket.socket) -> Iterator[Response]:
    """Yield the responses on a connection. Raises ConnectionError when the gateway closes it."""
    with connection.makefile("rb") as stream:
        while line := stream.readline():
            yield int(line.split()[1]), json.loads(stream.read(int(parse_headers(stream)["Content-Length"])))
    raise ConnectionError("the gateway closed the connection")
