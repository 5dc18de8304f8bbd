"""Merges a node's cluster file with the cluster's addresses.

A node proposes what has changed in its file, never the file's difference from the log. An old copy also looks like an
edit. So a file can restore a former address, or remove a standby, only if its revision shows that it knew the last one.
"""

from collections.abc import Collection
from dataclasses import dataclass
from typing import Any, NamedTuple

from seriatim.cluster.settings.addresses.entries import (
    ADVERTISED,
    REMOVED,
    Entry,
    Nodes,
    last_revision,
    new_entry,
    removal,
)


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
        for node_id, entry in self.listed.items():
            if node_id not in held:
                if node_id in self.membership.ids if entry["kind"] == "member" else node_id not in self.baseline:
                    changed[node_id] = new_entry(held, entry["kind"], entry["addresses"])
            elif held[node_id]["kind"] == entry["kind"] and (moved := self._moved(node_id, held)):
                changed[node_id] = moved
        for node_id in (self.baseline.keys() - self.listed) & held.keys():
            if held[node_id]["kind"] == "standby" and self.revision >= held[node_id]["revision"]:
                changed |= removal(held, node_id)
        return changed

    def effective(self, held: Nodes) -> Nodes:
        """The nodes that this one goes by, which its file should list."""
        unknown = {key: entry for key, entry in self.listed.items() if not self.membership.has_removed(key, entry)}
        nodes = unknown | held | self.changes(held)
        return {key: self._with_route(key, entry) for key, entry in nodes.items() if entry["kind"] != REMOVED}

    def _moved(self, node_id: int, held: Nodes) -> Entry | None:
        entry, new = held[node_id], self.listed[node_id]["addresses"]
        old = self.baseline.get(node_id, self.listed[node_id])["addresses"]
        addresses, former = dict(entry["addresses"]), entry.get("former", [])
        for key in ADVERTISED:
            if (value := new.get(key)) == addresses.get(key) or (until := _until(entry, key, value)) > self.revision:
                continue
            if until or value != old.get(key):
                former = [each for each in former if each[:2] != [key, value]]
                former.append([key, addresses.get(key), last_revision(held) + 1])
                addresses[key] = value
            elif node_id == self.own_id and not former:  # the entry came from another node's file
                addresses[key] = value
        if addresses == entry["addresses"]:
            return None
        addresses = {key: value for key, value in addresses.items() if value}
        return entry | new_entry(held, entry["kind"], addresses) | {"former": former}

    def _with_route(self, node_id: int, entry: Entry) -> Entry:
        """Until a peer moves, keep an address at which only this node has always reached it, such as a tunnel's."""
        if node_id not in self.listed or any(key == "peer" for key, *_ in entry.get("former", ())):
            return entry
        return entry | {"addresses": entry["addresses"] | {"peer": self.listed[node_id]["addresses"]["peer"]}}


def _until(entry: Entry, key: str, value: Any) -> int:
    """The revision at which a node gave up this address, or 0."""
    return next((revision for *address, revision in entry.get("former", ()) if address == [key, value]), 0)
