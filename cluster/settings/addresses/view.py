"""Reads a node's cluster file and the cluster's addresses as the planner's entries.

Nodes rewrite that file, so its baseline's revision stands in the file itself. An old copy thus has an old revision, and
neither restores a former address nor removes a standby.
"""

from collections.abc import Collection
from dataclasses import dataclass
from typing import Any, NamedTuple

from seriatim.cluster.settings.addresses.entries import (
    ADVERTISED,
    REMOVED,
    Entry,
    Nodes,
    new_entry,
    removal,
)
from seriatim.cluster.settings.planner import Baseline, Plan, Value, Version, differing_fields, plan, without_defaults


class Membership(NamedTuple):
    """The voters and learners, and the highest id that a member has had."""

    ids: Collection[int] = ()
    last_id: int = 0

    def has_removed(self, node_id: int, entry: Entry) -> bool:
        """True for the entry of a former member."""
        return entry["kind"] == "member" and node_id <= self.last_id and node_id not in self.ids


@dataclass(frozen=True, slots=True)
class FileEdits:
    """The file of node `own_id`, with its `revision`. It has the nodes `listed`; at its last merge, `baseline`."""

    own_id: int
    baseline: Nodes
    listed: Nodes
    revision: int
    membership: Membership

    def changes(self, held: Nodes) -> Nodes:
        """The entries that the edits change among those that the cluster holds."""
        changed: Nodes = {}
        for name, addresses in self.plan(held).writes.items():
            node_id = int(name.removeprefix("node/"))
            changed[node_id] = self._entry(node_id, addresses or {}, held)
        for node_id in (self.baseline.keys() - self.listed) & held.keys():
            if held[node_id]["kind"] == "standby" and self.revision >= held[node_id]["revision"]:
                changed |= removal(held, node_id)
        return changed

    def plan(self, held: Nodes) -> Plan:
        """The plan for the tables of the file. It adds a member only if the membership has it."""
        file, baseline, log = dict[str, Value](), Baseline(), dict[str, Version]()
        for node_id, entry in self.listed.items():
            name = f"node/{node_id}"
            if node_id not in held:
                if node_id in self.membership.ids if entry["kind"] == "member" else node_id not in self.baseline:
                    file[name] = entry["addresses"]
            elif held[node_id]["kind"] == entry["kind"]:
                file[name], log[name] = entry["addresses"], Version(held[node_id]["addresses"])
                baseline.applied[name] = Version(self._applied(node_id, held[node_id]))
        return plan(file, baseline, log)

    def effective(self, held: Nodes) -> Nodes:
        """The nodes that this one goes by, which its file should list."""
        unknown = {key: entry for key, entry in self.listed.items() if not self.membership.has_removed(key, entry)}
        nodes = unknown | held | self.changes(held)
        return {key: self._with_route(key, entry) for key, entry in nodes.items() if entry["kind"] != REMOVED}

    def _applied(self, node_id: int, entry: Entry) -> Value:
        """The addresses that the file has edited: the log's, if its revision shows that it knew them."""
        new, applied = self.listed[node_id]["addresses"], dict[str, Any]()
        old = self.baseline.get(node_id, self.listed[node_id])["addresses"]
        for key in ADVERTISED:
            moved_at = max((revision for each, _, revision in entry.get("former", ()) if each == key), default=0)
            if until := _until(entry, key, new.get(key)):
                source = new if until > self.revision else entry["addresses"]
            elif new.get(key) != old.get(key):  # a node decides its own listeners
                source = entry["addresses"] if moved_at <= self.revision or node_id == self.own_id else old
            else:  # an entry that has never moved may have come from another node's file
                source = entry["addresses"] if node_id == self.own_id and not entry.get("former") else old
            applied[key] = source.get(key)
        return without_defaults(applied)

    def _entry(self, node_id: int, addresses: Value, held: Nodes) -> Entry:
        entry = new_entry(held, self.listed[node_id]["kind"], addresses)
        if (old := held.get(node_id)) is None:
            return entry
        former, read = old.get("former", []), self.baseline.get(node_id, self.listed[node_id])["addresses"]
        for key in differing_fields(old["addresses"], addresses):
            if (value := addresses.get(key)) != read.get(key) or _until(old, key, value):  # a move, not a correction
                former = [each for each in former if each[:2] != [key, value]]
                former.append([key, old["addresses"].get(key), entry["revision"]])
        return old | entry | {"former": former}

    def _with_route(self, node_id: int, entry: Entry) -> Entry:
        """Until a peer moves, keep an address at which only this node has always reached it, such as a tunnel's."""
        if node_id not in self.listed or any(key == "peer" for key, *_ in entry.get("former", ())):
            return entry
        return entry | {"addresses": entry["addresses"] | {"peer": self.listed[node_id]["addresses"]["peer"]}}


def _until(entry: Entry, key: str, value: Any) -> int:
    """The revision at which a node gave up this address, or 0."""
    return next((revision for *address, revision in entry.get("former", ()) if address == [key, value]), 0)
