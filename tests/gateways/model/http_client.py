"""A client of the HTTP gateway that sends random requests and checks every response against its model."""

import json
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import replace
from decimal import Decimal
from typing import Any

from websockets.exceptions import ConnectionClosed
from websockets.sync.client import ClientConnection

from tests.gateways.model.book import Book, Order
from tests.gateways.model.choices import MID_PRICE, RECENT, Choices
from tests.gateways.model.history import History, Mismatch, Stalled
from tests.gateways.model.http_account import AccountChecker
from tests.gateways.model.http_endpoint import (
    NOT_EXECUTED,
    UNKNOWN,
    Endpoint,
    Response,
    http_response,
    parts,
    responses_of,
    socket_request,
)
from tests.gateways.model.http_model import HttpModel, Request, serial_order
from tests.waiting import TIMEOUT_S

QUOTES = 60
"""The number of orders that `start_over` places."""
UNKNOWN_QUOTES = 80
"""The length of a series for an unknown symbol. If each request stalls for a second, it exceeds the shared timeout."""
LONG_GRACE_S = 3_600
SUMMARY_FIELDS = "id", "status", "instrument", "side", "price", "quantity", "filled", "error", "orders"


class ModelHttpClient:
    """A trader with one API key."""

    def __init__(self, name: str, endpoint: Endpoint, book: Book, choices: Choices, history: History) -> None:
        self.name, self.endpoint, self._choices, self._history = name, endpoint, choices, history
        self._book, self._model = book, HttpModel(book)
        self._key_count = 0
        self._account = AccountChecker(name, self._model, book, choices, history)

    def trade(self) -> None:
        """Send a chain of requests on one connection, mostly about one order."""
        self._run(self._chain())

    def trade_on_socket(self, reader: Endpoint | None = None) -> None:
        """Send a chain over the WebSocket. While that is open, `reader` reads the account, which must not affect it."""
        self._catch_up()
        cancels = self._choices.uses("cancel-on-disconnect", 0.5 if reader else 0.15)
        with self.endpoint.websocket("/trade", 0 if cancels else None) as client:
            if cancels and self._choices.random() < 0.5:
                with self.endpoint.websocket("/stream", LONG_GRACE_S):  # its period must end with it
                    self._history.add_context(f"{self.name} briefly has a second WebSocket", self._model.orders)
            if reader:
                self._history.add_context(f"{self.name}'s account is read at {reader}", self._model.orders)
                self.check_account(reader)
                self._history.checked["HTTP read at another gateway"] += 1
            chain = [each for each in self._chain() if each.terms or not (each.method == "GET" or each.key)]
            if cancels:  # a resting order shows when the cancel has happened
                chain.append(self._resting_order())
            self._run_on_socket(client, chain, self._choices.randint(0, len(chain)))
        if cancels:
            self._history.add_context(f"{self.name} disconnects, which cancels its orders", self._model.orders)
            self._history.checked["HTTP cancel on disconnect"] += self._model.send(Request("DELETE")).body["orders"]
            self._account.check_live_orders(self.endpoint)

    def rest_order(self) -> None:
        """Place an order that does not trade."""
        self._check(request := self._resting_order(), self.endpoint.retry(request))

    def quote_unknown_symbol(self) -> None:
        """Keep quoting a symbol that is not listed, like a bot that has missed a delisting."""
        terms = replace(self._choices.new_terms(), instrument=self._choices.unknown_symbol())
        pair = [Request("POST", terms=terms), Request("DELETE", filters={"instrument": terms.instrument})]
        if self._choices.uses("websocket", 0.7):
            self._catch_up()
            with self.endpoint.websocket("/trade") as client:
                self._run_on_socket(client, pair * (UNKNOWN_QUOTES // 2), 0)
        else:
            self._run(pair)

    def enlarge(self, order: Order) -> None:
        """Raise an order's quantity under an Idempotency-Key, if it is this trader's."""
        if order in self._model.orders:
            self._run([Request("PATCH", order, key=self._new_key(), changes={"quantity": order.terms.quantity + 2})])

    def cancel_all(self, symbol: str) -> None:
        """Cancel the orders in one instrument, under an Idempotency-Key."""
        self._run([Request("DELETE", key=self._new_key(), filters={"instrument": symbol})])

    def repeat_requests(self, symbol: str) -> None:
        """Repeat the last requests for this symbol that had an Idempotency-Key."""
        requests = [first for first, _ in self._model.keyed.values() if first.symbol == symbol]
        self._run(requests[-RECENT:])

    def check_account(self, reader: Endpoint | None = None) -> None:
        """Check the executions, the live orders, the positions and the history."""
        self._catch_up()
        self._account.check_live_orders(endpoint := reader or self.endpoint)
        if self._choices.has("history"):
            self._account.check_positions(endpoint)
            self._account.check_history(endpoint)

    def move_to(self, port: int) -> None:
        """Send all further requests to this gateway."""
        if port != self.endpoint.port:
            self.endpoint = replace(self.endpoint, port=port)
            self._history.add_context(f"{self.name} moves to the gateway on port {port}", self._model.orders)
            self._history.checked["HTTP change of gateway"] += 1

    def _run_on_socket(self, client: ClientConnection, chain: Sequence[Request], split: int) -> None:
        """Send the first `split` requests as a list and the others one by one, without waiting for responses."""
        requests = [socket_request(index, request) for index, request in enumerate(chain)]
        messages, deadline = list(filter(None, [requests[:split], *requests[split:]])), time.monotonic() + TIMEOUT_S
        try:
            for message in messages:
                client.send(json.dumps(message, default=str))
            responses = [json.loads(client.recv(deadline - time.monotonic())) for _ in messages]
        except (ConnectionClosed, TimeoutError) as error:
            raise Mismatch(f"{self.name}'s WebSocket failed: {error}\nafter {messages[-3:]}") from error
        responses = [*responses[0], *responses[1:]] if split else responses
        if [response["id"] for response in responses] != list(range(len(chain))):
            raise Mismatch(f"{self.name} sent {messages}\nand received {responses}")
        for request, response in zip(chain, responses, strict=True):
            self._check(request, http_response(request, response))
        self._history.checked["HTTP WebSocket request"] += len(chain)

    def _chain(self) -> list[Request]:
        orders, choices = self._model.orders, self._choices
        chain, order = [], None
        for _ in range(choices.chain_length()):
            if orders and (order is None or choices.random() < 0.4):
                order = choices.order(orders)
            chain.append(self._new_order() if order is None or choices.random() < 0.5 else self._request_about(order))
        return chain

    def trade_across(self, interrupt: Callable[[], None], port: int) -> None:
        """Send an order with an Idempotency-Key, call `interrupt`, and retry it at the gateway on `port`."""
        self._catch_up()
        request = Request("POST", terms=self._choices.new_terms(), key=self._new_key())
        with self.endpoint.connect([request]):
            interrupt()
        self.move_to(port)
        self._check(request, self.endpoint.retry(request))

    def misprice(self) -> None:
        """Send a series of orders with an off-tick price, like a bot with a rounding error."""
        terms = self._choices.new_terms()
        terms = replace(terms, price=terms.price + Decimal("0.001"))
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
            requests.append(self._patch(order, {"price": price, "quantity": 20 + 2 * distance}))
        choices.shuffle(requests)
        with ExitStack() as stack:
            connections = [stack.enter_context(self.endpoint.connect([])) for _ in requests]
            for connection, request in zip(connections, requests, strict=True):
                connection.sendall(self.endpoint.encode(request))
            responses = [next(responses_of(connection)) for connection in connections]
        race = [pair for pair in zip(requests, responses, strict=True) if self._was_executed(*pair, "races")]
        race.append((Request("GET", order), self.endpoint.retry(Request("GET", order))))
        self._was_executed(*race[-1])
        serial = serial_order(*zip(*race, strict=True))
        if serial is None:
            raise Mismatch(f"no serial order of {self.name}'s racing requests explains their responses", [order])
        self._history.checked["HTTP race"] += 1
        for request in serial:
            self._model.send(request)
        self._run([Request("DELETE", order)])

    def _new_order(self) -> Request:
        choices, terms = self._choices, self._choices.new_terms()
        if self._model.keyed and choices.uses("reused-ids", 0.1):
            key = choices.choice(list(self._model.keyed))
            first, other = self._model.keyed[key][0], Request("POST", terms=terms, key=key)
            return first if choices.uses("retries", 0.6) or not first.terms else other
        if choices.uses("refusals", 0.1):
            terms = (
                replace(terms, instrument=choices.unknown_symbol())
                if choices.random() < 0.1
                else choices.invalid(terms)
            )
        name = choices.choice("ABC") if choices.uses("client-order-ids", 0.25) else ""
        return Request(
            "POST", terms=terms, key=self._new_key() if choices.random() < 0.25 else "", client_order_id=name
        )

    def _resting_order(self) -> Request:
        terms = replace(self._choices.new_terms(), side="sell", time_in_force="gtc", price=2 * MID_PRICE)
        return Request("POST", terms=terms, key=self._new_key())

    def _new_key(self) -> str:
        self._key_count += 1
        return f"k{self._key_count}"

    def _request_about(self, order: Order) -> Request:
        choices = self._choices
        method = choices.choice(("PATCH", "PATCH", "DELETE", "GET"))
        key = self._new_key() if method != "GET" and choices.uses("retries", 0.2) else ""
        if method != "PATCH" and choices.random() < 0.3:
            return Request(method, key=key, filters=self._filters(method, order))
        if choices.random() < 0.1:  # perhaps another trader's
            order = choices.choice([*self._book.queue(order.terms.instrument, order.terms.side), order])
        return replace(self._change(order) if method == "PATCH" else Request(method, order), key=key)

    def _filters(self, method: str, order: Order) -> dict[str, Any]:
        """Choose query parameters that select orders like this one."""
        choices, terms = self._choices, order.terms
        by_symbol, by_id = {"instrument": terms.instrument}, {"client_order_id": order.cl_ord_id or "A"}
        if method == "DELETE":
            return by_id if choices.uses("order-filters", 0.4) else choices.choice((by_symbol, by_symbol, {}))
        options = by_symbol | by_id | {"side": terms.side, "account": terms.account}
        return {name: value for name, value in options.items() if choices.uses("order-filters", 0.3)}

    def _change(self, order: Order) -> Request:
        terms = self._choices.amended(replace(order.terms, price=MID_PRICE, quantity=10), order.listing)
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
            with self.endpoint.connect(part) as connection:
                for request, response in zip(part, responses_of(connection), strict=False):
                    self._check(request, response)

    def _check(self, request: Request, response: Response) -> None:
        if response[0] in (NOT_EXECUTED, UNKNOWN):
            self._was_executed(request, response)
            return
        expected, (_, body) = self._model.send(request), response
        shown_id = body.get("id") if isinstance(body, dict) else None
        orders = [expected.order, *(order for order in self._model.orders if order.order_id == shown_id)]
        if request.method == "DELETE" and request.order is None:
            self._history.add_context(self._line(request, response), self._model.orders)
        else:
            self._history.add(self._line(request, response), orders)
        if not expected.matches(*response):
            expectation = f"({expected.outcome}) {min(expected.statuses)} {json.dumps(expected.body, default=str)}"
            raise Mismatch(f"{self.name} expected {expectation}\nand received {response[0]} {json.dumps(body)}", orders)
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
        self._account.catch_up(self.endpoint)

    def _line(self, request: Request, response: Response) -> str:
        status, body = response
        fields = body if isinstance(body, dict) else {"orders": len(body)}
        summary = " ".join(f"{name}={fields[name]}" for name in SUMMARY_FIELDS if name in fields)
        return " ".join(filter(None, [self.name, *parts(request), request.key, f"-> {status} {summary}"]))
