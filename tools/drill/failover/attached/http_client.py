"""An HTTP gateway client that sends orders one by one, and polls for its executions."""

import random
import ssl
import threading
import time
from functools import partial

from seriatim.errors import NodeFailed
from seriatim.tools.drill.failover.attached.child import (
    ORDER_INTERVAL_S,
    SYMBOL,
    Line,
    LineWriter,
    random_order,
    run_child,
)
from seriatim.tools.traders.http import HttpTrader
from seriatim.tools.traders.retrying_http import RetryingHttpClient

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
    trader, rng, number = HttpTrader(client, account, symbol=SYMBOL), random.Random(seed), 0
    trader.on_accepted = lambda order_id, _: write_line(Line.ACCEPTED, number, time.monotonic_ns(), order_id)
    trader.on_execution = lambda each: write_line(Line.EXECUTION, each["trade_id"], each["order_id"], each["quantity"])
    trader.on_notice = partial(write_line, Line.REFUSED, "its cursor, because of a")
    try:
        while True:
            if stopped.is_set():
                write_line(Line.STOPPED)
            else:
                number += 1
                write_line(Line.SENT, number, time.monotonic_ns())
                trader.send([random_order(rng)])
            trader.await_responses()
            trader.fills.clear()  # they are in the record
            time.sleep(ORDER_INTERVAL_S)
    except NodeFailed as error:
        write_line(Line.REFUSED, str(error))


if __name__ == "__main__":
    run_child(main)
