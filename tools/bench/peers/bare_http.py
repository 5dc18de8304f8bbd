"""A no-op endpoint on the HTTP gateway's fast path for orders. Run it with `python -m` and a port."""

import sys
from collections.abc import Callable

import uvicorn
from fastapi import FastAPI

from seriatim.gateways.http.connection import connection_class
from seriatim.gateways.http.metrics import RequestMetrics
from seriatim.gateways.http.native_orders import Received
from seriatim.gateways.http.responses import JsonResponse
from seriatim.metrics.counters import Counts


def no_op(request: bytes, respond: Callable[[JsonResponse], None]) -> Received:
    """Respond once the request's JSON body has ended, without parsing it."""
    if not request.endswith(b"}"):
        return Received.INCOMPLETE
    respond(JsonResponse(b'{"ok":true}'))
    return Received.ORDER


if __name__ == "__main__":
    app = RequestMetrics(FastAPI(), Counts("http", "no-op", "no-op"))  # these counts are never published
    protocol = connection_class(no_op, app, None)
    uvicorn.run(app, port=int(sys.argv[1]), loop="uvloop", http=protocol, server_header=False, log_level="warning")
