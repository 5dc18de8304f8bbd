"""The TLS options that a cluster file implies for a member and its recorder."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from seriatim.cluster.config import load_cluster


def required_tls(cluster_file: Path | None, journal: Path, given: Mapping[str, Any]) -> dict[str, Any]:
    """The values of `server_tls_options` that `require-tls` adds to the `given` ones. Raises ConfigError."""
    if cluster_file is None or not (cluster := load_cluster(cluster_file)).require_tls:
        return {}
    nodes = [node for node in cluster.nodes if node.journal.resolve() == journal.resolve() and node.key.exists()]
    if given["tls_certificate"] or given["tls_key"] or not nodes:
        return {"require_tls": True}
    return {"require_tls": True, "tls_certificate": nodes[0].certificate, "tls_key": nodes[0].key}
