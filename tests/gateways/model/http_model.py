"""The responses that a client of the HTTP gateway may expect, from docs/reference/http.md.

Requests on one connection take effect in the order in which they were sent; those on several, in any serial order.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from fractions import Fraction
from itertools import permutations
from typing import Any

from tests.gateways.model.book import Book, Execution, Order, Terms, is_rounded


@dataclass(frozen=True)
class Request:
    """An HTTP request, optionally with an idempotency `key`. POST has `terms`, and optionally a `client_order_id`. The
    other methods apply to `order`, which may be another trader's, or else to all orders that match `filters`. PATCH has
    `changes`.
    """

    method: str
    order: Order | None = None
    terms: Terms | None = None
    key: str = ""
    client_order_id: str = ""
    changes: dict[str, Any] = field(default_factory=dict)
    filters: dict[str, Any] = field(default_factory=dict)

    @property
    def symbol(self) -> str | None:
        """The symbol that the request or its order names."""
        terms = self.order.terms if self.order else self.terms
        return terms.instrument if terms else self.filters.get("instrument")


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
        case Fraction():
            return is_rounded(actual or "0", wanted)
    return actual == wanted


def view(order: Order) -> dict[str, Any]:
    """An order as the gateway shows it."""
    terms = order.terms
    fields = {name: getattr(terms, name) for name in ("instrument", "side", "price", "time_in_force", "account")}
    amounts = {"quantity": Decimal(terms.quantity), "filled": Decimal(order.filled), "left": Decimal(order.leaves)}
    ids = {name: value for name, value in (("id", order.order_id), ("client_order_id", order.cl_ord_id)) if value}
    return {**ids, "status": order.status, **fields, **amounts, "average_price": order.average_price}


def execution_view(execution: Execution) -> dict[str, Any]:
    """An execution as the gateway shows it."""
    order, trade, is_bust = execution
    ids = {"order_id": order.order_id, "trade_id": trade.id, "instrument": order.terms.instrument}
    return {**ids, "price": trade.price, "quantity": Decimal(trade.quantity), "busted": is_bust}


class HttpModel:
    """The model of an API key's orders. `send` executes a request on the model's book and returns the response."""

    def __init__(self, book: Book) -> None:
        self.orders: list[Order] = []
        self.executions: list[Execution] = []
        self.keyed: dict[str, tuple[Request, Expected]] = {}
        """For each Idempotency-Key that has reached the venue: the request and the first response."""
        self._book = book

    def send(self, request: Request) -> Expected:
        """Execute a request."""
        if request.key in self.keyed:
            return self._repeat(request)
        expected = self._execute(request)
        if request.key and (
            max(expected.statuses) < 300 or (request.terms and expected.body["error"] == "would_trade")
        ):
            self.keyed[request.key] = request, expected
        return expected

    def _repeat(self, request: Request) -> Expected:
        first, response = self.keyed[request.key]
        if request != first:
            return Expected("reused key", {422}, {"error": "key_reused"}, response.order)
        if (order := response.order) is None:
            return replace(response, outcome=f"repeated {request.method}")
        if request.terms is None:
            return Expected("repeated change", {200}, view(order), order)
        outcome = "repeated POST" if order.listing in self._book.listed.values() else "repeated POST for a retired id"
        return Expected(outcome, {201}, {**response.body, "id": order.order_id}, order)

    def _select(self, request: Request) -> Expected:
        if "instrument" in request.filters and request.filters["instrument"] not in self._book.listed:
            return Expected("unknown symbol", {404}, {"error": "unknown_instrument"})
        orders = [order for order in self.orders if order.is_live and contains(view(order), request.filters)]
        if request.method == "GET":
            return Expected("filtered orders" if request.filters else "live orders", {200}, list(map(view, orders)))
        for order in orders:
            self._book.remove(order)
        outcome = "cancel by client_order_id" if "client_order_id" in request.filters else "mass cancel"
        return Expected(outcome, {200}, {"orders": len(orders)})

    def _execute(self, request: Request) -> Expected:
        if request.terms:
            return self._post(request, request.terms)
        if (order := request.order) is None:
            return self._select(request)
        if order not in self.orders or not (order.is_live or request.method == "GET"):
            is_invalid = request.changes and replace(order.terms, **request.changes).size_error(order.listing)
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

    def _post(self, request: Request, terms: Terms) -> Expected:
        if refusal := self._book.refusal(terms):
            return Expected("refused POST", {404 if refusal == "unknown_instrument" else 409}, {"error": refusal})
        order = Order(terms, self._book.listed[terms.instrument], self.executions.append, request.client_order_id)
        self.orders.append(order)
        self._book.add(order)
        self._book.match(order)
        if order.is_live and terms.time_in_force == "ioc":
            self._book.remove(order)
        return Expected("POST", {201}, view(order), order)


def serial_order(requests: Sequence[Request], responses: Sequence[tuple[int, Any]]) -> list[Request] | None:
    """Return a serial order of racing requests that explains all responses, or None if there is none.

    The last request was sent after the race. All requests concern one live order, and none makes it trade. A response
    shows the order as it is when the response is written, so it may reflect later requests.
    """
    *racing, last = range(len(requests))
    for indexes in permutations(racing):
        model, order = HttpModel(book := Book([requests[0].order.listing])), replace(requests[0].order)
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
