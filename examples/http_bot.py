"""A market maker for the HTTP gateway. It needs only the package `websockets`. Run it beside `seriatim up`:

    SERIATIM_API_KEY=$(cat my-venue/http.key) python examples/http_bot.py http://127.0.0.1:8080 OAK 100.00

It quotes both sides around that price, and moves its quotes against its position after each fill. However it ends, the
venue cancels all orders of its key.
"""

import json
import os
import sys
import time
from contextlib import suppress
from decimal import Decimal
from typing import Any
from urllib.error import HTTPError
from urllib.request import Request, urlopen

from websockets.exceptions import ConnectionClosed, InvalidHandshake
from websockets.sync.client import ClientConnection, connect

LOTS, POSITION_MAX_LOTS, HALF_SPREAD_TICKS = 10, 50, 5
RETRY_S, TIMEOUT_S = 1.0, 30.0
REFUSED = 1008
"""The close code after which a reconnect would not help."""


def is_stale(quotes: set[int], update: dict[str, Any]) -> bool:
    """True if a quote has traded or was cancelled, or a bust has changed the position."""
    return any(execution["busted"] for execution in update["executions"]) or any(
        order["id"] in quotes and order["left"] != order["quantity"] for order in update["orders"]
    )


class Bot:
    """Quotes one instrument."""

    def __init__(self, url: str, key: str, symbol: str, price: Decimal) -> None:
        self.url, self.symbol, self.price = url.rstrip("/"), symbol, price
        self.headers = {"Authorization": f"Bearer {key}"}

    def get(self, path: str) -> Any:
        """Return the response to a GET request."""
        with urlopen(Request(self.url + path, headers=self.headers), timeout=TIMEOUT_S) as response:
            return json.load(response)

    def trade(self) -> None:
        """Quote until a connection fails."""
        base = self.url.replace("http", "ws", 1)
        with (
            connect(f"{base}/trade?cancel_on_disconnect=0", additional_headers=self.headers) as orders,
            connect(f"{base}/stream", additional_headers=self.headers) as updates,
        ):
            orders.recv(TIMEOUT_S)  # from now on, the orders are protected
            updates.recv(TIMEOUT_S)  # and no fill is missed
            while quotes := self.quote(orders):
                while not is_stale(quotes, json.loads(updates.recv())):
                    pass

    def quote(self, orders: ClientConnection) -> set[int]:
        """Replace the quotes with one message, and return their order ids."""
        terms = next((each for each in self.get("/instruments") if each["symbol"] == self.symbol), None)
        if terms is None:
            sys.exit(f"the venue does not trade {self.symbol}")
        tick, lot = Decimal(terms["tick_size"]), Decimal(terms["lot_size"])  # an amendment changes them
        positions = {each["instrument"]: each for each in self.get("/positions") if not each.get("delisted")}
        held = positions.get(self.symbol, {})
        lots = int(Decimal(held.get("quantity", 0)) / lot)
        profit = Decimal(held.get("realized_profit", 0)) - Decimal(held.get("fees", 0))
        print("position", held.get("quantity", 0), "realized", f"{profit:f}", flush=True)
        requests: list[dict[str, Any]] = [{"id": "cancel", "op": "cancel_all", "instrument": self.symbol}]
        for side, sign in (("buy", 1), ("sell", -1)):
            if sign * lots + LOTS <= POSITION_MAX_LOTS:
                price = (round(self.price / tick) - sign * HALF_SPREAD_TICKS - round(lots / LOTS)) * tick
                order = {"instrument": self.symbol, "side": side, "quantity": str(LOTS * lot), "price": str(price)}
                requests.append({"id": side, "op": "place", "order": {**order, "post_only": True}})
        orders.send(json.dumps(requests))
        responses = json.loads(orders.recv(TIMEOUT_S))
        for response in responses:
            if "problem" in response:
                print(response["id"], "failed:", response["problem"]["message"], file=sys.stderr)
        return {response["order"]["id"] for response in responses if "order" in response}

    def run(self) -> None:
        """Trade, and start over after each transient failure."""
        while True:
            try:
                self.trade()
            except (OSError, ConnectionClosed, InvalidHandshake) as error:
                is_refused = isinstance(error, ConnectionClosed) and error.rcvd and error.rcvd.code == REFUSED
                if is_refused or (isinstance(error, HTTPError) and error.code in (401, 403)):
                    sys.exit(f"refused: {error}")
                print("reconnecting:", error, file=sys.stderr)
            time.sleep(RETRY_S)


if __name__ == "__main__":
    if len(sys.argv) != 4 or "SERIATIM_API_KEY" not in os.environ:
        sys.exit(__doc__)
    with suppress(KeyboardInterrupt):
        Bot(sys.argv[1], os.environ["SERIATIM_API_KEY"], sys.argv[2], Decimal(sys.argv[3])).run()
