"""The WebSocket /trade. Requests take effect in the order of their arrival, and responses keep that order."""

import asyncio
import time
from collections import deque
from contextlib import suppress

from fastapi import APIRouter, WebSocket
from starlette.types import Message

from seriatim.errors import SeriatimError
from seriatim.gateways.http.auth import Authenticator, KeyHolder
from seriatim.gateways.http.batches import Batch
from seriatim.gateways.http.errors import HttpError, venue_busy
from seriatim.gateways.http.keys import Scope
from seriatim.gateways.http.native_orders import Result
from seriatim.gateways.http.routes.private_socket import accepted_socket, authorize, serve
from seriatim.gateways.http.trading_session import COMMAND_TIMEOUT_S, TradingSession
from seriatim.gateways.http.venue_link import VenueLink

MESSAGES_IN_FLIGHT_MAX = 256
"""With this many messages unanswered, the gateway stops reading. Their responses take about 100 MB at most."""
READ_AHEAD_MESSAGES_MAX, READ_AHEAD_CHARACTERS_MAX = 10_000, 1 << 20
"""Limits on the input that is buffered during an instrument lookup."""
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
            await serve(socket, self._venue, caller, trader, client.read(), client.write(), client.wait_for_logoff())


class _OrderEntry:
    """One client's connection."""

    def __init__(self, socket: WebSocket, caller: KeyHolder, trader: TradingSession, venue: VenueLink) -> None:
        self._socket, self._caller, self._trader, self._venue = socket, caller, trader, venue
        self._unanswered: asyncio.Queue[Batch] = asyncio.Queue(MESSAGES_IN_FLIGHT_MAX)
        self._backlog: deque[tuple[Message, float]] = deque()
        """The messages that were read during a lookup, each with its time. One more lookup serves them all."""
        self._looked_up_at = 0.0

    async def read(self) -> None:
        """Send each message's commands, without waiting for their results."""
        batches = self._trader.batches
        while True:
            message, received_at = self._backlog.popleft() if self._backlog else (await self._socket.receive(), None)
            if message["type"] == "websocket.disconnect":
                return
            if (text := message.get("text")) is None:
                raise HttpError(422, "invalid_request", "send text messages")
            if (batch := await self._parse(text, received_at)) is None:
                continue
            try:
                await self._unanswered.put(batch)
                await self._send(batch)
            finally:
                if batch.has_unsent:
                    batches.refuse(batch, venue_busy())

    async def write(self) -> None:
        """Send the greeting, and then the responses."""
        await self._socket.send_text('{"ready":true}')
        while True:
            batch = await self._unanswered.get()
            await self._socket.send_text((await batch.response).decode())
            self._unanswered.task_done()

    async def wait_for_logoff(self) -> None:
        """Wait until the logon has ended, and every request sent to the venue has a response."""
        await self._trader.logged_off.wait()
        await self._unanswered.join()

    async def _parse(self, text: str, received_at: float | None) -> Batch | None:
        """Parse a message into a batch. Return None once the logon has ended."""
        trader = self._trader
        if trader.is_logged_off:
            return None
        if (batch := trader.batches.open(text, is_final=False)) is not None:
            return batch
        if received_at is None or received_at > self._looked_up_at:
            await self._look_up_instruments()
        return None if trader.logged_off.is_set() else trader.batches.open(text, is_final=True)

    async def _look_up_instruments(self) -> None:
        self._looked_up_at, reading = time.monotonic(), asyncio.create_task(self._read_ahead())
        try:
            with suppress(SeriatimError):  # the message's other requests need no recorder
                await self._venue.ensure_reachable()
                await self._venue.instruments.look_up()
        finally:
            reading.cancel()
            await asyncio.wait([reading])

    async def _read_ahead(self) -> None:
        backlog = self._backlog
        characters = sum(len(message.get("text") or "") for message, _ in backlog)
        while len(backlog) < READ_AHEAD_MESSAGES_MAX and characters < READ_AHEAD_CHARACTERS_MAX:
            if backlog and backlog[-1][0].get("text") is None:  # that message ends the connection
                return
            message = await self._socket.receive()
            backlog.append((message, time.monotonic()))
            characters += len(message.get("text") or "")

    async def _send(self, batch: Batch) -> None:
        """Pass the commands to the link, and wait while its window is full."""

        def on_error(error: Result) -> None:
            assert isinstance(error, HttpError)
            self._trader.batches.refuse(batch, error)

        if batch.order_count and self._caller.is_limited:
            try:
                self._caller.take_request()
                self._caller.take_orders(batch.order_count)
            except HttpError as error:
                self._trader.batches.refuse(batch, error, spares_cancels=True)
        deadline = time.monotonic() + COMMAND_TIMEOUT_S
        while True:
            self._caller.check_not_revoked()
            batch.attempted.clear()
            self._trader.submit_with_callback(batch, None, on_error)
            await batch.attempted.wait()
            if not batch.has_unsent or time.monotonic() > deadline:
                return
            if batch.is_blocked:
                await asyncio.wait([self._trader.next_events()], timeout=FULL_WINDOW_TIMEOUT_S)
