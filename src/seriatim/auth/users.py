"""Users of a venue other than the operator. Each has a name, its own key, and roles.

The operator has the node's key, no name, every role, and may log on to any session. A list of users is a TOML file:

    [desk]
    key-file = "desk.key"        # from `seriatim keygen`; a relative path starts at this file's directory
    roles = ["trade"]
    accounts = [7, "100-199"]    # reserved for this user; without it, the user may use any unassigned account
    self-trade-groups = [3]      # likewise

    [control]
    key-file = "control.key"
    roles = ["administer", "observe"]

    [pricer]
    key-file = "pricer.key"
    roles = ["topics"]
    read-topics = ["quotes.*"]   # a topic, or a prefix with a final asterisk; also publish-topics and reply-topics
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from seriatim._aliases import add_aliases
from seriatim._common.pickles import loads_older_pickles
from seriatim._common.validation import check_types, path_in, read_toml
from seriatim.auth._assignments import RANGES_MAX, Span, check_disjoint, read_numbers, spans
from seriatim.auth._topics import TOPIC_LISTS, TOPICS_LOGIC_VERSION, check_total, checked_topics, topic_lists
from seriatim.auth.keys import read_key, read_retiring_key, strip_key
from seriatim.errors import ConfigError
from seriatim.schemas import AssignedKind, Roles

NAME_BYTES_MAX = 16
"""Maximum length of a user name; the schema's UserName."""

USERS_MAX = 1_024
"""Maximum number of users of a venue."""

ALL_ROLES = Roles(0xFF)
"""All present and future roles, as the operator has them."""

ROLES = {role.name.lower(): role for role in Roles if role.name}
ASSIGNMENTS_LOGIC_VERSION = 5
"""Logic version that introduced the assignment of accounts and self-trade groups."""

FIELDS = {"key-file", "roles"}
OWNED = {"accounts": AssignedKind.ACCOUNT, "self-trade-groups": AssignedKind.SELF_TRADE_GROUP}
"""Optional keys of a user's table, and the kind of assignment that each lists."""


@loads_older_pickles
@dataclass(frozen=True, slots=True)
class User:
    """A user of a venue. Raises ConfigError if the name, key or roles are invalid."""

    name: str
    """1 to 16 ASCII characters, none of them blank."""
    key: bytes = field(repr=False)
    """Key that is shared with this user only."""
    roles: Roles
    """Roles of the user's sessions."""
    accounts: Sequence[int | range] = ()
    """Accounts that no other user may use in an order."""
    self_trade_groups: Sequence[int | range] = ()
    """Self-trade groups that no other user may use."""
    retiring_key: bytes = field(default=b"", repr=False)
    """The old key, which is also accepted during a rotation."""
    publish_topics: Sequence[str] = ()
    """With the role `topics`: those of its messages and requests. Each is a topic, or a prefix with a final `*`."""
    reply_topics: Sequence[str] = ()
    """Likewise, those on which it may send and reserve replies."""
    read_topics: Sequence[str] = ()
    """Likewise, those to which it may subscribe."""

    def __post_init__(self) -> None:
        if not self.name:
            raise ConfigError("a user has no name; the empty name is reserved for the operator")
        check_user_name(self.name)
        if not isinstance(self.key, bytes) or not self.key:
            raise ConfigError(f"user {self.name!r} has no key; it must be bytes, such as `seriatim keygen` creates")
        object.__setattr__(self, "key", strip_key(self.key))
        object.__setattr__(self, "retiring_key", strip_key(self.retiring_key))
        for setting, name in TOPIC_LISTS.items():
            object.__setattr__(self, name, checked_topics(getattr(self, name), f"user {self.name!r}: {setting}"))
        check_types(self)
        if not self.roles:
            raise ConfigError(f"user {self.name!r} has no role; choose from {', '.join(ROLES)}")
        if (lists := topic_lists(self)) and Roles.TOPICS not in self.roles:
            raise ConfigError(f"user {self.name!r} has {min(lists)} without the role `topics`; add that role")
        for kind in AssignedKind:
            self.owned(kind)

    def owned(self, kind: AssignedKind) -> list[Span]:
        """The accounts or self-trade groups that are assigned to this user."""
        is_account = kind == AssignedKind.ACCOUNT
        field = "accounts" if is_account else "self_trade_groups"
        return spans(self.accounts if is_account else self.self_trade_groups, f"user {self.name!r}: {field}")


def user_label(name: str) -> str:
    """A session's owner as tables and messages show it. No user can pass for the operator: no name has a space."""
    return "user operator" if name == "operator" else name or "operator"


def check_user_name(name: str) -> None:
    """Raise ConfigError unless `name` is a valid user name, or empty for the operator."""
    if not isinstance(name, str) or len(name) > NAME_BYTES_MAX or not all("!" <= letter <= "~" for letter in name):
        raise ConfigError(f"{name!r} is not a valid user name: use up to {NAME_BYTES_MAX} ASCII characters, no spaces")


