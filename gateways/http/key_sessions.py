"""Assignment of sessions to API keys that have no user.

Such a key is a tenant with one session. The venue stores a tag with that session: digests of the key's name and of its
hash. So a key keeps its session when it is renamed, and a name keeps its session when its key is replaced.

A change of both at once looks like the removal of one key and the addition of another. The new key then gets a new
session. If the removed key was disabled or killed, that session's name refers to it, and the new key is refused too.

When a key with a wallet is removed or given a user, the digest of its name is erased from the tag. Only the same secret
then regains the funds, and another key of that name is a new tenant.
"""

import hashlib
import hmac
import re
from collections.abc import Callable, Collection, Iterable, Sequence
from typing import NamedTuple

from seriatim._common.deltas import changes_between
from seriatim._transport.session_claim import NO_TAG
from seriatim.client._named_sessions import NamedSession
from seriatim.gateways.http.cluster_keys import ClusterKey
from seriatim.gateways.http.keys import ApiKey

PREFIX = "http "
USER_SESSION_NAME = "http"
DIGEST_BYTES = 8
SUCCESSOR_NAME = re.compile(r"http [0-9a-f]{32} after ([0-9]+)")


class KeySession(NamedTuple):
    """The session of one key."""

    name: str
    """The session's name and its tenant's label; neither ever changes."""
    tag: bytes
    is_tag_stale: bool
    """True if the tag must be recorded without waiting for the key's first request."""


class KeyChanges:
    """Follows keys through reloads, even if one comes before the venue has recorded the tags of the last."""

    def __init__(self) -> None:
        self._pending: list[dict[str, ApiKey]] = []
        self._keys: dict[str, ApiKey] = {}
        """By `default_name`, like the other tables."""
        self._assigned: dict[str, KeySession] = {}
        self.erased: dict[str, NamedSession] = {}
        """The sessions of removed keys with a wallet, until the venue has stored their tags without a name."""

    def add(self, keys: Sequence[ApiKey]) -> None:
        """Note the keys of a start or a reload."""
        self._pending.append({PREFIX + key.name: key for key in keys})

    def affected_tenants(self, sessions: Sequence[NamedSession]) -> set[str]:
        """Return the tenants whose keys have changed since the last `assign`, or else since their tags were stored."""
        if not self._assigned:
            tags = {tag_of(key) for keys in self._pending for key in keys.values() if not key.user}
            return {it.name for it in sessions if it.name.startswith(PREFIX) and it.client_tag not in tags}
        changed = self._changed_names()
        steps = [{tag_of(key) for key in map(keys.get, changed) if key and not key.user} for keys in self._pending]
        assigned = filter(None, map(self._assigned.get, changed))
        return {name for name, tag, _ in assigned if any(tag not in tags for tags in steps)}

    def assign(
        self, sessions: Sequence[NamedSession], stopped: Collection[int], funded: Collection[str] = ()
    ) -> tuple[dict[str, KeySession], list[NamedSession]]:
        """Like `assign_sessions`, for the latest keys. `stopped` are the sessions of disabled or killed tenants, and
        `funded` the affected tenants that have a wallet.
        """
        settled = self._settled(sessions)
        self._assigned = {name: each for name, each in self._assigned.items() if name not in settled}
        sessions = [session for session in sessions if session.name not in settled]
        stored, unclaimed = {session.name: session for session in sessions}, list[NamedSession]()
        tags = {(it.name, it.client_tag) for it in sessions}
        self.erased = {name: it for name, it in self.erased.items() if (name, it.client_tag) not in tags}
        known = stored | self.erased
        for step in self._pending or [self._keys]:
            keys = [key for name, key in step.items() if name not in settled and not key.user]
            for name, tag, _ in self._assigned.values():
                if name in known or name in funded or predecessor_of(name):
                    known[name] = known.get(name, NamedSession(0, name, tag, has_orders=False))._replace(client_tag=tag)
            claimed = {each.name for each in self._assigned.values()}
            self._assigned, unclaimed = assign_sessions(keys, known.values())
            vanished = (id_ for it in unclaimed if it.name in claimed for id_ in (it.session, predecessor_of(it.name)))
            if predecessor := next((session for session in vanished if session in stopped), None):
                self._mark_successors(keys, predecessor, known)
            self.erased = {
                it.name: it._replace(client_tag=bytes(DIGEST_BYTES) + _last_hash_digest(it))
                for it in unclaimed
                if it.name in self.erased or (it.name in claimed and it.name in funded)
            }
            known |= self.erased
            self._keys = step
        self._pending.clear()
        for key, (name, tag, _) in self._assigned.items():
            is_stale = (
                stored[name].client_tag != tag if name in stored else name in funded or bool(predecessor_of(name))
            )
            self._assigned[key] = KeySession(name, tag, is_stale)
        self._assigned = settled | self._assigned
        return dict(self._assigned), unclaimed

    def _changed_names(self) -> set[str]:
        return {name for keys in self._pending for name in changes_between(self._keys, keys)}

    def _settled(self, sessions: Sequence[NamedSession]) -> dict[str, KeySession]:
        """Return the assignments that stay: key and tag are unchanged, and no other session resembles the key."""
        changed, tags = self._changed_names(), {it.name: it.client_tag for it in sessions}
        same = {
            name: each
            for name, each in self._assigned.items()
            if name == each.name
            and name not in changed
            and not each.is_tag_stale
            and tags.get(name, each.tag) == each.tag
        }
        others = (it for it in (*sessions, *self.erased.values()) if it.name not in same and it.name.startswith(PREFIX))
        digests = {digest for it in others for digest in (_last_name_digest(it), _last_hash_digest(it))}
        return {
            it: each
            for it, each in same.items()
            if each.tag[:DIGEST_BYTES] not in digests and each.tag[DIGEST_BYTES:] not in digests
        }

    def _mark_successors(self, keys: Sequence[ApiKey], predecessor: int, existing: Collection[str]) -> None:
        names, hashes = {key.name for key in self._keys.values()}, {key.hash for key in self._keys.values()}
        for name in (default_name(key) for key in keys if not (key.user or key.name in names or key.hash in hashes)):
            if (session := self._assigned[name]).name not in existing:
                self._assigned[name] = session._replace(name=f"{PREFIX}{session.tag.hex()} after {predecessor}")


