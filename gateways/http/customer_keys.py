"""The gateway's copy of the customers' keys, which it keeps current by asking a recorder for the changes."""

import asyncio
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client._owners import CustomerList, query_customers
from seriatim.config import ClientConfig
from seriatim.engine import IssueKey
from seriatim.errors import FollowRefused, SeriatimError
from seriatim.gateways.http.errors import HttpError
from seriatim.gateways.http.keys import ApiKey, Scope
from seriatim.gateways.http.shared_query import SharedQuery
from seriatim.schemas import FollowEnd

FIRST_CUSTOMER_TIMEOUT_S = 2.0
"""Time that an unknown key waits for a recorder while no customer is known. It is then refused as wrong."""
REFUSED_PAUSE_S = 5.0
"""Time until a recorder that has refused the query is asked again, because each attempt costs a connection."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CustomerKey(ApiKey):
    """A key that the log has issued to a customer."""


class CustomerKeys:
    """The valid keys."""

    def __init__(self, config: Callable[[], ClientConfig], pool: RecorderConnectionPool) -> None:
        self._config, self._query = config, SharedQuery(self._fetch, pool, self._apply)
        self._by_hash: dict[str, IssueKey] = {}
        self._by_customer: dict[str, tuple[IssueKey, ...]] = {}
        self._position, self._paused_until = (0, 0), 0.0
        self._on_change: Callable[[list[str], list[str]], None] = lambda _revoked, _issued: None

    @property
    def has_customers(self) -> bool:
        """True if the venue had a customer at the last query."""
        return self._position[1] != 0

    def subscribe(self, on_change: Callable[[list[str], list[str]], None]) -> None:
        """Pass `on_change` the hashes of the revoked and of the issued keys, beginning with all present ones."""
        self._on_change = on_change
        on_change([], list(self._by_hash))

    def may_trade(self, customer: str) -> bool:
        """True if a customer has a key that may trade."""
        return any(not key.read_only for key in self._by_customer.get(customer, ()))

    def get(self, key_hash: str) -> CustomerKey | None:
        """Return the key with this hash, as of the last query."""
        if (key := self._by_hash.get(key_hash)) is None:
            return None
        return CustomerKey(
            name=key.customer,
            hash=key_hash,
            user=key.customer,
            scopes=frozenset([Scope.READ if key.read_only else Scope.TRADE]),
            requests_per_second=key.requests_per_second,
            orders_per_second=key.orders_per_second,
        )

    async def refresh(self) -> None:
        """Apply all changes that the venue has acknowledged. Raises HttpError."""
        with suppress(SeriatimError, TimeoutError):
            async with asyncio.timeout(self._config().timeout_s if self.has_customers else FIRST_CUSTOMER_TIMEOUT_S):
                return await self._query.refresh(time.monotonic())
        if self.has_customers:
            raise HttpError(503, "venue_away", "no recorder can confirm this key; try again", retry_after_s=1.0)
        return None

    def start_refresh(self) -> asyncio.Task[SeriatimError | None]:
        """Start a query unless one is running."""
        return self._query.start()

    async def close(self) -> None:
        """End the query."""
        await self._query.close()

    def _fetch(self, pool: RecorderConnectionPool, check: Callable[[], None]) -> CustomerList:
        try:
            if time.monotonic() >= self._paused_until:
                return query_customers(self._config(), after=self._position, pool=pool, check=check)
        except FollowRefused as refusal:  # an old recorder has no customers, and only the role `gateway` serves them
            if refusal.reason not in (FollowEnd.UNSUPPORTED_VERSION, FollowEnd.NOT_ALLOWED):
                raise
            self._paused_until = time.monotonic() + REFUSED_PAUSE_S
        return CustomerList((0, 0), True, [])

    def _apply(self, response: CustomerList) -> None:
        changed: dict[str, tuple[IssueKey, ...]] = dict.fromkeys(self._by_customer if response.is_whole else (), ())
        changed |= {each.name: each.keys for each in response.customers}
        old = {key for name in changed for key in self._by_customer.pop(name, ())}
        new = {key for keys in changed.values() for key in keys}
        revoked, issued = [key.key_hash for key in old - new], [key.key_hash for key in new - old]
        for key_hash in revoked:
            del self._by_hash[key_hash]
        self._by_hash |= {key.key_hash: key for key in new}
        self._by_customer |= {name: keys for name, keys in changed.items() if keys}
        self._position = response.position
        if revoked or issued:
            self._on_change(revoked, issued)
