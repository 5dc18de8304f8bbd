"""The private WebSocket for a client's orders and executions: a snapshot, then updates."""

from fastapi import APIRouter, WebSocket

from seriatim.gateways.http import resume
from seriatim.gateways.http.auth import Authenticator
from seriatim.gateways.http.key_directory import Owner
from seriatim.gateways.http.keys import Scope
from seriatim.gateways.http.routes.private_socket import GRACE, accepted_socket, authorize, serve
from seriatim.gateways.http.session_loader import SessionView
from seriatim.gateways.http.session_reader import SessionReader
from seriatim.gateways.http.venue_link import VenueLink

PARAMETERS = "after", "cursor"
EMPTY_UPDATE = b'"orders":[],"executions":[]}'
"""The suffix that identifies an update with no orders or executions."""


class StreamRoutes:
    """The WebSocket /stream."""

    def __init__(self, auth: Authenticator, venue: VenueLink, reader: SessionReader) -> None:
        self._auth, self._venue, self._reader = auth, venue, reader
        self.router = APIRouter()
        self.router.websocket("/stream")(self.stream)

    async def stream(self, socket: WebSocket, after: int | None = None, cursor: str | None = None) -> None:
        """Stream updates until either side closes the connection."""
        async with accepted_socket(socket):
            caller = await authorize(socket, self._auth, Scope.READ, *PARAMETERS)
            start = resume.parse_point(after or 0, cursor or "")
            trader = await self._venue.trader(caller, socket) if GRACE in socket.query_params else None
            view = await resume.session_at(self._venue, self._reader, caller.owner, start)
            point = None if after is None and cursor is None else start
            updates = self._send_updates(socket, caller.owner, trader or view, point)
            await serve(socket, self._venue, caller, trader, updates, _ignore_messages(socket))

    async def _send_updates(
        self, socket: WebSocket, owner: Owner, view: SessionView, start: resume.Point | None
    ) -> None:
        """Send a snapshot, then updates. Order updates are conflated for a slow client; executions never are. Returns
        when the logon ends, or the client falls behind the retained history.
        """
        snapshot = await self._venue.instruments.with_terms(lambda: view.orders.snapshot(start))
        last_sent = view.orders.last_event
        for message in snapshot.splitlines():
            await socket.send_text(message.decode())
        while (current := await self._reader.wait_for_event(owner, view, last_sent)) is not None:
            view = current
            last_covered, message = view.orders.changes(last_sent)
            if message is None:
                await self._venue.instruments.load()
                continue
            if last_covered == last_sent:
                break
            last_sent = last_covered
            if not message.endswith(EMPTY_UPDATE):
                await socket.send_text(message.decode())


async def _ignore_messages(socket: WebSocket) -> None:
    while (await socket.receive())["type"] != "websocket.disconnect":
        pass
