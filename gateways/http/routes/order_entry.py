"""The WebSocket /trade. Requests take effect in the order of their arrival, and responses keep that order.

While this route waits for a message, the dispatcher serves them itself. It passes on only one that must wait for the
link or an instrument, exceeds a rate limit, or is the first after a reload.
"""

import asyncio
import time
from contextlib import suppress

from fastapi import APIRouter, WebSocket, WebSocketDisconnect
from starlette.types import Message

from seriatim.errors import SeriatimError
from seriatim.gateways.http.auth import Authenticator, KeyHolder
from seriatim.gateways.http.batches import Batch
from seriatim.gateways.http.errors import HttpError, venue_busy, venue_unreachable
from seriatim.gateways.http.exchanges import SocketExchange
from seriatim.gateways.http.keys import Scope
from seriatim.gateways.http.routes.private_socket import accepted_socket, authorize, serve
from seriatim.gateways.http.trading_session import COMMAND_TIMEOUT_S, TradingSession
from seriatim.gateways.http.venue_link import VenueLink

FULL_WINDOW_TIMEOUT_S = 0.05
"""The longest wait for an ack to free the window. The end of the link's congestion frees it too, without an event."""


class OrderEntryRoutes:
    """The WebSocket /trade."""

    def __init__(self, auth: Authenticator, venue: VenueLink) -> None:
        self._auth, self._venue = auth, venue
        self.router = APIRouter()
        self.router.websocket("/trade")(self.trade)

    async def trade(self, socket: WebSocket) -> None:
        """Serve requests until the connection or the logon ends."""
        async with accepted_socket(socket):
            caller = await authorize(socket, self._auth, Scope.TRADE)
            trader = await self._venue.trader(caller, socket)
            client = _OrderEntry(socket, caller, trader, self._venue)
            await serve(socket, self._venue, caller, trader, client.read(), trader.logged_off.wait())


class _OrderEntry:
    """One client's connection."""

    def __init__(self, socket: WebSocket, caller: KeyHolder, trader: TradingSession, venue: VenueLink) -> None:
        self._socket, self._caller, self._trader, self._venue = socket, caller, trader, venue
        self._exchange: SocketExchange = socket.state.exchange
        self._looked_up_at = 0.0
        """The start of the last instrument lookup, which serves all messages that had arrived by then."""
        self._is_verified = False
        """True if a recorder has responded to that lookup."""

    async def read(self) -> None:
        """Send the greeting, and then each message's commands, without waiting for their results."""
        with suppress(WebSocketDisconnect):  # the requests before its close still count
            await self._socket.send_text('{"ready":true}')
        self._venue.dispatcher.set_route(self._exchange.client, (self._caller.key_hash, self._trader.slot))
        try:
            while (message := await self._socket.receive())["type"] != "websocket.disconnect":
                if (batch := await self._batch_of(message)) is None:
                    return
                try:
                    await self._send(batch)
                finally:
                    self._refuse_unsent(batch)
                self._venue.grant(self._caller)
        finally:
            if not self._exchange.inbox.empty() and "batch" in (message := self._exchange.inbox.get_nowait()):
                self._refuse_unsent(Batch(message["batch"]))

    def _refuse_unsent(self, batch: Batch) -> None:
        if batch.has_unsent:
            self._trader.batches.refuse(batch, venue_unreachable() if self._trader.is_logged_off else venue_busy())

    async def _batch_of(self, message: Message) -> Batch | None:
        """Return a message's batch, or None once the logon has ended. Raises HttpError."""
        if "batch" in message:
            return Batch(message["batch"])
        if (text := message.get("text")) is None:
            raise HttpError(422, "invalid_request", "send text messages")
        if (batch := self._parse(text, is_final=False)) is not None or self._trader.is_logged_off:
            return batch
        if message["received_at"] > self._looked_up_at:
            self._looked_up_at, self._is_verified = time.monotonic(), False
            with suppress(SeriatimError):  # the message's other requests need no recorder
                await self._venue.ensure_reachable()
                self._is_verified = await self._venue.instruments.look_up()
        return self._parse(text, is_final=True)

    def _parse(self, text: str, *, is_final: bool) -> Batch | None:
        if (trader := self._trader).is_logged_off:
            return None
        prepared = trader.orders.prepare_message(text, trader.session.logic_version)
        if prepared.lacks_instrument and not is_final:
            return None
        if prepared.lacks_instrument and not self._is_verified:
            prepared.mark_symbols_unverified()
        return trader.batches.open_for_client(prepared, self._exchange.client)

    async def _send(self, batch: Batch) -> None:
        """Pass the commands to the link, and wait while its window is full."""
        if batch.order_count:
            try:
                self._caller.take_request()
                self._caller.take_orders(batch.order_count)
            except HttpError as error:
                self._trader.batches.refuse(batch, error, spares_cancels=True)
        deadline = time.monotonic() + COMMAND_TIMEOUT_S
        while True:
            self._caller.check_not_revoked()
            batch.attempted.clear()
            self._trader.submit_batch(batch)
            await batch.attempted.wait()
            if not batch.has_unsent or time.monotonic() > deadline:
                return
            if batch.is_blocked:
                await asyncio.wait([self._trader.next_events()], timeout=FULL_WINDOW_TIMEOUT_S)
