"""The private WebSocket for a client's orders and executions: a snapshot, then updates."""

import asyncio
import json
from contextlib import suppress

from fastapi import APIRouter, WebSocket, WebSocketDisconnect

from seriatim.errors import SeriatimError
from seriatim.gateways.http import resume
from seriatim.gateways.http.auth import Authenticator, KeyHolder
from seriatim.gateways.http.errors import HttpError
from seriatim.gateways.http.keys import Scope
from seriatim.gateways.http.trading_session import TradingSession
from seriatim.gateways.http.venue_link import VenueLink

KEY_TIMEOUT_S = 10.0
PARAMETERS = "after", "cursor"
EMPTY_UPDATE = b'"orders":[],"executions":[]}'
"""The end of an update without content."""
POLICY_VIOLATION, TRY_AGAIN_LATER = 1008, 1013
"""WebSocket close codes."""


class StreamRoutes:
    """The WebSocket /stream."""

    def __init__(self, auth: Authenticator, venue: VenueLink) -> None:
        self._auth, self._venue = auth, venue
        self.router = APIRouter()
        self.router.websocket("/stream")(self.stream)

    async def stream(self, socket: WebSocket, after: int | None = None, cursor: str | None = None) -> None:
        """Stream updates until either side closes the connection."""
        await socket.accept()
        if unknown_parameters := set(socket.query_params) - set(PARAMETERS):
            await socket.close(POLICY_VIOLATION, f"invalid_request: unknown parameter {min(unknown_parameters)[:80]!r}")
            return
        for name in PARAMETERS:
            if len(set(socket.query_params.getlist(name))) > 1:
                await socket.close(POLICY_VIOLATION, f"invalid_request: {name!r} takes one value")
                return
        try:
            caller = await self._authorize(socket)
            start = resume.point_of(after or 0, cursor or "")
            trader = await resume.trader_at(self._venue, caller.owner, start, socket)
        except HttpError as error:
            code = TRY_AGAIN_LATER if error.retry_after_s else POLICY_VIOLATION
            await socket.close(code, error.code)
            return
        except (WebSocketDisconnect, TimeoutError, ValueError, KeyError, TypeError):
            await _close(socket, POLICY_VIOLATION, "no_key")
            return
        sender = asyncio.create_task(self._serve(socket, trader, start if socket.query_params else None))
        try:
            while (await socket.receive())["type"] != "websocket.disconnect":
                pass  # messages from the client are ignored
        finally:
            sender.cancel()

    async def _authorize(self, socket: WebSocket) -> KeyHolder:
        """Authorize by header, or by the first message, because a browser cannot set WebSocket headers."""
        if "authorization" in socket.headers:
            return self._auth.authorize(socket, Scope.READ)
        first_message = json.loads(await asyncio.wait_for(socket.receive_text(), KEY_TIMEOUT_S))
        caller = self._auth.authorize_key(str(first_message["key"]), Scope.READ)
        if len(first_message) > 1:
            raise HttpError(422, "invalid_request", "the first message must contain only the key")
        return caller

    async def _serve(self, socket: WebSocket, trader: TradingSession, start: resume.Point | None) -> None:
        """Send updates for as long as there is no gap in them, and then ask the client to reconnect."""
        with suppress(SeriatimError):  # no recorder has supplied an instrument
            await self._send_updates(socket, trader, start)
        await _close(socket, TRY_AGAIN_LATER, "come_again")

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


async def _close(socket: WebSocket, code: int, reason: str) -> None:
    """Close a WebSocket that may be closed already."""
    try:
        await socket.close(code, reason)
    except (RuntimeError, WebSocketDisconnect):
        return
