"""A venue with an HTTP gateway, and an HTTP client for tests."""

import json
import re
import ssl
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from functools import partial
from http.client import HTTPConnection, HTTPSConnection
from pathlib import Path
from typing import Any

from seriatim.gateways.http.keys import hash_of
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.gateways.deployment import Deployment, deployed

KEYS = {
    "alice": "srt_alice",
    "bob": "srt_bob",
    "viewer": "srt_viewer",
    "slow": "srt_slow",
    "few": "srt_few",
    "admin": "srt_admin",
}
KEY_SETTINGS = {
    "viewer": 'scopes = ["read"]',
    "slow": "requests-per-second = 5",
    "few": "orders-per-second = 5",
    "admin": 'scopes = ["read", "administer"]',
}


@dataclass
class Response:
    """An HTTP response with its body decoded."""

    status: int
    body: Any
    headers: dict[str, str]


class HttpClient:
    """A client of the HTTP gateway; over HTTPS if `tls` is given."""

    def __init__(
        self, port: int, host: str = "127.0.0.1", tls: ssl.SSLContext | None = None, timeout_s: float = 30
    ) -> None:
        self.port = port
        connection_class = HTTPConnection if tls is None else partial(HTTPSConnection, context=tls)
        self._connection = partial(connection_class, host, port, timeout=timeout_s)

    def request(
        self, method: str, path: str, body: Any = None, *, who: str = "alice", headers: dict[str, str] | None = None
    ) -> Response:
        """Send one request on a new connection."""
        with closing(self._connection()) as connection:
            payload = body if isinstance(body, bytes | None) else json.dumps(body)
            authorization = {"Authorization": f"Bearer {KEYS[who]}"} if who else {}
            connection.request(method, path, payload, {**authorization, **(headers or {})})
            response = connection.getresponse()
            text = response.read()
            response_headers = {name.lower(): value for name, value in response.getheaders()}
            return Response(response.status, json.loads(text) if text else None, response_headers)

    def order(self, side: str, quantity: int, price: str, **fields: Any) -> Response:
        """Place an order for OAK. `who` and `headers` are passed to `request`."""
        options = {name: fields.pop(name) for name in ("who", "headers") if name in fields}
        body = {"instrument": "OAK", "side": side, "quantity": quantity, "price": price, **fields}
        return self.request("POST", "/orders", body, **options)


def drops(gateway: SupervisedProcess, port: str, why: str) -> list[dict[str, Any]]:
    """Return the log's records of dropped connections whose reason starts with this pattern."""
    records = [json.loads(line) for line in list(gateway.log) if '"connections dropped"' in line]
    return [record for record in records if record["port"] == port and re.match(why, record["why"])]


def write_http_config(folder: Path, extra: str = "") -> Path:
    """Write a gateway configuration with all the test keys."""
    tables = [f'[key.{who}]\nhash = "{hash_of(secret)}"\n{KEY_SETTINGS.get(who, "")}\n' for who, secret in KEYS.items()]
    path = folder / "http.toml"
    path.write_text("\n".join([extra, *tables]))
    return path


@contextmanager
def http_venue(folder: Path, extra: str = "", **settings: Any) -> Iterator[tuple[Deployment, HttpClient]]:
    """Start a venue that trades OAK, with an HTTP gateway. `settings` go to `deployed`."""
    with deployed(folder, "--config", str(write_http_config(folder, extra)), protocol="http", **settings) as deployment:
        yield deployment, HttpClient(deployment.gateway.port)
