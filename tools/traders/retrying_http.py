"""The connection of an `HttpTrader`."""

import json
import math
import ssl
import time
from collections import Counter
from collections.abc import Callable, Container, Sequence
from functools import partial
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from itertools import cycle
from typing import Any, NamedTuple

from seriatim.tools.traders.base import RETRY_S

CONNECTION_ERROR = 0
"""In place of a status, if there was no response."""
OUTAGE = frozenset((CONNECTION_ERROR, HTTPStatus.SERVICE_UNAVAILABLE, HTTPStatus.GATEWAY_TIMEOUT))
"""The failures of a request while its gateway or the venue is down."""


class Reply(NamedTuple):
    """A response's status and its decoded body."""

    status: int
    body: Any


class RetryingHttpClient:
    """Sends one request at a time. As the guide describes, it repeats a failed one at the next of the `gateways`, with
    the same Idempotency-Key, if the failure is one of `retried` and for up to `retry_for_s`.

    The timeout of a request doubles on each expiry, so that the session does not bounce between slow gateways. With
    `keeps_alive` it reuses its connection; `on_connected` is called after the first final response on each.
    """

    def __init__(
        self,
        gateways: Sequence[tuple[str, int]],
        secret: str,
        *,
        timeout_s: float,
        retried: Container[int] = OUTAGE,
        retry_for_s: float = math.inf,
        tls: ssl.SSLContext | None = None,
        keeps_alive: bool = False,
        on_connected: Callable[[], None] = lambda: None,
    ) -> None:
        connect = HTTPConnection if tls is None else partial(HTTPSConnection, context=tls)
        self._connections = cycle([connect(*address) for address in gateways])
        self._connection, self._is_new = next(self._connections), True
        self._headers, self._timeout_s = {"Authorization": f"Bearer {secret}"}, timeout_s
        self.retried, self.retry_for_s = retried, retry_for_s
        self._keeps_alive, self._on_connected = keeps_alive, on_connected
        self.failures: Counter[int | str] = Counter()
        """The attempts that were repeated, by HTTP status or exception name."""

    @property
    def port(self) -> int:
        """The port of the gateway in use."""
        return self._connection.port

    def request(self, method: str, path: str, body: object = None, key: str | None = None) -> Reply:
        """Return the last attempt's response, or raise its OSError, HTTPException or, for invalid JSON, ValueError."""
        headers = self._headers | ({"Idempotency-Key": key} if key else {})
        deadline, timeout_s = time.monotonic() + self.retry_for_s, self._timeout_s
        while True:
            try:
                reply = self._send(method, path, None if body is None else json.dumps(body), headers, timeout_s)
            except (OSError, HTTPException) as error:
                self._connection.close()
                if CONNECTION_ERROR not in self.retried or time.monotonic() > deadline:
                    raise
                self.failures[type(error).__name__] += 1
                timeout_s *= 2 if isinstance(error, TimeoutError) else 1
            else:
                if reply.status not in self.retried or time.monotonic() > deadline:
                    break
                self._connection.close()
                self.failures[reply.status] += 1
            self._connection, self._is_new = next(self._connections), True
            time.sleep(RETRY_S)
        if self._is_new:
            self._on_connected()
        self._is_new = not self._keeps_alive
        if not self._keeps_alive:
            self._connection.close()
        return reply

    def close(self) -> None:
        """Close the connection, if one is kept alive."""
        self._connection.close()

    def _send(self, method: str, path: str, payload: str | None, headers: dict[str, str], timeout_s: float) -> Reply:
        connection = self._connection
        connection.timeout = timeout_s
        if connection.sock:
            connection.sock.settimeout(timeout_s)
        connection.request(method, path, payload, headers)
        response = connection.getresponse()
        return Reply(response.status, json.loads(response.read()))
