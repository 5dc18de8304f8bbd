"""The responses that a client of the HTTP gateway may expect, from docs/guides/http.md.

Requests on one connection take effect in the order in which they were sent; those on several, in any serial order.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from itertools import permutations
from typing import Any

from tests.gateways.model.book import Book, Order, Terms


@dataclass(frozen=True)
class Request:
    """An HTTP request. POST has `terms`, and optionally an idempotency `key` and a `client_order_id`. The other methods
    apply to `order`, which may be another trader's, or to all orders if `order` is None. PATCH has `changes`.
    """

    method: str
    order: Order | None = None
    terms: Terms | None = None
    key: str = ""
    client_order_id: str = ""
    changes: dict[str, Any] = field(default_factory=dict)


@dataclass(frozen=True)
class Expected:
    """A response with one of the statuses, whose body has at least these fields."""

    outcome: str
    statuses: set[int]
    body: Any
    order: Order | None = None

    def matches(self, status: int, body: Any) -> bool:
        """Return True if the response matches."""
        return status in self.statuses and contains(body, self.body)


def contains(actual: Any, wanted: Any) -> bool:
    """Return True if a JSON value contains the wanted fields and values."""
    match wanted:
        case dict():
            return isinstance(actual, dict) and all(contains(actual.get(name), value) for name, value in wanted.items())
        case list():
            return isinstance(actual, list) and len(actual) == len(wanted) and all(map(contains, actual, wanted))
        case Decimal():
            return isinstance(actual, str) and Decimal(actual) == wanted
    return actual == wanted


def view(order: Order) -> dict[str, Any]:
    """An order as the gateway shows it."""
    terms = order.terms
    fields = {name: getattr(terms, name) for name in ("instrument", "side", "price", "time_in_force", "account")}
    amounts = {"quantity": str(terms.quantity), "filled": str(order.filled), "left": str(order.leaves)}
    ids = {name: value for name, value in (("id", order.order_id), ("client_order_id", order.cl_ord_id)) if value}
    return {**ids, "status": order.status, **fields, **amounts}


class HttpModel:
    """The model of an API key's orders. `send` executes a request on the model's book and returns the response."""

    def __init__(self, book: Book) -> None:
        self.orders: list[Order] = []
        self.executions: list[tuple[Order, Decimal, int]] = []
        self.keyed: dict[str, tuple[Request, Order, dict[str, Any]]] = {}
        """For each Idempotency-Key of an accepted order: the request, the order and the first response."""
        self._book = book

    def send(self, request: Request) -> Expected:
        """Execute a request."""
        order, live = request.order, [order for order in self.orders if order.is_live]
        if request.terms:
            return self._post(request, request.terms)
        if order is None and request.method == "GET":
            return Expected("live orders", {200}, [view(order) for order in live])
        if order is None:
            for live_order in live:
                self._book.remove(live_order)
            return Expected("mass cancel", {200}, {"orders": len(live)})
        if order not in (self.orders if request.method == "GET" else live):
            is_invalid = request.changes and self._book.refusal(replace(order.terms, **request.changes))
            return Expected("no such order", {404, 409} if is_invalid else {404}, {}, order)
        if request.method == "PATCH":
            terms = replace(order.terms, **request.changes)
            if refusal := self._book.refusal(terms, order.filled):
                return Expected("refused PATCH", {409}, {"error": refusal}, order)
            self._book.amend(order, terms)
            self._book.match(order)
        elif request.method == "DELETE":
            self._book.remove(order)
        return Expected(request.method, {200}, view(order), order)

    def positions(self) -> dict[str, tuple[int, Decimal, Decimal]]:
        """Return the quantity, the average price and the realized profit by symbol, computed lot by lot."""
        positions = {}
        for order, price, lots in self.executions:
            held, average, realized = positions.get(order.terms.instrument, (0, Decimal(0), Decimal(0)))
            sign = 1 if order.terms.side == "buy" else -1
            for _ in range(lots):
                if held * sign < 0:
                    realized += (average - price) * sign
                else:
                    average += (price - average) / (abs(held) + 1)
                held += sign
            positions[order.terms.instrument] = held, average if held else Decimal(0), realized
        return positions

    def _post(self, request: Request, terms: Terms) -> Expected:
        if request.key in self.keyed:
            first, order, response = self.keyed[request.key]
            if request == first:
                return Expected("repeated POST", {201}, {**response, "id": order.order_id}, order)
            return Expected("reused key", {422}, {"error": "key_reused"}, order)
        if refusal := self._book.refusal(terms):
            return Expected("refused POST", {404 if refusal == "unknown_instrument" else 409}, {"error": refusal})
        order = Order(terms, lambda *execution: self.executions.append(execution), request.client_order_id)
        self.orders.append(order)
        self._book.add(order)
        self._book.match(order)
        if order.is_live and terms.time_in_force == "ioc":
            self._book.remove(order)
        if request.key:
            self.keyed[request.key] = request, order, view(order)
        return Expected("POST", {201}, view(order), order)


def serial_order(requests: Sequence[Request], responses: Sequence[tuple[int, Any]]) -> list[Request] | None:
    """Return a serial order of racing requests that explains all responses, or None if there is none.

    The last request was sent after the race. All requests concern one live order, and none makes it trade. A response
    shows the order as it is when the response is written, so it may reflect later requests.
    """
    *racing, last = range(len(requests))
    for indexes in permutations(racing):
        model, order = HttpModel(book := Book()), replace(requests[0].order)
        model.orders.append(order)
        book.add(order)
        steps = [(index, model.send(replace(requests[index], order=order)), view(order)) for index in (*indexes, last)]
        if all(
            expected.matches(*responses[index])
            or (expected.statuses == {200} == {responses[index][0]} and shows_any(responses[index][1], steps[start:]))
            for start, (index, expected, _) in enumerate(steps)
        ):
            return [requests[index] for index in indexes]
    return None


def shows_any(body: Any, steps: Sequence[tuple[int, Expected, dict[str, Any]]]) -> bool:
    """Return True if a body matches the order's state after one of these steps."""
    return any(contains(body, state) for _, _, state in steps)
