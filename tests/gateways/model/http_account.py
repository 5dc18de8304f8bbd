"""Compares an HTTP trader's executions, history and positions with its model."""

import json
import time
from collections.abc import Callable
from operator import itemgetter
from typing import Any
from urllib.parse import urlencode

from tests.gateways.model.book import Book, Order
from tests.gateways.model.choices import Choices
from tests.gateways.model.history import RETRY_S, History, Mismatch
from tests.gateways.model.http_endpoint import Endpoint
from tests.gateways.model.http_model import HttpModel, contains, execution_view, view
from tests.gateways.model.positions import agree, positions_of
from tests.waiting import TIMEOUT_S

by_order = itemgetter("order_id")
execution_key = itemgetter("order_id", "trade_id", "busted")


class AccountChecker:
    """Reads one trader's account, at any gateway and with any of its keys."""

    def __init__(self, name: str, model: HttpModel, book: Book, choices: Choices, history: History) -> None:
        self._name, self._model, self._book, self._choices, self._history = name, model, book, choices, history
        self._executions_read = self._last_execution = 0

    def catch_up(self, endpoint: Endpoint) -> None:
        """Wait until the gateway serves this key and shows all its executions, some of which others caused."""
        executions = self._model.executions[self._executions_read :]
        expected = list(map(execution_view, executions))
        actual = poll(endpoint, f"/executions?after={self._last_execution}", lambda body: len(body) >= len(expected))
        if not contains(sorted(actual, key=by_order), sorted(expected, key=by_order)):
            raise self._mismatch("executions", expected, actual, [each.order for each in executions])
        for order, trade, is_bust in executions:
            kind = "bust" if is_bust else "execution"
            text = f"{self._name}: {kind} of order {order.order_id}, {trade.quantity} at {trade.price}"
            self._history.add(text, [order])
            self._history.checked[f"HTTP {kind}"] += 1
        # The two sides of a self-trade may come in either order, which affects the average price.
        by_key = dict(zip(map(execution_key, expected), executions, strict=True))
        self._model.executions[self._executions_read :] = [by_key[execution_key(each)] for each in actual]
        self._executions_read += len(executions)
        self._last_execution = max((execution["number"] for execution in actual), default=self._last_execution)

    def check_live_orders(self, endpoint: Endpoint) -> None:
        """Wait for the cancels that the trader has not requested, and check the remaining orders."""
        expected = [view(order) for order in self._model.orders if order.is_live]
        actual = poll(endpoint, "/orders", lambda body: len(body) <= len(expected))
        if not contains(actual, expected):
            raise self._mismatch("live orders", expected, actual, [])

    def check_positions(self, endpoint: Endpoint) -> None:
        """Check the quantity, cost and profit in each instrument."""
        expected, actual = positions_of(self._model.executions, self._book), poll(endpoint, "/positions")
        if not agree(actual, expected):
            raise self._mismatch("positions", expected, actual, [])
        self._history.checked["HTTP position"] += len(expected)

    def check_history(self, endpoint: Endpoint) -> None:
        """Check the closed orders and the executions under random filters."""
        model, choices = self._model, self._choices
        options = {"side": ["buy", "sell"], "client_order_id": "ABC"}
        filters = {name: choices.choice(values) for name, values in options.items() if choices.random() < 0.3}
        orders = [order for order in model.orders if contains(view(order), filters)]
        if choices.random() < 0.6:
            holders = {each.symbol: each for _, each in sorted(self._book.listings.items())} | self._book.listed
            filters["instrument"], holder = choices.choice(list(holders.items()))
            orders = [order for order in orders if order.listing.identity == holder.identity]
            if self._book.latest[holder.identity].symbol != holder.symbol:  # a former symbol covers only its own time
                orders = [order for order in orders if order.listing.symbol == holder.symbol]
        status = choices.choice(({}, {"status": "filled"}, {"status": "cancelled"}))
        closed = [view(order) for order in orders if not order.is_live and contains(view(order), status)]
        fills = sorted((execution_view(each) for each in model.executions if each.order in orders), key=by_order)
        for kind, query, expected in (("orders", filters | status, closed), ("executions", filters, fills)):
            actual = self._search(endpoint, kind, query | {"limit": len(expected) // choices.randint(1, 3) % 1_000 + 1})
            times = [entry.get("end_time", entry["time"]) for entry in actual]
            actual.sort(key=lambda entry: entry.get("order_id") or entry["id"])
            if times != sorted(times) or not contains(actual, expected):
                raise self._mismatch(f"{kind} for {query}", expected, actual, [])
            self._history.checked["HTTP history"] += len(expected)

    def _search(self, endpoint: Endpoint, kind: str, query: dict[str, Any]) -> list[dict[str, Any]]:
        """Read all pages in either direction, and return their entries, oldest first."""
        entries, sort = [], self._choices.choice(("newest", "oldest"))
        while query.get("page", "") is not None:
            page = poll(endpoint, f"/history/{kind}?sort={sort}&{urlencode(query)}")
            entries, query = entries + page[kind], query | {"page": page["next_page"]}
        return entries if sort == "oldest" else entries[::-1]

    def _mismatch(self, subject: str, expected: list[Any], actual: list[Any], orders: list[Order]) -> Mismatch:
        missing = [wanted for wanted in expected if not any(contains(each, wanted) for each in actual)]
        extra = [each for each in actual if not any(contains(each, wanted) for wanted in expected)]
        if missing or extra:
            subject, expected, actual = f"{subject}, besides those that agree,", missing, extra
        text = f"{self._name} expected the {subject} {json.dumps(expected, default=str)}\nand received {actual}"
        return Mismatch(text, orders)


def poll(endpoint: Endpoint, path: str, is_ready: Callable[[Any], bool] = lambda _: True) -> Any:
    """GET a path until its body is ready or the timeout has passed, and return the last body."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        status, body = endpoint.retry(path)
        if status != 200:
            raise Mismatch(f"GET {path} at {endpoint} responded {status} {body}")
        if is_ready(body) or time.monotonic() >= deadline:
            return body
        time.sleep(RETRY_S)
