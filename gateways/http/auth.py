"""The holders of the API keys. The dispatcher's key table (`src/auth.rs`) authenticates, authorizes and limits every
request. This module fills that table, and knows whose orders each key sends.
"""

import asyncio

from starlette.requests import HTTPConnection

from seriatim._common.deltas import changes_between
from seriatim._core.http_server import Dispatcher
from seriatim.auth._api_keys import IMPLIED_SCOPES
from seriatim.gateways.http.cluster_keys import credential_of
from seriatim.gateways.http.customer_keys import CustomerKeys
from seriatim.gateways.http.errors import HttpError, key_revoked
from seriatim.gateways.http.key_directory import Owner
from seriatim.gateways.http.key_sessions import USER_SESSION_NAME, default_name
from seriatim.gateways.http.keys import ApiKey, Scope


class KeyHolder:
    """The holder of an API key. The dispatcher accepts the key until the holder is revoked."""

    def __init__(self, key: ApiKey, dispatcher: Dispatcher) -> None:
        self._dispatcher = dispatcher
        self.revoked = asyncio.Event()
        """Set once a reload has removed the key, taken a scope from it, or given it another owner."""
        self.key_hash, self.owner, self.credential = bytes.fromhex(key.hash), owner_of(key), credential_of(key)
        self._configure(key)

    def update(self, key: ApiKey | None) -> None:
        """Apply the key's reloaded settings, or revoke this holder."""
        if (
            key is None
            or (owner_of(key), credential_of(key)) != (self.owner, self.credential)
            or not self.allowed <= effective_scopes(key)
        ):
            self._dispatcher.remove_key(self.key_hash)
            self.revoked.set()
        elif key != self.key:
            self._configure(key)

    def check_not_revoked(self) -> None:
        """Raise HttpError if the key was revoked after the request or the WebSocket had begun."""
        if self.revoked.is_set():
            raise key_revoked()

    def check_scope(self, scope: Scope | None) -> None:
        """Raise HttpError unless the key has this scope. None accepts any key."""
        self.check_not_revoked()
        if scope is not None:
            _raise_if_refused(self._dispatcher.check_scope(self.key_hash, scope))

    def take_request(self) -> None:
        """Count a request. Raises HttpError if it exceeds the rate limit."""
        self.check_not_revoked()
        _raise_if_refused(self._dispatcher.take_request(self.key_hash))

    def take_orders(self, count: int) -> None:
        """Count new or changed orders. Raises HttpError, and counts none, if they exceed the rate limit."""
        self.check_not_revoked()
        _raise_if_refused(self._dispatcher.take_orders(self.key_hash, count))

    def _configure(self, key: ApiKey) -> None:
        self.key, self.allowed = key, effective_scopes(key)
        self._dispatcher.set_key(self.key_hash, list(self.allowed), key.requests_per_second, key.orders_per_second)


class Authenticator:
    """Admits the configured API keys, and each customer's key from its first use."""

    def __init__(self, keys: tuple[ApiKey, ...], customer_keys: CustomerKeys, dispatcher: Dispatcher) -> None:
        self._customer_keys, self._dispatcher = customer_keys, dispatcher
        self._holders = {key.hash: KeyHolder(key, dispatcher) for key in keys}
        self._customers: dict[str, KeyHolder] = {}

    def replace_keys(self, keys: tuple[ApiKey, ...]) -> None:
        """Accept only these keys from now on, beside the customers'."""
        held = {key_hash: caller.key for key_hash, caller in self._holders.items()}
        for key_hash, key in changes_between(held, {key.hash: key for key in keys}).items():
            self.revoke_customer_key(key_hash)  # a configured key overrides a customer's with the same hash
            if caller := self._holders.pop(key_hash, None):
                caller.update(key)
            if key is not None:
                is_kept = caller is not None and not caller.revoked.is_set()
                self._holders[key_hash] = caller if caller and is_kept else KeyHolder(key, self._dispatcher)

    def revoke_customer_key(self, key_hash: str) -> None:
        """End the requests and WebSockets of a customer's key."""
        if caller := self._customers.pop(key_hash, None):
            caller.update(None)

    async def look_up(self, connection: HTTPConnection, *, must_be_current: bool) -> None:
        """Fetch the customers' latest keys, if authorizing a request needs them. A known key need not be current for a
        command, because the leader refuses a revoked one. Raises HttpError.
        """
        key_hash = _presented(connection)
        if key_hash and key_hash not in self._holders and (must_be_current or key_hash not in self._customers):
            await self._customer_keys.refresh()

    def authorize(self, connection: HTTPConnection, scope: Scope | None) -> KeyHolder:
        """Authenticate a request, check its scope (None accepts any key) and count it. Raises HttpError."""
        caller = self._authenticate(connection)
        caller.check_scope(scope)
        caller.take_request()
        return caller

    def authorize_cancel(self, connection: HTTPConnection) -> KeyHolder:
        """Authorize a cancel, which rate limits neither refuse nor count."""
        caller = self._authenticate(connection)
        caller.check_scope(Scope.TRADE)
        return caller

    def owner_named(self, name: str) -> Owner:
        """Return the owner of the key with this name. Raises HttpError."""
        for caller in self._holders.values():
            if caller.key.name == name:
                return caller.owner
        raise HttpError(404, "unknown_key", f"this gateway has no API key with the name {name!r}")

    def _authenticate(self, connection: HTTPConnection) -> KeyHolder:
        key_hash = _presented(connection)
        is_known = key_hash in self._holders or key_hash in self._customers
        if not is_known and (key := self._customer_keys.get(key_hash)):
            self._customers[key_hash] = KeyHolder(key, self._dispatcher)
        _raise_if_refused(self._dispatcher.authenticate(connection.state.key_hash))
        connection.state.exchange.trust()
        return self._holders.get(key_hash) or self._customers[key_hash]


def _presented(connection: HTTPConnection) -> str:
    """Return the hash of the client's key, in hex; empty if it has sent none."""
    return (connection.state.key_hash or b"").hex()


def _raise_if_refused(refusal: tuple[tuple[int, str, str], float] | None) -> None:
    if refusal is not None:
        problem, retry_after_s = refusal
        raise HttpError(*problem, retry_after_s=retry_after_s)


def effective_scopes(key: ApiKey) -> frozenset[Scope]:
    """Return a key's scopes, including those that they imply."""
    return key.scopes | {IMPLIED_SCOPES[scope] for scope in key.scopes if scope in IMPLIED_SCOPES}


def owner_of(key: ApiKey) -> Owner:
    """Return the owner of a key's orders. Keys of the same user share them; a key without a user has its own."""
    return Owner(key.user, USER_SESSION_NAME if key.user else default_name(key))
