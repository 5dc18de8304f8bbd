"""The entries `revision/NAME`: the author of the last change of the entry NAME, and the revision of each field. A
removed credential also has its last settings there, and whether the file that removed it had the same.

They stand beside the entries, so that a member of release 0.4.0 can share the log. Its changes show only in the values.
"""

from seriatim.cluster.settings.planner import REMOVAL, Value, Version, differing_fields
from seriatim.cluster.settings.table import Settings


def version_of(settings: Settings, name: str, value: Value | None) -> Version:
    """An entry's value with its revisions."""
    author, revisions, *_ = settings.entries.get(f"revision/{name}", ("", {}))
    return Version(value, revisions, author)


def last_settings(settings: Settings, name: str, author: str) -> Value | None:
    """The fields that a removed credential had; None if this author has removed it just as its file had it."""
    match settings.entries.get(f"revision/{name}"):
        case [remover, _, value, was_as_listed] if not (was_as_listed and remover == author):
            return value
    return None


def revision_of(version: Version) -> int:
    """The number of recorded changes of an entry."""
    return max(version.revisions.values(), default=0)


def revised(old: Version, new: Value | None, author: str) -> Version:
    """An entry after a change. A removal changes every field."""
    changed = [*differing_fields(old.value, new), *([*old.revisions, REMOVAL] if new is None else ())]
    return Version(new, {**old.revisions, **dict.fromkeys(changed, revision_of(old) + 1)}, author)
