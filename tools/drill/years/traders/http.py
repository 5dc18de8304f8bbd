"""An HTTP client that polls for its executions."""

from collections.abc import Container
from decimal import Decimal
from http import HTTPStatus
from http.client import HTTPException
from typing import Any
from urllib.parse import urlencode

from seriatim.engine import TimeInForce
from seriatim.errors import NodeFailed
from seriatim.tools.drill.retrying_http import RetryingHttpClient
from seriatim.tools.drill.years.checker import Holdings, YearsChecker
from seriatim.tools.drill.years.traders.base import (
    BARRIER,
    SYMBOL,
    TIMEOUT_S,
    Fill,
    Order,
    Trader,
    signed_lots,
)

TIMES_IN_FORCE = {TimeInForce.DAY: "day", TimeInForce.GOOD_TILL_CANCEL: "gtc", TimeInForce.IMMEDIATE_OR_CANCEL: "ioc"}
NOTICES = {"history_changed": "restore", "too_long_ago": "gap"}
"""The kind of notice for each error code. After these errors, a client reloads its position from the gateway."""


class HttpTrader(Trader):
    """An HTTP client whose API key is its name."""

    protocol = "http"

    def __init__(self, account: int, checker: YearsChecker, port: int) -> None:
        super().__init__(account, checker)
        self._client = RetryingHttpClient(
            [("127.0.0.1", port)],
            self.name,
            timeout_s=TIMEOUT_S,
            retried=[HTTPStatus.SERVICE_UNAVAILABLE],
            retry_for_s=TIMEOUT_S,
        )
        self._cursor: str | None = None

    def log_on(self) -> None:
        self.trade([BARRIER])

    def log_off(self) -> None:
        """Do nothing: each request has its own connection."""

    def trade(self, orders: list[Order]) -> None:
        for result in self._request("POST", "/orders", list(map(self._fields, orders))):
            if result["status"] != HTTPStatus.CREATED:
                raise NodeFailed(f"{self.name}: an order was refused: {result}")
        self._poll_executions()

    def live_orders(self) -> dict[int, int]:
        return {order["id"]: int(order["left"]) for order in self._request("GET", "/orders")}

    def cancel(self, order_id: int) -> None:
        self._request("DELETE", f"/orders/{order_id}")

    def check(self, expected: Holdings) -> None:
        super().check(expected)
        found = Holdings(positions={self.account: self._position()})
        self._checker.check_holdings("clients", f"{self.name}, GET /positions", found, expected)

    def book(self) -> Holdings:
        """The price levels that the gateway has received from the publisher."""
        book = self._request("GET", f"/instruments/{SYMBOL}/book?depth=100")
        sides = (1, book["bids"]), (-1, book["asks"])
        return Holdings(levels={sign * int(Decimal(p) * 100): int(lots) for sign, side in sides for p, lots in side})

    def _fields(self, order: Order) -> dict[str, object]:
        terms = {"side": order.side.name.lower(), "quantity": order.quantity, "price": order.price_text}
        return {
            "instrument": SYMBOL,
            **terms,
            "time_in_force": TIMES_IN_FORCE[order.time_in_force],
            "account": self.account,
        }

    def _poll_executions(self) -> None:
        query = "" if self._cursor is None else f"?{urlencode({'cursor': self._cursor})}"
        executions = self._request("GET", f"/executions{query}", expected_errors=NOTICES)
        if isinstance(executions, dict):
            self._on_notice(NOTICES[executions["error"]])
            self._cursor = None
            self._record(self._request("GET", "/executions"))
            self.fills = [Fill(0, self._position())]
        else:
            self._record(executions)

    def _record(self, executions: list[dict[str, Any]]) -> None:
        for execution in executions:
            meaning = execution["trade_id"], execution["side"], execution["busted"]
            self._checker.check_id(f"{self.name}'s execution number", execution["number"], meaning)
            is_buy = execution["side"] == "buy"
            lots = signed_lots(int(execution["quantity"]), is_buy=is_buy, is_bust=execution["busted"])
            self.fills.append(Fill(execution["number"], lots))
            self._cursor = execution["cursor"]

    def _position(self) -> int:
        return sum(int(position["quantity"]) for position in self._request("GET", "/positions"))

    def _request(self, method: str, path: str, body: object = None, *, expected_errors: Container[str] = ()) -> Any:
        """Return the decoded response. Status 503 means that nothing was executed, so the request is repeated."""
        try:
            status, content = self._client.request(method, path, body)
        except (OSError, HTTPException, ValueError) as error:
            raise NodeFailed(f"{self.name}: {method} {path} failed: {error}") from error
        if status >= HTTPStatus.BAD_REQUEST and content["error"] not in expected_errors:
            raise NodeFailed(f"{self.name}: {method} {path} failed with {status}: {content['message']}")
        return content
