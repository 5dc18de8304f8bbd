"""A venue that streams market data over a WebSocket, and a subscriber that builds books from it."""

import json
import socket
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from click.testing import CliRunner
from websockets.sync.client import ClientConnection, connect

from seriatim.marketdata import JournalBooks
from seriatim.tools.commands import admin as admin_commands
from seriatim.venue.supervisor.helpers import free_port
from tests.gateways.deployment import Deployment
from tests.gateways.http_venue import KEYS, HttpClient, Response, http_venue
from tests.waiting import TIMEOUT_S, wait_for


@contextmanager
def open_socket(port: int, path: str, who: str, buffer_bytes: int = 0, source: str = "") -> Iterator[ClientConnection]:
    """Open a WebSocket with a client's key, and optionally with a small receive buffer or a source address."""
    headers = {"Authorization": f"Bearer {KEYS.get(who, who)}"} if who else {}
    with socket.socket() as connection:
        if buffer_bytes:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, buffer_bytes)
        if source:
            connection.bind((source, 0))
        connection.connect(("127.0.0.1", port))
        # With a full queue the library stops reading, and so answers no ping.
        options = {"additional_headers": headers, "max_queue": 16 if buffer_bytes else None, "open_timeout": 60}
        with connect(f"ws://127.0.0.1:{port}{path}", sock=connection, proxy=None, **options) as client:
            yield client


@dataclass
class InstrumentState:
    """A subscriber's view of one instrument."""

    bids: dict[str, str] = field(default_factory=dict)
    asks: dict[str, str] = field(default_factory=dict)
    trades: list[dict[str, Any]] = field(default_factory=list)
    statistics: dict[str, Any] = field(default_factory=dict)
    phase: str = ""
    number: int = 0


class Subscriber:
    """A subscriber that applies snapshots and updates by the documented rules."""

    def __init__(self, connection: ClientConnection) -> None:
        self.connection = connection
        self.known: dict[str, InstrumentState] = {}

    def receive(self, timeout_s: float = 20.0) -> dict[str, Any]:
        """Receive, apply and return the next message."""
        message = json.loads(self.connection.recv(timeout_s))
        state = self.known.setdefault(message["instrument"], InstrumentState())
        if message.get("whole"):
            state.bids, state.asks = {}, {}
        for name in ("bids", "asks"):
            levels: dict[str, str] = getattr(state, name)
            levels.update(message.get(name, []))
            setattr(state, name, {price: quantity for price, quantity in levels.items() if quantity != "0"})
        state.trades += message.get("trades", [])
        state.statistics = message.get("statistics", state.statistics)
        state.phase = message.get("phase", state.phase)
        assert message["number"] >= state.number
        state.number = message["number"]
        return message


class MarketVenue:
    """A deployment with a publisher, and its market data port."""

    def __init__(self, deployment: Deployment, web: HttpClient, port: int) -> None:
        self.deployment, self.web, self.publisher, self.port = deployment, web, deployment.venue.publisher, port

    def query(self, path: str, who: str = "alice") -> Response:
        """Request `/instruments/PATH`, retrying while the feed is stale (the publisher is two seconds late)."""

        def response_if_current() -> Response | None:
            response = self.web.request("GET", f"/instruments/{path}", who=who)
            return None if response.status == 503 and response.body["error"] == "no_market_data" else response

        return wait_for(response_if_current)

    def wait_until_published(self) -> None:
        """Wait until the gateway has the market data of every acknowledged command."""
        with JournalBooks(self.deployment.node.journal) as journal:
            while not journal.has_caught_up:
                journal.poll()
        last = journal.books.feed_state.next_number - 1
        wait_for(lambda: self.query("OAK/statistics").body["number"] >= last)

    def socket(self, who: str = "viewer") -> AbstractContextManager[ClientConnection]:
        """Open a WebSocket with a client's key, without subscribing."""
        return open_socket(self.port, "/", who)

    @contextmanager
    def subscriber(self, **request: Any) -> Iterator[Subscriber]:
        """Open a WebSocket and subscribe."""
        with self.socket() as client:
            client.send(json.dumps(request))
            yield Subscriber(client)


@contextmanager
def market(folder: Path, extra: str = "") -> Iterator[MarketVenue]:
    """Start a venue with an HTTP gateway and a publisher."""
    port = free_port()
    with http_venue(folder, f'market-listen = "127.0.0.1:{port}"\n{extra}', publisher=()) as (deployment, web):
        venue = MarketVenue(deployment, web, port)
        wait_for(lambda: venue.query("OAK/bars").status == 200)  # from now on the gateway sees every trade
        yield venue


def admin(venue: MarketVenue, line: str) -> str:
    """Run `seriatim admin instrument`, and return its output or error."""
    arguments = ["instrument", *line.split(), "--aeron-dir", venue.deployment.aeron_dir, "--timeout", str(TIMEOUT_S)]
    result = CliRunner().invoke(admin_commands.command, arguments)
    return result.output + str(result.exception or "")
