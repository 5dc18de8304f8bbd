"""An HTTP gateway client that sends orders one by one, and polls for its executions."""

import json
import random
import ssl
import threading
import time
from functools import partial
from http import HTTPStatus
from itertools import count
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
from seriatim.tools.drill.retrying_http import RetryingHttpClient

TIMEOUT_S = 3.0
"""Initial request timeout."""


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
    tls = ssl.create_default_context(cafile=ca)
    tls.check_hostname = False  # the gateways have their members' certificates, which name no address
    on_connected = partial(write_line, Line.CONNECTED)
    client = RetryingHttpClient(
        gateways, secret, timeout_s=TIMEOUT_S, tls=tls, keeps_alive=True, on_connected=on_connected
    )

    def request(method: str, path: str, body: object = None, key: str | None = None) -> Any:
        """Return the body of the final response, or None if the request was refused."""
        status, content = client.request(method, path, body, key)
        if status < HTTPStatus.BAD_REQUEST:
            return content
        write_line(Line.REFUSED, method, path, status, json.dumps(content))
        return None

    rng, numbers, query = random.Random(seed), count(1), ""
    while True:
        if stopped.is_set():
            write_line(Line.STOPPED)
        else:
            number, order = next(numbers), random_order(rng)
            body = {"instrument": SYMBOL, "account": account, "quantity": order.quantity, "price": order.price}
            body |= {"side": "buy" if order.is_buy else "sell", "time_in_force": "ioc" if order.is_immediate else "gtc"}
            write_line(Line.SENT, number, time.monotonic_ns())
            if accepted := request("POST", "/orders", body, str(number)):
                write_line(Line.ACCEPTED, number, time.monotonic_ns(), accepted["id"])
        for execution in request("GET", f"/executions{query}") or ():
            write_line(Line.EXECUTION, execution["trade_id"], execution["order_id"], execution["quantity"])
            query = f"?{urlencode({'cursor': execution['cursor']})}"
        time.sleep(ORDER_INTERVAL_S)


if __name__ == "__main__":
    run_child(main)
