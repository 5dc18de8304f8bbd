"""The entries for users.

user/NAME             its `keys` (the current one, and a retiring one), `roles`, `accounts` and `groups`; and those
                      of `publish-topics`, `reply-topics` and `read-topics` that are not empty
user/                 the operator's `keys`
removed/NAME          true for a name that was listed once, or KEYS_UNKNOWN
revoked/FINGERPRINT   what has revoked a credential: a "file" or a "command"
"""

import hashlib
from dataclasses import replace
from typing import Any, TypeVar

from seriatim._reload.change import Change, UnknownName
from seriatim.auth._assignments import read_numbers, spans
from seriatim.auth._topics import TOPIC_LISTS, TOPICS_LOGIC_VERSION, topic_lists
from seriatim.auth.users import ROLES, User, _user_from_table
from seriatim.cluster.settings.planner import SECRETS, Value, Version, grants, without_defaults
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.config import NodeConfig, RecorderConfig
from seriatim.errors import ConfigError
from seriatim.schemas import AssignedKind, Roles

OPERATOR = ""
KEYS_UNKNOWN = "keys unknown"
"""Marks a user that was removed before the log held settings. Only members of release 0.4.0 tell it from true."""
OWNED = {"accounts": "accounts", "self-trade-groups": "groups"}
"""The field of an entry for each list of numbers in a users file."""
ROLE_NAMES = {1 << bit: str(1 << bit) for bit in range(8)} | {int(role): name for name, role in ROLES.items()}

C = TypeVar("C", NodeConfig, RecorderConfig)
Entry = dict[str, Any]


def entries_of(config: NodeConfig | RecorderConfig) -> dict[str, Entry]:
    """The operator and the users of a process's own files, by name."""
    return {OPERATOR: {"keys": _keys(config)}} | {user.name: _entry(user) for user in config.users}


def with_users(config: C, entries: dict[str, Entry]) -> C:
    """`config` with these users and this operator. Raises ConfigError if they contradict each other."""
    users = tuple(_user(name, entry) for name, entry in sorted(entries.items()) if name != OPERATOR)
    return replace(config, users=users, **_key_fields(entries[OPERATOR]))


def revocation(name: str, key: str) -> str:
    """The name of the entry that marks a user's key as revoked."""
    return f"revoked/{hashlib.sha256(f'user {name} {key}'.encode()).hexdigest()}"


def value_of(entry: Entry) -> Value:
    """The planner's value of an entry, with the keys of a users file."""
    owned = {
        setting: [first if first == last else f"{first}-{last}" for first, last in entry.get(field, ())]
        for setting, field in OWNED.items()
    }
    roles = [name for role, name in ROLE_NAMES.items() if entry.get("roles", 0) & role]
    return without_defaults({SECRETS: entry["keys"], "roles": roles, **owned, **_topics(entry)})


def user_value(user: User) -> Value:
    """The planner's value of a user."""
    return value_of(_entry(user))


def set_user(name: str, value: Value | None) -> Changes:
    """The changes that set or remove a user."""
    entry: Entry | None = value and {"keys": value[SECRETS]}
    if value and entry and name != OPERATOR:
        entry["roles"] = sum(role for role, role_name in ROLE_NAMES.items() if role_name in value["roles"])
        for setting, field in OWNED.items():
            entry[field] = list(map(list, spans(read_numbers(value.get(setting, []), setting), setting)))
        if "topics" in value["roles"]:  # the withdrawal of the role takes the lists with it, whoever has set them
            entry |= _topics(value)
    return {f"user/{name}": entry, f"removed/{name}": None if entry else True}


def check_topics_held(before: Settings, changes: Changes, logic_version: int) -> None:
    """Raise ConfigError if the changes grant a topic while a member may run a release that would drop it."""
    for name, entry in Settings(0, changes).section("user").items() if logic_version < TOPICS_LOGIC_VERSION else ():
        if any(grants(setting, entry or {}, before.entries.get(f"user/{name}", {})) for setting in TOPIC_LISTS):
            raise topics_not_held(name)


