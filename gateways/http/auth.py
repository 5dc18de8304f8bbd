"""Authentication, authorization and rate limiting of requests."""

import asyncio

from starlette.requests import HTTPConnection

from seriatim._common.deltas import changes_between
from seriatim._core.http_server import Throttle
from seriatim.auth._api_keys import IMPLIED_SCOPES
from seriatim.gateways.http.cluster_keys import credential_of
from seriatim.gateways.http.customer_keys import CustomerKeys
from seriatim.gateways.http.errors import HttpError, key_revoked
from seriatim.gateways.http.key_directory import Owner
from seriatim.gateways.http.key_sessions import USER_SESSION_NAME, default_name
from seriatim.gateways.http.keys import ApiKey, Scope, hash_of

Headers = list[tuple[bytes, bytes]]
"""ASGI headers, with lower-case names."""


class KeyHolder:
    """The holder of an API key, with that key's scopes and rate limits."""

    def __init__(self, key: ApiKey) -> None:
        self.revoked = asyncio.Event()
        """Set once a reload has removed the key, taken a scope from it, or given it another owner."""
        self.credential = credential_of(key)
        self._configure(key)

    def update(self, key: ApiKey | None) -> None:
        """Apply the key's reloaded settings, or revoke this holder."""
        new = None if key is None else KeyHolder(key)
        if (
            new is None
            or (new.owner, new.credential) != (self.owner, self.credential)
            or not self.allowed <= new.allowed
        ):
            self.revoked.set()
        elif new.key != self.key:
            self._configure(new.key)

    def check_not_revoked(self) -> None:
        """Raise HttpError if the key was revoked after the request or the WebSocket had begun."""
        if self.revoked.is_set():
            raise key_revoked()

    def _configure(self, key: ApiKey) -> None:
        self.key, self.owner = key, owner_of(key)
        self.allowed = key.scopes | {IMPLIED_SCOPES[scope] for scope in key.scopes if scope in IMPLIED_SCOPES}
        """The effective scopes."""
        self.may_trade = Scope.TRADE in key.scopes
        self.is_limited = bool(key.requests_per_second or key.orders_per_second)
        self._requests, self._orders = Throttle(key.requests_per_second), Throttle(key.orders_per_second)
        self.throttles = self._requests, self._orders

    def check_scope(self, scope: Scope | None) -> None:
        """Raise HttpError unless the key has this scope. None accepts any key."""
        self.check_not_revoked()
        if scope is not None and scope not in self.allowed:
            raise HttpError(403, "not_allowed", f"this key lacks the scope '{scope}'")

    def take_request(self) -> None:
        """Count a request. Raises HttpError if it exceeds the rate limit."""
        if wait_s := self._requests.take():
            raise HttpError(429, "too_many_requests", "this key has exceeded its request rate", retry_after_s=wait_s)

    def take_orders(self, count: int) -> None:
        """Count new or changed orders. Raises HttpError, and counts none, if they exceed the rate limit."""
        self.check_not_revoked()
        limit = self.key.orders_per_second
        if 0 < limit < count:  # waiting would not help
            raise HttpError(422, "too_many_orders", f"this key may send {limit} orders a second; send shorter lists")
        if wait_s := self._orders.take(count):
            raise HttpError(429, "too_many_orders", f"this key may send {limit} orders a second", retry_after_s=wait_s)