def predecessor_of(name: str) -> int:
    """Return the session of the disabled or killed key that this session's key may have replaced; 0 for none."""
    return int(match[1]) if (match := SUCCESSOR_NAME.fullmatch(name)) else 0


def tag_of(key: ApiKey) -> bytes:
    """Return the tag by which a key finds its session again."""
    return _name_digest(key) + _hash_digest(key)


def hash_digests(key: ApiKey) -> set[bytes]:
    """Return the second half of a key's tag, as it is written now and as it was without a cluster's tag key."""
    return {_hash_digest(key), _digest(key.hash)}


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
    matched = _match(userless_keys, unclaimed, _hash_digest, _last_hash_digest)
    unmatched = [key for key in userless_keys if key not in matched]
    matched |= _match(unmatched, unclaimed, lambda key: _digest(key.hash), _last_hash_digest)
    matched |= _match([key for key in userless_keys if key not in matched], unclaimed, _name_digest, _last_name_digest)
    assigned = {}
    for key in userless_keys:
        tag, name = tag_of(key), default_name(key)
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


def _hash_digest(key: ApiKey) -> bytes:
    """A cluster's is keyed, so that a reader of the journal cannot test guesses of a key that a person has chosen."""
    if isinstance(key, ClusterKey) and key.tag_key:
        return hmac.digest(key.tag_key.encode(), key.hash.encode(), "sha256")[:DIGEST_BYTES]
    return _digest(key.hash)


def _last_hash_digest(session: NamedSession) -> bytes:
    return session.client_tag[DIGEST_BYTES:]


def _name_digest(key: ApiKey) -> bytes:
    return _digest(default_name(key))


def _last_name_digest(session: NamedSession) -> bytes:
    """Return the digest of the key's last known name. Before logic version 7 a session had that name and no tag."""
    return _digest(session.name) if session.client_tag == NO_TAG else session.client_tag[:DIGEST_BYTES]


def _digest(text: str) -> bytes:
    return hashlib.sha256(text.encode()).digest()[:DIGEST_BYTES]
