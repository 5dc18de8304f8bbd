"""The TLS options that a cluster file implies for a member and its recorder."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from seriatim.cluster.authority.node_certificates import read_checked
from seriatim.cluster.config import load_cluster
from seriatim.journal import Meta


def required_tls(cluster_file: Path | None, journal: Path, given: Mapping[str, Any]) -> dict[str, Any]:
    """The values of `server_tls_options` that `require-tls` adds to the `given` ones. Raises ConfigError."""
    if cluster_file is None or not (cluster := load_cluster(cluster_file)).require_tls:
        return {}
    nodes = [node for node in cluster.nodes if node.journal.resolve() == journal.resolve() and node.key.exists()]
    if given["tls_certificate"] or given["tls_key"] or not nodes:
        return {"require_tls": True}
    return {"require_tls": True, "tls_certificate": nodes[0].certificate, "tls_key": nodes[0].key}


def check_shared_certificate(cluster_file: Path | None, journal: Path, certificate: Path | None) -> None:
    """Raise ConfigError if a recorder serves the certificate file of its journal's node, and that is invalid."""
    if cluster_file is None or certificate is None:
        return
    cluster = load_cluster(cluster_file)
    with Meta(journal) as meta:
        node_id = meta.node_id
    if any(node.id == node_id and node.certificate.resolve() == certificate.resolve() for node in cluster.nodes):
        read_checked(cluster, node_id)
