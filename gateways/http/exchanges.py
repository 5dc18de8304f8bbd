"""ASGI's `receive` and `send`, for one request or one WebSocket."""

import asyncio
from abc import ABC, abstractmethod

from starlette.types import Message

from seriatim._core.http_server import BODY_BYTES_MAX, Dispatcher

PING_S = 20.0
"""The default silence after which a client is pinged. It is dropped after twice this time."""
NORMAL_CLOSURE, INTERNAL_ERROR = 1000, 1011


class Exchange(ABC):
    """Base class of a request and a WebSocket. `client` is the connection's id in the dispatcher."""

    def __init__(self, dispatcher: Dispatcher, client: int, writable: asyncio.Event) -> None:
        self._dispatcher, self.client, self._writable = dispatcher, client, writable
        self.inbox: asyncio.Queue[Message] = asyncio.Queue()
        self._has_responded = self._is_disconnected = False
        self._response: list[Message] = []

    @abstractmethod
    async def receive(self) -> Message:
        """Wait for the client's next message."""

    def on_disconnect(self) -> None:
        """Handle the end of the connection. The dispatcher reports a WebSocket's after its remaining messages."""
        self._is_disconnected = True

    def trust(self) -> None:
        """Record that the client has shown a valid key, so that its connection is never evicted."""
        self._dispatcher.trust(self.client)

    async def send(self, message: Message) -> None:
        """Collect an HTTP response, and write it once it is complete. No route streams one."""
        self._response.append(message)
        start, *parts = self._response
        if parts and not message.get("more_body"):
            self._respond(start["status"], start.get("headers", []), b"".join(part.get("body", b"") for part in parts))

    def finish(self) -> None:
        """Clean up after the application has returned or failed."""
        self._respond(500, [], b"")

    def _respond(self, status: int, headers: list[tuple[bytes, bytes]], body: bytes) -> None:
        if not self._has_responded:
            self._has_responded = True
            self._dispatcher.respond(self.client, status, headers, body)


class HttpExchange(Exchange):
    """A request and its response."""

    _body_bytes = 0
    _last_part: Message

    def add_body(self, part: bytes, has_more: bool) -> None:
        """Buffer a part of the body. Once that exceeds the limit, the rest is discarded: `BodyReader` refuses it."""
        if self._body_bytes > BODY_BYTES_MAX:
            return
        if self.inbox.empty():
            self._last_part = {"type": "http.request", "body": bytearray()}
            self.inbox.put_nowait(self._last_part)
        self._body_bytes += len(part)
        self._last_part["body"] += part
        self._last_part["more_body"] = has_more

    async def receive(self) -> Message:
        """Wait for more of the body."""
        if self.inbox.empty():
            self._dispatcher.request_body(self.client)
        message = {} if self._is_disconnected else await self.inbox.get()
        return {"type": "http.disconnect"} if self._is_disconnected else {**message, "body": bytes(message["body"])}

    def on_disconnect(self) -> None:
        """End a wait for the body."""
        super().on_disconnect()
        self.add_body(b"", False)


class SocketExchange(Exchange):
    """A WebSocket. A route may change `ping_s` before it accepts."""

    ping_s = PING_S
    _is_accepted = False

    async def receive(self) -> Message:
        """Wait for a message that the dispatcher does not handle itself. It handles none outside this call."""
        if not self._is_accepted:
            return {"type": "websocket.connect"}
        self._dispatcher.set_receiving(self.client, self.inbox.empty())
        try:
            return await self.inbox.get()
        except asyncio.CancelledError:
            self._dispatcher.set_receiving(self.client, False)
            raise

    async def send(self, message: Message) -> None:
        """Accept, refuse, write or close. A write waits for a slow client, and raises OSError once it has left."""
        match message["type"]:
            case "websocket.accept":
                self._has_responded = self._is_accepted = True
                self._dispatcher.upgrade(self.client, self.ping_s)
            case "websocket.send":
                await self._writable.wait()
                if self._is_disconnected:
                    raise ConnectionResetError("the client has disconnected")
                self._dispatcher.send_text(self.client, message["text"])
                await asyncio.sleep(0)  # the dispatcher writes it, and so may pause the next
            case "websocket.close" if not self._is_accepted:
                self._respond(403, [], b"")
            case "websocket.close":
                self._dispatcher.send_close(self.client, message.get("code", NORMAL_CLOSURE), message.get("reason", ""))
            case _:
                await super().send(message)

    def finish(self) -> None:
        """Close the WebSocket, unless the application has done so."""
        super().finish()
        self._dispatcher.send_close(self.client, INTERNAL_ERROR, "")
