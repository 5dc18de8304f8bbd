"""A cluster's settings, decrypted: a table of JSON values whose names have the form KIND/NAME."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Self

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

    def section(self, kind: str) -> dict[str, Any]:
        """The entries of one kind, by the rest of their names."""
        prefix = f"{kind}/"
        return {name.removeprefix(prefix): value for name, value in self.entries.items() if name.startswith(prefix)}

    def differing(self, changes: Changes) -> Changes:
        """Those of the changes that would have an effect."""
        return {name: value for name, value in changes.items() if self.entries.get(name) != value}

    def changed(self, changes: Changes) -> Self:
        """These settings after a change, with the same revision."""
        entries = {**self.entries, **changes}
        return replace(self, entries={name: value for name, value in entries.items() if value is not None})

    def as_json(self) -> dict[str, Any]:
        """The arguments of the constructor."""
        return {"revision": self.revision, "entries": self.entries, "key": self.key}


Plan = Callable[[Settings], Changes]
"""Returns the changes to make, or raises to refuse. It is called again if the settings have changed meanwhile, which
may be by its own earlier attempt.
"""
