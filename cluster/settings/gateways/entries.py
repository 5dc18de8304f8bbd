"""The entries for API keys and FIX clients.

api-key/NAME, fix-client/NAME   an `Entry`. With a `table` it is shared: every gateway serves it
reach/KIND/NAME                 for one that is not shared: its value in each file that lists it, by place
reuses/KIND/NAME                how often the name was added again after a removal
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any, NamedTuple, TypeVar

from seriatim._common.deltas import DerivedTable
from seriatim._common.validation import check_keys
from seriatim._reload.change import Change, UnknownName
from seriatim._transport.session_claim import check_session_name
from seriatim.auth._api_keys import IMPLIED_SCOPES, Scope, read_api_key
from seriatim.auth._credentials import (
    FINGERPRINT_BYTES,
    KINDS,
    client_fingerprint,
    issued_fingerprint,
    name_digest,
)
from seriatim.auth.users import check_user_name
from seriatim.cluster.settings.differences import LOCAL, kind_of
from seriatim.cluster.settings.planner import SECRETS, Value, without_defaults
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.errors import ConfigError

T = TypeVar("T")

PLACES_MAX = 8
"""Places that are kept for one name. A gateway in a container may have a new host name at each start."""
NOT_SHARED = "name", "comp_id", "hash", "password", "dictionary", "transport_dictionary", "tag_key"
"""The fields of `ApiKey` and `Counterparty` that no table has: names, secrets and paths."""


class Entry(NamedTuple):
    """The cluster's knowledge of one name."""

    fingerprints: list[str]
    """Those of its valid secrets, from commands and from the files that gateways have reported."""
    pinned_at: int = 0
    """The revision before this name was last set for all gateways. Unless it is 0, any other fingerprint is refused,
    so that a command also revokes the secrets that no gateway has reported.
    """
    secret: str = ""
    """The hash of the API key, or the fingerprint of the password, that was set for all gateways."""
    table: dict[str, Any] | None = None
    """Its other settings. Without them, `secret` is valid only at the gateways whose files list the name."""


def per_kind(derive: Callable[[str, Entry], T]) -> Callable[[Settings, str], Mapping[str, T]]:
    """Turn a pure function of an entry's full name and value into a `DerivedTable` of all entries of a kind."""
    tables = {
        kind: DerivedTable[str, Any, T](lambda name, fields: derive(name, Entry(**fields))) for kind in KINDS.values()
    }
    return lambda settings, kind: tables[kind](settings.of_kind(kind))


def holders(settings: Settings, fingerprints: Iterable[str]) -> dict[str, Entry]:
    """The entries in which one of these fingerprints is valid, by full name."""
    wanted = {*fingerprints}
    tables = [settings.of_kind(kind) for kind in KINDS.values() if wanted]
    return {
        it: Entry(**each)
        for table in tables
        for it, each in table.items()
        if not wanted.isdisjoint(each["fingerprints"])
    }


def entry_of(settings: Settings, name: str) -> Entry:
    """The entry KIND/NAME; an empty one if the name was never listed."""
    return Entry(**settings.entries.get(name, {"fingerprints": []}))


def credential_value(fingerprint: str, fields: Mapping[str, Any]) -> Value:
    """The planner's value for the fields of an `ApiKey`, a `Counterparty` or a `table`. It spells out what they imply,
    so that a change from `trade` to `read` is a withdrawal.
    """
    value = {name.replace("_", "-"): each for name, each in fields.items() if name not in NOT_SHARED}
    scopes = {*map(Scope, value.get("scopes", ()))}
    value["scopes"] = sorted(map(str, scopes | {IMPLIED_SCOPES.get(scope, scope) for scope in scopes}))
    value["drop-copy-of"] = sorted(value.get("drop-copy-of", ()))
    value["read-only"] = bool(value.get("read-only") or value["drop-copy-of"])
    return without_defaults({SECRETS: [fingerprint], **value})


def value_of(entry: Entry) -> Value | None:
    """The planner's value of an entry."""
    if entry.table is not None:
        return credential_value(entry.fingerprints[0], entry.table)
    return {SECRETS: entry.fingerprints, LOCAL: True} if entry.fingerprints else None


@per_kind
def values_of(_: str, entry: Entry) -> Value | None:
    """The `value_of` each entry."""
    return value_of(entry)


