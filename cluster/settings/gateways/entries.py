"""The entries `api-key/NAME` and `fix-client/NAME`, and the commands that change them."""

from collections.abc import Collection
from pathlib import Path
from typing import Any, NamedTuple

from seriatim._common.validation import check_keys
from seriatim._reload.change import Change, UnknownName
from seriatim._transport.session_claim import check_session_name
from seriatim.auth._api_keys import hash_of, read_api_key
from seriatim.auth._credentials import (
    FINGERPRINT_BYTES,
    KINDS,
    client_fingerprint,
    credential,
    issued_fingerprint,
    name_digest,
)
from seriatim.auth.users import check_user_name
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.cluster.settings.users.entries import OPERATOR
from seriatim.errors import ConfigError


class Entry(NamedTuple):
    """The cluster's knowledge of one name."""

    fingerprints: list[str]
    """Those of its valid secrets, from commands and from the files that gateways have reported."""
    pinned_at: int = 0
    """The revision before the last command for this name. Unless it is 0, any other fingerprint is refused, so that a
    command also revokes the secrets that no gateway has reported.
    """
    secret: str = ""
    """The hash of the API key, or the fingerprint of the password, that a command has issued."""
    table: dict[str, Any] | None = None
    """The settings of `add`. Without them, `secret` is valid only at the gateways whose files list the name."""


def entries_of(settings: Settings, kind: str) -> dict[str, Entry]:
    """The entries of one kind, by name."""
    return {name: Entry(**fields) for name, fields in settings.section(kind).items()}


def first_api_key(name: str, secret: str) -> Changes:
    """The seed for a key that may trade and administer at every gateway of a new cluster."""
    return plan_command(Change("add", "http", name, hash_of(secret), {"scopes": ["trade", "administer"]}), Settings(1))


def node_rules(settings: Settings) -> tuple[set[bytes], set[bytes], set[bytes]]:
    """The native member's `CredentialRules`: revoked fingerprints, pinned names, and the credentials of those."""
    revoked = {bytes.fromhex(each) for each in settings.section("revoked") if len(each) == 2 * FINGERPRINT_BYTES}
    pinned, allowed = set[bytes](), set[bytes]()
    for kind in KINDS.values():
        for name, entry in entries_of(settings, kind).items():
            if entry.pinned_at:
                pinned.add(name_digest(kind, name))
                allowed.update(credential(kind, name, each) for each in entry.fingerprints)
    return revoked, pinned, allowed


def is_refused(settings: Settings, entry: Entry | None, fingerprint: str) -> bool:
    """True if a fingerprint is not valid under the name that has this entry."""
    is_displaced = entry is not None and entry.pinned_at > 0 and fingerprint not in entry.fingerprints
    return is_displaced or f"revoked/{fingerprint}" in settings.entries


def revoke(settings: Settings, kind: str, fingerprints: Collection[str], revoker: str) -> Changes:
    """The changes that revoke fingerprints under all names."""
    changes: Changes = {f"revoked/{each}": settings.entries.get(f"revoked/{each}", revoker) for each in fingerprints}
    for name, entry in entries_of(settings, kind).items():
        kept = [each for each in entry.fingerprints if each not in fingerprints]
        issued = (entry.secret, entry.table) if issued_fingerprint(kind, entry.secret) in kept else ("", None)
        changes[f"{kind}/{name}"] = Entry(kept, entry.pinned_at, *issued)._asdict()
    return settings.differing(changes)


def plan_command(change: Change, settings: Settings) -> Changes:
    """The changes for an operator's command about an API key or a FIX client. Raises ConfigError."""
    kind, name = KINDS[change.target], change.name
    if not name or not name.isprintable():
        raise ConfigError(f"{name!r} is not a valid name: expected text without control characters")
    entries = entries_of(settings, kind)
    old = entries.get(name, Entry([]))
    new = Entry([]) if change.action == "remove" else _issue(change, entries)
    if new.table and new.table["user"] and not settings.entries[f"user/{OPERATOR}"]["keys"]:
        raise ConfigError("a cluster without keys has no users; omit --user")
    if old.pinned_at and old._replace(pinned_at=0) == new:
        return {}
    changes = revoke(settings, kind, {*old.fingerprints} - {*new.fingerprints}, "command")
    changes |= {f"revoked/{each}": None for each in new.fingerprints}
    return changes | {f"{kind}/{name}": new._replace(pinned_at=settings.revision)._asdict()}


def _issue(change: Change, entries: dict[str, Entry]) -> Entry:
    kind, name = KINDS[change.target], change.name
    (secret, table), old = _validated(change), entries.get(name, Entry([]))
    fingerprint = issued_fingerprint(kind, secret)
    if other := next((each for each in entries.keys() - {name} if fingerprint in entries[each].fingerprints), None):
        raise ConfigError(f"{other!r} has the same secret; name a new file to have another created")
    if change.action == "rotate":
        if name in entries and not old.fingerprints:
            raise UnknownName(f"{name!r} was removed; add it again")
        return Entry([fingerprint], 0, secret, old.table)
    if old.fingerprints not in ([], [fingerprint]) or old.table not in (None, table):
        raise ConfigError(f"{name!r} exists with other settings; rotate its secret, or remove it first")
    return Entry([fingerprint], 0, secret, table)


def _validated(change: Change) -> tuple[str, dict[str, Any]]:
    """The `secret` and `table` of an entry. Raises ConfigError unless every gateway can serve them."""
    if change.action not in ("add", "rotate") or not change.secret or change.keeps_old:
        raise ConfigError("an API key or FIX client has exactly one secret; add, rotate or remove it")
    check_keys(change.table, {"user", "scopes"} if change.target == "http" else {"user"}, change.name)
    check_user_name(user := change.table.get("user", ""))
    if change.target == "fix":
        check_session_name(f"FIX.4.4:{change.name}->V")  # with the shortest TargetCompID
        return client_fingerprint(change.name, change.secret.encode()), {"user": user}
    if change.action == "add" and not user:
        check_session_name(f"http {change.name}")
    key = read_api_key(Path(), change.name, change.table | {"hash": change.secret})
    return key.hash, {"user": user, "scopes": sorted(map(str, key.scopes))}
