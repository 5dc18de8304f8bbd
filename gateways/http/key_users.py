"""Defers the change of a key's `user` while it would leave live orders that no key can see or cancel."""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import replace

from seriatim._common.log import Log
from seriatim._transport.session_claim import NO_TAG
from seriatim.client._named_sessions import GatewaySession, NamedSession
from seriatim.gateways.http.key_sessions import (
    DIGEST_BYTES,
    USER_SESSION_NAME,
    KeySession,
    assign_sessions,
    hash_digests,
    tag_of,
)
from seriatim.gateways.http.keys import ApiKey, Scope

log = Log("seriatim.http")

RECORD_PREFIX = "http-key "
"""With a user's name, an empty session of the gateway whose tag overrides that of the user's session. Only a logon can
change a tag, and one to the user's session would interrupt its connections and its cancel-on-disconnect.
"""


def with_deferred_users(
    keys: Sequence[ApiKey], previous: Sequence[ApiKey], has_orders: Callable[[ApiKey], bool]
) -> tuple[ApiKey, ...]:
    """Return the keys to use after a reload. `has_orders` is called only for `previous` keys whose user changes."""
    hashes, served = {key.hash for key in keys}, _served_users(keys)
    by_hash = {key.hash: key for key in previous}
    by_name = {key.name: key for key in previous if key.hash not in hashes}

    def resolve(key: ApiKey) -> ApiKey:
        old = by_hash.get(key.hash) or by_name.get(key.name)
        if old is None or old.user == key.user or old.user in served or Scope.TRADE not in old.scopes & key.scopes:
            return key
        return _deferred(key, old.user) if has_orders(old) else key

    return tuple(map(resolve, keys))


def with_recorded_users(
    keys: Sequence[ApiKey], sessions: Sequence[GatewaySession], own: Sequence[NamedSession]
) -> tuple[ApiKey, ...]:
    """Return the keys to use at a start, when only the sessions' tags show the former users."""
    tenants, _ = assign_sessions([replace(key, user="") for key in keys], own)
    busy_tenants, served = {session.name for session in own if session.has_orders}, _served_users(keys)
    busy_users = {it.owner: it.client_tag for it in sessions if it.name == USER_SESSION_NAME and it.has_orders}
    busy_users |= {user: tag for user, tag in _records(own).items() if user in busy_users}
    # Only the digest of the hash counts: any user could tag a session with that of a key's name.
    unserved = {tag[DIGEST_BYTES:]: user for user, tag in busy_users.items() if user not in served}

    def resolve(key: ApiKey, tenant: str) -> ApiKey:
        if Scope.TRADE not in key.scopes:
            return key
        if key.user in busy_users and served[key.user] == 1:  # its present user needs it too
            return key
        if tenant in busy_tenants:
            return _deferred(key, "") if key.user else key
        return next((_deferred(key, unserved[digest]) for digest in hash_digests(key) & unserved.keys()), key)

    return tuple(resolve(key, tenant.name) for key, tenant in zip(keys, tenants.values(), strict=True))


def user_tags(keys: Sequence[ApiKey]) -> dict[str, bytes]:
    """Return the tag of each user's first key that may trade."""
    return {key.user: tag_of(key) for key in reversed(keys) if key.user and Scope.TRADE in key.scopes}


def stale_records(
    keys: Sequence[ApiKey], sessions: Sequence[GatewaySession], own: Sequence[NamedSession]
) -> list[KeySession]:
    """Return the records to write for the users whose key was replaced since their logon."""
    in_use = (it for it in sessions if it.name == USER_SESSION_NAME and (it.has_orders or it.is_connected))
    stored = {it.owner: it.client_tag for it in in_use if it.client_tag != NO_TAG} | _records(own)
    return [
        KeySession(RECORD_PREFIX + user, tag, is_tag_stale=True)
        for user, tag in user_tags(keys).items()
        if stored.get(user, tag)[DIGEST_BYTES:] != tag[DIGEST_BYTES:]
    ]


def warn_of_unserved_users(keys: Sequence[ApiKey], sessions: Sequence[GatewaySession]) -> None:
    """Log each user that has live HTTP orders, but no key that may cancel them."""
    served = _served_users(keys)
    for it in sessions:
        if it.name == USER_SESSION_NAME and it.has_orders and it.owner not in served:
            log.warning(
                "a user has live orders, but no key that may trade at this gateway. Add one, or cancel them with "
                f"`seriatim admin session kill {it.session}`",
                user=it.owner,
            )


def _records(own: Sequence[NamedSession]) -> dict[str, bytes]:
    return {it.name.removeprefix(RECORD_PREFIX): it.client_tag for it in own if it.name.startswith(RECORD_PREFIX)}


def _served_users(keys: Sequence[ApiKey]) -> Counter[str]:
    return Counter(key.user for key in keys if key.user and Scope.TRADE in key.scopes)


def _deferred(key: ApiKey, user: str) -> ApiKey:
    """Return the key with its former user, but without that user's right to administer."""
    log.warning("a change of user is deferred; reload when the key has no live orders", key=key.name, user=user)
    return replace(key, user=user, scopes=key.scopes - {Scope.ADMINISTER})
