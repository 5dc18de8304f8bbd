"""Keeps a cluster's leader informed of the API keys that use each logon. A user's keys share one."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from functools import partial

from seriatim.auth._credentials import CREDENTIALS_MAX, CUSTOMER_KEY
from seriatim.client import Link
from seriatim.errors import SeriatimError
from seriatim.gateways.credentials.node_check import are_valid, name_credentials
from seriatim.gateways.http.errors import HttpError, key_revoked, venue_unreachable
from seriatim.gateways.http.trading_session import TradingSession

REFUSAL_LIFE_S = 0.1
"""Time for which a refusal is repeated without asking, because each check delays the requests of all other keys."""


class LogonKeys:
    """`run_blocking` runs a call with exclusive use of the link."""

    def __init__(self, link: Link, run_blocking: Callable[[Callable[[], bool]], Awaitable[bool]]) -> None:
        self._link, self._run_blocking = link, run_blocking
        self._lock = asyncio.Lock()
        self._refused_until: dict[bytes, float] = {}

    async def check(self, credential: bytes) -> None:
        """Raise HttpError if the leader refuses a key. Raises SeriatimError."""
        if not credential:
            return
        if time.monotonic() >= self._refused_until.get(credential, 0.0):
            if await self._run_blocking(partial(are_valid, self._link, [credential])):
                return
            self._refused_until[credential] = time.monotonic() + REFUSAL_LIFE_S
        raise key_revoked()

    async def add(self, trader: TradingSession, credential: bytes) -> None:
        """Add a key to a logon, before its first command. Raises SeriatimError."""
        async with self._lock:
            if credential in trader.credentials:
                return
            if len(trader.credentials - {b""}) >= CREDENTIALS_MAX:
                raise HttpError(403, "not_allowed", f"at most {CREDENTIALS_MAX} keys may trade for one user")
            await self.check(credential)  # a revoked key must not end the logon of the others
            await self._replace(trader, trader.credentials | {credential})

    async def release(self, traders: Iterable[TradingSession], valid: set[bytes]) -> None:
        """Take the settings' other keys off these logons, which then outlast the revocation of those keys."""

        def removed(trader: TradingSession) -> set[bytes]:
            return {each for each in trader.credentials - valid if not each.startswith(CUSTOMER_KEY)}

        for trader in list(filter(removed, traders)):
            async with self._lock:
                with suppress(SeriatimError):  # then the leader ends the logon
                    trader.credentials -= removed(trader)
                    await trader.is_in_use(b"", "barrier")  # afterwards none of their commands can be resent
                    await self._replace(trader, trader.credentials)

    async def _replace(self, trader: TradingSession, credentials: frozenset[bytes]) -> None:
        def replace() -> bool:
            name_credentials(trader.session, credentials)  # first, because the link may log on again at any time
            return are_valid(self._link, credentials, trader.session)

        if not await self._run_blocking(replace):
            raise venue_unreachable()
        trader.credentials = credentials
