"""The private WebSocket for a client's orders and executions: a snapshot, then updates."""

from fastapi import APIRouter, WebSocket

from seriatim.gateways.http import resume
from seriatim.gateways.http.auth import Authenticator
from seriatim.gateways.http.keys import Scope
from seriatim.gateways.http.routes.private_socket import accepted_socket, authorize, serve
from seriatim.gateways.http.trading_session import TradingSession
from seriatim.gateways.http.venue_link import VenueLink

PARAMETERS = "after", "cursor"
EMPTY_UPDATE = b'"orders":[],"executions":[]}'
"""The suffix that identifies an update with no orders or executions."""


class StreamRoutes:
    """The WebSocket /stream."""

    def __init__(self, auth: Authenticator, venue: VenueLink) -> None:
        self._auth, self._venue = auth, venue
        self.router = APIRouter()
        self.router.websocket("/stream")(self.stream)

    async def stream(self, socket: WebSocket, after: int | None = None, cursor: str | None = None) -> None:
        """Stream updates until either side closes the connection."""
        async with accepted_socket(socket):
            caller = await authorize(socket, self._auth, Scope.READ, *PARAMETERS)
            start = resume.parse_point(after or 0, cursor or "")
            trader = await resume.trader_at(self._venue, caller.owner, start, socket)
            updates = self._send_updates(socket, trader, None if after is None and cursor is None else start)
            await serve(socket, caller, trader, updates, _ignore_messages(socket))

    async def _send_updates(self, socket: WebSocket, trader: TradingSession, start: resume.Point | None) -> None:
        """Send a snapshot, then updates. Order updates are conflated for a slow client; executions never are. Returns
        when the logon ends, or the client falls behind the retained history.
        """
        snapshot = await self._venue.with_instruments(lambda: trader.orders.snapshot(start))
        last_sent = trader.orders.last_event
        for message in snapshot.splitlines():
            await socket.send_text(message.decode())
        while await trader.wait_for_event(last_sent):
            last_covered, message = trader.orders.changes(last_sent)
            if message is None:
                await self._venue.refresh_instruments()
                continue
            if last_covered == last_sent:
                break
            last_sent = last_covered
            if not message.endswith(EMPTY_UPDATE):
                await socket.send_text(message.decode())


async def _ignore_messages(socket: WebSocket) -> None:
    while (await socket.receive())["type"] != "websocket.disconnect":
        pass
