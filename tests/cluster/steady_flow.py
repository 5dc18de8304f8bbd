"""Keeps a trader's orders in flight from a thread, and checks that each is accepted once."""

import itertools
import ssl
import time
from collections import Counter
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import nullcontext, suppress
from threading import Event
from typing import Self

from seriatim.engine import Side
from seriatim.errors import SeriatimError
from seriatim.tools.traders.base import Order, Trader
from seriatim.tools.traders.http import HttpTrader
from seriatim.tools.traders.retrying_http import RetryingHttpClient
from tests.gateways.http_venue import KEYS
from tests.waiting import TIMEOUT_S, wait_for

IN_FLIGHT = 20
POLL_S = 0.02
quantities = itertools.count(1)
"""Each order has its own quantity, which identifies it in the event log whatever the protocol."""


def http_trader(port: int, tls: ssl.SSLContext | None = None) -> HttpTrader:
    """A trader that repeats a request if the gateway asks for that, but fails if the gateway is unreachable."""
    options = {"timeout_s": TIMEOUT_S, "retry_for_s": TIMEOUT_S, "retried": (429, 503, 504), "tls": tls}
    return HttpTrader(RetryingHttpClient([("127.0.0.1", port)], KEYS["alice"], **options))


class SteadyFlow:
    """Sends buy orders while the context lasts; `pause_s` limits the rate. Leaving it waits for one more order and all
    that are in flight, and asserts that each was accepted once and none was cancelled or filled.
    """

    def __init__(self, trader: Trader, pause_s: float = 0.0) -> None:
        self.trader, self._pause_s = trader, pause_s
        self.sent: list[int] = []
        self.accepted: list[int] = []
        self.longest_gap_s = self._accepted_at = 0.0
        self._stopped, self._aborted, self._run = Event(), Event(), Future[None]()
        trader.on_accepted = self._on_accepted

    def await_new_order(self) -> None:
        """Wait until an order that is sent after this call has been accepted. Raises the trader's error."""
        count = len(self.sent)
        wait_for(lambda: len(self.accepted) > count or (self._run.done() and self._run.result()))

    def __enter__(self) -> Self:
        self.trader.log_on()
        pool = ThreadPoolExecutor(1)
        self._run = pool.submit(self._trade)
        pool.shutdown(wait=False)
        return self

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        try:
            if error_type is None:
                self.await_new_order()
                self._stopped.set()
                self._run.result(TIMEOUT_S)
                trader = self.trader
                assert Counter(self.accepted) == Counter(self.sent), trader.name
                assert (trader.cancel_count, trader.fills, trader.notices) == (0, [], {}), trader.name
        finally:
            self._aborted.set()
            wait([self._run], TIMEOUT_S)
            with nullcontext() if error_type is None else suppress(SeriatimError):  # it would hide the first error
                self.trader.log_off()

    def _trade(self) -> None:
        window = 1 if isinstance(self.trader, HttpTrader) else IN_FLIGHT
        while not self._aborted.wait(self._pause_s):
            in_flight = len(self.sent) - len(self.accepted)
            if not self._stopped.is_set():
                for _ in range(window - in_flight):
                    self.sent.append(next(quantities))
                    self.trader.send([Order(Side.BUY, self.sent[-1])])
            elif in_flight <= 0:
                return
            self.trader.receive(POLL_S)

    def _on_accepted(self, _order_id: int, quantity: int) -> None:
        now = time.monotonic()
        self.longest_gap_s, self._accepted_at = max(self.longest_gap_s, now - (self._accepted_at or now)), now
        self.accepted.append(quantity)
