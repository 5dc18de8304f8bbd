"""A trader on the HTTP gateway. A fill's mark is its execution number."""

import secrets
import time
from collections.abc import Callable, Container, Sequence
from http import HTTPStatus
from http.client import HTTPException
from typing import Any
from urllib.parse import urlencode

from seriatim.engine import TimeInForce
from seriatim.errors import NodeFailed
from seriatim.tools.traders.base import RETRY_S, SYMBOL, Fill, Order, Trader, signed_lots
from seriatim.tools.traders.retrying_http import RetryingHttpClient

TIMES_IN_FORCE = {TimeInForce.DAY: "day", TimeInForce.GOOD_TILL_CANCEL: "gtc", TimeInForce.IMMEDIATE_OR_CANCEL: "ioc"}
NOTICES = {"history_changed": "restore", "too_long_ago": "gap"}
"""The kind of notice for each error code. After these errors, a trader reloads its position from the gateway."""


class HttpTrader(Trader):
    """Sends one request at a time, and polls for its executions. Without `uses_keys` its orders have no
    Idempotency-Key, so `client` may repeat a request only after a 503, which means that nothing was executed.
    """

    protocol = "http"

    def __init__(
        self, client: RetryingHttpClient, account: int = 0, *, symbol: str = SYMBOL, uses_keys: bool = True
    ) -> None:
        super().__init__(account)
        self.client, self._symbol = client, symbol
        self.on_execution: Callable[[dict[str, Any]], None] = lambda _: None
        """Receives each execution as the gateway has sent it."""
        self._key_prefix = secrets.token_hex(4) if uses_keys else None  # several traders may share an API key
        self._cursor: str | None = None

    def log_on(self) -> None:
        """Do nothing: each request carries the API key."""

    def log_off(self) -> None:
        self.client.close()

    def send(self, orders: Sequence[Order]) -> None:
        key, bodies = self._key_prefix and f"{self._key_prefix}-{self._next_id()}", list(map(self._fields, orders))
        accepted = (
            [self.request("POST", "/orders", bodies[0], key)] if len(bodies) == 1 else self._send_list(bodies, key)
        )
        for order in accepted:
            self.on_accepted(order["id"], int(order["quantity"]))

    def receive(self, timeout_s: float) -> None:  # noqa: ARG002
        self.await_responses()

    def await_responses(self) -> None:
        query = "" if self._cursor is None else f"?{urlencode({'cursor': self._cursor})}"
        executions = self.request("GET", f"/executions{query}", expected_errors=NOTICES)
        if isinstance(executions, dict):
            self._note(NOTICES[executions["error"]])
            self._cursor = None
            self._record(self.request("GET", "/executions"))
            self.fills = [Fill(0, self.reported_position())]
        else:
            self._record(executions)

    def live_orders(self) -> dict[int, int]:
        return {order["id"]: int(order["left"]) for order in self.request("GET", "/orders")}

    def cancel(self, order_id: int) -> None:
        self.request("DELETE", f"/orders/{order_id}")

    def reported_position(self) -> int:
        """The position according to the gateway."""
        return sum(int(position["quantity"]) for position in self.request("GET", "/positions"))

    def request(
        self,
        method: str,
        path: str,
        body: object = None,
        key: str | None = None,
        *,
        expected_errors: Container[str] = (),
    ) -> Any:
        """Return the decoded body of the final response."""
        try:
            status, content = self.client.request(method, path, body, key)
        except (OSError, HTTPException, ValueError) as error:
            raise NodeFailed(f"{self.name}: {method} {path} failed: {error}") from error
        if status >= HTTPStatus.BAD_REQUEST and content["error"] not in expected_errors:
            raise NodeFailed(f"{self.name}: {method} {path} failed with {status}: {content['message']}")
        return content

    def _send_list(self, bodies: list[dict[str, object]], key: str | None) -> list[dict[str, Any]]:
        """Return the accepted orders. Each has a status of its own, which may call for repeating the whole list."""
        deadline = time.monotonic() + self.client.retry_for_s
        while True:
            results = self.request("POST", "/orders", bodies, key)
            failed = next((result for result in results if result["status"] != HTTPStatus.CREATED), None)
            if failed is None:
                return [result["order"] for result in results]
            if key is None or failed["status"] not in self.client.retried or time.monotonic() > deadline:
                raise NodeFailed(f"{self.name}: an order was refused: {failed}")
            self.client.failures[failed["status"]] += 1
            time.sleep(RETRY_S)

    def _fields(self, order: Order) -> dict[str, object]:
        return {
            "instrument": self._symbol,
            "side": order.side.name.lower(),
            "quantity": order.quantity,
            "price": order.price_text,
            "time_in_force": TIMES_IN_FORCE[order.time_in_force],
            **({"account": self.account} if self.account else {}),
        }

    def _record(self, executions: list[dict[str, Any]]) -> None:
        for execution in executions:
            meaning = execution["trade_id"], execution["side"], execution["busted"]
            self.on_id(f"{self.name}'s execution number", execution["number"], meaning)
            is_buy = execution["side"] == "buy"
            lots = signed_lots(int(execution["quantity"]), is_buy=is_buy, is_bust=execution["busted"])
            self.fills.append(Fill(execution["number"], lots))
            self._cursor = execution["cursor"]
            self.on_execution(execution)
