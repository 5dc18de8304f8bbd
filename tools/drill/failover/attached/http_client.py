"""An HTTP gateway client, built on `http.client`, that sends orders one by one, and polls for its executions.

As the guide describes, it retries a failed request at the next gateway, with the same Idempotency-Key.
"""

import json
import random
import ssl
import threading
import time
from http import HTTPStatus
from http.client import HTTPException, HTTPSConnection
from itertools import count, cycle
from typing import Any
from urllib.parse import urlencode

from seriatim.tools.drill.failover.attached.child import (
    ORDER_INTERVAL_S,
    SYMBOL,
    Line,
    LineWriter,
    random_order,
    run_child,
)

TIMEOUT_S = 3.0
"""Initial request timeout. It doubles on each expiry, so that the session does not bounce between slow gateways."""
RETRIED = HTTPStatus.SERVICE_UNAVAILABLE, HTTPStatus.GATEWAY_TIMEOUT


class Gateways:
    """One connection at a time, to any of the gateways."""

    def __init__(self, write_line: LineWriter, addresses: list[tuple[str, int]], secret: str, ca: str) -> None:
        tls = ssl.create_default_context(cafile=ca)
        tls.check_hostname = False  # the gateways have their members' certificates, which name no address
        self._connections = cycle([HTTPSConnection(*address, timeout=TIMEOUT_S, context=tls) for address in addresses])
        self._connection, self._is_new = next(self._connections), True
        self._write_line, self._headers = write_line, {"Authorization": f"Bearer {secret}"}

    def request(self, method: str, path: str, body: object = None, key: str | None = None) -> Any:
        """Retry a request until it gets a final response. Return the JSON body, or None if the request was refused."""
        headers = self._headers | ({"Idempotency-Key": key} if key else {})
        timeout_s = TIMEOUT_S
        while True:
            try:
                self._connection.request(method, path, None if body is None else json.dumps(body), headers)
                response = self._connection.getresponse()
                content = response.read()
                if response.status not in RETRIED:
                    break
            except (OSError, HTTPException) as error:
                timeout_s *= 2 if isinstance(error, TimeoutError) else 1
            self._connection.close()
            self._connection, self._is_new = next(self._connections), True
            self._connection.timeout = timeout_s
            time.sleep(ORDER_INTERVAL_S)
        if self._is_new:
            self._write_line(Line.CONNECTED)
            if self._connection.sock:
                self._connection.sock.settimeout(TIMEOUT_S)
            self._is_new = False
        if response.status < HTTPStatus.BAD_REQUEST:
            return json.loads(content)
        self._write_line(Line.REFUSED, method, path, response.status, content.decode())
        return None


def main(
    write_line: LineWriter,
    stopped: threading.Event,
    *,
    gateways: list[tuple[str, int]],
    secret: str,
    account: int,
    seed: int,
    ca: str,
) -> None:
    """Trade until `stopped`, and then only poll."""
    client, rng, numbers, query = Gateways(write_line, gateways, secret, ca), random.Random(seed), count(1), ""
    while True:
        if stopped.is_set():
            write_line(Line.STOPPED)
        else:
            number, order = next(numbers), random_order(rng)
            body = {"instrument": SYMBOL, "account": account, "quantity": order.quantity, "price": order.price}
            body |= {"side": "buy" if order.is_buy else "sell", "time_in_force": "ioc" if order.is_immediate else "gtc"}
            write_line(Line.SENT, number, time.monotonic_ns())
            if accepted := client.request("POST", "/orders", body, str(number)):
                write_line(Line.ACCEPTED, number, time.monotonic_ns(), accepted["id"])
        for execution in client.request("GET", f"/executions{query}") or ():
            write_line(Line.EXECUTION, execution["trade_id"], execution["order_id"], execution["quantity"])
            query = f"?{urlencode({'cursor': execution['cursor']})}"
        time.sleep(ORDER_INTERVAL_S)


if __name__ == "__main__":
    run_child(main)
