"""Cancel-on-disconnect. The gateway cancels an owner's orders if its WebSockets close, and the venue cancels them if
the gateway disconnects.
"""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from contextlib import asynccontextmanager

from seriatim._common.log import Log
from seriatim.client import LinkSession
from seriatim.client._origin import encode
from seriatim.engine import CancelOn, ConfigureSession, MassCancel
from seriatim.gateways.http.errors import HttpError

log = Log("seriatim.http")

GRACE_MAX_S = 3_600
RETRY_S = 0.2
CONFIRMED_LOGONS = 7
"""From this logic version on, the venue's grace period can continue through a logon whose session fails to load."""
DISARMED, ARMED = 1, 2
"""Values of `next_in`, the number that the venue stores for a session's gateway. While armed, the value is `ARMED` plus
the grace period in seconds, so that the next gateway to log on can continue the protection.
"""


class CancelOnDisconnect:
    """Cancels a session's orders once none of its protecting WebSockets has been open for the grace period. That
    is the period of the newest open WebSocket, or else of the last to close.

    `execute` sends a command, and raises HttpError unless it was accepted.
    """

    def __init__(self, session: LinkSession, execute: Callable[[object], Awaitable[object]]) -> None:
        self._session, self._execute = session, execute
        self._id, self._epoch, self._logic_version = session.session, session.epoch, session.logic_version
        self._is_stopped = False
        self._sockets: dict[object, int] = {}
        """The grace period of each open WebSocket, oldest first."""
        self._grace_s: int | None = None
        """The grace period; None while the orders are not protected."""
        self._lock = asyncio.Lock()
        """Held while a command is in flight, so that the venue's setting follows `_grace_s`."""
        self._countdown: asyncio.Task[None] | None = None
        self._tasks: set[asyncio.Task[None]] = set()

    @property
    def is_active(self) -> bool:
        """True if the end of the logon may cancel orders."""
        return self._grace_s is not None or bool(self._tasks)

    def resume(self, next_in: int, *, has_live_orders: bool) -> None:
        """Take over cancel-on-disconnect from the venue, once the session is loaded."""
        if next_in < ARMED:
            return
        if has_live_orders:
            self._grace_s = min(next_in - ARMED, GRACE_MAX_S)
            self._countdown = self._start(self._cancel_after_grace())
        self._start(self._store_setting())

    def confirm_logon(self) -> None:
        """Stop the venue's grace period if the link has logged on again by itself."""
        if self._grace_s is not None and self._session.epoch != self._epoch:
            self._epoch, self._logic_version = self._session.epoch, self._session.logic_version
            self._start(self._store_setting())

    @asynccontextmanager
    async def protecting(self, grace_s: int) -> AsyncIterator[None]:
        """Protect the orders while a WebSocket is served. Raises HttpError, and changes nothing, unless the venue
        confirms the setting.
        """
        async with self._lock:
            try:
                await self._execute(self._setting(grace_s))
            except HttpError as error:
                if error.code == "outcome_unknown":
                    self._start(self._store_setting())
                raise
            if self._countdown is not None:
                self._countdown.cancel()
            socket = object()
            self._sockets[socket] = self._grace_s = grace_s
        try:
            yield
        finally:
            del self._sockets[socket]
            if not self._is_stopped:
                self._on_socket_closed()

    def _on_socket_closed(self) -> None:
        if not self._sockets:
            self._countdown = self._start(self._cancel_after_grace())
        elif (grace_s := next(reversed(self._sockets.values()))) != self._grace_s:
            self._grace_s = grace_s
            self._start(self._store_setting())

    def stop(self) -> None:
        """Stop without cancelling anything. The venue, or the next logon's gateway, continues the protection."""
        self._is_stopped = True
        for task in self._tasks:
            task.cancel()

    def _start(self, job: Coroutine[object, None, None]) -> asyncio.Task[None]:
        self._tasks.add(task := asyncio.create_task(job))
        task.add_done_callback(self._tasks.discard)
        return task

    async def _cancel_after_grace(self) -> None:
        if self._grace_s:
            await asyncio.sleep(self._grace_s)
        async with self._lock:
            log.info("orders are cancelled on disconnect", session=self._id)
            await self._execute_with_retries(MassCancel())
            self._grace_s = None
            await self._execute_with_retries(self._setting(None))

    async def _store_setting(self) -> None:
        async with self._lock:
            await self._execute_with_retries(self._setting(self._grace_s))

    async def _execute_with_retries(self, command: object) -> None:
        while not self._is_stopped:
            try:
                await self._execute(command)
                return
            except HttpError as error:
                if error.code == "not_allowed":
                    log.warning("cancel-on-disconnect is left to the venue", session=self._id, why=error.message)
                    return
            await asyncio.sleep(RETRY_S)

    def _setting(self, grace_s: int | None) -> bytes:
        """Encode the command that enables the venue's cancel-on-disconnect, or disables it if `grace_s` is None."""
        if grace_s is None:
            return encode(ConfigureSession(), None, None, DISARMED)
        flags = CancelOn.DISCONNECT
        if grace_s and self._logic_version >= CONFIRMED_LOGONS:
            flags |= CancelOn.UNCONFIRMED_LOGON
        return encode(ConfigureSession(flags, grace_s * 10**9 or None), None, None, ARMED + grace_s)
