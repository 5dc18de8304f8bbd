"""The state that a cluster's gateway keeps across restarts."""

import os
from pathlib import Path
from typing import Any

from seriatim._common.deltas import changes_between
from seriatim._common.log import Log
from seriatim.cluster.settings.gateways.view import GatewayView
from seriatim.cluster.settings.planner import Value
from seriatim.cluster.settings.store import SettingsStore

log = Log("seriatim.gateway")


class Notes:
    """Stored in `FILE-settings`, beside the gateway's file or else in its service's state directory. Without a file
    they last for one run.
    """

    def __init__(self, file: Path | None, kind: str, listed: dict[str, str], tables: dict[str, Value]) -> None:
        self._store = None if file is None else SettingsStore(state_anchor(file))
        self._stored = (self._store and self._store.load("gateway")) or {}
        self.baseline: dict[str, str] = self._stored.get("baseline", listed)
        """The file's fingerprints as they were last reported, or else as they were first read."""
        self.tables: dict[str, Value] = self._stored.get("tables", tables)
        """The other fields of each name at that time."""
        self.dropped: list[str] = self._stored.get("dropped", [])
        """The fingerprints that the file has had and lost."""
        self.waiting: list[str] = self._stored.get("waiting", [])
        """The names whose edits the cluster has not applied."""
        self.view = GatewayView(**self._stored.get("view", {"kind": kind}))
        """The last committed view."""

    def edited(self, tables: dict[str, Value]) -> dict[str, Value]:
        """The reported tables from which these differ."""
        return {
            name: old for name, old in self.tables.items() if (new := tables.get(name, old)) is not old and new != old
        }

    def edit(self, listed: dict[str, str], tables: dict[str, Value], *, is_whole: bool) -> dict[str, Any]:
        """The fields of an `OwnFile`. Unless it `is_whole`, it lacks the names that are valid as they were reported."""
        old, old_tables = self.baseline, self.edited(tables)
        if not is_whole:
            names = sorted({*changes_between(old, listed), *old_tables, *self.waiting, *self.view.refused.values()})
            old, listed = ({name: each[name] for name in names if name in each} for each in (old, listed))
            tables = {name: tables[name] for name in names if name in tables}
        pins = {name: self.view.pins[name] for name in old | listed if name in self.view.pins}
        return {
            "old": old,
            "new": listed,
            "pins": pins,
            "waiting": self.waiting,
            "tables": tables,
            "old_tables": old_tables,
        }

    def advance(self, listed: dict[str, str], tables: dict[str, Value], waiting: list[str]) -> None:
        """Record that the cluster has the file's edits, except those that are `waiting`."""
        self.dropped = sorted({*self.dropped, *self.baseline.values()} - {*listed.values()})
        self.baseline, self.tables, self.waiting = listed, tables, waiting

    def save(self) -> None:
        """Write the notes if they have changed, unless the cluster has never held any settings."""
        notes = {
            "baseline": self.baseline,
            "tables": self.tables,
            "dropped": self.dropped,
            "waiting": self.waiting,
            "view": self.view.as_json(),
        }
        if self._store is None or notes == self._stored or not (self._stored or self.view.revision):
            return
        self._stored = notes
        try:
            self._store.save("gateway", notes)
        except OSError as error:
            log.warning("edits of this gateway's file will need a reload, not a restart", error=str(error))


def state_anchor(file: Path) -> Path:
    """The path to which a gateway adds the endings of the files that it writes."""
    state = os.environ.get("STATE_DIRECTORY", "").partition(":")[0]
    if not state or os.access(file.resolve().parent, os.W_OK):
        return file
    return Path(state, "-".join(file.absolute().parts[1:]))