def check_users(users: Sequence[User], key: bytes, retiring_key: bytes = b"") -> None:
    """Raise ConfigError for duplicate names, keys or assignments, or if the operator has no key."""
    names = [user.name for user in users]
    if duplicate := next((name for name in names if names.count(name) > 1), None):
        raise ConfigError(f"two users have the name {duplicate!r}; rename one")
    if len(users) > USERS_MAX:
        raise ConfigError(f"{len(users)} users; a venue has at most {USERS_MAX}")
    if users and not key:
        raise ConfigError(
            "there are users but no operator's key, so anybody could log on as the operator; set one with --key-file"
        )
    owners: dict[bytes, str] = {}
    for name, own_key, _ in accepted_keys(users, key, retiring_key):
        if (other := owners.setdefault(own_key, name)) != name:
            owner = f"user {other!r}" if other else "the venue"
            raise ConfigError(
                f"user {name!r} has the same key as {owner}, so each could log on as the other; create another with "
                "`seriatim keygen`"
            )
    for kind, label in ((AssignedKind.ACCOUNT, "account"), (AssignedKind.SELF_TRADE_GROUP, "self-trade group")):
        check_disjoint([(user.name, user.owned(kind)) for user in users], label)
    if (ranges := sum(len(user.owned(kind)) for user in users for kind in AssignedKind)) > RANGES_MAX:
        raise ConfigError(
            f"{ranges:,} ranges of accounts and self-trade groups; the limit is {RANGES_MAX:,} across all users"
        )
    check_total(users)


def check_owned(users: Sequence[User], logic_version: int | None) -> None:
    """Raise ConfigError if a user has assignments or topics, and the logic version predates them."""
    if (logic_version or TOPICS_LOGIC_VERSION) < TOPICS_LOGIC_VERSION and (
        user := next(filter(topic_lists, users), None)
    ):
        raise ConfigError(
            f"user {user.name!r} has topics of its own, which logic version {logic_version} does not support; omit "
            f"--logic-version, or set it to at least {TOPICS_LOGIC_VERSION}"
        )
    owner = next((user.name for user in users if user.accounts or user.self_trade_groups), None)
    if owner is not None and logic_version is not None and logic_version < ASSIGNMENTS_LOGIC_VERSION:
        raise ConfigError(
            f"user {owner!r} has accounts or groups of its own, which logic version {logic_version} does not "
            f"support; omit --logic-version, or set it to at least {ASSIGNMENTS_LOGIC_VERSION}"
        )


def key_of(users: Sequence[User], key: bytes, name: str) -> tuple[bytes, Roles] | None:
    """Key and roles of the named user, or of the operator for an empty name; None if the user is unknown."""
    if not name:
        return key, ALL_ROLES
    return next(((user.key, user.roles) for user in users if user.name == name), None)


def accepted_keys(users: Sequence[User], key: bytes, retiring_key: bytes) -> list[tuple[str, bytes, Roles]]:
    """Each key that may log on, with its user's name and roles. The operator's name is empty."""
    operator = [("", key, ALL_ROLES), *([("", retiring_key, ALL_ROLES)] if retiring_key else [])]
    return operator + [(user.name, own, user.roles) for user in users for own in (user.key, user.retiring_key) if own]


def read_credentials(key_file: Path | None, users_file: Path | None) -> dict[str, Any]:
    """Read the fields `key`, `retiring_key` and `users` of a node's or a recorder's settings. Raises ConfigError."""
    return {"key": read_key(key_file), "retiring_key": read_retiring_key(key_file), "users": read_users(users_file)}


def read_users(path: Path | None) -> tuple[User, ...]:
    """Read the users from a TOML file; none if `path` is None. Raises ConfigError, which names the file and the
    user.
    """
    if path is None:
        return ()
    users = read_toml(path, lambda tables: tuple(_read_user(path, name, table) for name, table in tables.items()))
    if not users and b"#" not in path.read_bytes():  # a blank file is probably an incomplete write
        raise ConfigError(f'{path} lists no user; a user is [name] with key-file = "FILE" and roles = ["trade"]')
    return users


def _read_user(path: Path, name: str, table: Any) -> User:
    optional = [*OWNED, *TOPIC_LISTS]
    if not isinstance(table, dict) or table.keys() - optional != FIELDS:
        unknown = sorted(table.keys() - FIELDS - set(optional)) if isinstance(table, dict) else []
        raise ConfigError(
            f"user {name!r} needs {' and '.join(sorted(FIELDS))}, may have {', '.join(optional)}, and nothing else"
            + (f": remove {unknown[0]!r}" if unknown else "")
        )
    key_file = path_in(path.parent, f"user {name!r}: key-file", table["key-file"])
    user = _user_from_table(name, table, b"unread")  # a fault of the table is reported before one of the key file
    return replace(user, key=read_key(key_file), retiring_key=read_retiring_key(key_file))


def _user_from_table(name: str, table: dict[str, Any], key: bytes) -> User:
    role_names = table.get("roles")
    if not isinstance(role_names, list) or not all(isinstance(role, str) and role in ROLES for role in role_names):
        raise ConfigError(f"user {name!r}: roles is {role_names!r}; it must be a list of any of {', '.join(ROLES)}")
    roles = Roles(0)
    for role in role_names:
        roles |= ROLES[role]
    accounts, groups = (read_numbers(table.get(field, []), f"user {name!r}: {field}") for field in OWNED)
    topics = {field: table.get(setting, ()) for setting, field in TOPIC_LISTS.items()}
    return User(name, key, roles, accounts, groups, **topics)


add_aliases(globals())
