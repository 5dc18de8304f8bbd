"""Sends the model's requests to an HTTP gateway."""

import json
import socket
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass
from http.client import parse_headers
from typing import Any
from urllib.parse import urlencode

from websockets.exceptions import ConnectionClosedError
from websockets.sync.client import ClientConnection

from tests.gateways.market_venue import open_socket
from tests.gateways.model.history import RETRY_S, Mismatch
from tests.gateways.model.http_model import Request
from tests.waiting import TIMEOUT_S

Response = tuple[int, Any]
NOT_EXECUTED, UNKNOWN = 503, 504


@dataclass(frozen=True)
class Endpoint:
    """A gateway's port, and the API key to use there."""

    port: int
    secret: str

    def retry(self, request: Request | str) -> Response:
        """Retry an idempotent request until it has a definite response."""
        for _ in attempts():
            with suppress(ConnectionError), self.connect([request]) as connection:
                if (response := next(responses_of(connection)))[0] not in (NOT_EXECUTED, UNKNOWN):
                    return response
        raise Mismatch(f"{self} had no definite response to {request} within {TIMEOUT_S} s")

    def connect(self, chain: Sequence[Request | str]) -> socket.socket:
        """Open a connection, and send these requests in one write."""
        connection = socket.create_connection(("127.0.0.1", self.port), TIMEOUT_S)
        connection.sendall(b"".join(map(self.encode, chain)))
        return connection

    def encode(self, request: Request | str) -> bytes:
        """Encode a request, or a GET of a path."""
        start, body, key = (f"GET {request}", "", "") if isinstance(request, str) else (*parts(request), request.key)
        lines = [f"{start} HTTP/1.1", "Host: localhost", f"Authorization: Bearer {self.secret}"]
        lines += [f"Idempotency-Key: {key}"] if key else []
        return "\r\n".join([*lines, f"Content-Length: {len(body)}", "", body]).encode()

    @contextmanager
    def websocket(self, path: str, grace_s: int | None = None) -> Iterator[ClientConnection]:
        """Open a WebSocket, with cancel-on-disconnect if there is a grace period, and read its first message. After a
        restart of the node, the gateway refuses it until it has reconnected.
        """
        query = "" if grace_s is None else f"?cancel_on_disconnect={grace_s}"
        for _ in attempts():
            with open_socket(self.port, path + query, self.secret) as client:
                if is_admitted(client):
                    yield client
                    return
        raise Mismatch(f"{self} has not admitted {path} within {TIMEOUT_S} s")


def attempts() -> Iterator[None]:
    """Yield every `RETRY_S` until `TIMEOUT_S` has passed."""
    deadline = time.monotonic() + TIMEOUT_S
    while time.monotonic() < deadline:
        yield
        time.sleep(RETRY_S)


def is_admitted(client: ClientConnection) -> bool:
    """Read a WebSocket's first message. False if the gateway cannot reach the venue."""
    try:
        client.recv(TIMEOUT_S)
    except ConnectionClosedError:
        if client.close_reason != "venue_away":
            raise
        return False
    return True


def parts(request: Request) -> tuple[str, str]:
    """Return "METHOD /path" and the JSON body."""
    fields = asdict(request.terms) if request.terms else request.changes
    fields = fields | ({"client_order_id": request.client_order_id} if request.client_order_id else {})
    path = f"/orders/{request.order.order_id}" if request.order else "/orders"
    path += f"?{urlencode(request.filters)}" if request.filters else ""
    return f"{request.method} {path}", json.dumps(fields, default=str, separators=(",", ":")) if fields else ""


def socket_request(index: int, request: Request) -> dict[str, Any]:
    """Convert a request to its WebSocket form."""
    if request.terms:
        key = {"idempotency_key": request.key} if request.key else {}
        return {"id": index, "op": "place", "order": json.loads(parts(request)[1]), **key}
    if request.order is None:
        return {
            "id": index,
            "op": "cancel" if "client_order_id" in request.filters else "cancel_all",
            **request.filters,
        }
    fields = {"op": "change", "change": request.changes} if request.changes else {"op": "cancel"}
    return {"id": index, "order_id": request.order.order_id, **fields}


def http_response(request: Request, response: dict[str, Any]) -> Response:
    """Convert a response from its WebSocket form."""
    if "client_order_id" in request.filters and response["status"] == 404:
        return 200, {"orders": 0}
    return response["status"], response if "orders" in response else response.get("order") or response["problem"]


def responses_of(connection: socket.socket) -> Iterator[Response]:
    """Yield the responses on a connection. Raises ConnectionError when the gateway closes it."""
    with connection.makefile("rb") as stream:
        while line := stream.readline():
            yield int(line.split()[1]), json.loads(stream.read(int(parse_headers(stream)["Content-Length"])))
    raise ConnectionError("the gateway closed the connection")