class Authenticator:
    """Checks requests against the configured API keys, and against the customers'."""

    def __init__(self, keys: tuple[ApiKey, ...], customer_keys: CustomerKeys) -> None:
        self._customer_keys, self._customers = customer_keys, dict[str, KeyHolder]()
        self._holders = {key.hash: KeyHolder(key) for key in keys}
        self._by_header: dict[bytes, KeyHolder] = {}
        """Cache of Authorization headers that have authenticated before, which covers most requests."""

    def replace_keys(self, keys: tuple[ApiKey, ...]) -> None:
        """Accept only these keys from now on."""
        held = {key_hash: caller.key for key_hash, caller in self._holders.items()}
        for key_hash, key in changes_between(held, {key.hash: key for key in keys}).items():
            if caller := self._holders.pop(key_hash, None):
                caller.update(key)
            if key is not None:
                self._holders[key_hash] = caller if caller and not caller.revoked.is_set() else KeyHolder(key)
        self._by_header.clear()

    def revoke_customer_key(self, key_hash: str) -> None:
        """End the requests and WebSockets of a customer's key."""
        if caller := self._customers.pop(key_hash, None):
            caller.update(None)

    async def look_up(self, secret: str, *, must_be_current: bool) -> None:
        """Fetch the customers' latest keys, if authorizing this one needs them. A known key need not be current for a
        command, because the leader refuses a revoked one. Raises HttpError.
        """
        key_hash = hash_of(secret)
        if secret and key_hash not in self._holders and (must_be_current or key_hash not in self._customers):
            await self._customer_keys.refresh()

    def authorize(self, connection: HTTPConnection, scope: Scope | None) -> KeyHolder:
        """Authenticate a request, check its scope (None accepts any key) and count it. Raises HttpError."""
        return _admit(self._authenticate(connection), scope)

    def authorize_order(self, connection: HTTPConnection) -> KeyHolder:
        """Authorize a new or changed order, and count the request unless the dispatcher has. Raises HttpError."""
        caller = self.authorize_cancel(connection)
        if not connection.state.is_counted:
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

    def authorize_key(self, connection: HTTPConnection, secret: str, scope: Scope | None) -> KeyHolder:
        """Authorize a key that was not sent in a header. Raises HttpError."""
        caller = self._holder_of_key(secret)
        connection.state.exchange.trust()
        return _admit(caller, scope)

    def _authenticate(self, connection: HTTPConnection) -> KeyHolder:
        caller = self._holder_of_header(connection)
        connection.state.exchange.trust()
        return caller

    def _holder_of_header(self, connection: HTTPConnection) -> KeyHolder:
        value = header(connection.scope["headers"], b"authorization") or b""
        if (caller := self._by_header.get(value)) is not None:
            return caller
        caller = self._holder_of_key(secret := secret_of(connection))
        is_usual = value == f"Bearer {secret}".encode("latin-1")  # caching one spelling bounds the cache
        if is_usual and caller.key.hash in self._holders:
            self._by_header[value] = caller
        return caller

    def _holder_of_key(self, secret: str) -> KeyHolder:
        caller = self._holders.get(key_hash := hash_of(secret)) or self._customers.get(key_hash)
        if caller is None and secret and (key := self._customer_keys.get(key_hash)):
            caller = self._customers[key_hash] = KeyHolder(key)
        if caller is None and secret:
            raise HttpError(
                401, "wrong_key", "unknown API key; ask the venue for one, or run `seriatim admin api-key add`"
            )
        if caller is None:
            raise HttpError(401, "no_key", "no API key; send one as `Authorization: Bearer KEY`")
        return caller


def _admit(caller: KeyHolder, scope: Scope | None) -> KeyHolder:
    caller.check_scope(scope)
    caller.take_request()
    return caller


def secret_of(connection: HTTPConnection) -> str:
    """Return the key in the `Authorization` header; empty if there is none."""
    scheme, _, secret = (header(connection.scope["headers"], b"authorization") or b"").decode("latin-1").partition(" ")
    return secret.strip() if scheme.lower() == "bearer" else ""


def header(headers: Headers, name: bytes) -> bytes | None:
    """Return one header, without the cost of Starlette's header map."""
    for header_name, value in headers:
        if header_name == name:
            return value
    return None


def owner_of(key: ApiKey) -> Owner:
    """Return the owner of a key's orders. Keys of the same user share them; a key without a user has its own."""
    return Owner(key.user, USER_SESSION_NAME if key.user else default_name(key))
