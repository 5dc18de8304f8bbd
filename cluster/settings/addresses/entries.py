"""The entries `node/ID`, for the members and standbys. Their fields:

kind        "member", "standby", or "removed" for an id that is never used again
addresses   the advertised keys of its table in a cluster file
revision    orders the changes of all these entries; a cluster file notes the highest one that it reflects
former      [key, value, revision] for each address that it has had, until that revision
ticket      identifies the request that added it
is_replaced true once another node has taken its place
"""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, Literal

from seriatim.cluster.config import ClusterConfig, MemberConfig, StandbyConfig
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.errors import ConfigError

ADVERTISED = ("peer", "ingress", "recorder", "market-channel", "market-requests")
REMOVED = "removed"

Kind = Literal["member", "standby"]
Entry = dict[str, Any]
Nodes = dict[int, Entry]
NodeSettings = MemberConfig | StandbyConfig


def nodes_of(settings: Settings) -> Nodes:
    """The entries in the settings, including those of removed nodes."""
    return by_id(settings.section("node"))


def by_id(entries: Mapping[str, Entry]) -> Nodes:
    """Entries whose ids have been through JSON."""
    return {int(name): entry for name, entry in entries.items()}


def listed_nodes(cluster: ClusterConfig) -> Nodes:
    """The entries for the tables of a cluster file."""
    return {node.id: _entry(node) for node in cluster.nodes}


def as_changes(nodes: Nodes) -> Changes:
    """The changes that store these entries."""
    return {f"node/{node_id}": entry for node_id, entry in nodes.items()}


def last_revision(nodes: Nodes) -> int:
    """The revision of the last change."""
    return max((entry.get("revision", 0) for entry in nodes.values()), default=0)


def new_entry(nodes: Nodes, kind: str, addresses: Mapping[str, Any]) -> Entry:
    """An entry that is the next change of `nodes`."""
    return {"kind": kind, "addresses": dict(addresses), "revision": last_revision(nodes) + 1}


def removal(nodes: Nodes, node_id: int) -> Nodes:
    """The changed entries after a node's removal."""
    if (old := nodes.get(node_id, {})).get("kind") == REMOVED:
        return {}
    return {node_id: old | new_entry(nodes, REMOVED, old.get("addresses", {}))}


def removal_text(nodes: Nodes, node_id: int) -> str:
    """A description of a node's removal; empty if it has not been removed."""
    if (entry := nodes.get(node_id, {})).get("kind") != REMOVED:
        return ""
    return f"node {node_id} has been {'replaced in' if entry.get('is_replaced') else 'removed from'} the cluster"


def default_paths(kind: str, node_id: int) -> dict[str, str]:
    """The keys that name a node's files, on a machine that has not chosen others."""
    files = {"journal": "journal", "certificate": "certificate.pem", "key": "key.pem"}
    return {key: f"{kind}-{node_id}/{name}" for key, name in files.items()}


def with_nodes(cluster: ClusterConfig, nodes: Nodes) -> ClusterConfig:
    """`cluster` with exactly these nodes, which keep their local settings. Raises ConfigError."""
    known, folder = {node.id: node for node in cluster.nodes}, (cluster.file or cluster.ca).parent
    listed = [
        _node(node_id, entry, known.get(node_id), folder)
        for node_id, entry in nodes.items()
        if entry["kind"] != REMOVED
    ]
    members = tuple(node for node in listed if isinstance(node, MemberConfig))
    return replace(cluster, members=members, standbys=tuple(node for node in listed if isinstance(node, StandbyConfig)))


def _entry(node: NodeSettings) -> Entry:
    values: dict[str, Any] = {key: getattr(node, key.replace("-", "_"), None) for key in ADVERTISED}
    addresses = {key: list(value) if key == "ingress" else value for key, value in values.items() if value}
    return {"kind": "member" if isinstance(node, MemberConfig) else "standby", "addresses": addresses}


def _node(node_id: int, entry: Entry, known: NodeSettings | None, folder: Path) -> NodeSettings:
    kind, addresses = entry["kind"], entry["addresses"]
    node_type, keys = (MemberConfig, ADVERTISED) if kind == "member" else (StandbyConfig, ("peer",))
    if unknown := addresses.keys() - keys:
        raise ConfigError(f"a {kind} has no address {min(unknown)!r}; leave it out")
    fields: dict[str, Any] = {key.replace("-", "_"): addresses.get(key) for key in keys}
    if isinstance(fields.get("ingress"), list):
        fields["ingress"] = tuple(fields["ingress"])
    if not isinstance(known, node_type):
        fields |= {key: folder / path for key, path in default_paths(kind, node_id).items()}
        return node_type(id=node_id, **fields)
    with suppress(ConfigError):  # `listen` may map a port that the node no longer has
        return replace(known, **fields)
    return replace(known, **fields, listen=tuple(host for host in known.listen if "=" not in host))
