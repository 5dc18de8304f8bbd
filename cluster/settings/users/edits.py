"""Turns the edits of a member's files into changes of the cluster's users.

A member proposes what has changed in its files since it last read them, never their difference from the log. So a file
that has missed a change cannot undo it.
"""

from dataclasses import dataclass, field, replace
from typing import Self

from seriatim.cluster.settings.table import Changes, Settings
from seriatim.cluster.settings.users.entries import KEYS_UNKNOWN, OPERATOR, Entry, replace_user, revocation
from seriatim.errors import ConfigError


@dataclass(frozen=True, slots=True)
class Baseline:
    """A member's files as they were last merged with the cluster's settings, or else as they were first read."""

    users: dict[str, Entry] = field(repr=False)
    is_merged: bool = False
    dropped: list[str] = field(default_factory=list[str], repr=False)
    """The `revocation` of each key that these files have had and lost."""
    is_generated: bool = False
    """True if the users came from a venue file."""

    def moved(self, users: dict[str, Entry]) -> Self:
        """The baseline after a change between a users file and a venue file. Users that stay behind are not removed."""
        kept = {name: entry for name, entry in self.users.items() if name in users}
        return replace(self, users=kept, is_generated=not self.is_generated)

    def advanced(self, users: dict[str, Entry]) -> Self:
        """The baseline after files with these users were merged."""
        dropped = {*self.dropped, *_revocations(self.users)} - _revocations(users).keys()
        return replace(self, users=users, is_merged=True, dropped=sorted(dropped))


def plan_edits(baseline: Baseline, users: dict[str, Entry], settings: Settings, *, is_reload: bool) -> Changes:
    """The changes for files that now have `users`. Raises ConfigError if they seem to be an old copy."""
    if baseline.is_merged:
        _check_not_stale(baseline, users, settings, is_reload=is_reload)
        if not is_reload:
            _check_not_reverted(baseline, users, settings)
    changes: Changes = {}
    for name in baseline.users.keys() | users.keys():
        old, new, held = baseline.users.get(name), users.get(name), settings.entries.get(f"user/{name}")
        if baseline.is_merged:
            merged = _merge(name, old, new, held, settings)
        else:
            merged = _merge_first(name, old, new, held, settings)
        if merged != held:
            changes |= replace_user(settings, name, merged, "file")
    return settings.differing(changes)


def overruled(users: dict[str, Entry], settings: Settings) -> list[str]:
    """The users whose entries in the files are not in effect."""
    return [_describe(name) for name, entry in users.items() if settings.entries.get(f"user/{name}") != entry]


def _check_not_stale(baseline: Baseline, users: dict[str, Entry], settings: Settings, *, is_reload: bool) -> None:
    """A revoked key that reappears marks an old copy of a file. Only a reload can undo that file's own revocation."""
    known = _revocations(baseline.users)
    for entry, name in _revocations(users).items():
        revoker = None if entry in known else settings.entries.get(entry)
        if revoker and not (is_reload and revoker == "file" and entry in baseline.dropped):
            raise ConfigError(
                f"the files give {_describe(name)} a key that the cluster has revoked, so they seem to be an old copy; "
                "use a new key, or restore that one with `seriatim admin`"
            )


def _check_not_reverted(baseline: Baseline, users: dict[str, Entry], settings: Settings) -> None:
    """Look for the signs of an old copy that no revocation shows. At a reload they count as edits."""
    for name, entry in users.items():
        old, held = baseline.users.get(name), settings.entries.get(f"user/{name}", {"keys": []})["keys"]
        is_relisted = not old and settings.entries.get(f"removed/{name}") == KEYS_UNKNOWN
        undoes_rotation = old and old["keys"] != entry["keys"] == held[1:] != []
        regains_key = any(key not in held and revocation(name, key) in baseline.dropped for key in entry["keys"])
        if is_relisted or undoes_rotation or regains_key:
            raise ConfigError(
                f"the files undo a removal or rotation for {_describe(name)}, so they seem to be an old copy; if that "
                "is intended, use `seriatim admin`"
            )


def _merge_first(
    name: str, old: Entry | None, new: Entry | None, held: Entry | None, settings: Settings
) -> Entry | None:
    """Files of unknown age add only names that were never listed, and change only entries that they agreed with."""
    is_trusted = held == old if held else f"removed/{name}" not in settings.entries
    is_revoked = new and any(revocation(name, key) in settings.entries for key in new["keys"])
    return new if is_trusted and not is_revoked else held


def _merge(name: str, old: Entry | None, new: Entry | None, held: Entry | None, settings: Settings) -> Entry | None:
    if old == new or (old and not held):
        return held
    if not (old and new and held):
        return new
    merged = held | {field: value for field, value in new.items() if value != old[field]}
    if "roles" in new:
        gained, lost = new["roles"] & ~old["roles"], old["roles"] & ~new["roles"]
        merged["roles"] = (held["roles"] | gained) & ~lost or new["roles"]
    if new["keys"] == held["keys"][:1] and not {*new["keys"]} & {*old["keys"]}:
        return merged | {"keys": held["keys"]}  # catching up with a rotation does not end its overlap
    kept = [key for key in held["keys"] if key in new["keys"] or key not in old["keys"]]
    valid = [key for key in new["keys"] if key not in old["keys"] or revocation(name, key) not in settings.entries]
    has_new_key = bool({*new["keys"]} - {*old["keys"], *held["keys"]})
    return merged | {"keys": valid if has_new_key or old["keys"] == held["keys"] or not kept else kept}


def _revocations(users: dict[str, Entry]) -> dict[str, str]:
    return {revocation(name, key): name for name, entry in users.items() for key in entry["keys"]}


def _describe(name: str) -> str:
    return "the operator" if name == OPERATOR else f"user {name!r}"
