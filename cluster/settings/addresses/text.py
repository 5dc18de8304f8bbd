"""Writes the cluster's addresses as the text of a cluster file."""

import re
import tomllib
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from seriatim.cluster.admin.file_edit import check_text, table_text, with_key, without_node
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.settings.addresses.entries import (
    ADVERTISED,
    REMOVED,
    Entry,
    Nodes,
    default_paths,
    last_revision,
    listed_nodes,
    with_nodes,
)
from seriatim.errors import ConfigError

REVISION_LINE = re.compile(r"^# Address revision ([0-9]{1,18})\b.*\n", re.MULTILINE)
"""A comment, because earlier releases reject an unknown key."""


def file_revision(text: str) -> int:
    """The last change of addresses that a cluster file reflects."""
    return int(match[1]) if (match := REVISION_LINE.search(text)) else 0


def shared_keys(cluster: ClusterConfig) -> dict[str, Any]:
    """The keys outside the tables, for another machine's cluster file."""
    return {
        "id": cluster.cluster_id.hex(),
        "ca": "ca.pem",
        "election-timeout-ms": cluster.election_timeout_ns // 1_000_000,
        "stall-timeout-ms": cluster.stall_timeout_ns // 1_000_000,
    } | ({"require-tls": True} if cluster.require_tls else {})


def render(cluster: ClusterConfig, nodes: Nodes, local: Mapping[int, Mapping[str, Any]] | None = None) -> str:
    """A cluster file with these nodes, for another machine. `local` has further keys of their tables, by id."""
    parts = [
        "# A Seriatim cluster. Paths are relative to this file's directory.\n" + table_text("", shared_keys(cluster))
    ]
    for node_id, entry in sorted(nodes.items()):
        if entry["kind"] != REMOVED:
            parts.append(_table(node_id, entry, (local or {}).get(node_id, {})))
    return _with_revision("\n".join(parts), last_revision(nodes))


def updated(file: Path, text: str, nodes: Nodes, revision: int) -> str:
    """The `text` of `file` with exactly these nodes. Comments and local keys stay. Raises ConfigError."""
    old = check_text(file, text)
    new = with_nodes(old, nodes)
    listed, wanted = listed_nodes(old), listed_nodes(new)
    try:
        for node_id, entry in listed.items():
            if wanted.get(node_id, {}).get("kind") != entry["kind"]:
                text = without_node(file, text, entry["kind"], node_id)
        for node_id, entry in wanted.items():
            if listed.get(node_id, {}).get("kind") != (kind := entry["kind"]):
                text = f"{text.rstrip()}\n\n{_table(node_id, entry, {})}"
                continue
            for key in ADVERTISED:
                if (value := entry["addresses"].get(key)) != listed[node_id]["addresses"].get(key):
                    text = with_key(text, kind, node_id, key, value)
            if (listen := new.node(node_id).listen) != old.node(node_id).listen:
                text = with_key(text, kind, node_id, "listen", list(listen))
        if listed_nodes(check_text(file, text)) == wanted:
            return _with_revision(text, revision)
    except tomllib.TOMLDecodeError:
        pass
    raise ConfigError(f"{file} cannot be edited; write each member as a table, such as [member.1]")


def _table(node_id: int, entry: Entry, local: Mapping[str, Any]) -> str:
    addresses = {key: entry["addresses"][key] for key in ADVERTISED if key in entry["addresses"]}
    return table_text(f"{entry['kind']}.{node_id}", {**addresses, **default_paths(entry["kind"], node_id), **local})


def _with_revision(text: str, revision: int) -> str:
    if revision == file_revision(text):
        return text
    line = f"# Address revision {revision}. Keep this line: it distinguishes an edit from an old copy.\n"
    return line + REVISION_LINE.sub("", text)
