"""The topics that are listed for a user with the role `topics`. An entry is a topic, or a prefix with a final `*`."""

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any

from seriatim._core.bus import TOPIC_GRANTS_MAX, Selection
from seriatim.errors import ConfigError

if TYPE_CHECKING:
    from seriatim.auth.users import User

TOPICS_LOGIC_VERSION = 9
"""Logic version that introduced rights on topics."""

LIST_ENTRIES_MAX = 256
"""Maximum entries of one list: a replica may compare a message's topic with each."""

TOPIC_LISTS = {"publish-topics": "publish_topics", "reply-topics": "reply_topics", "read-topics": "read_topics"}
"""The field of `User` for each key of a users file."""


def checked_topics(entries: Any, what: str) -> tuple[str, ...]:
    """The entries, sorted and without duplicates. Raises ConfigError, which calls the list `what`."""
    if not isinstance(entries, Sequence) or isinstance(entries, str | bytes):
        raise ConfigError(f'{what} is {entries!r}; it must be a list, such as ["news", "quotes.*"]')
    for entry in entries:
        try:
            Selection([entry], 0)
        except (TypeError, ValueError) as error:
            raise ConfigError(f"{what} has {entry!r}: {error}") from None
        if "*" in entry[:-1]:
            raise ConfigError(f'{what} has {entry!r}; an asterisk must come last, as in "quotes.*"')
    if len(unique := sorted(set(entries))) > LIST_ENTRIES_MAX:
        raise ConfigError(f'{what} has {len(unique)} entries; the limit is {LIST_ENTRIES_MAX}, so use prefixes ("a.*")')
    return tuple(unique)


def topic_lists(user: "User") -> dict[str, list[str]]:
    """A user's lists that are not empty, by their keys in a users file."""
    return {setting: list(entries) for setting, name in TOPIC_LISTS.items() if (entries := getattr(user, name))}


def check_total(users: "Iterable[User]") -> None:
    """Raise ConfigError if the users have too many entries."""
    count = sum(len(entries) for user in users for entries in topic_lists(user).values())
    if count > TOPIC_GRANTS_MAX:
        raise ConfigError(f"{count:,} topics are listed; the limit is {TOPIC_GRANTS_MAX:,} across all users")
