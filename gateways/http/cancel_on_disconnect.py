"""Cancel-on-disconnect. The gateway watches an owner's WebSockets, and the venue watches the gateway."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager

from seriatim._common.log import Log
from seriatim.client._origin import KEY_LIFE_S, encode
from seriatim.engine import CancelOn, ConfigureSession, MassCancel
from seriatim.gateways.http.errors import HttpError

log = Log("seriatim.http")

GRACE_MAX_S = 3_600
RETRY_S = 0.2
DISARMED, ARMED = 1, 2
"""Values of `next_in`, the number that the venue stores for a session's gateway. `ARMED` plus the grace period in
seconds lets the gateway of the next logon continue the protection.
"""


class CancelOnDisconnect:
    """Cancels a session's orders once none of its protecting WebSockets has been open for the grace period.

    `execute` sends a command, and raises HttpError unless it was accepted.
    """

    def __init__(self, session: int, execute: Callable[[object], Awaitable[object]]) -> None:
        self._session, self._execute = session, execute
        self._sockets, self._grace_s, self._is_stopped = 0, 0, False
        self._timer: asyncio.TimerHandle | None = None
        self._ending: asyncio.Task[None] | None = None

    def resume(self, next_in: int, *, has_live_orders: bool) -> None:
        """Continue after a logon, which has stopped the venue's own grace period."""
        if next_in >= ARMED and has_live_orders:
            self._grace_s = min(next_in - ARMED, GRACE_MAX_S)
            self._begin_grace()
        elif next_in >= ARMED:
            self._end(_configure(None))

    @asynccontextmanager
    async def protecting(self, grace_s: int) -> AsyncIterator[None]:
        """Protect the orders while a WebSocket is served. Raises HttpError if the venue has not confirmed that."""
        while self._ending is not None and not self._ending.done():
            await asyncio.wait([self._ending])
        if self._timer is not None:
            self._timer.cancel()
        self._sockets, self._grace_s = self._sockets + 1, grace_s
        try:
            await self._execute(_configure(grace_s))
            yield
        finally:
            self._sockets -= 1
            if not self._sockets:
                self._begin_grace()

    def stop(self) -> None:
        """Leave the orders to the venue, or to the next logon."""
        self._is_stopped = True

    def _begin_grace(self) -> None:
        if self._grace_s:
            self._timer = asyncio.get_running_loop().call_later(self._grace_s, self._cancel_orders)
        else:
            self._cancel_orders()

    def _cancel_orders(self) -> None:
        if not self._is_stopped:
            log.info("orders are cancelled on disconnect", session=self._session)
            self._end(MassCancel(), _configure(None))

    def _end(self, *commands: object) -> None:
        self._ending = asyncio.create_task(self._execute_all(list(commands)))

    async def _execute_all(self, commands: list[object]) -> None:
        while commands and not self._is_stopped:
            try:
                await self._execute(commands[0])
                del commands[0]
            except HttpError:
                await asyncio.sleep(RETRY_S)


def _configure(grace_s: int | None) -> bytes:
    """Encode the command that turns the venue's cancel-on-disconnect on, or with None off."""
    if grace_s is None:
        return encode(ConfigureSession(), None, KEY_LIFE_S, DISARMED)
    command = ConfigureSession(CancelOn.DISCONNECT, grace_s * 10**9 or None)
    return encode(command, None, KEY_LIFE_S, ARMED + grace_s)
