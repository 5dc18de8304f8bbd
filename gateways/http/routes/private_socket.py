"""Code shared by /stream and /trade: parameters, authentication, cancel-on-disconnect and closing."""

import asyncio
import json
import re
from collections.abc import AsyncIterator, Coroutine
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from typing import Any

from fastapi import WebSocket, WebSocketDisconnect

from seriatim._core.http_server import message_key
from seriatim.errors import SeriatimError
from seriatim.gateways.http.auth import Authenticator, KeyHolder
from seriatim.gateways.http.cancel_on_disconnect import GRACE_MAX_S
from seriatim.gateways.http.errors import HttpError
from seriatim.gateways.http.keys import Scope
from seriatim.gateways.http.trading_session import TradingSession
from seriatim.gateways.http.venue_link import VenueLink

KEY_TIMEOUT_S = 10.0
PING_S = 5.0
"""With cancel-on-disconnect: the silence after which a client is pinged. It is dropped after twice this time."""
HANG_UP_CHECK_S = 0.5
POLICY_VIOLATION, TRY_AGAIN_LATER = 1008, 1013
"""WebSocket close codes."""
REASON_BYTES_MAX = 123
GRACE = "cancel_on_disconnect"
"""The query parameter that enables cancel-on-disconnect. Its value is the grace period, in seconds."""


@asynccontextmanager
async def accepted_socket(socket: WebSocket) -> AsyncIterator[None]:
    """Accept a WebSocket. On exit, close it with the HttpError that was raised, or else ask the client to reconnect."""
    if GRACE in socket.query_params:
        socket.state.exchange.ping_s = PING_S
    await socket.accept()
    code, reason = TRY_AGAIN_LATER, "come_again"
    try:
        yield
    except HttpError as error:
        code = TRY_AGAIN_LATER if error.retry_after_s or error.status == 504 else POLICY_VIOLATION
        reason = f"{error.code}: {error.message}" if isinstance(error, _InvalidParameter) else error.code
    except (WebSocketDisconnect, SeriatimError):
        pass  # the client or the logon is gone
    with suppress(RuntimeError, WebSocketDisconnect):  # it may be closed already
        await socket.close(code, reason.encode()[:REASON_BYTES_MAX].decode(errors="ignore"))


class _InvalidParameter(HttpError):
    """An error whose message is part of the close reason."""


async def authorize(socket: WebSocket, auth: Authenticator, scope: Scope, *parameters: str) -> KeyHolder:
    """Check the query and the key. A browser cannot set headers, so it sends the key in its first message. Raises
    HttpError.
    """
    if problem := _query_problem(socket, {GRACE, *parameters}):
        raise _InvalidParameter(422, "invalid_request", problem)
    scope = Scope.TRADE if GRACE in socket.query_params else scope
    if "authorization" in socket.headers:
        await auth.look_up(socket, must_be_current=True)
        return auth.authorize(socket, scope)
    try:
        first_message = json.loads(await asyncio.wait_for(socket.receive_text(), KEY_TIMEOUT_S))
        secret = str(first_message["key"])
    except (TimeoutError, ValueError, KeyError, TypeError, RecursionError):
        raise HttpError(401, "no_key", "the first message must contain the key") from None
    socket.state.key_hash = message_key(secret.encode(errors="replace").decode()) if secret else None
    await auth.look_up(socket, must_be_current=True)
    caller = auth.authorize(socket, scope)
    if len(first_message) > 1:
        raise HttpError(422, "invalid_request", "the first message must contain only the key")
    return caller


def _query_problem(socket: WebSocket, parameters: set[str]) -> str | None:
    for name, value in sorted(socket.query_params.items()):
        if name not in parameters:
            return f"unknown parameter {name[:80]!r}"
        if len(set(socket.query_params.getlist(name))) > 1:
            return f"{name!r} takes one value"
        if name == GRACE and not (re.fullmatch("[0-9]{1,4}", value) and int(value) <= GRACE_MAX_S):
            return f"{GRACE} is a grace period of 0 to {GRACE_MAX_S} seconds"
    return None


async def serve(
    socket: WebSocket,
    venue: VenueLink,
    caller: KeyHolder,
    trader: TradingSession | None,
    *jobs: Coroutine[Any, Any, object],
) -> None:
    """Run the jobs until one ends or the key is revoked, with cancel-on-disconnect if requested. Raises HttpError."""
    async with AsyncExitStack() as stack:
        stack.enter_context(venue.keeping_logon(caller.owner))
        for job in jobs:
            stack.callback(job.close)  # in case it is never started
        if trader is not None and (grace := socket.query_params.get(GRACE)) is not None:
            await stack.enter_async_context(trader.cancel_on_disconnect.protecting(int(grace)))
            jobs += (_wait_for_hang_up(socket),)
        tasks = [asyncio.create_task(job) for job in (*jobs, caller.revoked.wait())]
        try:
            ended, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
    caller.check_not_revoked()
    if not socket.state.has_hung_up():  # a send fails in several ways once the client has gone
        await venue.check_key(caller)
        ended.pop().result()


async def _wait_for_hang_up(socket: WebSocket) -> None:
    """Poll until the connection is closing. Its end is not received while earlier messages wait for the venue."""
    while True:
        await asyncio.sleep(HANG_UP_CHECK_S)
        if socket.state.has_hung_up():
            return
