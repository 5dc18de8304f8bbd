"""A cluster's settings, decrypted: a table of JSON values whose names have the form KIND/NAME."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Self

from seriatim._common.deltas import changes_between, with_changes
from seriatim.errors import OperationRefused

SETTINGS_LOGIC_VERSION = 8
"""The first logic version whose log holds settings."""

Changes = dict[str, Any]
"""New values by name. None deletes an entry. Values must survive a round trip through JSON, so use no tuples."""


class SettingsNotHeld(OperationRefused):
    """The cluster's log holds no settings yet, so each member still goes by its own files."""


@dataclass(frozen=True, slots=True)
class Settings:
    """The settings at one position of the log."""

    revision: int = 0
    """Seq of the last change; 0 if the log holds no settings."""
    entries: Mapping[str, Any] = field(default_factory=dict[str, Any], repr=False)
    key: str = field(default="", repr=False)
    """The key under which the log has them, in hex."""
    _kinds: dict[str, Mapping[str, Any]] = field(
        default_factory=dict[str, Mapping[str, Any]], init=False, repr=False, compare=False
    )

    def of_kind(self, kind: str) -> Mapping[str, Any]:
        """The entries of one kind, by their full names. It stays the same object until one of them is `changed`."""
        if kind not in self._kinds:
            prefix = f"{kind}/"
            self._kinds[kind] = {name: value for name, value in self.entries.items() if name.startswith(prefix)}
        return self._kinds[kind]

    def section(self, kind: str) -> dict[str, Any]:
        """The entries of one kind, by the rest of their names."""
        start = len(kind) + 1
        return {name[start:]: value for name, value in self.of_kind(kind).items()}

    def differing(self, changes: Changes) -> Changes:
        """Those of the changes that would have an effect."""
        return {name: value for name, value in changes.items() if self.entries.get(name) != value}

    def changed(self, changes: Changes, **fields: Any) -> Self:
        """These settings after a change. Revision and key stay, unless `fields` has them."""
        if not (changes or fields):
            return self
        after = replace(self, entries=with_changes(self.entries, changes) if changes else self.entries, **fields)
        for kind, entries in self._kinds.copy().items():
            own = Settings(0, changes).of_kind(kind)
            after._kinds[kind] = with_changes(entries, own) if own else entries
        return after

    def since(self, base: Self) -> dict[str, Any]:
        """The arguments of `changed` that turn `base` into these settings."""
        return {"revision": self.revision, "changes": changes_between(base.entries, self.entries), "key": self.key}

    def as_json(self) -> dict[str, Any]:
        """The arguments of the constructor."""
        return {"revision": self.revision, "entries": self.entries, "key": self.key}


Plan = Callable[[Settings], Changes]
"""Returns the changes to make, or raises to refuse. It is called again if the settings have changed meanwhile, which
may be by its own earlier attempt.
"""