def pinned(old: Entry, value: Value | None, secrets: Mapping[str, str], revision: int) -> Entry:
    """The entry that gives a name this value at every gateway. A cleared setting stays in the table, so that it
    overrides a file that still has it.
    """
    if value is None:
        return Entry([], revision)
    (fingerprint,) = value[SECRETS]
    table: dict[str, Any] = {"user": ""} | {name: type(each)() for name, each in (old.table or {}).items()}
    table |= {name.replace("-", "_"): each for name, each in value.items() if name != SECRETS}
    if scopes := table.get("scopes"):
        table["scopes"] = sorted({*scopes} - {IMPLIED_SCOPES.get(each) for each in scopes})
    return Entry([fingerprint], revision, secrets.get(fingerprint, old.secret), None if LOCAL in value else table)


def places_of(settings: Settings, name: str) -> dict[str, Value]:
    """The places at which a credential that is not shared is valid, each with its value there."""
    entry, places = entry_of(settings, name), settings.entries.get(f"reach/{name}", {})
    return {at: each for at, each in places.items() if entry.secret or each[SECRETS][0] in entry.fingerprints}


def set_place(settings: Settings, name: str, place: str, value: Value | None) -> Changes:
    """The change that records a credential's value in one file, or its absence."""
    entry, places = entry_of(settings, name), places_of(settings, name)
    if value and (entry.secret or value[SECRETS][0] in entry.fingerprints):
        places[place] = value
    else:
        places.pop(place, None)
    return {f"reach/{name}": dict([*places.items()][-PLACES_MAX:]) if places and entry.table is None else None}


def node_rules(settings: Settings) -> tuple[bytes, bytes, bytes]:
    """The native member's `CredentialRules`: revoked fingerprints, pinned names, and the credentials of those."""
    revoked = bytes.fromhex("".join(each for each in settings.section("revoked") if len(each) == 2 * FINGERPRINT_BYTES))
    pins = [each for kind in KINDS.values() for each in _pins(settings, kind).values()]
    return revoked, b"".join([name for name, _ in pins]), b"".join([allowed for _, allowed in pins])


@per_kind
def _pins(name: str, entry: Entry) -> tuple[bytes, bytes]:
    if not entry.pinned_at:
        return b"", b""
    digest = name_digest(*name.split("/", 1))
    return digest, b"".join(digest + bytes.fromhex(each) for each in entry.fingerprints)


def revoke(settings: Settings, fingerprints: Collection[str]) -> Changes:
    """The changes that take fingerprints from all names."""
    return {
        name: with_fingerprints(
            kind_of(name), entry, [it for it in entry.fingerprints if it not in fingerprints]
        )._asdict()
        for name, entry in holders(settings, fingerprints).items()
    }


def with_fingerprints(kind: str, entry: Entry, fingerprints: Collection[str]) -> Entry:
    """An entry with other valid fingerprints. It stays shared only if they include the shared one."""
    issued = (entry.secret, entry.table) if issued_fingerprint(kind, entry.secret) in fingerprints else ("", None)
    return Entry(sorted(fingerprints), entry.pinned_at, *issued)


def commanded(change: Change, settings: Settings) -> tuple[Value | None, dict[str, str]]:
    """The value that a command asks for, and its `secret` by fingerprint. Raises ConfigError."""
    kind, name = KINDS[change.target], change.name
    if not name or not name.isprintable():
        raise ConfigError(f"{name!r} is not a valid name: expected text without control characters")
    if change.action == "remove":
        return None, {}
    (secret, table), old = _validated(change), value_of(entry_of(settings, f"{kind}/{name}"))
    new = credential_value(fingerprint := issued_fingerprint(kind, secret), table)
    if change.action == "rotate":
        if old is None and f"{kind}/{name}" in settings.entries:
            raise UnknownName(f"{name!r} was removed; add it again")
        new = (old or {LOCAL: True}) | {SECRETS: [fingerprint]}
    elif old and old[SECRETS] == new[SECRETS] and all(old.get(each) == new.get(each) for each in table):
        new = old | new
    elif old not in (None, {SECRETS: [fingerprint], LOCAL: True}):
        raise ConfigError(f"{name!r} exists with other settings; rotate its secret, or remove it first")
    if table["user"] and not settings.entries["user/"]["keys"]:
        raise ConfigError("a venue without keys has no users; omit --user")
    return without_defaults(new | ({LOCAL: False} if change.action == "add" else {})), {fingerprint: secret}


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
    key = read_api_key(change.name, change.table | {"hash": change.secret})
    return key.hash, {"user": user, "scopes": sorted(map(str, key.scopes))}
