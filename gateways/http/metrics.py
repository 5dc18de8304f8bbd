"""Metrics of the HTTP gateway: requests by status, request latency and open streams."""

import functools
import time

from starlette.types import ASGIApp, Message, Receive, Scope, Send

from seriatim._core.http_server import Dispatcher
from seriatim.metrics.counters import Counts, Times


class RequestMetrics:
    """ASGI middleware that records the metrics."""

    def __init__(self, app: ASGIApp, counts: Counts, dispatcher: Dispatcher) -> None:
        self._app, self._counts, self._times = app, counts, Times(counts, "request")
        self._dispatcher = dispatcher
        dispatcher.set_latency_bounds(self._times.bounds_ns)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Measure a request, or count a WebSocket while it is open."""
        counts = self._counts
        if scope["type"] != "http":
            counts["streams"] += 1
            try:
                await self._app(scope, receive, send)
            finally:
                counts["streams"] -= 1
            return

        async def record_status(message: Message) -> None:
            nonlocal status
            if message["type"] == "http.response.start":
                status = message["status"]
            await send(message)

        status, started_ns = 500, time.perf_counter_ns()
        try:
            await self._app(scope, receive, record_status)
        finally:
            counts[label(status)] += 1
            self._times.add(time.perf_counter_ns() - started_ns)

    def collect(self) -> None:
        """Add the requests that have bypassed the application."""
        for (status, bucket), (count, sum_ns) in self._dispatcher.take_counts().items():
            self._counts[label(status)] += count
            self._times.add_to_bucket(bucket, count, sum_ns)


@functools.cache
def label(status: int) -> str:
    """Return the counter label for a response status."""
    return f"requests{{status={status}}}"
