"""Assignment of sessions to API keys that have no user.

Such a key is a tenant with one session. The venue stores a tag with that session: digests of the key's name and of its
hash. So a key keeps its session when it is renamed, and a name keeps its session when its key is replaced.
"""

import hashlib
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from seriatim._transport.session_claim import NO_TAG
from seriatim.client._named_sessions import NamedSession
from seriatim.gateways.http.keys import ApiKey

PREFIX = "http "
DIGEST_BYTES = 8


class KeySession(NamedTuple):
    """The session of one key."""

    name: str
    """The session's name and its tenant's label; neither ever changes."""
    tag: bytes
    is_tag_stale: bool
    """True if the session exists and the venue stores a different tag for it."""


def default_name(key: ApiKey) -> str:
    """Return the session name for a new key."""
    return PREFIX + key.name


def assign_sessions(
    keys: Iterable[ApiKey], sessions: Iterable[NamedSession]
) -> tuple[dict[str, KeySession], list[NamedSession]]:
    """Return the session of each key without a user, by `default_name`, and the sessions that no key claims.

    A match by hash takes precedence: a new key that reuses a renamed key's old name must not get its orders.
    """
    unclaimed = {session.name: session for session in sessions if session.name.startswith(PREFIX)}
    used_names, userless_keys = set(unclaimed), [key for key in keys if not key.user]
    matched = _match(
        userless_keys, unclaimed, lambda key: _digest(key.hash), lambda session: session.client_tag[DIGEST_BYTES:]
    )
    matched |= _match([key for key in userless_keys if key not in matched], unclaimed, _name_digest, _last_name_digest)
    assigned = {}
    for key in userless_keys:
        tag, name = _name_digest(key) + _digest(key.hash), default_name(key)
        if session := matched.get(key):
            assigned[name] = KeySession(session.name, tag, is_tag_stale=session.client_tag != tag)
        else:
            assigned[name] = KeySession(PREFIX + tag.hex() if name in used_names else name, tag, is_tag_stale=False)
    return assigned, list(unclaimed.values())


def _match(
    keys: Sequence[ApiKey],
    unclaimed: dict[str, NamedSession],
    key_digest: Callable[[ApiKey], bytes],
    session_digest: Callable[[NamedSession], bytes],
) -> dict[ApiKey, NamedSession]:
    """Match keys to sessions by digest and remove the matched sessions from `unclaimed`. If several sessions match, the
    newest wins.
    """
    by_digest = {session_digest(session): session for session in unclaimed.values()}
    return {key: unclaimed.pop(by_digest.pop(key_digest(key)).name) for key in keys if key_digest(key) in by_digest}


def _name_digest(key: ApiKey) -> bytes:
    return _digest(default_name(key))


def _last_name_digest(session: NamedSession) -> bytes:
    """Return the digest of the key's last known name. Before logic version 7 a session had that name and no tag."""
    return _digest(session.name) if session.client_tag == NO_TAG else session.client_tag[:DIGEST_BYTES]


def _digest(text: str) -> bytes:
    return hashlib.sha256(text.encode()).digest()[:DIGEST_BYTES]