def topics_not_held(name: str) -> ConfigError:
    """The error for a user with topics, in a cluster whose logic version predates them."""
    return ConfigError(
        f"user {name!r} has topics of its own, which need logic version {TOPICS_LOGIC_VERSION}; upgrade every member, "
        "and run `seriatim cluster upgrade`"
    )


def commanded(change: Change, held: Version | None) -> Value | None:
    """The value that a command asks for a user or the operator. Raises ConfigError."""
    name, key, old = change.name, change.secret.encode(), held.value if held else None
    if (name == OPERATOR) != (change.target == "key"):
        raise ConfigError("a user has no name; the empty name is reserved for the operator")
    if change.action == "add":
        if old not in (None, new := user_value(_user_from_table(name, change.table, key))):
            raise ConfigError(f"{name!r} exists with other settings; use `seriatim admin user change` or `rotate`")
        return new
    if change.action == "remove" and held:
        return None
    if old is None:
        raise UnknownName(f"the venue has no user {name!r}; check the name")
    if change.action == "change":
        roles = [role for role in old["roles"] if role in ROLES] or ["trade"]
        given = user_value(_user_from_table(name, {"roles": roles} | change.table, b"unused"))
        replaced = {*change.table, *(() if "topics" in given["roles"] else TOPIC_LISTS)}
        return without_defaults(old | {it: given.get(it) for it in ("roles", *OWNED, *TOPIC_LISTS) if it in replaced})
    return old | {SECRETS: _rotated(old[SECRETS], key.hex(), change)}


def recorder_users(config: RecorderConfig, settings: Settings) -> RecorderConfig:
    """`config` with the cluster's users. A name or an operator's key that only this recorder has ever had stays."""
    if not settings.revision or not config.key:
        return config
    own, held = entries_of(config), settings.section("user")
    if (
        config.key.hex() not in held[OPERATOR]["keys"]
        and revocation(OPERATOR, config.key.hex()) not in settings.entries
    ):
        held[OPERATOR] = {"keys": [config.key.hex(), *held[OPERATOR]["keys"][:1]]}
    try:
        return with_users(config, {name: own[name] for name in own.keys() - settings.section("removed")} | held)
    except ConfigError:
        return with_users(config, settings.section("user"))


def _rotated(keys: list[str], new_key: str, change: Change) -> list[str]:
    if change.action == "revoke-old":
        return keys[:1]
    if not change.keeps_old:
        return [new_key]
    if keys[0] != new_key and keys[1:]:
        raise ConfigError("an old key is still accepted; end that rotation first, with revoke-old")
    return keys if keys[0] == new_key else [new_key, *keys]


def _keys(owner: User | NodeConfig | RecorderConfig) -> list[str]:
    return list(dict.fromkeys(key.hex() for key in (owner.key, owner.retiring_key) if key))


def _key_fields(entry: Entry) -> dict[str, bytes]:
    return dict(zip(("key", "retiring_key"), map(bytes.fromhex, [*entry["keys"], "", ""]), strict=False))


def _entry(user: User) -> Entry:
    kinds = {"accounts": AssignedKind.ACCOUNT, "groups": AssignedKind.SELF_TRADE_GROUP}
    owned = {field: list(map(list, user.owned(kind))) for field, kind in kinds.items()}
    return {"keys": _keys(user), "roles": int(user.roles), **owned, **topic_lists(user)}


def _topics(fields: Entry | Value) -> dict[str, list[str]]:
    return {setting: fields[setting] for setting in TOPIC_LISTS if fields.get(setting)}


def _user(name: str, entry: Entry) -> User:
    accounts, groups = ([range(first, last + 1) for first, last in entry[field]] for field in ("accounts", "groups"))
    fields: Entry = _key_fields(entry) | {field: entry.get(setting, ()) for setting, field in TOPIC_LISTS.items()}
    return User(name, roles=Roles(entry["roles"]), accounts=accounts, self_trade_groups=groups, **fields)
